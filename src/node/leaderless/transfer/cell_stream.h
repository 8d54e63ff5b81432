// Reads a shard's cells page by page for a replica that lacks most of them (repl/merkle/exchange.h). It
// follows the order of the table, so each block is read about once, and no value enters memory.
//
// A page may leave out any key, because a comparison follows the stream. It leaves out cells that have pages,
// are larger than a page, or can't be read.
//
// Thread rule: a thread that may block, with no lock held.
#pragma once

#include <string>

#include "engine/store.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "repl/merkle/exchange_message.h"

namespace torc {

/// Returns an encoded StreamReply of about Exchange::kPageBytes, with the keys that have `least` copies or
/// more. A failed read, or a cursor of another shard, ends the stream.
std::string read_stream_page(Store& store, const ClusterCore& cluster, const StreamRequest& request,
                             Copies least);

}  // namespace torc
