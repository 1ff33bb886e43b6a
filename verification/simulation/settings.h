// The parameters of a simulation.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_SETTINGS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_SETTINGS_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tidemark::simulation {

// The kinds of faults, as bits.
enum Fault : uint32_t {
  kMessageLoss = 1u << 0,   // messages disappear
  kDuplication = 1u << 1,   // messages arrive twice
  kLateMessages = 1u << 2,  // messages overtake each other and may be seconds late
  kClogging = 1u << 3,      // a link holds everything back for up to 5 s
  kPartition = 1u << 4,     // symmetric, one-way, ring, bridge, the leader alone
  kCrash = 1u << 5,         // the process dies; what was not synced survives as a random prefix
  kWipe = 1u << 6,          // the node comes back with an empty disk, as a new incarnation
  kPause = 1u << 7,         // up to 30 s
  kClockSkew = 1u << 8,     // rates of ±10 %, jumps
  kSlowDisk = 1u << 9,      // slow fsyncs
  kTinyLimits = 1u << 10,   // one entry in a message, a window of one message, a 20-byte batch
  kDirected = 1u << 11,  // messages are held until after elections that are forced (fault_script.h)
  kFullDisk = 1u << 12,  // of one node, of the followers or of the leader; freed later
  kHungDisk = 1u << 13,  // a sync does not return for seconds, most often the leader's
  kSlowSyncs = 1u << 14,          // syncs take 1 to 5 s at all nodes at once
  kDivergedState = 1u << 15,      // the states of a minority at most differ from the others'
  kCatchUp = 1u << 16,            // a node comes back under load
  kFullTail = 1u << 17,           // followers' disks are full and the leader is deposed
  kDuplicateRequests = 1u << 18,  // clients' requests arrive twice
  kSharedSessions = 1u << 19,     // several requests at a time in one session, one writer for two
  kLargeValues = 1u << 20,
  kGuessedNames = 1u << 21,   // clients ask for the fates of names close to one that they were told
  kRestoredDisks = 1u << 22,  // all disks are put back to an old copy, and the clients continue
  kForcedCluster =
      1u << 23,  // one survivor's disk becomes a new cluster's, and the clients continue
  kStaggeredLaunch = 1u << 24,  // nodes start one by one, and may get no messages before they start
  kRollback = 1u << 25,         // one machine's disk is replaced by an older copy
  kTransfer = 1u << 26,         // the leader hands its leadership over
  kMemberChanges = 1u << 27,    // operators add, remove, replace, promote and demote members
  // One machine becomes a cluster of its own although the other members live.
  kSecondCluster = 1u << 28,
  kRewind = 1u << 29,       // any disks go back, to any moment, while any other machines are down
  kSlowCluster = 1u << 30,  // round trips and syncs take up to 1 s for good, and links are thin
  kMoves = 1u << 31,        // processes move to other addresses, and run twice under one name
};
constexpr uint32_t kNoFaults = 0;
constexpr int kFaultKindCount = 32;
constexpr uint32_t kAllFaults = ~uint32_t{0} >> (32 - kFaultKindCount);

// After the moment `at_us` of the run, different random numbers are used.
struct Reseed {
  int64_t at_us = 0;
  uint64_t number = 0;
  bool operator==(const Reseed&) const = default;
};

// Returns the position of the fault's bit.
constexpr size_t BitIndexOf(Fault fault) { return static_cast<size_t>(std::countr_zero(+fault)); }

// What clients ask for.
enum class Workload : uint8_t {
  kDrawn,      // by the seed
  kRegisters,  // reads, writes, cas, deletes and transactions
  kStore,      // also versions, conditions, expiry, scans, changes and bounds on staleness
  kReplicas,   // the same, also at read replicas; of the others, only kDrawn has any
};

struct Settings {
  uint64_t seed = 1;
  int64_t sim_seconds = 60;
  int node_count = 0;  // 1 to 7; 0: drawn from the seed
  uint32_t fault_mask = kAllFaults;
  int operations_per_second = 100;
  int session_count = 0;  // 0: drawn from the seed
  // If not 0, faults end when this many operations have begun, whatever sim_seconds says.
  uint64_t max_operations = 0;
  bool forces_storm = false;  // every seed is a storm; otherwise only some are (plan.cc)
  // After the faults, a random majority recovers for good and must serve again.
  bool checks_liveness = true;
  // More than any correct run needs. If nodes answered each other forever, no time would pass.
  uint64_t max_events = 50'000'000;
  // The numbers of the seed's faults and operations that are left out. Minimised runs use this.
  std::vector<bool> omitted_faults;
  std::vector<bool> omitted_operations;
  // Ordered by time. They turn a run into a future of its seed (futures.h).
  std::vector<Reseed> reseeds;
  Workload workload = Workload::kDrawn;
  // Whether the nodes use the options of the `serve` command instead of random options. If unset,
  // the seed decides, and a third of the runs use the options of `serve`.
  std::optional<bool> serve_options;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SETTINGS_H_
