// One node or replica from which a read replica can get data, and to which it can forward requests.
// Tracks the connections to it, whether they are alive, and whether it reaches a leader.
#ifndef TIDEMARK_NODE_REPLICA_UPSTREAM_H_
#define TIDEMARK_NODE_REPLICA_UPSTREAM_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/raft/timeouts.h"
#include "node/replica/connection_check.h"
#include "node/replica/io.h"
#include "node/server/link/backlog_monitor.h"

namespace tidemark::replica {

// The kinds of traffic to an upstream. Each has its own connection, so that small messages do not
// wait behind large ones.
enum class Channel {
  kControl,  // the replica's own requests, test reads, and small writes
  kFeed,
  kReads,
  kLargeReads,   // includes reads of unknown size
  kLargeWrites,  // includes small writes whose replies may be large
};
inline constexpr std::array kChannels = {Channel::kControl, Channel::kFeed, Channel::kReads,
                                         Channel::kLargeReads, Channel::kLargeWrites};
// Whether this channel carries only forwarded requests, which can use another connection if
// necessary.
inline bool IsForwardingChannel(Channel channel) {
  return channel != Channel::kControl && channel != Channel::kFeed;
}

// The empty key, which test reads use because any access token may read it.
inline constexpr char kProbedKey[] = R"("")";

class Upstream {
 public:
  // `config_index` is this upstream's index in Options::upstreams. `port` must outlive this object.
  Upstream(size_t config_index, std::string address, OutputPort* port);

  size_t config_index() const { return config_index_; }
  const std::string& address() const { return address_; }

  // Sends `request` on the channel's connection, opening that if necessary. Returns the request id.
  int64_t Send(Channel channel, protocol::ClientRequest request);
  // Returns the channel's connection, or zero if there is none.
  ConnectionId connection(Channel channel) const { return ConnectionFor(channel).id; }
  std::optional<Channel> ChannelOf(ConnectionId connection) const;
  bool HasAnswered(Channel channel) const {
    return ConnectionFor(channel).last_contact.has_value();
  }
  bool HasPendingWrites(Channel channel) const {
    return !ConnectionFor(channel).pending_writes.empty();
  }
  void Close(Channel channel);
  void SwapReadChannels() {
    std::swap(ConnectionFor(Channel::kReads), ConnectionFor(Channel::kLargeReads));
  }

  // Records that the upstream has refused an additional connection. For the next minute,
  // UsableChannel() directs requests to an existing connection instead of a new one.
  void OnConnectionRefused() { share_connections_until_ = port_.now() + Duration::Millis(60'000); }
  Channel UsableChannel(Channel channel) const;

  // Records that bytes have arrived on the channel's connection.
  void OnBytesReceived(Channel channel);
  // Records a reply. Returns true if it answers this class's own ping, status request or leader
  // check.
  bool HandleReply(Channel channel, const protocol::Reply& reply);
  // Restarts the timeouts after this process was paused, so that the pause does not count as an
  // upstream failure.
  void RestartTimeouts();
  // Pings the channel's connection if nothing has arrived lately. Returns whether the connection
  // has been silent for too long.
  bool IsDead(Channel channel, int64_t timeout_multiplier);
  // IsQuiet returns whether a ping is overdue and the upstream has been silent on all connections.
  // IsHung returns whether that has lasted long enough to give up on the upstream.
  bool IsQuiet() const { return port_.now() >= QuietAt(); }
  bool IsHung();
  Duration round_trip() const { return timeouts_.round_trip(port_.now()); }

  // Requests the upstream's status, unless such a request is outstanding.
  void RequestStatus();
  bool is_awaiting_status() const { return status_request_id_ != 0; }
  bool IsStatusReply(const protocol::Reply& reply) const {
    return reply.to.msg_id == status_request_id_;
  }
  // The upstream's last status, or nullopt if none has arrived since its control connection was
  // last closed. Replace keeps it.
  const std::optional<protocol::StatusOk>& status() const { return status_; }

  // Tests whether the upstream reaches a leader, by sending it a linearizable read. This works even
  // if the upstream is a lagging or loading replica, which forwards the read. The reply's timeout
  // is at least `timeout`. Does nothing if a test is outstanding or has just ended.
  void CheckLeader(Duration timeout);
  bool ReachesLeaderOf(ClusterId cluster) const;
  // Whether the last leader check has failed or is overdue, or the upstream has gone quiet.
  bool is_suspect() const { return port_.now() >= suspect_at_ || IsQuiet(); }
  // Call this when the upstream has shown in another way that it reaches a leader.
  void ClearSuspicion() { suspect_at_ = Time::Never(); }
  void ResetLeaderCheck();
  bool IsSuspectFor(Duration time) const { return port_.now() - time >= suspect_at_; }

  // Tests the channel's connection if it is suspect, and returns true once it has failed to reach a
  // leader. REQUIRES: another connection shows that `cluster` has a leader.
  bool FailsConnectionCheck(Channel channel, ClusterId cluster);
  // Stops sending on the channel's connection. It stays open for replies to outstanding writes, but
  // not beyond `until`.
  void Retire(Channel channel, Time until);
  // Retires the channel's connection and opens a new one, which must show that it reaches a leader.
  void Replace(Channel channel, Time until, ClusterId cluster);
  bool IsUnprovenReplacement(Channel channel) const {
    return ConnectionFor(channel).connection_check.is_unproven_replacement();
  }
  // Returns whether `input` arrived on a connection that has been replaced (see Retire). If it
  // answers a write there, marks that write as answered.
  bool HandleReplyOnRetired(const UpstreamReply& input);
  // Closes and returns each retired (replaced) connection that has no outstanding writes, has timed
  // out, or is the `lost` one.
  std::vector<ConnectionId> CloseRetired(ConnectionId lost = 0);
  bool HasRetiredWriteOf(const std::string& client) const;

  // The number of unanswered requests forwarded to this upstream. While there are any, its
  // connections are not closed as idle.
  size_t pending_forwards = 0;
  server::IdleRoundTrip idle_round_trip;

 private:
  // The client of each outstanding write, by request id.
  using ClientsByWriteId = std::map<int64_t, std::string>;
  struct Connection {
    ConnectionId id = 0;
    std::optional<Time> last_contact;
    std::optional<Time> waiting_since;  // start of the current wait for reply bytes
    int64_t ping_id = 0;                // id of the outstanding ping, or 0
    Time ping_sent_at;
    size_t largest_request_bytes = 0;
    ClientsByWriteId pending_writes;
    ConnectionCheck connection_check;
  };
  struct RetiredConnection {
    ConnectionId id = 0;
    Time close_at;
    ClientsByWriteId pending_writes;
    std::multiset<std::string> clients;
  };

  Connection& ConnectionFor(Channel channel) { return connections_[static_cast<size_t>(channel)]; }
  const Connection& ConnectionFor(Channel channel) const {
    return connections_[static_cast<size_t>(channel)];
  }
  void Ping(Channel channel, protocol::RequestBody request);
  void BeginCheckRound(Channel channel, ClusterId cluster);
  Time QuietAt() const;
  void HandleLeaderCheckReply(const protocol::Reply& reply);

  const size_t config_index_;
  const std::string address_;
  OutputPort& port_;
  std::array<Connection, kChannels.size()> connections_;
  std::vector<RetiredConnection> retired_connections_;
  // When any connection to this upstream last received bytes.
  Time last_contact_;
  Time share_connections_until_;
  raft::Timeouts timeouts_;
  int64_t timed_request_id_ = 0;  // id of the last status request, for timing
  Time timed_request_sent_at_;

  int64_t status_request_id_ = 0;
  std::optional<protocol::StatusOk> status_;

  int64_t leader_check_id_ = 0;  // id of the outstanding leader check, or 0
  Time leader_check_sent_at_;
  Duration leader_check_duration_;
  Time next_leader_check_at_;
  Duration leader_check_timeout_;
  Time suspect_at_ = Time::Never();
  ClusterId reached_cluster_;  // the cluster whose leader has confirmed the last check
  Time leader_check_valid_until_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_UPSTREAM_H_
