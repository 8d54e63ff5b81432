// SWAPDB on a cluster renames no cell. It changes which database in cell names (cell_name.h) a client's
// number stands for (docs/internals/databases.md).
//
// Bytes: varint n, then the stored numbers of databases 0 to n - 1. All later databases have their own.
//
// Thread rule: a value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/types.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/wire.h"

namespace torc {

/// A permutation of all database numbers. It begins as the identity.
class DatabaseNumbers {
  public:
    static constexpr size_t kCount = 256;

    DatabaseNumbers();

    /// The number in cell names of the database that clients call `db`, and the reverse.
    DbId stored(DbId db) const { return stored_[db]; }
    DbId shown(DbId stored_db) const { return shown_[stored_db]; }
    /// The database and key that clients know a cell by. The result points into `name`.
    DatabaseKey key_of(std::string_view name) const {
        const DatabaseKey split = split_cell_name(name);
        return {shown(split.db), split.key};
    }
    bool is_identity() const { return listed() == 0; }

    /// `a` and `b` are clients' numbers.
    void exchange(DbId a, DbId b);

    void write(WireWriter& out) const;
    /// Fails the reader unless the bytes are a permutation in its shortest form.
    static DatabaseNumbers read(WireReader& in);

    friend bool operator==(const DatabaseNumbers&, const DatabaseNumbers&) = default;

  private:
    size_t listed() const;

    std::array<DbId, kCount> stored_{}, shown_{};
};

}  // namespace torc
