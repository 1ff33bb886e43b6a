// Runs a server::Server: gives it inputs and carries out its outputs in the order that safety
// requires. Every front end uses this class: stdin/stdout, the network, the simulator and tests. It
// does no I/O and has no clock; all effects go through its ports.
#ifndef TIDEMARK_NODE_HOST_NODE_HOST_H_
#define TIDEMARK_NODE_HOST_NODE_HOST_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "common/base/time.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/server.h"

namespace tidemark::host {

// The effects of a node. NodeHost::Step calls these functions, in the order that is described
// there.
class Ports {
 public:
  virtual ~Ports() = default;

  // For the operator.
  virtual void Emit(const server::Event& event) = 0;
  // Takes from `out` what concerns the disk: the records, all work on snapshots, log_first and
  // committed. The disk's answers come back as inputs, from Settled or in a later Step.
  virtual void Submit(server::Output* out) = 0;
  // Returns inputs about work that the disk has already finished. They go to the node before
  // anything else. A disk that does its work within Submit returns everything here.
  virtual std::vector<server::Input> Settled() = 0;
  virtual void Send(server::PeerMessage message) = 0;
  virtual void SendReply(protocol::Reply&& reply) = 0;

  // Called before and after each step of the server, for observers. `out` is not carried out yet.
  virtual void BeforeStep(absl::Span<const server::Input> /*inputs*/) {}
  virtual void AfterStep(const server::Output& /*out*/) {}
  // Returns false if the node has ended and nothing more may be carried out.
  virtual bool open() const { return true; }
};

class NodeHost {
 public:
  // `ports` must outlive this object. The first Step must have no inputs; it carries out what the
  // start itself causes.
  NodeHost(const server::Options& options, const server::StartParameters& start_parameters,
           server::Recovered recovered, Time now, Ports* ports);
  NodeHost(const NodeHost&) = delete;
  NodeHost& operator=(const NodeHost&) = delete;

  // Gives the node `inputs` at `now`, which must never decrease, and carries out its output in this
  // order: events, work for the disk, messages that need no sync, replies. Durable messages (votes,
  // acknowledgements) are sent when a Persisted among the inputs says that the records of their
  // step and of all earlier steps are on disk; of very many that wait for the same records, only
  // the latest. Repeats this while the node has more to answer or the disk has finished some work.
  // Then lets the node give back some memory, if it has any to give.
  void Step(Time now, absl::Span<server::Input> inputs);

  // When to call Step again if nothing happens before.
  Time deadline() const { return deadline_; }
  const server::Server& server() const { return server_; }
  // Whether some durable messages still wait for the disk.
  bool holds() const { return !held_.empty(); }
  // Whether the node has found that its storage was rolled back. It sends no more durable messages,
  // and ends (over() is true) once the mark that says so is on disk.
  bool rolled_back() const { return rolled_back_at_.has_value(); }
  bool over() const { return rolled_back_at_ && *rolled_back_at_ <= persisted_; }

 private:
  struct Held {
    uint64_t sequence = 0;
    std::vector<server::PeerMessage> messages;
  };

  // Returns whether the node has more to answer.
  bool StepOnce(Time now, absl::Span<server::Input> inputs);
  void Defragment(Time now);
  void SendDurableMessages(absl::Span<const server::Input> inputs);
  void CarryOut(server::Output* out);
  void Hold(uint64_t sequence, std::vector<server::PeerMessage>* durable_messages);
  void Send(std::vector<server::PeerMessage>* messages);

  Ports* const ports_;
  server::Server server_;
  std::deque<Held> held_;   // by sequence
  uint64_t sequence_ = 0;   // of the last step
  uint64_t persisted_ = 0;  // all steps up to this one are on disk
  std::optional<uint64_t> rolled_back_at_;
  Time deadline_ = Time::Never();
  Time defragment_at_;  // not before
};

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_NODE_HOST_H_
