// How the client reaches the nodes of its cluster: through pipes (local_nodes.h) or sockets
// (remote_nodes.h). Each node is an endpoint of the client library.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_NODE_LINKS_H_
#define TIDEMARK_CLIENT_CLI_CALLS_NODE_LINKS_H_

#include <poll.h>

#include <cstddef>
#include <string>
#include <vector>

#include "client/core.h"
#include "common/base/time.h"
#include "common/net/address.h"

namespace tidemark::cli {

class NodeLinks {
 public:
  virtual ~NodeLinks() = default;

  virtual Time Now() const = 0;
  // AppendPollFds appends the descriptors that the event loop should poll. NextDeadline returns the
  // time at which work is next due.
  virtual void AppendPollFds(std::vector<pollfd>* fds) const = 0;
  virtual Time NextDeadline() const = 0;

  // Whether the nodes were started by someone else. If so, more may exist, and they may have been
  // restored from a backup.
  virtual bool is_remote() const { return false; }
  // Adds an endpoint, which TakeEvents later reports as client::EndpointFound. REQUIRES:
  // is_remote().
  virtual void AddAddress(net::Address /*address*/) {}

  // Does the work that is due, and returns the events since the last call.
  virtual std::vector<client::Event> TakeEvents() = 0;
  // Connects to the endpoint, which leads to a Connected or a Disconnected event.
  virtual void Connect(size_t endpoint) = 0;
  virtual void Disconnect(size_t endpoint) = 0;
  // Sends the requests in order. A request is dropped if its connection is closed.
  virtual void Send(std::vector<client::ClientCore::Message> messages) = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_NODE_LINKS_H_
