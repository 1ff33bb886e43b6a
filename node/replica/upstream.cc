#include "node/replica/upstream.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/server/sizes.h"

namespace tidemark::replica {
namespace {

// The range of timeouts for a silent upstream. The maximum is short enough that a client can still
// renew a three-second lock after the replica switches upstreams.
constexpr raft::TimeoutRange kContactTimeoutRange{Duration::Millis(400), Duration::Millis(800)};
// The timeout for one silent connection, as a multiple of the timeout for a completely silent
// upstream. It is longer, because on a congested link one connection can stall while the others
// work.
constexpr int64_t kConnectionTimeoutFactor = 4;
// Extra timeout per request byte, in microseconds, since no reply can come during the upload. This
// assumes about 500 kbit/s.
constexpr Duration kExtraTimeoutPerByte{16};
// IsQuiet() becomes true when a ping on the control connection is unanswered and the upstream has
// been silent for this long plus a round trip. If a reply is awaited there, the ping is sent after
// half of this time.
constexpr Duration kQuietAfter = Duration::Millis(200);
constexpr Duration kIdlePingAfter = Duration::Millis(2'000);
constexpr Duration kLeaderCheckInterval = Duration::Millis(250);
constexpr Duration kMaxCheckGracePeriod = Duration::Millis(2'000);

// Returns how long to await a reply before pinging. A healthy upstream may delay a request, but
// answers a ping at once.
Duration PingDelay(Channel channel) {
  return Duration::Millis(channel == Channel::kControl ? 100 : 1'000);
}

}  // namespace

Upstream::Upstream(size_t config_index, std::string address, OutputPort* port)
    : config_index_(config_index),
      address_(std::move(address)),
      port_(*port),
      timeouts_(kContactTimeoutRange) {}

int64_t Upstream::Send(Channel channel, protocol::ClientRequest request) {
  Connection& connection = ConnectionFor(channel);
  if (connection.id == 0) connection.id = port_.OpenConnection(config_index_, address_);
  if (!connection.waiting_since) {
    connection.waiting_since = port_.now();
    port_.WakeAt(port_.now() + PingDelay(channel));
  }
  connection.largest_request_bytes =
      std::max(connection.largest_request_bytes, server::MemoryBytes(request));
  const bool is_timed =
      request.replica_hops > 0 && !std::holds_alternative<protocol::ChangesRequest>(request.body);
  const bool is_write = std::holds_alternative<protocol::WriteRequest>(request.body);
  const bool is_status_request = std::holds_alternative<protocol::StatusRequest>(request.body);
  std::string client = std::move(request.from.client);
  const int64_t request_id = port_.Send(connection.id, std::move(request));
  if (is_status_request && channel == Channel::kControl) {
    timed_request_id_ = request_id;
    timed_request_sent_at_ = port_.now();
  }
  if (is_timed) connection.connection_check.OnRequestForwarded(request_id, port_.now());
  if (is_write) {
    connection.pending_writes.emplace_hint(connection.pending_writes.end(), request_id,
                                           std::move(client));
  }
  return request_id;
}

std::optional<Channel> Upstream::ChannelOf(ConnectionId connection) const {
  for (const Channel channel : kChannels) {
    if (ConnectionFor(channel).id == connection) return channel;
  }
  return std::nullopt;
}

void Upstream::Close(Channel channel) {
  port_.Close(&ConnectionFor(channel).id);
  ConnectionFor(channel) = {};
  if (channel != Channel::kControl) return;
  share_connections_until_ = Time();
  status_request_id_ = 0;
  status_.reset();
  ResetLeaderCheck();
}

Channel Upstream::UsableChannel(Channel channel) const {
  if (ConnectionFor(channel).id != 0 || port_.now() >= share_connections_until_) return channel;
  for (const Channel read_channel : {Channel::kReads, Channel::kLargeReads}) {
    if (channel != Channel::kLargeWrites && ConnectionFor(read_channel).id != 0) {
      return read_channel;
    }
  }
  return Channel::kControl;
}

void Upstream::OnBytesReceived(Channel channel) {
  Connection& connection = ConnectionFor(channel);
  connection.last_contact = last_contact_ = port_.now();
  connection.waiting_since = connection.ping_id != 0 ? connection.last_contact : std::nullopt;
}

bool Upstream::HandleReply(Channel channel, const protocol::Reply& reply) {
  Connection& connection = ConnectionFor(channel);
  const bool is_ping = reply.to.msg_id == connection.ping_id;
  if (is_ping) connection.ping_id = 0;
  OnBytesReceived(channel);
  connection.pending_writes.erase(reply.to.msg_id);
  if (connection.connection_check.HandleReply(reply, port_.now())) return true;
  if (channel != Channel::kControl) return is_ping;
  if (is_ping) timeouts_.RecordRoundTrip(port_.now(), port_.now() - connection.ping_sent_at);
  if (reply.to.msg_id == timed_request_id_) {
    idle_round_trip.AddSample(port_.now(), port_.now() - timed_request_sent_at_);
  }
  if (const auto* const status = std::get_if<protocol::StatusOk>(&reply.body);
      status && IsStatusReply(reply)) {
    status_request_id_ = 0;
    status_ = *status;
  }
  if (reply.to.msg_id != leader_check_id_) return is_ping;
  HandleLeaderCheckReply(reply);
  return true;
}

void Upstream::Ping(Channel channel, protocol::RequestBody request) {
  ConnectionFor(channel).ping_id = Send(channel, {.body = std::move(request)});
  ConnectionFor(channel).ping_sent_at = port_.now();
}

void Upstream::RequestStatus() {
  if (is_awaiting_status()) return;
  Ping(Channel::kControl, protocol::StatusRequest{.meta = true});
  status_request_id_ = ConnectionFor(Channel::kControl).ping_id;
}

void Upstream::RestartTimeouts() {
  for (Connection& connection : connections_) {
    if (connection.waiting_since) connection.waiting_since = connection.ping_sent_at = port_.now();
  }
}

bool Upstream::IsDead(Channel channel, int64_t timeout_multiplier) {
  const Connection& connection = ConnectionFor(channel);
  if (connection.id == 0) return false;
  if (connection.ping_id == 0) {
    const Time ping_at = connection.waiting_since ? *connection.waiting_since + PingDelay(channel)
                                                  : *connection.last_contact + kIdlePingAfter;
    if (!port_.IsDue(ping_at)) return false;
    // Use a status request as the ping on a forwarding connection. While the connection is idle,
    // nothing else would reveal that its server has lost the leader.
    IsForwardingChannel(channel) ? Ping(channel, protocol::StatusRequest{.meta = true})
                                 : Ping(channel, protocol::EchoRequest{"0"});
  }
  port_.WakeAt(QuietAt());
  return port_.IsDue(*connection.waiting_since +
                     timeouts_.ContactTimeout(port_.now()).max *
                         (kConnectionTimeoutFactor * timeout_multiplier) +
                     kExtraTimeoutPerByte * static_cast<int64_t>(connection.largest_request_bytes));
}

Time Upstream::QuietAt() const {
  const Connection& control = ConnectionFor(Channel::kControl);
  if (control.ping_id == 0) return Time::Never();
  return std::max(*control.waiting_since, last_contact_) + kQuietAfter + round_trip();
}

bool Upstream::IsHung() {
  const Connection& control = ConnectionFor(Channel::kControl);
  return control.ping_id != 0 && port_.IsDue(std::max(*control.waiting_since, last_contact_) +
                                             timeouts_.ContactTimeout(port_.now()).max);
}

void Upstream::CheckLeader(Duration timeout) {
  if (leader_check_id_ == 0 && port_.IsDue(next_leader_check_at_)) {
    leader_check_id_ =
        Send(Channel::kControl, {{.has_session = true}, protocol::ReadRequest{kProbedKey}});
    leader_check_sent_at_ = port_.now();
    leader_check_timeout_ = timeout;
  }
  if (leader_check_id_ != 0) {
    suspect_at_ = std::min(suspect_at_, std::max(leader_check_sent_at_ + leader_check_timeout_,
                                                 leader_check_valid_until_));
  }
  port_.WakeAt(suspect_at_);
}

void Upstream::HandleLeaderCheckReply(const protocol::Reply& reply) {
  const Time now = port_.now();
  leader_check_id_ = 0;
  leader_check_duration_ = now - leader_check_sent_at_;
  next_leader_check_at_ = now + kLeaderCheckInterval;
  // The check succeeded if the reply has a session token, which refusals lack.
  reached_cluster_ = ClusterId(reply.session ? reply.session->cluster : 0);
  leader_check_valid_until_ = next_leader_check_at_ + leader_check_timeout_ +
                              std::min(leader_check_duration_ * 2, kMaxCheckGracePeriod);
  suspect_at_ = reached_cluster_ ? Time::Never() : std::min(suspect_at_, now);
}

bool Upstream::ReachesLeaderOf(ClusterId cluster) const {
  return cluster && reached_cluster_ == cluster && port_.now() < leader_check_valid_until_ &&
         !IsQuiet();
}

void Upstream::ResetLeaderCheck() {
  leader_check_id_ = 0;
  reached_cluster_ = ClusterId();
  leader_check_valid_until_ = Time();
  suspect_at_ = Time::Never();
}

bool Upstream::FailsConnectionCheck(Channel channel, ClusterId cluster) {
  Connection& connection = ConnectionFor(channel);
  if (connection.ping_id != 0 || !connection.connection_check.IsRoundDue(&port_)) return false;
  if (connection.connection_check.HasFailed()) return true;
  BeginCheckRound(channel, cluster);
  return false;
}

// Sends a test read on the channel's connection, and schedules the next test. To allow for a slow
// cluster, the interval is at least the duration of the last leader check, if that succeeded.
void Upstream::BeginCheckRound(Channel channel, ClusterId cluster) {
  const int64_t read_id = Send(channel, {{.has_session = true}, protocol::ReadRequest{kProbedKey}});
  const Duration usual_duration = ReachesLeaderOf(cluster) ? leader_check_duration_ : Duration();
  ConnectionFor(channel).connection_check.BeginRound(
      read_id, cluster, port_.now() + std::max(kLeaderCheckInterval, usual_duration));
  if (ConnectionFor(channel).ping_id == 0) Ping(channel, protocol::EchoRequest{"0"});
}

void Upstream::Retire(Channel channel, Time until) {
  RetiredConnection retired{std::exchange(ConnectionFor(channel).id, 0), until,
                            std::move(ConnectionFor(channel).pending_writes)};
  for (const auto& [request_id, client] : retired.pending_writes) retired.clients.insert(client);
  retired_connections_.push_back(std::move(retired));
  Close(channel);
}

void Upstream::Replace(Channel channel, Time until, ClusterId cluster) {
  // Keep the upstream's old status until the new one arrives, because the current upstream must
  // always have a status.
  std::optional<protocol::StatusOk> status = status_;
  Retire(channel, until);
  status_ = std::move(status);
  if (channel == Channel::kControl) RequestStatus();
  ConnectionFor(channel).connection_check.MarkAsReplacement();
  BeginCheckRound(channel, cluster);
}

bool Upstream::HandleReplyOnRetired(const UpstreamReply& input) {
  const auto retired =
      std::ranges::find(retired_connections_, input.connection, &RetiredConnection::id);
  if (retired == retired_connections_.end()) return false;
  if (const auto write = retired->pending_writes.extract(input.reply.to.msg_id)) {
    retired->clients.erase(retired->clients.find(write.mapped()));
  }
  return true;
}

std::vector<ConnectionId> Upstream::CloseRetired(ConnectionId lost) {
  std::vector<ConnectionId> closed;
  for (RetiredConnection& retired : retired_connections_) {
    if (retired.id != lost && pending_forwards > 0 && !retired.pending_writes.empty() &&
        !port_.IsDue(retired.close_at)) {
      continue;
    }
    closed.push_back(retired.id);
    port_.Close(&retired.id);
  }
  std::erase_if(retired_connections_,
                [](const RetiredConnection& retired) { return retired.id == 0; });
  return closed;
}

bool Upstream::HasRetiredWriteOf(const std::string& client) const {
  return std::ranges::any_of(retired_connections_, [&](const RetiredConnection& retired) {
    return retired.clients.contains(client);
  });
}

}  // namespace tidemark::replica
