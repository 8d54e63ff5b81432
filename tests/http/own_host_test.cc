#include <gtest/gtest.h>

#include "http/request_parts.h"

namespace torc {
namespace {

TEST(OwnHost, AddressesAndLocalhostAreNoOtherSitesNames) {
    for (const char* host :
         {"127.0.0.1", "127.0.0.1:9121", "10.1.2.3:80", "localhost", "localhost:1", "[::1]:9121", "[::1]"})
        EXPECT_TRUE(is_named_by_address(host)) << host;
    for (const char* host : {"", "evil.example", "evil.example:9121", "127.0.0.1.evil.example",
                             "localhost.evil.example", "[", ":9121"})
        EXPECT_FALSE(is_named_by_address(host)) << host;
}

TEST(OwnHost, OnlyThePageItselfHasOriginAndToken) {
    HttpRequest request;
    request.host = "10.0.0.1:9121";
    request.origin = "http://10.0.0.1:9121";
    request.token = "secret";
    EXPECT_TRUE(is_from_own_page(request, "secret"));
    request.origin = "https://10.0.0.1:9121";  // behind a proxy that speaks TLS
    EXPECT_TRUE(is_from_own_page(request, "secret"));
    for (const char* origin : {"", "null", "http://evil.example", "http://10.0.0.1:9122", "10.0.0.1:9121"}) {
        request.origin = origin;
        EXPECT_FALSE(is_from_own_page(request, "secret")) << origin;
    }
    request.origin = "http://10.0.0.1:9121";
    for (const char* token : {"", "secreT", "secret2"}) {
        request.token = token;
        EXPECT_FALSE(is_from_own_page(request, "secret")) << token;
    }
}

}  // namespace
}  // namespace torc
