// Runs the harness's own clients while a transcript is played. These clients search for the leader,
// and send the requests whose replies the history checker judges.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_CLIENT_DRIVER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_CLIENT_DRIVER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "harness/transcript/checked/election_controller.h"
#include "harness/transcript/play/playback.h"
#include "harness/workload/probes.h"
#include "harness/workload/trial.h"

namespace tidemark::transcript {

// The methods return DeadlineExceeded if a step cannot be carried out, which does not mean that the
// nodes have a bug. They return Unavailable if the nodes cannot be tested at all, or fail to
// recover after the faults.
class ClientDriver final : private workload::Transport {
 public:
  // `playback` must have created its cluster (has_world), and must outlive this object.
  explicit ClientDriver(Playback* playback);
  ~ClientDriver() override;

  absl::Status SendCheckedRequest(const CheckedRequest& step, const std::string& node);
  void SendBurst(int64_t count, const std::string& node);
  // Waits until each client's last request for the history checker has been answered or has timed
  // out.
  void AwaitReplies();
  bool WasLastRequestServed(const std::string& client) const;
  absl::Status ReadBack(const std::vector<std::string>& nodes);
  // Returns an error if no request was served, because the checker then had nothing to judge. The
  // writes that the harness adds to the transcript do not count.
  absl::Status CheckAnyServed();

  // Returns the index of the transcript's line that sent the trial's call `call_index`.
  size_t LineOfCall(size_t call_index) const { return line_index_by_call_[call_index]; }

  workload::Trial& trial() { return trial_; }
  ElectionController& elections() { return elections_; }

 private:
  struct LastRequest {
    const workload::Call* call = nullptr;
    Time wait_until;
  };

  struct HarnessRequest {
    int line_number = 0;                   // the number of the line that sent the request
    size_t earlier_fault_count = 0;        // how many faults had been injected by then
    std::string first_reply_summary = {};  // of the first reply; empty until that reply has come
  };

  cluster::World& world() override { return world_; }
  const std::vector<std::string>& node_names() const override { return node_names_; }
  const workload::Trace& trace() const override { return trace_; }
  Time Now() const override { return world_.Now(); }
  bool IsStopped() const override { return playback_.is_stopped(); }
  std::string NewClientName() override;
  Time Send(const std::string& client, const std::string& node, const json::Json& body) override;
  void AdvanceTime(Time until) override { playback_.StepWorld(until); }

  // Handles a message from a node. Returns true if the transcript need not list the message as an
  // expected line.
  bool OnNodeMessage(const cluster::OutputLine& line);
  void WarnOfConflictingReply(const json::Json& reply, HarnessRequest* sent_request);
  void AwaitReply(const LastRequest& last_request);
  void AwaitHeldCommit(const std::string& node);
  bool IsRecoveryRequired() const;

  Playback& playback_;
  const Script& script_;
  const PlayOptions& options_;
  cluster::World& world_;
  workload::Trace& trace_;
  const std::vector<std::string> node_names_;
  workload::Trial trial_;
  workload::Probes probes_;
  ElectionController elections_;
  std::set<std::string> script_clients_;
  int64_t last_client_number_ = 100;
  // The requests whose replies need no expected line, by client and msg_id.
  std::map<std::pair<std::string, int64_t>, HarnessRequest> harness_requests_;
  std::vector<size_t> line_index_by_call_;
  std::map<std::string, LastRequest> last_request_by_client_;
  // Clients that have sent a request since the last AwaitReplies.
  std::set<std::string> awaited_clients_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_CLIENT_DRIVER_H_
