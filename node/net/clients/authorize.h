// Decides whether a client may make a request. Nodes and read replicas ask this for each request,
// of the line protocol and of HTTP, before their core sees it.
#ifndef TIDEMARK_NODE_NET_CLIENTS_AUTHORIZE_H_
#define TIDEMARK_NODE_NET_CLIENTS_AUTHORIZE_H_

#include <string>

#include "node/net/clients/rights.h"
#include "protocol/requests.h"

namespace tidemark::net {

struct Permission {
  bool allowed() const { return refusal.empty(); }
  // REQUIRES: it is not allowed.
  protocol::Error error() const;

  std::string refusal;
  std::string key;           // that is to blame, if the request names single keys
  bool hides_value = false;  // the reply has to go through HideValue
};

// Clients have session tokens judged with a read of the key "", and older ones with a certain scan
// of all keys. Outside the rights these two are allowed, but find nothing. To that end the scan
// gets an empty range.
Permission Authorize(const Rights& rights, protocol::RequestBody* request);

// Turns the reply to a read of the key "" into the one that it gets if that key is missing.
void HideValue(protocol::ReplyBody* reply);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_AUTHORIZE_H_
