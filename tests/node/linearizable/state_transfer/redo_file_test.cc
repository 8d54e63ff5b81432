// Whatever the disk does, a start finds either no sealed file or a complete one.
#include "node/linearizable/state_transfer/redo_file.h"

#include <gmock/gmock.h>

#include "sim/sim_disk.h"

namespace torc {
namespace {

class RedoFiles : public testing::Test {
  protected:
    static constexpr GroupId kGroup = 7;
    static constexpr size_t kMemoryBytes = 1000;
    static constexpr RedoTarget kTarget{3, {{4, 5, 6}, 77}, 123'456};

    RedoFiles() { new_disk(); }

    void new_disk() {
        disk_ = std::make_unique<SimDisk>();
        ASSERT_TRUE(disk_->make_directory("/d"));
    }
    std::unique_ptr<RedoFile> make(RedoFile::Use use = RedoFile::Use::redo) {
        return std::make_unique<RedoFile>(*disk_, "/d", kGroup, use, kMemoryBytes);
    }
    static std::vector<RedoRecord> records() {
        std::vector<RedoRecord> all;
        for (size_t i = 0; i < 9; ++i)
            all.push_back({static_cast<RedoRecord::Kind>(1 + i % 4), std::string(i * 150, char('a' + i))});
        return all;
    }
    static Result<void> fill(RedoFile& file) {
        for (const RedoRecord& record : records())
            if (auto appended = file.append(record.kind, record.body); !appended) return appended;
        return {};
    }
    static Result<void> fill_and_seal(RedoFile& file) {
        if (auto filled = fill(file); !filled) return filled;
        if (auto prepared = file.prepare(kTarget); !prepared) return prepared;
        return file.seal();
    }
    static Result<std::vector<RedoRecord>> read_all(const RedoFile& file) {
        std::vector<RedoRecord> all;
        for (uint64_t offset = RedoFile::kBegin; offset < file.end();) {
            auto record = file.read(offset);
            if (!record) return fail(record.error());
            all.push_back(std::move(*record));
        }
        return all;
    }
    /// Returns true if a start finds the file, which then must be whole.
    bool start() {
        const auto groups = RedoFile::find_sealed(*disk_, "/d");
        EXPECT_EQ(disk_->list("/d")->size(), groups->size());
        if (groups->empty()) return false;
        EXPECT_THAT(*groups, testing::ElementsAre(kGroup));
        const auto file = make();
        EXPECT_TRUE(file->open_sealed().value_or(RedoTarget{}) == kTarget);
        EXPECT_TRUE(read_all(*file).value_or(std::vector<RedoRecord>()) == records());
        return true;
    }
    uint64_t operations_to_seal() {
        const uint64_t before = disk_->operations();
        EXPECT_TRUE(fill_and_seal(*make()));
        return disk_->operations() - before;
    }

    std::unique_ptr<SimDisk> disk_;
};

TEST_F(RedoFiles, ASmallOneStaysInMemory) {
    const uint64_t before = disk_->operations();
    const auto file = make();
    ASSERT_TRUE(file->append(RedoRecord::Kind::cells, "abc"));
    EXPECT_TRUE(file->is_small());
    EXPECT_EQ(read_all(*file)->at(0).body, "abc");
    ASSERT_TRUE(file->append(RedoRecord::Kind::pages, "d"));
    EXPECT_FALSE(file->is_small());
    EXPECT_TRUE(file->remove());
    EXPECT_EQ(disk_->operations(), before);
}

TEST_F(RedoFiles, RecordsAreReadWhileOthersAreAppended) {
    const auto tail = make(RedoFile::Use::tail);
    uint64_t offset = RedoFile::kBegin;
    for (const RedoRecord& record : records()) {
        ASSERT_TRUE(tail->append(record.kind, record.body));
        EXPECT_TRUE(*tail->read(offset) == record);
        EXPECT_EQ(offset, tail->end());
    }
    disk_->crash();
    EXPECT_FALSE(start());
}

TEST_F(RedoFiles, AnyOperationMayFail) {
    const uint64_t operations = operations_to_seal();
    for (uint64_t n = 1; n <= operations; ++n) {
        for (const ErrorKind kind : {ErrorKind::io, ErrorKind::no_space}) {
            SCOPED_TRACE(n);
            new_disk();
            disk_->fail_at(disk_->operations() + n, kind, false);
            auto file = make();
            const bool is_prepared = fill(*file) && file->prepare(kTarget);
            if (is_prepared) {
                EXPECT_FALSE(file->seal());
            }
            EXPECT_TRUE(is_prepared ? file->seal() : file->remove());
            file.reset();
            disk_->power_loss(n);
            EXPECT_EQ(start(), is_prepared);
        }
    }
}

TEST_F(RedoFiles, ThePowerMayFailAtAnyOperation) {
    const uint64_t operations = operations_to_seal();
    for (uint64_t n = 1; n <= operations + 1; ++n) {
        for (uint64_t seed = 0; seed < 8; ++seed) {
            SCOPED_TRACE(testing::Message() << n << " " << seed);
            new_disk();
            disk_->stop_at(disk_->operations() + n);
            const bool is_sealed = fill_and_seal(*make()).has_value();
            EXPECT_EQ(is_sealed, n > operations);
            disk_->power_loss(seed);
            EXPECT_TRUE(start() || !is_sealed);
        }
    }
}

TEST_F(RedoFiles, EveryDamagedByteAndAMissingEndAreNoticed) {
    ASSERT_TRUE(fill_and_seal(*make()));
    const std::string path = "/d/cluster-redo-7";
    const auto is_corrupt = [this] {
        const auto file = make();
        if (const auto opened = file->open_sealed(); !opened)
            return opened.error().kind == ErrorKind::corrupt;
        const auto all = read_all(*file);
        return !all && all.error().kind == ErrorKind::corrupt;
    };
    const uint64_t size = read_file(*disk_, path)->size();
    for (uint64_t offset = 0; offset < size; offset += offset < 300 ? 1 : 97) {
        disk_->flip_bit(path, offset, static_cast<unsigned>(offset % 8));
        EXPECT_TRUE(is_corrupt()) << offset;
        disk_->flip_bit(path, offset, static_cast<unsigned>(offset % 8));
    }
    EXPECT_FALSE(is_corrupt());
    for (const uint64_t left : {size - 1, RedoFile::kBegin, uint64_t{0}}) {
        ASSERT_TRUE((*disk_->open(path, true))->truncate(left));
        EXPECT_TRUE(is_corrupt()) << left;
    }
}

TEST_F(RedoFiles, AStartLeavesOtherFilesAlone) {
    for (const char* name : {"cluster-redo-", "cluster-redo-x", "cluster-redo-9999", "cluster-redo-7.saved"})
        ASSERT_TRUE(disk_->create(std::string("/d/") + name));
    EXPECT_THAT(*RedoFile::find_sealed(*disk_, "/d"), testing::IsEmpty());
    EXPECT_EQ(disk_->list("/d")->size(), 4u);
}

}  // namespace
}  // namespace torc
