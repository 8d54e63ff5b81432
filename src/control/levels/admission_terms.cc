#include "control/levels/admission_terms.h"

#include <algorithm>

namespace torc {
namespace {

constexpr uint8_t kHasOwnKeys = 1, kHasLinearizableRing = 2, kHasColocatedKeys = 4;
constexpr uint8_t kHasSwappedDatabases = 64;

}  // namespace

void write_admission_terms(WireWriter& out, const AdmissionTerms& terms) {
    if (terms == AdmissionTerms{}) return;
    out.u8(static_cast<uint8_t>((terms.has_own_keys ? kHasOwnKeys : 0) |
                                (terms.has_colocated_keys ? kHasColocatedKeys : 0) |
                                (terms.databases.is_identity() ? 0 : kHasSwappedDatabases) |
                                (terms.has_linearizable_ring ? kHasLinearizableRing : 0)));
    out.varint(terms.factor_prefixes.size());
    // No linearizable prefix is longer, so the bytes beyond can't change whether two overlap.
    for (const std::string_view prefix : terms.factor_prefixes)
        out.string(prefix.substr(0, LinearizableKeys::kMaxPrefixBytes));
    if (!terms.databases.is_identity()) terms.databases.write(out);
}

AdmissionTerms read_admission_terms(WireReader& in) {
    AdmissionTerms terms;
    if (in.left() == 0) return terms;
    const uint8_t flags = in.u8();
    terms.has_own_keys = (flags & kHasOwnKeys) != 0;
    terms.has_colocated_keys = (flags & kHasColocatedKeys) != 0;
    terms.has_linearizable_ring = (flags & kHasLinearizableRing) != 0;
    for (uint64_t left = in.varint(KeyPolicies::kMost); left > 0; --left)
        terms.factor_prefixes.emplace_back(in.string(LinearizableKeys::kMaxPrefixBytes));
    if ((flags & kHasSwappedDatabases) != 0) terms.databases = DatabaseNumbers::read(in);
    return terms;
}

std::string obstacle_to_joining(const AdmissionTerms& terms, const LinearizableKeys& keys) {
    if (keys.empty()) return {};
    // A group's leader replaces a new owner's copy with its own.
    if (terms.has_own_keys)
        return "it holds keys of its own, which a cluster with linearizable keys can't merge. Start it with "
               "an "
               "empty directory, and import the keys";
    const auto overlaps = [&](const std::string& prefix) { return keys.overlaps(prefix); };
    return std::ranges::any_of(terms.factor_prefixes, overlaps) ? "it " + std::string(kHasFactorPolicy) : "";
}

bool has_factor_for(const ReplicationFactors& factors, const LinearizableKeys& keys) {
    return std::ranges::any_of(factors, [&](const auto& factor) { return keys.overlaps(factor.first); });
}

}  // namespace torc
