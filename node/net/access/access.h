// The access levels of clients.
#ifndef TIDEMARK_NODE_NET_ACCESS_ACCESS_H_
#define TIDEMARK_NODE_NET_ACCESS_ACCESS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/requests.h"

namespace tidemark::net {

// Each access level includes the lower ones.
enum class Access {
  kNone,
  kRead,
  kWrite,
  kAdmin,
};

// Returns "none", "read", "write" or "admin".
std::string_view NameOf(Access access);
// The inverse of NameOf(). Returns nullopt for an unknown name.
std::optional<Access> ParseAccess(std::string_view name);

// Returns the access level that a request needs.
Access RequiredAccess(const protocol::RequestBody& request);

// Returns the highest access level that a certificate's URIs grant. Only URIs of the form
// tidemark:access/NAME count.
Access AccessOfCertificate(const std::vector<std::string>& uris);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_ACCESS_ACCESS_H_
