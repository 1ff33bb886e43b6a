// What the rest of the simulator knows of read replicas (replicas.h).
#ifndef TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICA_COUNTERS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICA_COUNTERS_H_

#include <cstdint>
#include <string>

#include "protocol/requests.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {

struct ReplicaCounters {
  uint64_t local_replies = 0;  // answers from a copy
  uint64_t forwarded_requests = 0;
  uint64_t copy_loads = 0;
  uint64_t copy_drops = 0;
  uint64_t lost_history_replies = 0;  // answers from the copy of a history that was replaced
};

// Wherever a client may ask either, replicas have the numbers after those of all possible nodes.
inline constexpr int kMaxReplicas = 4;
inline constexpr int kMaxEndpoints = kMaxNodes + kMaxReplicas;

constexpr bool IsReplica(int endpoint) { return endpoint >= kMaxNodes; }
inline std::string EndpointName(int endpoint) {
  return IsReplica(endpoint) ? "r" + std::to_string(endpoint - kMaxNodes + 1)
                             : "n" + std::to_string(endpoint + 1);
}

// Its upstream knows a replica by this letter and the number of the connection.
inline constexpr char kReplicaClientPrefix = 'r';

inline bool IsFromReplica(const protocol::ClientRef& client) {
  return client.client.starts_with(kReplicaClientPrefix);
}

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICA_COUNTERS_H_
