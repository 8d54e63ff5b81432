// Downloads an RDB file from Torc or Redis with SYNC, as `redis-cli --rdb` does.
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "client/server_socket.h"
#include "rdb/rdb_draft.h"

namespace torc {

struct Source {
    ServerAddress address;
    std::string user = {};  // REDISCLI_AUTH has the password
};

/// The callbacks receive the fractions of the file that the server has made and that has arrived.
Result<void> download_rdb(const Source& from, RdbDraft& to, const std::function<void(double)>& preparing,
                          const std::function<void(double)>& loading);

}  // namespace torc
