// The clients that the harness plays in a transcript: those whose replies the history checker
// judges, and those that find the leader.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/world.h"
#include "harness/transcript/conversation.h"
#include "harness/transcript/player.h"
#include "harness/transcript/tracer.h"
#include "harness/workload/probes.h"
#include "harness/workload/trial.h"

namespace tidemark::transcript {

// Errors: DeadlineExceeded if a step cannot be carried out, which is no fault of the nodes.
// Unavailable if they cannot be tested.
class Checker final : private workload::Transport {
 public:
  // `step` lets time pass until something happens, at most until then. `stopped` ends all waiting.
  Checker(const Script& script, const PlayOptions& options, cluster::World* world, Tracer* tracer,
          Conversation* conversation, std::function<void(Time)> step, const bool* stopped);
  ~Checker() override;

  // To be called with all that nodes say. Returns true if it needs no expected line.
  bool Hear(const cluster::Line& line);
  bool IsScriptClient(const std::string& name) const { return script_clients_.contains(name); }

  absl::Status Ask(const CheckedRequest& step, const std::string& node);
  void Burst(int64_t count, const std::string& node);
  // Waits until the link has delivered the first `count` writes of its sender's last burst, and
  // cuts it at that moment. If its messages stop showing that burst, cuts it after the next one.
  void DropAfterWrites(const cluster::Drop& drop, int64_t count);
  // Waits for the replies to the script's requests, for each as long as it allows.
  void AwaitReplies();
  bool LastWasServed(const std::string& client) const;
  // Returns the group with its leader first. An empty group stands for all nodes.
  absl::StatusOr<std::vector<std::string>> FindRoles(std::vector<std::string> group);
  absl::Status AwaitMessage(const cluster::Link& link);
  absl::Status ReadBack(const std::vector<std::string>& group);
  // An error unless the checker had something to judge.
  absl::Status CheckServed();

  workload::Trial& trial() { return trial_; }

 private:
  struct LastRequest {
    const workload::Call* call = nullptr;
    Time wait_until;
  };

  cluster::World& world() override { return world_; }
  const std::vector<std::string>& names() const override { return names_; }
  const workload::Trace& trace() const override { return trace_; }
  Time Now() const override { return world_.Now(); }
  bool Stopped() const override { return *stopped_; }
  std::string NewClient() override;
  Time Send(const std::string& client, const std::string& node, const json::Json& body) override;
  void Pass(Time until) override { step_(until); }

  void AwaitReply(const LastRequest& last);
  bool MustRecover() const;

  const Script& script_;
  const PlayOptions& options_;
  cluster::World& world_;
  Tracer& tracer_;
  workload::Trace& trace_;
  Conversation& conversation_;
  const std::function<void(Time)> step_;
  const bool* const stopped_;
  const std::vector<std::string> names_;
  workload::Trial trial_;
  workload::Probes probes_;
  std::set<std::string> script_clients_;
  int64_t last_client_ = 100;
  std::set<std::pair<std::string, int64_t>> needs_no_line_;  // by client and msg_id
  std::map<std::string, LastRequest> last_;                  // by client
  std::set<std::string> leaders_;                            // so far
  std::map<std::string, std::vector<std::string>> bursts_;   // the marks of each node's last one
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKER_H_
