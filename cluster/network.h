// The simulated network between the nodes, with delays, partitions and losses. It only queues
// messages, and has no clock or processes, so it works in both virtual and real time.
//
// - Each directed link delivers in the order of sending, even if its delay changes. Only held
//   messages can be overtaken.
// - A message is lost if its link is cut when it is sent or when it would arrive. A partition that
//   begins and heals in between does not lose it.
#ifndef TIDEMARK_CLUSTER_NETWORK_H_
#define TIDEMARK_CLUSTER_NETWORK_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/entry_holds.h"
#include "cluster/fault_log.h"
#include "common/base/time.h"

namespace tidemark::cluster {

class Network {
 public:
  struct Delivery {
    std::string from;
    std::string to;
    std::string line;
  };

  // Receives the events of each message, which is identified by an id. If a message is lost as it
  // is sent, its id is reused.
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual void OnSent(uint64_t message_id, Time now) = 0;
    virtual void OnArrived(uint64_t message_id, const Delivery& delivery, Time now) = 0;
    virtual void OnLost(uint64_t message_id, const Delivery& delivery, Time now) = 0;
  };

  explicit Network(Duration delay) : faults_(delay) {}

  // `observer` may be null; otherwise it must outlive this object.
  void set_observer(Observer* observer) { observer_ = observer; }
  // `tap` is called for each message when it is sent, even if it is then lost. May be null.
  void set_tap(std::function<void(const Link&, std::string_view line)> tap) {
    tap_ = std::move(tap);
  }

  // Applies a fault to `faults().state()`, which the network follows. Users of a World should call
  // World::Inject instead.
  void Apply(const Fault& fault, Time now);
  FaultLog& faults() { return faults_; }
  const FaultLog& faults() const { return faults_; }
  EntryHolds& entry_holds() { return entry_holds_; }
  void DropHeldMessages(Time now);

  // How long messages from peers to a starting node are queued at most. After that they are
  // delivered even before EndNodeStart, because the node may need them to get ready.
  static constexpr Duration kMaxStartWait = Duration::Millis(2000);
  void BeginNodeStart(const std::string& node) { starting_nodes_.try_emplace(node); }
  void EndNodeStart(const std::string& node);

  // Lets the next message on `link` be sent even if the link is cut, so that the caller can still
  // decide whether it arrives.
  void InterceptNext(std::optional<Link> link) { intercepted_link_ = std::move(link); }
  // Returns whether a message was sent on `link` since the call to InterceptNext. If the link is
  // held and not cut, returns whether any message is queued.
  bool HasIntercepted(const Link& link) const;

  // Sends a line at the time `now`.
  void Send(std::string_view from, std::string_view to, std::string_view line, Time now);

  // Returns a counter that grows whenever a message is sent or becomes due on the link, even if it
  // is then lost.
  uint64_t TrafficCount(const Link& link) const;

  // Returns when the next message is due; Never if none is in flight.
  Time NextDeliveryTime() const;
  // Removes and returns the next message that is due by `now` and not lost. Messages are ordered by
  // arrival time, then by order of sending.
  std::optional<Delivery> TakeDue(Time now);

 private:
  struct Message {
    Delivery delivery;
    bool was_held = false;  // a released message is not held again
  };
  using MessageQueue = std::map<std::pair<Time, uint64_t>, Message>;  // by time of arrival and id
  struct StartingNode {
    Time wait_until = Time::Never();
    MessageQueue queued_messages;
  };

  bool IsCut(const Link& link) const { return faults_.state().IsCut(link); }
  bool IsHeld(const Link& link) const {
    return faults_.state().HoldStateOf(link) == FaultState::HoldState::kHeld;
  }
  // Delivers a message, unless `entry_holds_` withholds it. Its log entries may be removed.
  std::optional<Delivery> CompleteDelivery(uint64_t message_id, Delivery delivery, Time now);
  std::optional<Delivery> TakeReleasedEntries(Time now);

  FaultLog faults_;
  EntryHolds entry_holds_;
  std::map<Link, Time> last_arrival_by_link_;
  std::map<Link, uint64_t> traffic_by_link_;
  Observer* observer_ = nullptr;
  uint64_t next_message_id_ = 0;
  MessageQueue in_flight_;
  std::map<Link, MessageQueue> held_by_link_;
  std::map<std::string, StartingNode> starting_nodes_;
  std::optional<Link> intercepted_link_;
  std::function<void(const Link&, std::string_view)> tap_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_NETWORK_H_
