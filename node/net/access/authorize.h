// Decides whether a client may make a request. Nodes and read replicas check each request, from the
// line protocol or HTTP, before processing it.
#ifndef TIDEMARK_NODE_NET_ACCESS_AUTHORIZE_H_
#define TIDEMARK_NODE_NET_ACCESS_AUTHORIZE_H_

#include <string>

#include "node/net/access/rights.h"
#include "protocol/requests.h"

namespace tidemark::net {

struct Permission {
  bool is_allowed() const { return refusal.empty(); }
  // REQUIRES: !is_allowed().
  protocol::Error error() const;

  std::string refusal;
  std::string denied_key;          // the key that was denied, if any
  bool should_hide_value = false;  // if true, the caller must apply HideValue() to the reply
};

// Checks `request` against `rights`. A read of the key "" is allowed even outside the permitted
// prefixes, because clients use it to validate a session token. Its value is hidden.
Permission Authorize(const Rights& rights, const protocol::RequestBody* request);

// Rewrites a successful reply to a read of the key "" into a "key does not exist" error.
void HideValue(protocol::ReplyBody* reply);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_ACCESS_AUTHORIZE_H_
