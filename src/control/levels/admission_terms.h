// The facts about a node that decide whether it may enter a ring with linearizable keys. It sends them with
// its requests to join or to meet.
//
// Bytes: u8 flags (1 has_own_keys, 2 has_linearizable_ring, 4 has_colocated_keys), varint n, n x text prefix.
// Terms with nothing to say have no bytes, so such a request is that of earlier releases.
//
// Thread rule: values.
#pragma once

#include <string>
#include <vector>

#include "base/config/key_policy.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/wire.h"

namespace torc {

struct AdmissionTerms {
    bool has_own_keys = false;  // written outside the cluster that it asks to join
    bool has_linearizable_ring = false;
    std::vector<std::string> factor_prefixes;  // of its key policies that set a replication-factor
    DatabaseNumbers databases = {};            // of its keys; sent last, with flag 64, unless the identity
    bool has_colocated_keys = false;           // by the rules of its own ring
    friend bool operator==(const AdmissionTerms&, const AdmissionTerms&) = default;
};

void write_admission_terms(WireWriter& out, const AdmissionTerms& terms);
/// Reads the rest of the message. Fails the reader if it is malformed.
AdmissionTerms read_admission_terms(WireReader& in);

/// Why the node can't enter a ring with these keys; empty if it can.
std::string obstacle_to_joining(const AdmissionTerms& terms, const LinearizableKeys& keys);

/// True if a key policy with a replication-factor applies to some of the keys. Groups need all owners.
bool has_factor_for(const ReplicationFactors& factors, const LinearizableKeys& keys);
/// A predicate for messages about a node for which has_factor_for() holds.
inline constexpr std::string_view kHasFactorPolicy =
    "has a key-policy with a replication-factor for keys that the ring makes linearizable";

}  // namespace torc
