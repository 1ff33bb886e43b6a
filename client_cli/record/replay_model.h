// Writes the directives of a session's checked transcript, and predicts the state of the cluster
// that will replay them. Its methods take the session's node names, and its lines have roles.
#ifndef TIDEMARK_CLIENT_CLI_RECORD_REPLAY_MODEL_H_
#define TIDEMARK_CLIENT_CLI_RECORD_REPLAY_MODEL_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client_cli/record/session_log.h"
#include "cluster/fault_state.h"

namespace tidemark::cli {

class ReplayModel {
 public:
  // Appends to `lines`, which may get empty lines that a later call fills in.
  ReplayModel(const SessionLog& log, std::vector<std::string>* lines);

  // Follows the session's leader. After a fault, lets the replay wait for a leader, if one can win.
  void FollowLeader(const std::string& leader);
  // REQUIRES for a hold: CanHold, and a write follows. A hold that holds nothing fails a replay.
  void Inject(cluster::Fault fault);
  // Returns the write's number, counted from 1.
  size_t AddWrite();
  // Call OnWait for a read that may have to wait, and then OnRead for every read.
  void OnWait(const std::string& node);
  void OnRead(const std::string& node);
  // Lets `node` learn of all writes so far.
  void CatchUp(const std::string& node);
  void OnCaughtUp(const std::string& node, size_t write_count) {
    known_writes_[node] = write_count;
  }
  // Returns how many writes a held or cut-off node has, and makes sure of that, if possible.
  // REQUIRES: IsIsolated(node).
  std::optional<size_t> PinWritesAt(const std::string& node);
  // Keeps that write from `node` until its next read, unless faults decide that already.
  void HoldSince(size_t write_number, const std::string& node);

  // Whether the replay is sure to have a leader, which `node` reaches.
  bool ReachesLeader(const std::string& node) const;
  // Whether `node` is held or cut off, and whether that began before the given write.
  bool IsIsolated(const std::string& node) const { return isolations_.contains(node); }
  bool LacksWrite(const std::string& node, size_t write_number) const {
    return IsIsolated(node) && isolations_.at(node).write_count < write_number;
  }
  bool CanHold(const std::string& node) const;
  // Returns a line that reads all keys back, or "" if that could fail now.
  std::string ReadBackLine() const;
  const std::string& RoleOf(const std::string& node) const { return roles_.at(node); }
  const std::string& leader() const { return leader_; }
  const cluster::FaultState& faults() const { return faults_; }
  size_t write_count() const { return write_lines_.size(); }

 private:
  struct Isolation {
    size_t write_count = 0;            // when the node was held or cut off
    std::optional<size_t> pause_line;  // an empty line above that fault
  };

  // Returns the running nodes that `node` reaches promptly and that get entries, `node` first.
  std::vector<std::string> GroupOf(const std::string& node) const;
  bool IsConnected(const std::string& from, const std::string& to) const;
  bool CanLead(const std::string& node) const;
  // Whether a fault keeps heartbeats from a follower that will therefore depose the leader.
  bool ProvokesElections() const;
  void Spend(Duration duration);
  void RemovePauseAfterFault();
  void FindRoles(const std::vector<std::string>& nodes);
  std::string ListRoles(const std::vector<std::string>& nodes) const;
  std::string PauseLine() const;
  size_t AddLine(std::string line);

  const SessionLog& log_;
  std::vector<std::string>& lines_;
  cluster::FaultState faults_;
  std::map<std::string, std::string> roles_;  // by node
  int election_count_ = 0;
  std::string leader_;
  bool has_leader_ = true;                      // false if the replay may be amid an election
  Duration held_for_;                           // since the holds began
  std::vector<size_t> write_lines_;             // for each write, an empty line above it
  size_t last_change_line_ = 0;                 // of the last fault or change of roles
  std::map<std::string, size_t> known_writes_;  // how many writes each node has for sure
  std::map<std::string, Isolation> isolations_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_RECORD_REPLAY_MODEL_H_
