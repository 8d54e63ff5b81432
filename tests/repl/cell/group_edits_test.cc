#include "repl/cell/group_edits.h"

#include <gtest/gtest.h>

#include "repl/cell/cell_delta.h"
#include "repl/paged/delta_replay.h"
#include "tests/types/map_pages.h"
#include "tests/types/stream/group_edit.h"
#include "types/record_check.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {
namespace group_edits_test {

/// One replica's copy of a stream in pages.
struct Copy {
    Copy() {
        StreamValue stream;
        stream.move_to_pages(pages);
        record = stream.bytes();
        pages.commit();
    }
    /// Returns the changes of the delta.
    template <class Change>
    std::string write(bool as_edits, const Change& change) {
        DeltaRecorder recorder;
        recorder.uses_all_kinds = as_edits;
        pages.journal = &recorder;
        StreamValue stream(record, &pages);
        change(stream.groups());
        const std::string next(stream.bytes());
        recorder.compare_streams(StreamValue(record, &pages), StreamValue(next, &pages));
        pages.journal = nullptr;
        record = next;
        pages.commit();
        return std::string(recorder.changes());
    }
    bool take(std::string_view changes) {
        const CellDelta delta{.dot = {}, .changes = changes};
        std::string next;
        const bool fits = replay_changes(next, ValueType::stream, record, pages, {&delta, 1});
        fits ? pages.commit() : pages.fetch();
        if (fits) record = next;
        return fits;
    }
    std::string groups() { return StreamValue(record, &pages).groups().whole(); }

    MapPages pages;
    std::string record;
};

bool is_sound(std::string_view groups) {
    StreamValue stream;
    stream.groups().replace(groups);
    return is_sound_record(ValueType::stream, stream.bytes());
}

TEST(GroupEdits, AReplicaComesToTheSameGroupsByEitherForm) {
    Copy one, other;
    Rng rng(3);
    for (int step = 0; step < 300; ++step) {
        Copy& writer = step / 20 % 2 == 0 ? one : other;
        Copy& replica = &writer == &one ? other : one;
        ASSERT_TRUE(replica.take(writer.write(rng.one_in(2), RandomGroupEdit(rng)))) << step;
        ASSERT_EQ(one.groups(), other.groups()) << step;
    }
    EXPECT_TRUE(StreamValue(one.record, &one.pages).groups().are_paged());
}

TEST(GroupEdits, AWrongByteIsRefusedOrLeavesSoundGroups) {
    for (const bool as_edits : {false, true}) {
        Copy writer, replica;
        Rng rng(4);
        for (int step = 0; step < 60; ++step) {
            const std::string changes = writer.write(as_edits, RandomGroupEdit(rng));
            for (int i = 0; i < 4 && !changes.empty(); ++i) {
                std::string wrong = changes;
                wrong[rng.below(wrong.size())] = static_cast<char>(rng.below(9));
                Copy misled = replica;
                ASSERT_TRUE(!misled.take(wrong) || is_sound(misled.groups()));
            }
            ASSERT_TRUE(replica.take(changes));
        }
    }
}

}  // namespace group_edits_test
}  // namespace
}  // namespace torc
