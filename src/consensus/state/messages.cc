#include "consensus/state/messages.h"

#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/byte_writer.h"

namespace torc::consensus {
namespace {

constexpr size_t kLongestFields = 256;
/// Adding to a number from the wire can't overflow.
constexpr uint64_t kLargestNumber = uint64_t{1} << 62;

class FieldWriter {
  public:
    explicit FieldWriter(ByteWriter& to) : to_(to) {}

    void number(uint64_t value) { to_.varint(value); }
    void flag(bool value) { to_.fixed<uint8_t>(value ? 1 : 0); }
    void rest(std::string_view bytes) { to_.bytes(bytes); }
    void term(const Term& value) {
        number(value.epoch);
        number(value.round);
        to_.fixed(value.node);
    }
    void term_like(const Term& value, const Term& usual) {
        flag(value != usual);
        if (value != usual) term(value);
    }

  private:
    ByteWriter& to_;
};

class FieldReader {
  public:
    explicit FieldReader(ByteReader& from) : from_(from) {}

    void number(uint64_t& value) {
        value = from_.varint();
        if (value > kLargestNumber) from_.fail();
    }
    void flag(bool& value) {
        const auto byte = from_.fixed<uint8_t>();
        if (byte > 1) from_.fail();
        value = byte == 1;
    }
    void rest(std::string_view& bytes) { bytes = from_.bytes(from_.left()); }
    void term(Term& value) {
        number(value.epoch);
        number(value.round);
        value.node = from_.fixed<NodeId>();
    }
    void term_like(Term& value, const Term& usual) {
        bool differs = false;
        flag(differs);
        value = usual;
        if (differs) term(value);
    }

  private:
    ByteReader& from_;
};

template <class M, class Kind>
concept MessageOf = std::same_as<std::remove_const_t<M>, Kind>;

// Each layout is stated once, for both directions.
void position_fields(auto& io, auto& position, const Term& usual) {
    io.term_like(position.term, usual);
    io.number(position.number);
}

void fields(auto& io, MessageOf<PreVote> auto& m) {
    io.term(m.promised);
    position_fields(io, m.last, m.promised);
    io.flag(m.is_answer);
    io.flag(m.is_willing);
    io.flag(m.is_amnesiac);
    io.flag(m.may_lead);
}

void fields(auto& io, MessageOf<Vote> auto& m) {
    io.term(m.term);
    position_fields(io, m.last, m.term);
    io.flag(m.is_amnesiac);
}

void fields(auto& io, MessageOf<Append> auto& m) {
    io.term(m.term);
    io.number(m.committed);
    io.number(m.confirmation);
    io.number(m.attempt);
    io.flag(m.wants_report);
    position_fields(io, m.previous, m.term);
    io.term_like(m.entry_term, m.term);
    io.number(m.entry_size);
    io.number(m.offset);
    io.rest(m.bytes);
}

void fields(auto& io, MessageOf<Report> auto& m) {
    io.term(m.term);
    position_fields(io, m.received, m.term);
    io.number(m.partial);
    io.number(m.logged);
    io.number(m.confirmation);
    io.number(m.gap_attempt);
    io.number(m.nonce);
    io.flag(m.is_busy);
    io.flag(m.may_lead);
}

void fields(auto& io, MessageOf<TransferOrder> auto& m) {
    io.term(m.term);
    position_fields(io, m.position, m.term);
}

void fields(auto& io, MessageOf<RecoveryTarget> auto& m) {
    io.term(m.term);
    io.number(m.nonce);
    io.number(m.number);
}

void fields(auto& io, MessageOf<Inquiry> auto& m) {
    io.term(m.term);
    io.number(m.committed);
}

void fields(auto& io, MessageOf<Refusal> auto& m) {
    io.term(m.promised);
}

template <class M>
    requires MessageOf<M, VoteRequest> || MessageOf<M, Resignation> || MessageOf<M, CampaignOrder>
void fields(auto& io, M& m) {
    io.term(m.term);
}

template <class M>
    requires MessageOf<M, LeaderLeaseRequest> || MessageOf<M, LeaderLeaseGrant>
void fields(auto& io, M& m) {
    io.term(m.term);
    io.number(m.ends_ms);
}

bool are_whole_entries(std::string_view bytes) {
    ByteReader from(bytes);
    while (!from.at_end()) from.text();
    return from.ok();
}

bool is_consistent(const Append& m, uint64_t epoch) {
    if (m.term.epoch != epoch || m.previous.term > m.entry_term || m.entry_term > m.term) return false;
    if (m.bytes.empty()) return m.entry_size == 0;
    if (m.entry_size == 0) return m.offset == 0 && are_whole_entries(m.bytes);
    return m.offset + m.bytes.size() <= m.entry_size;
}

bool is_consistent(const Report& m, uint64_t epoch) {
    return m.term.epoch == epoch && m.received.term <= m.term && m.logged <= m.received.number;
}

bool is_consistent(const Inquiry& m, uint64_t epoch) {
    return m.term.epoch == epoch || m.term == Term{};
}

template <class M>
bool is_consistent(const M& m, uint64_t epoch) {
    if constexpr (requires { m.promised; }) {
        return m.promised.epoch <= epoch;
    } else {
        return m.term.epoch == epoch;
    }
}

template <size_t kKind = 0>
bool read_message(size_t kind, ByteReader& from, Envelope& into) {
    if constexpr (kKind == std::variant_size_v<Message>) {
        return false;
    } else {
        if (kind != kKind) return read_message<kKind + 1>(kind, from, into);
        auto& message = into.message.emplace<kKind>();
        FieldReader reader(from);
        fields(reader, message);
        return from.ok() && from.at_end() && is_consistent(std::as_const(message), into.epoch);
    }
}

}  // namespace

void encode_message(std::string& to, uint64_t epoch, const Message& message) {
    const auto* const append = std::get_if<Append>(&message);
    ByteWriter bytes(to, kLongestFields + (append != nullptr ? append->bytes.size() : 0));
    bytes.fixed(static_cast<uint8_t>(message.index()));
    bytes.varint(epoch);
    FieldWriter writer(bytes);
    std::visit([&](const auto& m) { fields(writer, m); }, message);
}

std::optional<Envelope> decode_message(std::string_view bytes) {
    ByteReader from(bytes);
    const auto kind = from.fixed<uint8_t>();
    Envelope envelope;
    envelope.epoch = from.varint();
    if (envelope.epoch == 0 || !read_message(kind, from, envelope)) return std::nullopt;
    return envelope;
}

}  // namespace torc::consensus
