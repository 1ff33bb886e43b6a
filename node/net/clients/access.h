// What a client may do.
#ifndef TIDEMARK_NODE_NET_CLIENTS_ACCESS_H_
#define TIDEMARK_NODE_NET_CLIENTS_ACCESS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/requests.h"

namespace tidemark::net {

// Each includes those before it.
enum class Access {
  kNone,
  kRead,
  kWrite,
  kAdmin,
};

// "none", "read", "write", "admin"
std::string_view NameOf(Access access);
// Returns nullopt if `name` is not one of those names.
std::optional<Access> AccessNamed(std::string_view name);

// Returns what a request needs.
Access RequiredFor(const protocol::RequestBody& request);

// Returns what the holder of a certificate with these URIs may do. Only one of the form
// tidemark:access/NAME gives access.
Access AccessOfCertificate(const std::vector<std::string>& uris);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_ACCESS_H_
