// A directed fault uses knowledge of the protocol: it chooses whose messages are held, which node
// is deposed, which one may win an election, which one is cut off, and in which order the held
// messages arrive.
//
// This makes messages outlive elections: a node leads again while its messages of an earlier term,
// and the answers to them, are still under way.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_SCRIPT_H_
#define TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_SCRIPT_H_

#include <array>
#include <cstdint>
#include <vector>

#include "common/base/random.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {

struct Stage {
  enum class Kind : uint8_t {
    kHoldOutgoing,     // from now on holds the messages from the target to the slow nodes
    kHoldIncoming,     // and those from them to the target
    kReleaseOutgoing,  // delivers the held messages from the target
    kReleaseIncoming,  // and those to the target
    kDepose,           // until the target no longer leads
    kElectTarget,      // only the target may campaign, until it leads
    kElectOther,       // only the others may campaign, until one of them leads
    kCutOff,
    kReconnect,
    kWait,
    kSendRequests,  // from now on clients constantly read at the target and write at other nodes
  };
  enum class DisruptionMethod : uint8_t {
    kCutBothWays,
    kCutIncoming,
    kCutOutgoing,
    kPause,
    kRestart
  };

  Kind kind = Kind::kWait;
  // kDepose takes any method, kCutOff one of the first three.
  DisruptionMethod method = DisruptionMethod::kCutBothWays;
  uint32_t message_groups = 0;  // kinds of messages to hold, as MessageGroup
  bool also_delivers = false;   // held messages also arrive in time
  bool in_order = true;         // releases in the order of sending; otherwise in any order
  // How long to wait, or to spread a release over; for elections: the limit.
  int64_t duration_us = 0;
};

struct FaultScript {
  int target = 0;
  std::array<bool, kMaxNodes> is_slow_node{};
  std::vector<Stage> stages;
};

// Draws a directed fault. `leader` is -1 if no node leads. REQUIRES: at least two nodes.
FaultScript DrawFaultScript(int node_count, int leader, Random* random);

const char* StageName(Stage::Kind kind);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_FAULTS_FAULT_SCRIPT_H_
