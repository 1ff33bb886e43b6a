// A HOST:PORT of a client's options. Each of its addresses is an endpoint, so one name may stand
// for all nodes. IPv4 and IPv6 addresses count as two ways to the same nodes, as those of localhost
// are, until they leave requests unserved for long.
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

// What the hosts of a client share.
struct HostContext {
  net::IoContext io;
  const net::Tls* tls = nullptr;
  ConnectionOptions options;
  std::function<void(Event)> on_event;
  std::function<void(const net::Address&, net::EventLoop::ResolveCallback)> resolve;
  std::vector<Host*> hosts = {};  // by endpoint
  // Once a host's cached addresses are this old, the next request triggers a new DNS look-up.
  Duration max_age_of_addresses = Duration::Millis(50'000);
  // How long requests may wait for a DNS look-up. They wait only if their connection's address may
  // have been reassigned to another cluster or service.
  Duration max_hold = Duration::Millis(250);
  // By link with two addresses: for how long it has waited while no endpoint has served a request.
  std::map<size_t, Duration> unserved = {};
};

// For the loop's thread only, which must have been stopped when the host is destroyed.
class Host {
 public:
  // Adds its first endpoint to `context`, which outlives it.
  Host(HostContext* context, net::Address address);
  ~Host();

  // Opens a connection. `link` is one of this host's endpoints, or ProbeLinkOf(endpoint) for a
  // probe connection. The host name is normally looked up first. A probe connection skips the
  // look-up if its previous attempt succeeded and the cached address has not expired.
  void Connect(size_t link);
  void Disconnect(size_t link) { links_.at(link)->Disconnect(); }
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
  // By endpoint. They are tried in turn, and are empty if the name has none for this endpoint.
  std::map<size_t, Addresses> addresses_;
  std::map<size_t, std::unique_ptr<EndpointLink>> links_;
  std::map<size_t, uint64_t>
      waiting_;             // by link: the number of the Connect that awaits the look-up
  std::set<size_t> lost_;   // endpoints whose address was removed from DNS
  std::set<size_t> sound_;  // links whose last connection attempt succeeded
  // The requests (link and body) that are delayed until the look-up ends. See Confirm.
  std::vector<std::pair<size_t, std::string>> held_;
  // The links whose connection has brought no message yet, each with the `turn_` of its start.
  std::map<size_t, uint64_t> unanswered_;
  std::set<size_t> failed_;  // endpoints whose last connection in this turn brought no message
  uint64_t turn_ = 0;        // while this is odd, the addresses of the other IP family come first
  uint64_t connects_ = 0;
  uint64_t lookups_ = 0;  // the number of finished look-ups
  bool is_fresh_ = false;
  bool is_outdated_ = false;  // the last look-up is older than twice max_age_of_addresses
  bool looks_up_ = false;
  bool confirms_ = false;
  bool watches_ = false;  // whether any endpoint serves a request
  bool has_served_ = false;
  bool checks_service_ = false;
  bool separates_families_ = false;  // each address is an endpoint, whatever its IP family
  // Whether a reply since the last DNS look-up suggests that an address now leads to another
  // cluster.
  bool has_doubt_ = false;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ENDPOINT_HOST_H_
