// The sequential specifications against which histories are checked. A model describes a few keys that are
// used together, the requests that clients send to them, and the replies of a single Redis.
//
// All values are numbers, and nearly every write uses a new one, so a reply identifies the write that it saw.
//
// Thread rule: models are immutable.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <span>
#include <string_view>
#include <vector>

namespace torc::verify {

/// A flattened reply, or the state of a model. The empty state means that none of the keys exists.
using Numbers = std::vector<int64_t>;

/// These stand for the parts of a reply that aren't numbers: nil, +OK and any other text.
inline constexpr int64_t kNil = std::numeric_limits<int64_t>::min();
inline constexpr int64_t kOk = kNil + 1;
inline constexpr int64_t kOtherText = kNil + 2;

/// A request that fills a collection writes this many consecutive values, which is enough for pages.
inline constexpr int64_t kFillCount = 150;

struct RequestKind;

/// One atomic step: a command, a script or a transaction.
struct ClientRequest {
    const RequestKind* kind = nullptr;
    int64_t value = 0;                  // not used by an earlier request to these keys
    unsigned first = 0, second = 0;     // two different keys or fields, if the model has several
    std::array<int64_t, 2> expected{};  // the values that a conditional write expects
};

enum class ReplyForm : uint8_t {
    plain,
    key_first,  // the name of the key comes first, as in BLPOP's reply
    unordered,  // the elements are sorted before they are compared
    watched,    // nil means that the transaction was aborted, which is always allowed
};

struct RequestKind {
    std::string_view name;
    unsigned weight = 0;        // relative frequency; 0: only sent at particular moments
    std::string_view commands;  // with placeholders (request_text.h). The last command's reply counts
    /// Changes the state as the request does, and returns its reply.
    Numbers (*apply)(const ClientRequest& request, Numbers& state) = nullptr;
    bool writes = true;
    ReplyForm form = ReplyForm::plain;
    std::string_view script = {};
    std::string_view followed_by = {};  // the kind that the client sends next, expecting this one's reply
};

/// Every model has the kinds "read-all" and "delete". A kind "fill" is sent first, if there is one.
struct DataModel {
    std::string_view name;
    std::span<const RequestKind> kinds;
    unsigned keys = 1;
    unsigned places = 1;       // the bound of ClientRequest::first and second
    unsigned value_bytes = 0;  // values are padded with zeros to this length
    /// Removes a value that may expire at any moment. Returns false if there is none. Null: nothing expires.
    bool (*expire)(Numbers& state) = nullptr;

    /// Returns null if there is no such kind.
    const RequestKind* find(std::string_view kind) const;
};

extern const DataModel kRegisterModel;
extern const DataModel kLockModel;
extern const DataModel kCounterModel;
extern const DataModel kQueueModel;
extern const DataModel kLongQueueModel;
extern const DataModel kHashModel;
extern const DataModel kStreamModel;
extern const DataModel kAccountsModel;
extern const DataModel kListsModel;

std::span<const DataModel* const> all_models();

/// Applies "delete" in a model with one key.
Numbers delete_only_key(const ClientRequest& request, Numbers& state);

}  // namespace torc::verify
