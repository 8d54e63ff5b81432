// Protects the admin page from other sites that are open in a browser on this network.
#pragma once

#include <string_view>

#include "http/message.h"

namespace torc {

/// True if the Host header is an IP address or localhost, which DNS rebinding can't fake.
bool is_named_by_address(std::string_view host);

/// True if a page of this server sent the request. Browsers name the origin in every POST.
bool is_from_own_page(const HttpRequest& request, std::string_view token);

}  // namespace torc
