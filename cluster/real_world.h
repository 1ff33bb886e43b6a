// A cluster in real time, which uses the steady clock and poll().
#ifndef TIDEMARK_CLUSTER_REAL_WORLD_H_
#define TIDEMARK_CLUSTER_REAL_WORLD_H_

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/world.h"

namespace tidemark::cluster {

Time SteadyNow();

// Nodes get only the configured arguments and, if set, --data-dir, so any Maelstrom node program
// works. Messages are delivered only inside Step, AwaitOutput, AdvanceTime and Init, so call those
// often.
class RealWorld final : public World {
 public:
  explicit RealWorld(WorldOptions options);

  absl::Status CloseStdin(const std::string& name) override;
  absl::Status Send(const std::string& name, std::string_view line) override;
  Time Now() const override;

  // Adds the nodes' descriptors to `fds`, for callers with their own poll() loop. The caller must
  // wake up by NextDeliveryTime(), and then call AwaitOutput(0).
  void AddPollFds(std::vector<pollfd>* fds) const;
  Time NextDeliveryTime() const { return network_.NextDeliveryTime(); }

  // `filter` gets each message between nodes when it arrives, and may change it. If it returns
  // false, the message is not delivered.
  void set_filter(std::function<bool(Network::Delivery*)> filter) { filter_ = std::move(filter); }

 private:
  absl::StatusOr<bool> Step(Time limit) override;
  absl::Status ApplyPause(Node& node) override;
  std::vector<std::string> ClockArguments(const Node& node) const override;

  std::string AddMessageId(std::string_view line);
  void DeliverDueMessages();
  void WaitForIo(Time limit);
  void CollectOutput(Node& node);

  const Time epoch_;
  uint64_t next_message_id_ = 0;
  std::function<bool(Network::Delivery*)> filter_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_REAL_WORLD_H_
