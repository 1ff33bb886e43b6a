// Resolves and connects to one HOST:PORT from a client's options. Each resolved address is an
// endpoint, so one name may cover all nodes. At first, an IPv4 and an IPv6 address share one
// endpoint (as for localhost). They are separated if no request is served for too long.
#ifndef TIDEMARK_CLIENT_ENDPOINT_HOST_H_
#define TIDEMARK_CLIENT_ENDPOINT_HOST_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/endpoint_link.h"
#include "common/net/event_loop.h"

namespace tidemark::client {

class Host;

// State shared by all Host objects of a client.
struct HostContext {
  net::IoContext io;
  const net::Tls* tls = nullptr;
  ConnectionOptions options;
  std::function<void(Event)> on_event;
  std::function<void(const net::Address&, net::EventLoop::ResolveCallback)> resolve;
  std::vector<Host*> hosts = {};  // the Host of each endpoint, indexed by endpoint number
  // Once a host's cached addresses are this old, the next request triggers a new DNS look-up.
  Duration max_age_of_addresses = Duration::Millis(50'000);
  // How long requests may wait for a DNS look-up. They wait only if the cached addresses are
  // outdated, or if a node has rejected the client's id and so may belong to another cluster.
  Duration max_hold = Duration::Millis(250);
  // How long each endpoint has waited since it sent a request, while no endpoint served any.
  // Tracked only for endpoints with both an IPv4 and an IPv6 address.
  std::map<size_t, Duration> unserved = {};
};

// Use a Host only in the event loop's thread, and stop that thread before destroying the Host.
class Host {
 public:
  // Adds the host's first endpoint to `context`, which must outlive the host.
  Host(HostContext* context, net::Address address);
  ~Host();

  // Opens a connection. `link` is one of this host's endpoints, or ProbeLinkOf(endpoint) for a
  // probe connection. The host name is normally looked up first. A probe connection skips the
  // look-up if its previous attempt succeeded and the cached address has not expired.
  void Connect(size_t link);
  void Disconnect(size_t link);
  void Send(size_t link, const std::string& body);

 private:
  using Addresses = std::vector<net::Endpoint>;

  size_t AddEndpoint();
  void AddLink(size_t link);
  void NoteReply(std::string_view line);
  void NoteDisconnection(size_t link);
  void AwaitService(size_t link);
  void CheckServiceLater();
  void SeparateFamilies();
  void Confirm();
  void Release();
  void LookUp();
  void ExpireLater();
  void Assign(std::vector<Addresses> nodes);
  void Announce(size_t endpoint, bool has_several);
  void Dial(size_t link, const std::string& problem);

  HostContext* const context_;
  const net::Address address_;
  // Each endpoint's addresses, which are tried in order. Empty if DNS gave none for the endpoint.
  std::map<size_t, Addresses> addresses_;
  std::map<size_t, std::unique_ptr<EndpointLink>> links_;
  std::map<size_t, uint64_t>
      waiting_;  // connections that wait for DNS, each with the serial number of its Connect call
  std::set<size_t> lost_;   // endpoints whose address was removed from DNS
  std::set<size_t> sound_;  // links whose last connection attempt succeeded
  // The requests, each with its connection's number, that are delayed until a DNS look-up ends.
  std::vector<std::pair<size_t, std::string>> held_;
  // The connections that have received no message yet. Each maps to the number of IPv4/IPv6
  // switches (`turn_`) at the time it connected.
  std::map<size_t, uint64_t> unanswered_;
  // Endpoints whose last connection received no message. Cleared at each IPv4/IPv6 switch.
  std::set<size_t> failed_;
  // Counts the switches between IPv4 and IPv6. While it is odd, each endpoint's addresses are tried
  // in reverse order.
  uint64_t turn_ = 0;
  uint64_t connects_ = 0;
  uint64_t lookups_ = 0;  // the number of finished DNS look-ups
  bool is_fresh_ = false;
  bool is_outdated_ = false;  // the last look-up is older than twice max_age_of_addresses
  bool looks_up_ = false;
  bool confirms_ = false;
  bool watches_ = false;  // a timer is checking whether this host serves any request
  bool has_served_ = false;
  bool checks_service_ = false;
  bool separates_families_ = false;  // each address is an endpoint, whatever its IP family
  // Whether a reply since the last DNS look-up suggests that an address now leads to another
  // cluster.
  bool has_doubt_ = false;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ENDPOINT_HOST_H_
