// A cluster in virtual time: a discrete-event simulation whose nodes are real processes.
//
// Nodes run with --clock=virtual, and their clocks move only by `advance` messages from "harness".
// The next event is the earliest of: the next delivery, any node's next deadline, and the end of
// the span that the caller asked for. At equal times, deliveries come first, in the order of
// sending, then deadlines in the order of the nodes' names. After each event, the node is sent a
// barrier (`advance` by 0), whose reply shows that all its output has arrived. A run is fully
// determined by the options, the program and the caller's actions.
#ifndef TIDEMARK_CLUSTER_VIRTUAL_WORLD_H_
#define TIDEMARK_CLUSTER_VIRTUAL_WORLD_H_

#include <string>
#include <string_view>
#include <vector>

#include "cluster/world.h"

namespace tidemark::cluster {

class VirtualWorld final : public World {
 public:
  explicit VirtualWorld(WorldOptions options);

  absl::Status CloseStdin(const std::string& name) override;
  absl::Status Send(const std::string& name, std::string_view line) override;
  Time Now() const override { return now_; }
  bool follows_clock() const override { return follows_clock_; }

  // When the next message or deadline is due; Never if there is none.
  Time NextEventTime() const;
  // From now on, a node that stops following the virtual clock is killed and reported as a
  // NodeExit. By default, such a node makes the simulation fail.
  void KillOnClockViolation() { kill_on_clock_violation_ = true; }

 private:
  absl::StatusOr<bool> Step(Time limit) override;
  absl::Status ApplyPause(Node& node) override;
  std::vector<std::string> ClockArguments(const Node& node) const override;

  Time DeadlineOf(const Node& node) const;
  absl::Status AdvanceDueNode();
  // Advances the node's clock to now, sends it `line` (if not null), and collects its output. For a
  // paused node, only queues `line`.
  absl::Status Deliver(Node& node, const std::string_view* line);
  absl::Status CollectUntilBarrier(Node& node);
  absl::StatusOr<bool> HandleOutputLine(Node& node, std::string_view line);
  absl::Status HandleClockViolation(Node& node, absl::Status error);

  Time now_;
  bool follows_clock_ = false;
  bool kill_on_clock_violation_ = false;
  std::string write_buffer_;  // a buffer that Deliver reuses
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_VIRTUAL_WORLD_H_
