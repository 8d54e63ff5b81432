#include "rdb/rdb_writer.h"

#include "base/bytes/coding.h"
#include "base/hashing/crc64.h"
#include "rdb/dump_payload.h"
#include "rdb/payload_codec.h"
#include "rdb/rdb_mark.h"
#include "rdb/stream_payload.h"

namespace torc {
namespace {

constexpr size_t kPieceBytes = 256 * 1024;

}  // namespace

void RdbWriter::pass_on(size_t min_bytes) {
    if (buffer_.size() < min_bytes || !state_) return;
    checksum_ = crc64(buffer_, checksum_);
    state_ = sink_(buffer_);
    buffer_.clear();
}

void RdbWriter::add_aux_field(std::string_view name, std::string_view value) {
    buffer_.push_back(static_cast<char>(rdb_mark::kAuxField));
    append_string(buffer_, name, false);
    append_string(buffer_, value, false);
}

void RdbWriter::begin(int64_t wall_ms, bool for_7_4) {
    buffer_ += for_7_4 ? "REDIS0012" : "REDIS0010";
    add_aux_field("redis-ver", for_7_4 ? "7.4.0" : "7.0.15");  // the release that has this format
    add_aux_field("redis-bits", "64");
    add_aux_field("ctime", std::to_string(wall_ms / 1000));
    add_aux_field("aof-base", "0");
}

void RdbWriter::add_function(std::string_view source) {
    buffer_.push_back(static_cast<char>(rdb_mark::kFunction));
    append_string(buffer_, source, false);
}

void RdbWriter::add_key(unsigned db, std::string_view key, std::string_view payload, int64_t expire_at_ms) {
    if (!state_) return;
    if (db_ != db) {
        db_ = db;
        buffer_.push_back(static_cast<char>(rdb_mark::kDatabase));
        append_length(buffer_, db);
    }
    const std::string_view extras = stream_extras(payload);
    if (!extras.empty()) add_aux_field(kStreamExtrasField, extras);
    if (expire_at_ms != kNoExpiry) {
        buffer_.push_back(static_cast<char>(rdb_mark::kExpiryMs));
        append_le(buffer_, expire_at_ms);
    }
    buffer_.push_back(payload.front());
    append_string(buffer_, key, false);
    buffer_ += payload.substr(1, payload.size() - 1 - extras.size() - kPayloadFooterBytes);
    ++keys_;
    pass_on(kPieceBytes);
}

Result<void> RdbWriter::end() {
    buffer_.push_back(static_cast<char>(rdb_mark::kEnd));
    const uint64_t checksum = crc64(buffer_, checksum_);
    append_le(buffer_, checksum);
    pass_on(0);
    return state_;
}

}  // namespace torc
