#include "client/endpoint_host.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::client {
namespace {

// If a DNS look-up takes longer than this, the endpoint connects to its last known address.
constexpr Duration kLookupTimeout = Duration::Millis(500);
// If no request is served for this long, the host name is looked up again, in case the nodes have
// moved.
constexpr Duration kDoubtAfter = Duration::Millis(1'000);
// If no request is served for this long, a name's IPv4 and IPv6 addresses become separate
// endpoints. A client with several endpoints uses the longer kSeparateAfter, because each dead
// address would delay trying the others.
constexpr Duration kSeparateSoleAfter = Duration::Millis(1'500);
constexpr Duration kSeparateAfter = Duration::Millis(5'000);
constexpr Duration kCheckServiceEvery = Duration::Millis(250);

// Pairs up IPv4 and IPv6 addresses, assuming that each pair leads to one node. An address without a
// partner forms its own group.
std::vector<std::vector<net::Endpoint>> ByNode(const std::vector<net::Endpoint>& found) {
  std::vector<net::Endpoint> max;
  std::vector<net::Endpoint> others;
  for (const net::Endpoint& one : found) {
    (one.family() == found.front().family() ? max : others).push_back(one);
  }
  if (max.size() < others.size()) max.swap(others);
  std::sort(others.begin(), others.end());
  std::vector<std::vector<net::Endpoint>> nodes;
  for (const net::Endpoint& one : max) {
    nodes.push_back({one});
    const auto rank = static_cast<size_t>(
        std::ranges::count_if(max, [&one](const net::Endpoint& other) { return other < one; }));
    if (rank < others.size()) nodes.back().push_back(others[rank]);
  }
  return nodes;
}

std::vector<std::vector<net::Endpoint>> OneByOne(const std::vector<net::Endpoint>& found) {
  std::vector<std::vector<net::Endpoint>> nodes;
  nodes.reserve(found.size());
  for (const net::Endpoint& one : found) nodes.push_back({one});
  return nodes;
}

// Returns false if the reply is error 11 (unavailable), which a removed node returns for reads and
// writes. Nodes write the code near the start of the line.
bool Serves(std::string_view line) {
  return line.substr(0, 200).find("\"code\": 11,") == std::string_view::npos;
}

}  // namespace

Host::Host(HostContext* context, net::Address address)
    : context_(context), address_(std::move(address)) {
  AddEndpoint();
}

Host::~Host() = default;

size_t Host::AddEndpoint() {
  const size_t endpoint = context_->hosts.size();
  context_->hosts.push_back(this);
  addresses_[endpoint] = {};
  AddLink(endpoint);
  AddLink(ProbeLinkOf(endpoint));
  return endpoint;
}

void Host::AddLink(size_t link) {
  links_[link] = std::make_unique<EndpointLink>(
      context_->io, address_, context_->tls, context_->options,
      EndpointLink::Callbacks{
          .on_connected =
              [this, link] {
                sound_.insert(link);
                context_->on_event(Connected{link, links_.at(link)->TakeHasNewToken()});
              },
          .on_disconnected =
              [this, link](const std::string& detail, bool denied) {
                NoteDisconnection(link);
                context_->on_event(
                    Disconnected{link, detail, denied, links_.at(link)->TakeHasNewToken()});
              },
          .on_line =
              [this, link](std::string_view line) {
                if (line.starts_with('{') && unanswered_.erase(link) > 0) {
                  failed_.erase(EndpointOf(link));
                }
                if (!IsProbeLink(link)) NoteReply(line);
                context_->on_event(LineReceived{link, std::string(line)});
              }});
}

// Checks a reply for errors that suggest that the address now belongs to another cluster. If the
// node rejects the client's id, further requests wait for a new DNS look-up. Otherwise the client
// could get a new id from the wrong cluster and repeat its write there.
void Host::NoteReply(std::string_view line) {
  if ((!has_served_ || !context_->unserved.empty()) && Serves(line)) {
    has_served_ = true;
    context_->unserved.clear();
  }
  if (line.substr(0, 200).find(R"("type": "error")") == std::string_view::npos) return;
  if (IsErrorWith(line, "outcome_forgotten") || IsErrorWith(line, "seq_reused")) Confirm();
  has_doubt_ |= IsErrorWith(line, "token_other_cluster") || IsErrorWith(line, "access_denied");
}

// Records a connection that ended without any reply, as can happen with a port forwarder. Once all
// endpoints have failed like this, they switch between IPv4 and IPv6. They switch together, because
// an endpoint's second address may belong to another endpoint's node.
void Host::NoteDisconnection(size_t link) {
  context_->unserved.erase(link);
  const auto unanswered = unanswered_.extract(link);
  if (unanswered.empty() || unanswered.mapped() != turn_) return;
  failed_.insert(EndpointOf(link));
  for (const auto& [endpoint, addresses] : addresses_) {
    if (!failed_.contains(endpoint) && !lost_.contains(endpoint)) return;
  }
  failed_.clear();
  ++turn_;
}

void Host::AwaitService(size_t link) {
  if (IsProbeLink(link) || addresses_.at(link).size() < 2 || links_.at(link)->is_idle()) return;
  context_->unserved.try_emplace(link);
  if (!std::exchange(checks_service_, true)) CheckServiceLater();
}

void Host::CheckServiceLater() {
  context_->io.loop->RunAfter(kCheckServiceEvery, [this] {
    const Duration limit = context_->hosts.size() == 1 ? kSeparateSoleAfter : kSeparateAfter;
    bool is_due = false;
    checks_service_ = false;
    for (auto& [link, waited] : context_->unserved) {
      if (context_->hosts[link] != this) continue;
      waited = waited + kCheckServiceEvery;
      is_due |= waited >= limit;
      checks_service_ = true;
    }
    if (is_due) SeparateFamilies();
    if (checks_service_) CheckServiceLater();
  });
}

// Permanently makes each IPv4 and IPv6 address its own endpoint. If one address hangs or only
// returns errors, a call can then try the other in parallel. The first connection is not closed,
// because its node may merely be slow.
void Host::SeparateFamilies() {
  separates_families_ = true;
  Addresses all;
  for (auto& [endpoint, addresses] : addresses_) {
    context_->unserved.erase(endpoint);
    if (lost_.contains(endpoint) || addresses.empty()) continue;
    all.insert(all.end(), addresses.begin(), addresses.end());
    if (links_.at(endpoint)->is_idle()) continue;
    // Put the connected address first, because Assign keeps an endpoint's first address.
    if (links_.at(endpoint)->KeepToAddress() == addresses.back()) std::ranges::reverse(addresses);
  }
  Assign(OneByOne(all));
}

// Looks the host name up again. All requests except probes are delayed until the look-up ends or
// `max_hold` has passed.
void Host::Confirm() {
  if (std::exchange(confirms_, true)) return;
  context_->io.loop->RunAfter(context_->max_hold, [this, lookup = lookups_] {
    if (lookup == lookups_) Release();
  });
  LookUp();
}

void Host::Release() {
  if (!std::exchange(confirms_, false)) return;
  for (const size_t endpoint : lost_) Disconnect(endpoint);
  for (const auto& [link, body] : std::exchange(held_, {})) links_.at(link)->Send(body);
}

void Host::Connect(size_t link) {
  std::erase_if(held_, [link](const auto& request) { return request.first == link; });
  if (lost_.contains(link)) addresses_.at(link).clear();
  const bool is_sound = sound_.erase(link) > 0 && !addresses_.at(EndpointOf(link)).empty();
  if (IsProbeLink(link) && is_sound && is_fresh_) return Dial(link, "");
  const uint64_t connect = waiting_[link] = ++connects_;
  context_->io.loop->RunAfter(kLookupTimeout, [this, link, connect] {
    const auto waits = waiting_.find(link);
    if (waits == waiting_.end() || waits->second != connect) return;
    if (!addresses_.at(EndpointOf(link)).empty()) Dial(link, "");
  });
  LookUp();
}

// The client replaces a connection that returns only errors. The wait for service must go on
// counting, or the client would never try the other IP family.
void Host::Disconnect(size_t link) {
  const bool has_answered = !unanswered_.contains(link);
  auto waited = context_->unserved.extract(link);
  links_.at(link)->Disconnect();
  if (has_answered) context_->unserved.insert(std::move(waited));
}

void Host::Send(size_t link, const std::string& body) {
  if (std::exchange(is_outdated_, false)) Confirm();
  if (confirms_ && !IsProbeLink(link)) {
    held_.emplace_back(link, body);
  } else {
    links_.at(link)->Send(body);
  }
  if (!is_fresh_) LookUp();
  // A node may delay a request with `max_wait_ms` on purpose, so do not count it as unserved.
  if (std::string_view(body).substr(0, 200).find("\"max_wait_ms\"") == std::string_view::npos) {
    AwaitService(link);
  }
  if (IsProbeLink(link) || std::exchange(watches_, true)) return;
  has_served_ = false;
  context_->io.loop->RunAfter(kDoubtAfter, [this] {
    watches_ = false;
    if (!has_served_ || has_doubt_) LookUp();
  });
}

// If the look-up fails, even with "no such name", the last known addresses stay in use.
void Host::LookUp() {
  if (std::exchange(looks_up_, true)) return;
  context_->resolve(address_, [this](const absl::StatusOr<Addresses>& found) {
    looks_up_ = false;
    if (found.ok()) Assign(separates_families_ ? OneByOne(*found) : ByNode(*found));
    ++lookups_;
    is_fresh_ = true;
    is_outdated_ = has_doubt_ = false;
    ExpireLater();
    Release();
    const std::string problem = found.ok() ? Concat(address_.host, " no longer has this address")
                                           : std::string(found.status().message());
    while (!waiting_.empty()) Dial(waiting_.begin()->first, problem);
  });
}

// Cached DNS addresses expire in two steps. After max_age_of_addresses, the next request starts a
// look-up in the background. After twice that time, requests wait for the look-up. Only an idle
// client reaches the second step.
void Host::ExpireLater() {
  context_->io.loop->RunAfter(context_->max_age_of_addresses, [this, lookup = lookups_] {
    if (lookup != lookups_) return;
    is_outdated_ = !std::exchange(is_fresh_, false);
    if (!is_outdated_) ExpireLater();
  });
}

// Assigns freshly resolved addresses to endpoints. An endpoint keeps its address while DNS still
// lists it or the endpoint's connection is in use. Endpoints that lost their address are reused for
// new addresses, so that their number does not keep growing.
void Host::Assign(std::vector<Addresses> nodes) {
  const bool several = nodes.size() > 1 || addresses_.size() > 1;
  const bool is_first = addresses_.size() == 1 && addresses_.begin()->second.empty();
  std::vector<size_t> unused;
  std::set<size_t> gone;
  for (auto& [endpoint, addresses] : addresses_) {
    const auto same = std::ranges::find_if(nodes, [&own = addresses](const Addresses& node) {
      return !own.empty() && std::find(node.begin(), node.end(), own.front()) != node.end();
    });
    if (same != nodes.end()) {
      addresses = std::move(*same);
      nodes.erase(same);
      if (lost_.contains(endpoint)) Announce(endpoint, several);
      continue;
    }
    gone.insert(endpoint);
    Disconnect(ProbeLinkOf(endpoint));
    if (!links_.at(endpoint)->is_idle()) continue;
    addresses.clear();
    // Put endpoints that are waiting to connect at the front, so that they get new addresses first.
    unused.insert(waiting_.contains(endpoint) ? unused.begin() : unused.end(), endpoint);
  }
  for (size_t i = 0; i < nodes.size(); ++i) {
    const size_t endpoint = i < unused.size() ? unused[i] : AddEndpoint();
    addresses_.at(endpoint) = nodes[i];
    gone.erase(endpoint);
    if (several || !is_first) Announce(endpoint, several || addresses_.size() > 1);
  }
  for (const size_t endpoint : gone) {
    if (lost_.insert(endpoint).second) context_->on_event(Lost{endpoint});
  }
}

void Host::Announce(size_t endpoint, bool has_several) {
  lost_.erase(endpoint);
  std::string name = has_several
                         ? Concat(address_.host, "/", addresses_.at(endpoint).front().ToString())
                         : net::ToString(address_);
  context_->on_event(Found{endpoint, std::move(name), addresses_.begin()->first});
}

void Host::Dial(size_t link, const std::string& problem) {
  waiting_.erase(link);
  Addresses addresses = addresses_.at(EndpointOf(link));
  if (addresses.empty()) return context_->on_event(Disconnected{link, problem});
  if (turn_ % 2 == 1) std::ranges::reverse(addresses);
  unanswered_[link] = turn_;
  links_.at(link)->ConnectTo(std::move(addresses));
  AwaitService(link);
}

}  // namespace tidemark::client
