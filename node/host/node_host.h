// Runs a server::Server: gives it inputs and carries out its outputs in the order that safety
// requires. Every front end uses this class: stdin/stdout, the network, the simulator and tests. It
// does no I/O and has no clock; all effects go through its ports.
#ifndef TIDEMARK_NODE_HOST_NODE_HOST_H_
#define TIDEMARK_NODE_HOST_NODE_HOST_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "common/base/time.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/server.h"

namespace tidemark::host {

// The interface for a node's side effects. NodeHost::Step documents the order of the calls.
class Ports {
 public:
  virtual ~Ports() = default;

  // Reports an event to the operator's log.
  virtual void Emit(const server::Event& event) = 0;
  // Starts the disk work that `out` requests (records, snapshot work, first_needed_index and
  // durable_commit_index). The results come back as inputs, from CollectInlineResults() or in a
  // later Step().
  virtual void Submit(server::Output* out) = 0;
  // Returns the results of finished disk work, which the node processes before anything else. A
  // disk that works synchronously in Submit() returns all its results here.
  virtual std::vector<server::Input> CollectInlineResults() = 0;
  virtual void Send(server::PeerMessage message) = 0;
  virtual void SendReply(protocol::Reply&& reply) = 0;

  // Observer hooks, called before and after each step of the server. AfterStep() runs before `out`
  // is acted on.
  virtual void BeforeStep(std::span<const server::Input> /*inputs*/) {}
  virtual void AfterStep(const server::Output& /*out*/) {}
  // Returns false once the node has stopped and must perform no more work.
  virtual bool is_running() const { return true; }
};

class NodeHost {
 public:
  // `ports` must outlive this object. The first Step() performs the startup work. Its only inputs
  // may be reports from the disk.
  NodeHost(const server::Options& options, const server::StartParameters& start_parameters,
           server::RecoveredState recovered, Time now, Ports* ports);
  NodeHost(const NodeHost&) = delete;
  NodeHost& operator=(const NodeHost&) = delete;

  // Passes `inputs` to the server at `now`, which must not decrease. Then handles the output in
  // this order: events, disk work, messages that need no sync, replies. Repeats while the server
  // has more replies or disk work has finished. Finally defragments some memory if needed.
  //
  // Votes and acknowledgements wait until their step and all earlier ones are on disk. If too many
  // wait, the oldest are dropped.
  void Step(Time now, std::span<server::Input> inputs);

  // Returns when to call Step() next if no input arrives earlier.
  Time deadline() const { return deadline_; }
  const server::Server& server() const { return server_; }
  // Returns whether any messages are waiting for a disk sync.
  bool has_unsent_durable_messages() const { return !messages_awaiting_sync_.empty(); }
  // Returns whether the node has detected a rollback of its storage. It then sends no more messages
  // that need a sync, and is_rollback_recorded() becomes true once the RollbackRecord is on
  // disk.
  bool is_rolled_back() const { return rollback_batch_.has_value(); }
  bool is_rollback_recorded() const {
    return rollback_batch_ && *rollback_batch_ <= persisted_batch_;
  }

 private:
  struct PendingMessages {
    uint64_t batch_number = 0;
    std::vector<server::PeerMessage> messages;
  };

  // Runs one server step. Returns whether the server needs another step to finish its replies.
  bool StepOnce(Time now, std::span<server::Input> inputs);
  void Defragment(Time now);
  void SendDurableMessages(std::span<const server::Input> inputs);
  void ExecuteOutput(server::Output* out);
  void QueueUntilSynced(uint64_t batch_number, std::vector<server::PeerMessage>* durable_messages);
  void Send(std::vector<server::PeerMessage>* messages);

  Ports* const ports_;
  server::Server server_;
  std::deque<PendingMessages> messages_awaiting_sync_;  // sorted by batch_number
  uint64_t last_batch_number_ = 0;                      // the last step's Output::batch_number
  uint64_t persisted_batch_ = 0;  // the records of all steps up to this number are on disk
  std::optional<uint64_t> rollback_batch_;
  Time deadline_ = Time::Never();
  Time next_defragment_at_;
};

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_NODE_HOST_H_
