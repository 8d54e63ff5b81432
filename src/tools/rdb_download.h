// A server's data as an RDB file, asked for as a replica does that only wants the file. Of Torc and of
// redis-server.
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

/// `preparing`: how much of the file the server has made; `loading`: how much of it is here. 0 to 1.
Result<void> download_rdb(const Source& from, RdbDraft& to, const std::function<void(double)>& preparing,
                          const std::function<void(double)>& loading);

}  // namespace torc
