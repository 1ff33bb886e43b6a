// The nodes of one cluster in virtual time, each as the product runs it (host::LocalNode), on
// simulated disks and a network that may lose, repeat and delay messages.
#ifndef TIDEMARK_VERIFICATION_RESTORE_TEST_CLUSTER_H_
#define TIDEMARK_VERIFICATION_RESTORE_TEST_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/random.h"
#include "common/base/time.h"
#include "node/backup/backup_file.h"
#include "node/host/local_node.h"
#include "node/storage/testing/simulated_file_system.h"
#include "protocol/requests.h"

namespace tidemark::restore {

// Reads a backup from its bytes.
absl::StatusOr<backup::Backup> ParseBackup(const std::string& bytes);

class TestCluster {
 public:
  using ReplyHandler = std::function<void(const protocol::Reply&)>;

  // No node runs yet. `names` are sorted.
  TestCluster(std::vector<NodeId> names, uint64_t seed);
  ~TestCluster();

  const std::vector<NodeId>& names() const { return names_; }
  // Of the nodes that are started from now on.
  server::Options* options() { return &options_; }
  host::StartOptions* start_options() { return &start_options_; }
  storage::SimulatedFileSystem* disk(const NodeId& name);
  // Null if it does not run.
  const host::LocalNode* node(const NodeId& name);
  const std::string& log() const { return log_; }

  absl::Status Restore(const NodeId& name, const std::string& backup);
  absl::Status Start(const NodeId& name);
  // The machine loses its power. A node whose disk fails does so by itself.
  void Crash(const NodeId& name);
  void Wipe(const NodeId& name);

  void set_loss_permille(int64_t permille) { loss_permille_ = permille; }
  // Messages for which it returns true are lost. May be null.
  void set_drop_filter(std::function<bool(const server::PeerMessage&)> drop_filter);
  void Isolate(const NodeId& name);

  // `on_reply` is dropped if the node does not run, or crashes before it answers.
  void Send(const NodeId& name, protocol::ClientRequest request, ReplyHandler on_reply);
  // Lets time pass until `is_done` returns true, or for `timeout`. Returns whether it is done.
  bool RunUntil(const std::function<bool()>& is_done, Duration timeout = Duration::Millis(30'000));
  void RunFor(Duration duration);

  // These wait. Ask returns nullopt if no answer comes.
  std::optional<protocol::Reply> Ask(const NodeId& name, protocol::ClientRequest request);
  absl::StatusOr<std::string> TakeBackup(const NodeId& name);
  // Until all nodes that run can serve writes, and have applied the same.
  bool AwaitConvergence();

 private:
  class Machine;

  void ScheduleMessage(server::PeerMessage message);
  void Step(Machine* machine, server::Input input);
  // Returns false if nothing happens up to `deadline`, which is the time then.
  bool RunNextEvent(Time deadline);

  const std::vector<NodeId> names_;
  Random random_;
  server::Options options_;
  host::StartOptions start_options_;
  Time now_;
  std::map<NodeId, std::unique_ptr<Machine>> machines_;
  std::multimap<Time, server::PeerMessage> in_flight_;
  int64_t loss_permille_ = 0;
  std::function<bool(const server::PeerMessage&)> drop_filter_;
  int64_t last_request_id_ = 0;
  std::string log_;
};

}  // namespace tidemark::restore

#endif  // TIDEMARK_VERIFICATION_RESTORE_TEST_CLUSTER_H_
