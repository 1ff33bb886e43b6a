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
enum class Lane {
  kControl,  // the replica's own requests, test reads, and small writes
  kFeed,
  kReads,
  kLargeReads,   // includes reads of unknown size
  kLargeWrites,  // includes small writes whose replies may be large
};
inline constexpr std::array kLanes = {Lane::kControl, Lane::kFeed, Lane::kReads, Lane::kLargeReads,
                                      Lane::kLargeWrites};
// Whether this kind of connection carries only forwarded requests, which can use another connection
// if necessary.
inline bool IsOptional(Lane lane) { return lane != Lane::kControl && lane != Lane::kFeed; }

// The empty key, which test reads use because any access token may read it.
inline constexpr char kProbedKey[] = R"("")";

class Upstream {
 public:
  // `entry` is this upstream's index in Options::upstreams. `port` must outlive this object.
  Upstream(size_t entry, std::string address, OutputPort* port);

  size_t entry() const { return entry_; }
  const std::string& address() const { return address_; }

  // Sends `request` on the lane's connection, opening that if necessary. Returns the request id.
  int64_t Send(Lane lane, protocol::ClientRequest request);
  // Returns the lane's connection, or zero if there is none.
  ConnectionId connection(Lane lane) const { return At(lane).id; }
  std::optional<Lane> LaneOf(ConnectionId connection) const;
  bool HasAnswered(Lane lane) const { return At(lane).heard_at.has_value(); }
  bool HasOpenWrites(Lane lane) const { return !At(lane).writes.empty(); }
  void Close(Lane lane);
  void SwapLanesOfReads() { std::swap(At(Lane::kReads), At(Lane::kLargeReads)); }

  // Records that the upstream has refused an additional connection. For the next minute, Usable()
  // directs requests to an existing connection instead of a new one.
  void NoteRefused() { shares_until_ = port_.now() + Duration::Millis(60'000); }
  Lane Usable(Lane lane) const;

  // Records that bytes have arrived on the lane's connection.
  void Heard(Lane lane);
  // Records a reply. Returns true if it answers this class's own ping, status request or leader
  // check.
  bool Take(Lane lane, const protocol::Reply& reply);
  // Restarts the timeouts after this process was paused, so that the pause does not count as an
  // upstream failure.
  void ForgiveSilence();
  // Pings the lane's connection if nothing has arrived lately. Returns whether the connection has
  // been silent for too long.
  bool IsDead(Lane lane, int64_t timeout_multiplier);
  // IsQuiet returns whether a ping is overdue and the upstream has been silent on all connections.
  // Hangs returns whether that has lasted long enough to give up on the upstream.
  bool IsQuiet() const { return port_.now() >= QuietAt(); }
  bool Hangs();
  Duration round_trip() const { return timeouts_.round_trip(port_.now()); }

  // Requests the upstream's status, unless such a request is outstanding.
  void AskStatus();
  bool awaits_status() const { return status_request_ != 0; }
  bool IsStatus(const protocol::Reply& reply) const { return reply.to.request == status_request_; }
  // The upstream's last status, or nullopt if none has arrived since its control connection was
  // last closed. Replace keeps it.
  const std::optional<protocol::StatusOk>& status() const { return status_; }

  // Tests whether the upstream reaches a leader, by sending it a linearizable read. This works even
  // if the upstream is a lagging or loading replica, which forwards the read. The reply's timeout
  // is at least `allowance`. Does nothing if a test is outstanding or has just ended.
  void CheckLeader(Duration allowance);
  bool ReachesLeaderOf(ClusterId cluster) const;
  // Whether the last leader check has failed or is overdue, or the upstream has gone quiet.
  bool suspect() const { return port_.now() >= suspect_at_ || IsQuiet(); }
  // Call this when the upstream has shown in another way that it reaches a leader.
  void ClearSuspicion() { suspect_at_ = Time::Never(); }
  void ForgetChecks();
  bool IsSuspectFor(Duration time) const { return port_.now() - time >= suspect_at_; }

  // Tests the lane's connection if it is suspect, and returns true once it has failed to reach a
  // leader. REQUIRES: another connection shows that `cluster` has a leader.
  bool FailsCheck(Lane lane, ClusterId cluster);
  // Stops sending on the lane's connection. It stays open for replies to outstanding writes, but
  // not beyond `until`.
  void Retire(Lane lane, Time until);
  // Retires the lane's connection and opens a new one, which must show that it reaches a leader.
  void Replace(Lane lane, Time until, ClusterId cluster);
  bool IsUnprovenReplacement(Lane lane) const { return At(lane).check.is_unproven_replacement(); }
  // Returns whether `input` arrived on a connection that has been replaced (see Retire). If it
  // answers a write there, marks that write as answered.
  bool TakeAtRetired(const UpstreamReply& input);
  // Closes and returns each retired (replaced) connection that has no outstanding writes, has timed
  // out, or is the `lost` one.
  std::vector<ConnectionId> CloseRetired(ConnectionId lost = 0);
  bool HasRetiredWriteOf(const std::string& client) const;

  // The number of unanswered requests forwarded to this upstream. While there are any, its
  // connections are not closed as idle.
  size_t forwarded = 0;
  server::IdleRoundTrip idle_round_trip;

 private:
  // The client of each outstanding write, by request id.
  using Writes = std::map<int64_t, std::string>;
  struct Connection {
    ConnectionId id = 0;
    std::optional<Time> heard_at;
    std::optional<Time> waits_since;  // start of the current wait for reply bytes
    int64_t ping = 0;                 // id of the outstanding ping, or 0
    Time pinged_at;
    size_t largest_request = 0;
    Writes writes;
    ConnectionCheck check;
  };
  struct Retired {
    ConnectionId id = 0;
    Time until;
    Writes writes;
    std::multiset<std::string> clients;
  };

  Connection& At(Lane lane) { return connections_[static_cast<size_t>(lane)]; }
  const Connection& At(Lane lane) const { return connections_[static_cast<size_t>(lane)]; }
  void Ping(Lane lane, protocol::RequestBody request);
  void BeginRound(Lane lane, ClusterId cluster);
  Time QuietAt() const;
  void TakeCheck(const protocol::Reply& reply);

  const size_t entry_;
  const std::string address_;
  OutputPort& port_;
  std::array<Connection, kLanes.size()> connections_;
  std::vector<Retired> retired_;
  // When any connection to this upstream last received bytes.
  Time heard_at_;
  Time shares_until_;
  raft::Timeouts timeouts_;
  int64_t timed_request_ = 0;  // id of the last status request, for timing
  Time timed_since_;

  int64_t status_request_ = 0;
  std::optional<protocol::StatusOk> status_;

  int64_t check_ = 0;  // id of the outstanding leader check, or 0
  Time checked_at_;
  Duration check_took_;
  Time next_check_;
  Duration allowance_;
  Time suspect_at_ = Time::Never();
  ClusterId reached_;  // the cluster whose leader has confirmed the last check
  Time reached_until_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_UPSTREAM_H_
