// One node or replica that can feed a read replica or take its forwarded requests: the connections
// to it, whether these are alive, and whether it reaches a leader.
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
#include "node/server/link/backlog.h"

namespace tidemark::replica {

// Each has a connection of its own, so that nothing small waits for something large.
enum class Lane {
  kControl,  // the replica's own requests, probes, and small writes
  kFeed,
  kReads,
  kLargeReads,   // includes reads of unknown size
  kLargeWrites,  // also those whose replies may be large
};
inline constexpr std::array kLanes = {Lane::kControl, Lane::kFeed, Lane::kReads, Lane::kLargeReads,
                                      Lane::kLargeWrites};
// Whether the lane carries only forwarded requests, which can use another lane if necessary.
inline bool IsOptional(Lane lane) { return lane != Lane::kControl && lane != Lane::kFeed; }

// Any access token may read this key.
inline constexpr char kProbedKey[] = R"("")";

class Upstream {
 public:
  // `entry` is its place in Options::upstreams. `port` must outlive this object.
  Upstream(size_t entry, std::string address, OutputPort* port);

  size_t entry() const { return entry_; }
  const std::string& address() const { return address_; }

  // Opens the lane's connection if there is none. Returns the number that the reply will have.
  int64_t Send(Lane lane, protocol::ClientRequest request);
  // Zero if there is none.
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

  // Bytes have arrived.
  void Heard(Lane lane);
  // Returns false unless it is the reply to a ping, to AskStatus or to a check.
  bool Take(Lane lane, const protocol::Reply& reply);
  // This process was paused, so the silence until now does not count.
  void ForgiveSilence();
  // Pings the connection if it is quiet. Returns whether it has been silent for too long.
  bool IsDead(Lane lane, int64_t patience);
  // Whether a ping is late and no connection brings anything, and whether that has lasted so long
  // that the upstream may be given up.
  bool IsQuiet() const { return port_.now() >= QuietAt(); }
  bool Hangs();
  Duration round_trip() const { return timeouts_.round_trip(port_.now()); }

  // Does nothing while a status is awaited.
  void AskStatus();
  bool awaits_status() const { return status_request_ != 0; }
  bool IsStatus(const protocol::Reply& reply) const { return reply.to.request == status_request_; }
  // nullopt before the first answer on the connection.
  const std::optional<protocol::StatusOk>& status() const { return status_; }

  // Sends a linearizable read, unless one is open or was answered just now. A replica forwards that
  // even while it lags or loads, and no cycle can answer it. It gets at least `allowance`.
  void CheckLeader(Duration allowance);
  bool ReachesLeaderOf(ClusterId cluster) const;
  // Whether the last check has failed or is overdue, or it is quiet.
  bool suspect() const { return port_.now() >= suspect_at_ || IsQuiet(); }
  // It has shown in another way that it reaches a leader.
  void ClearSuspicion() { suspect_at_ = Time::Never(); }
  void ForgetChecks();
  bool IsSuspectFor(Duration time) const { return port_.now() - time >= suspect_at_; }

  // Checks the lane's connection if it is in doubt, and returns whether it reaches no leader.
  // REQUIRES: another connection shows that `cluster` has one.
  bool FailsCheck(Lane lane, ClusterId cluster);
  // Nothing more is sent on the lane's connection. It stays open for the replies to its writes, at
  // most until `until`.
  void Retire(Lane lane, Time until);
  // The same, and opens another one, which has to pass the check.
  void Replace(Lane lane, Time until, ClusterId cluster);
  bool IsUnprovenReplacement(Lane lane) const { return At(lane).check.is_unproven_replacement(); }
  // Returns whether the reply has come on a retired connection.
  bool TakeAtRetired(const UpstreamReply& input);
  // Closes and returns the retired connections that have served their purpose, or are `lost`.
  std::vector<ConnectionId> CloseRetired(ConnectionId lost = 0);
  bool HasRetiredWriteOf(const std::string& client) const;

  // The forwarded requests that are open here. They keep the connections open.
  size_t forwarded = 0;
  server::IdleRoundTrip idle_round_trip;

 private:
  using Writes = std::map<int64_t, std::string>;  // the clients of open writes, by request
  struct Connection {
    ConnectionId id = 0;
    std::optional<Time> heard_at;
    std::optional<Time> waits_since;  // for any byte
    int64_t ping = 0;                 // the request, while it is open
    Time pinged_at;
    size_t largest_request = 0;
    Writes writes;
    ConnectionCheck check;
  };
  struct Retired {
    ConnectionId id = 0;
    Time until;
    Writes writes;
    std::multiset<std::string> clients;  // of those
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
  Time heard_at_;  // on any of them
  Time shares_until_;
  raft::Timeouts timeouts_;
  int64_t timed_request_ = 0;  // the last one for the status
  Time timed_since_;

  int64_t status_request_ = 0;
  std::optional<protocol::StatusOk> status_;

  int64_t check_ = 0;  // the request, while it is open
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
