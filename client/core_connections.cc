// The part of ClientCore that replaces a connection on which requests keep failing. A load balancer
// sends new connections to a healthy node, but leaves open connections where they are.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "client/core.h"
#include "client/reply.h"

namespace tidemark::client {
namespace {

// A connection that is in use is replaced once it has served nothing for this long. This is also
// the shortest time between two replacements, because a handshake costs a node more than a request.
constexpr Duration kReplaceAfter = Duration::Millis(2'000);

}  // namespace

// A node that is cut off from its cluster still serves reads, so those do not excuse failed writes.
void ClientCore::NoteService(const Request& request, const protocol::Reply& reply, Time now) {
  Endpoint& from = endpoints_.at(request.endpoint);
  const bool is_write = request.unsettled || calls_.at(request.call).call.is_write;
  if (IsFailureOfNode(reply)) {
    const bool is_first = from.failing_since == Time::Never();
    from.fails_only_writes = is_write && (is_first || from.fails_only_writes);
    from.failing_since = std::min(from.failing_since, now);
  } else {
    from.fails_only_writes &= !is_write;
    from.failing_since = from.fails_only_writes ? now : Time::Never();
  }
}

// Counts the unanswered requests of a call that has ended as failures of their connections.
void ClientCore::NoteSilence(const Running& call, Time now) {
  if (now < call.call.plan.quiet_until) return;
  for (const uint64_t number : call.requests) {
    const Request& request = requests_.at(number);
    Endpoint& endpoint = endpoints_.at(request.endpoint);
    // On a slow link, the request may merely have queued behind a long request or reply.
    const bool is_queued =
        std::any_of(endpoint.requests.begin(), endpoint.requests.find(number), [&](uint64_t one) {
          const Request& earlier = requests_.at(one);
          return !earlier.unsettled && calls_.at(earlier.call).call.wait.us == 0;
        });
    // The interactive prompt reports a write's late reply, which needs the same connection. So the
    // prompt gives the connection up only if a further command fails.
    const Request& oldest = requests_.at(*endpoint.requests.begin());
    const bool awaits_late_reply =
        !call.call.plan.is_routed &&
        (call.write ? &oldest == &request
                    : oldest.unsettled && oldest.unsettled == call.call.settles);
    if (is_queued || awaits_late_reply) continue;
    endpoint.fails_only_writes &= call.call.is_write;
    endpoint.failing_since =
        std::min(endpoint.failing_since, std::max(request.asked_at, endpoint.heard_at));
  }
}

// Called before each request. A call that began after the failures replaces the connection at once
// if that disturbs no other request. An older call does so only if it has no other endpoint to try.
// Without routing, the nodes are the command line's own, and have no load balancer.
void ClientCore::ReplaceIfFailing(const Running& call, size_t endpoint, Time now) {
  Endpoint& to = endpoints_.at(endpoint);
  if (routing_ == nullptr || to.state != LinkState::kConnected) return;
  if (now < to.failing_since || now < to.replaceable_at) return;
  if (to.fails_only_writes && !call.call.is_write) return;
  const bool is_new_call = now == call.begun_at || call.begun_at > to.failing_since;
  if (!is_new_call && endpoints_.size() > 1) return;
  if (now < to.failing_since + kReplaceAfter && !(is_new_call && to.requests.empty())) return;
  draining_.insert(endpoint);
  CloseDrained(now);
}

// Closes each draining connection unless a request on it must be awaited. A call that does not
// repeat must be awaited. So must a write while the node answers, since closing the connection
// would turn the node's "no effect" into an unknown outcome.
void ClientCore::CloseDrained(Time now) {
  for (const size_t endpoint : std::set<size_t>(draining_)) {
    Endpoint& to = endpoints_.at(endpoint);
    const bool answers = now < to.heard_at + kReplaceAfter;
    const auto is_awaited = [&](uint64_t number) {
      const Request& request = requests_.at(number);
      if (!request.sent || request.unsettled) return false;
      const Running& call = calls_.at(request.call);
      return !call.call.plan.repeat || (call.write && answers);
    };
    if (to.state != LinkState::kConnected || std::ranges::any_of(to.requests, is_awaited)) continue;
    to.replaceable_at = now + kReplaceAfter;
    Close(endpoint);
  }
}

void ClientCore::Close(size_t endpoint) {
  endpoints_.at(endpoint).state = LinkState::kDisconnecting;
  endpoints_.at(endpoint).is_closing = true;
  output_.to_disconnect.push_back(endpoint);
}

// Moves the requests of a connection that the client has closed to a new connection. The calls see
// no failure, so the router blames no endpoint.
void ClientCore::Reconnect(size_t endpoint) {
  const std::set<uint64_t>& requests = endpoints_.at(endpoint).requests;
  for (const uint64_t number : std::set<uint64_t>(requests)) {
    Request& request = requests_.at(number);
    if (request.unsettled) {
      ForgetRequest(number);
    } else if (std::exchange(request.sent, false)) {
      calls_.at(request.call).attempts->OnWithdrawn(endpoint);
    }
  }
  if (!requests.empty()) Connect(endpoint);
}

}  // namespace tidemark::client
