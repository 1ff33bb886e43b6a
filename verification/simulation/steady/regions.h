// Voters and read replicas in two regions, with one link between these. All run with the options
// that their commands have by default.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_REGIONS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_REGIONS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "harness/check/violation.h"
#include "node/replica/io.h"
#include "protocol/requests.h"
#include "verification/simulation/steady/peer_connection.h"
#include "verification/simulation/steady/scenario.h"
#include "verification/simulation/steady/scheduler.h"
#include "verification/simulation/steady/wire.h"

namespace tidemark::simulation::steady {

inline constexpr Duration kDefaultSyncTime{700};

// Processes are identified by their indexes in Scenario::processes.
class Regions {
 public:
  struct Listener {
    std::function<void(protocol::Reply&&)> on_reply;  // to a request of DeliverRequest
    std::function<void(const std::string&)> on_log;   // may be empty
  };

  // `scenario` and `scheduler` must outlive this object.
  Regions(const Scenario* scenario, uint64_t seed, Scheduler* scheduler, Listener listener);
  ~Regions();

  void Start(int process);
  void Stop(int process);
  // Whether a replica has a fresh copy, or a voter knows a leader at home.
  bool IsReady(int process) const;
  // Returns the applied index, or zero if the process is down or is a replica without data yet.
  protocol::LogIndex AppliedIndex(int process) const;
  void SetSyncTime(int voter, Duration time);
  // The client is beside the process. Returns false if that is down.
  bool DeliverRequest(int process, protocol::ClientRequest&& request);

  Wire& outbound_wire() { return outbound_wire_; }  // from home to the far region
  Wire& inbound_wire() { return inbound_wire_; }
  // The first error that has blamed a process to which the request was never sent.
  const std::optional<check::Violation>& violation() const { return violation_; }

 private:
  class Process;
  class Voter;
  class Replica;
  // Between a replica and its upstream.
  struct Connection {
    int replica = 0;
    int upstream = 0;
    replica::ConnectionId id = 0;
    Stream* up = nullptr;
    Stream* down = nullptr;
    bool open_at_replica = true;
    bool open_at_upstream = true;
  };

  Process& ProcessAt(int process) const { return *processes_[static_cast<size_t>(process)]; }
  Wire* WireBetween(int from, int to);
  void SendToPeer(int from, server::PeerMessage&& message);
  void SendReply(protocol::Reply&& reply);
  // These identify a connection by its index in connections_.
  size_t Connect(int replica, int upstream, replica::ConnectionId id);
  void SendRequest(size_t connection_index, protocol::ClientRequest&& request);
  void CloseAtReplica(size_t connection_index);
  void CloseAtUpstream(size_t connection_index);
  void DeliverToReplica(const Connection& connection, replica::Input&& input);

  const Scenario& scenario_;
  Scheduler& scheduler_;
  const Listener listener_;
  Random random_;
  Wire local_wire_;
  Wire outbound_wire_;
  Wire inbound_wire_;
  std::vector<std::unique_ptr<Process>> processes_;
  std::map<std::pair<int, NodeId>, PeerConnection> peer_connections_;
  std::deque<Connection> connections_;
  std::optional<check::Violation> violation_;
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_REGIONS_H_
