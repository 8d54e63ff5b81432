#include "cluster/wire/database_numbers.h"

#include <numeric>
#include <utility>

namespace torc {

DatabaseNumbers::DatabaseNumbers() {
    std::iota(stored_.begin(), stored_.end(), DbId{0});
    shown_ = stored_;
}

void DatabaseNumbers::exchange(DbId a, DbId b) {
    std::swap(stored_[a], stored_[b]);
    std::swap(shown_[stored_[a]], shown_[stored_[b]]);
}

size_t DatabaseNumbers::listed() const {
    size_t count = kCount;
    while (count > 0 && stored_[count - 1] == count - 1) --count;
    return count;
}

void DatabaseNumbers::write(WireWriter& out) const {
    const size_t count = listed();
    out.varint(count);
    for (size_t db = 0; db < count; ++db) out.u8(stored_[db]);
}

DatabaseNumbers DatabaseNumbers::read(WireReader& in) {
    DatabaseNumbers numbers;
    const size_t count = in.varint(kCount);
    for (size_t db = 0; db < count; ++db) {
        const DbId holder = numbers.shown(in.u8());
        if (holder < db) in.fail();  // the number is listed twice
        numbers.exchange(static_cast<DbId>(db), holder);
    }
    if (numbers.listed() != count) in.fail();
    return numbers;
}

}  // namespace torc
