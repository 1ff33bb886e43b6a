// The part of ClientCore that replaces a connection on which requests keep failing. A load balancer
// sends new connections to a healthy node, but leaves open connections where they are.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/reply.h"

namespace tidemark::client {
namespace {

// A connection that is in use is replaced once it has served nothing for this long. This is also
// the shortest time between two replacements, because a handshake costs a node more than a request.
constexpr Duration kReplaceFailingConnectionAfter = Duration::Millis(2'000);

}  // namespace

// A node that is cut off from its cluster still serves reads, so those do not excuse failed writes.
void ClientCore::UpdateConnectionHealth(const PendingRequest& request, const protocol::Reply& reply,
                                        Time now) {
  EndpointState& connection = endpoints_.at(request.endpoint);
  const bool is_write = request.unsettled_write || calls_.at(request.call_id).call.is_write;
  if (IsNodeFailure(reply)) {
    const bool is_first_failure = connection.failing_since == Time::Never();
    connection.fails_only_writes = is_write && (is_first_failure || connection.fails_only_writes);
    connection.failing_since = std::min(connection.failing_since, now);
  } else {
    connection.fails_only_writes &= !is_write;
    connection.failing_since = connection.fails_only_writes ? now : Time::Never();
  }
}

// Counts the unanswered requests of a call that has ended as failures of their connections.
void ClientCore::RecordUnansweredRequests(const RunningCall& running, Time now) {
  if (now < running.call.plan.long_poll_until) return;
  for (const uint64_t msg_id : running.msg_ids) {
    const PendingRequest& request = pending_requests_.at(msg_id);
    EndpointState& endpoint = endpoints_.at(request.endpoint);
    // On a slow link, the request may merely have queued behind a long request or reply.
    const bool is_queued = std::any_of(
        endpoint.pending_msg_ids.begin(), endpoint.pending_msg_ids.find(msg_id),
        [&](uint64_t earlier_id) {
          const PendingRequest& earlier = pending_requests_.at(earlier_id);
          return !earlier.unsettled_write && calls_.at(earlier.call_id).call.long_poll_time.us == 0;
        });
    // The interactive prompt reports a write's late reply, which needs the same connection. So the
    // prompt gives the connection up only if a further command fails.
    const PendingRequest& oldest_request = pending_requests_.at(*endpoint.pending_msg_ids.begin());
    const bool awaits_late_reply =
        !running.call.plan.is_routed &&
        (running.write_id ? &oldest_request == &request
                          : oldest_request.unsettled_write &&
                                oldest_request.unsettled_write == running.call.fate_of_write);
    if (is_queued || awaits_late_reply) continue;
    endpoint.fails_only_writes &= running.call.is_write;
    endpoint.failing_since =
        std::min(endpoint.failing_since, std::max(request.started_at, endpoint.last_contact_at));
  }
}

// Called before each request. A call that began after the failures replaces the connection at once
// if that disturbs no other request. An older call does so only if it has no other endpoint to try.
// Without routing, the nodes are the command line's own, and have no load balancer.
void ClientCore::ReplaceConnectionIfFailing(const RunningCall& running, size_t endpoint, Time now) {
  EndpointState& connection = endpoints_.at(endpoint);
  if (routing_ == nullptr || connection.state != LinkState::kConnected) return;
  if (now < connection.failing_since || now < connection.next_replace_allowed_at) return;
  if (connection.fails_only_writes && !running.call.is_write) return;
  const bool is_new_call =
      now == running.started_at || running.started_at > connection.failing_since;
  if (!is_new_call && endpoints_.size() > 1) return;
  if (now < connection.failing_since + kReplaceFailingConnectionAfter &&
      !(is_new_call && connection.pending_msg_ids.empty())) {
    return;
  }
  draining_endpoints_.insert(endpoint);
  CloseDrainedConnections(now);
}

// Closes each draining connection unless a request on it must be awaited. A call that does not
// retry must be awaited. So must a write while the node answers, since closing the connection would
// turn the node's "no effect" into an unknown outcome.
void ClientCore::CloseDrainedConnections(Time now) {
  for (const size_t endpoint : std::set<size_t>(draining_endpoints_)) {
    EndpointState& connection = endpoints_.at(endpoint);
    const bool is_responsive = now < connection.last_contact_at + kReplaceFailingConnectionAfter;
    const auto is_awaited = [&](uint64_t msg_id) {
      const PendingRequest& request = pending_requests_.at(msg_id);
      if (!request.was_sent || request.unsettled_write) return false;
      const RunningCall& running = calls_.at(request.call_id);
      return !running.call.plan.should_retry || (running.write_id && is_responsive);
    };
    if (connection.state != LinkState::kConnected ||
        std::ranges::any_of(connection.pending_msg_ids, is_awaited)) {
      continue;
    }
    connection.next_replace_allowed_at = now + kReplaceFailingConnectionAfter;
    CloseConnection(endpoint);
  }
}

void ClientCore::CloseConnection(size_t endpoint) {
  endpoints_.at(endpoint).state = LinkState::kDisconnecting;
  endpoints_.at(endpoint).is_closing = true;
  output_.to_disconnect.push_back(endpoint);
}

// Moves the requests of a connection that the client has closed to a new connection. The calls see
// no failure, so they report no endpoint to the router.
void ClientCore::Reconnect(size_t endpoint) {
  const std::pmr::set<uint64_t>& msg_ids = endpoints_.at(endpoint).pending_msg_ids;
  for (const uint64_t msg_id : std::vector(std::from_range, msg_ids)) {
    PendingRequest& request = pending_requests_.at(msg_id);
    if (request.unsettled_write) {
      ForgetRequest(msg_id);
    } else if (std::exchange(request.was_sent, false)) {
      calls_.at(request.call_id).attempts->OnWithdrawn(endpoint);
    }
  }
  if (!msg_ids.empty()) Connect(endpoint);
}

}  // namespace tidemark::client
