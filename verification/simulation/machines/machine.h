// A machine: a node, its disk, its clock, and what is waiting for the node.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_MACHINE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_MACHINE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/host/node_host.h"
#include "node/server/io.h"
#include "node/server/server.h"
#include "verification/safety/history_tree.h"
#include "verification/simulation/machines/clock.h"
#include "verification/simulation/machines/simulated_disk.h"

namespace tidemark::simulation {

struct Machine {
  explicit Machine(uint64_t segment_bytes) : disk(segment_bytes) {}

  bool up() const { return server != nullptr; }
  // Returns 0 if it accepts no connections. A second cluster is not observed, so its answers could
  // not be judged.
  uint32_t BootForClients() const { return up() && !is_second_cluster ? boot_id : 0; }
  Member member() const { return {id, disk.incarnation()}; }

  int number = 0;
  NodeId id;
  Clock clock;
  SimulatedDisk disk;
  std::unique_ptr<host::Ports> ports;  // what the node runs on while it is up
  std::unique_ptr<host::NodeHost> host;
  const server::Server* server = nullptr;         // owned by `host`
  raft::Level newest_level = raft::kNewestLevel;  // that its program knows
  uint32_t boot_id = 0;  // counts the starts; events planned for an earlier one are void
  bool joins = false;    // its disk was new when there was a cluster, so it may not bootstrap one

  // Inputs that arrived while the node was busy, or that are collected into one step.
  std::vector<server::Input> inbox;
  bool inbox_planned = false;
  int64_t busy_until_us = 0;

  Time deadline = Time::Never();
  int64_t wake_planned_us = -1;

  int64_t lasting_sync_us = 0;  // each sync takes up to this much longer, for good
  int64_t slow_disk_until_us = 0;
  int64_t min_sync_us = 0;  // how much longer a sync takes while the disk is slow
  int64_t max_sync_us = 0;
  // While the disk hangs, what it has to report waits.
  int64_t hung_until_us = 0;
  bool sync_hangs = false;
  int work_hangs = 0;
  bool looks = false;        // checks from time to time whether there is room
  bool was_judged = false;   // was under quarantine when the step began
  bool was_odd = false;      // its state has differed at some time since its disk was new
  bool rolled_back = false;  // its disk has forgotten promises
  bool gave_up = false;      // and the node has noticed, so it is not started on this disk again
  bool is_second_cluster = false;         // a new cluster was forced on it (second_cluster.cc)
  uint32_t rollback_injection = 0;        // the fault that rolled it back
  int64_t work_done_us = 0;               // when the disk will have finished its work on snapshots
  std::vector<SimulatedDisk> past_disks;  // to which it may go back (rewinds.cc)

  // Only in runs where nodes have addresses (moves.cc).
  bool is_spare = false;                 // it is not in use while `gave_up`
  int host_number = -1;                  // see AddressOf; -1 if it has none yet
  std::map<NodeId, int> notified_hosts;  // its --cluster
  bool knows_all = true;                 // that names all nodes that had an address then

  // Only in runs that have programs.
  safety::HistoryTree::Place history;  // where its log ends
  struct Figures {
    Term term;
    Index last, committed, applied;
  };
  Figures before_step;

  // The node's state at the last look, so that each step can be judged by what it changed.
  struct Seen {
    Term term;
    bool leads = false;
    Index commit_index;
    Index applied;
    Index base;  // the log begins after this index
    Term base_term;
    std::vector<Term> log;     // the terms of the entries after `base`
    Index last_configuration;  // in `log`; zero if there is none
    raft::NewIncarnation new_incarnation;

    // Returns the term of the entry at `index`, which must be in the log or be the base.
    Term TermAt(Index index) const {
      if (index == base) return base_term;
      return log[index.value() - base.value() - 1];
    }
    Index last() const { return base.Plus(log.size()); }
  };
  Seen seen;
};

inline std::string AddressOf(int host_number) {
  return "host" + std::to_string(host_number) + ":1";
}

// Returns the number of the machine whose node has this name; "n1" is number 0.
inline int MachineNumber(const NodeId& id) { return id[1] - '1'; }

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_MACHINE_H_
