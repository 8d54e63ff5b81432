// Reads the serial numbers and validity periods of certificates. The caller fills in `role`.
//
// Thread rule: any thread.
#pragma once

#include <string>
#include <vector>

#include "base/tls_facts.h"

struct x509_st;

namespace torc {

CertificateFacts facts_of(const x509_st& certificate);
/// Returns the certificates in a PEM file, or none if it can't be read.
std::vector<CertificateFacts> certificates_in(const std::string& file);

}  // namespace torc
