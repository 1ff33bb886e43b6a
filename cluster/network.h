// The network between the nodes, with delays, partitions and losses. It holds the messages and has
// neither a clock nor processes of its own, so virtual and real worlds use the same class.
//
// - Each directed link delivers in the order of sending, even if its delay changes. Only held
//   messages can be overtaken.
// - A message is lost if its link is cut when it is sent or when it would arrive. A message that is
//   sent before a partition and would arrive after it has healed does arrive.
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

  // Is told what becomes of each message, by a number that no other message has.
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual void Sent(uint64_t number, Time now) = 0;
    virtual void Arrived(uint64_t number, const Delivery& delivery, Time now) = 0;
    virtual void Lost(uint64_t number, const Delivery& delivery, Time now) = 0;
  };

  explicit Network(Duration delay) : faults_(delay) {}

  // May be null; otherwise it must outlive this object.
  void set_observer(Observer* observer) { observer_ = observer; }
  // `tap` sees each message when it is sent, whatever becomes of it. May be null.
  void set_tap(std::function<void(const Link&, std::string_view line)> tap) {
    tap_ = std::move(tap);
  }

  // The network obeys `faults().state()`. Users of a World inject their faults there.
  void Apply(const Fault& fault, Time now);
  FaultLog& faults() { return faults_; }
  const FaultLog& faults() const { return faults_; }
  EntryHolds& entry_holds() { return entry_holds_; }
  void LoseHeld(Time now);

  // Messages of other nodes wait for this one until EndStart. They wait no longer than this from
  // the first one on, because a node may need them in order to get ready.
  static constexpr Duration kMaxStartWait = Duration::Millis(2000);
  void BeginStart(const std::string& node) { starting_.try_emplace(node); }
  void EndStart(const std::string& node);

  // The next message of this link gets under way even if the link is cut, so that the caller can
  // still decide its fate.
  void Intercept(std::optional<Link> link) { intercepts_ = std::move(link); }
  // Returns whether that message is under way. On a link that is held: whether any has been kept.
  bool Intercepted(const Link& link) const;

  // Sends a line at the time `now`.
  void Send(std::string_view from, std::string_view to, std::string_view line, Time now);

  // Grows with each message that is sent on the link, or is due there, whatever becomes of it.
  uint64_t Traffic(const Link& link) const;

  // Returns when the next message is due; Never if none is in flight.
  Time NextDelivery() const;
  // Takes the next message that is due by `now` and is not lost, ordered by time and then by the
  // order of sending.
  std::optional<Delivery> TakeDue(Time now);

 private:
  struct Message {
    Delivery delivery;
    bool was_held = false;  // once released, a later hold does not keep it again
  };
  using Messages = std::map<std::pair<Time, uint64_t>, Message>;  // by time of arrival and number
  struct Starting {
    Time until = Time::Never();
    Messages waiting;
  };

  bool IsCut(const Link& link) const { return faults_.state().IsCut(link); }
  bool Holds(const Link& link) const {
    return faults_.state().HoldingOf(link) == FaultState::Holding::kHeld;
  }
  // Lets a message arrive, or as much of it as `entry_holds_` admits.
  std::optional<Delivery> Arrive(uint64_t number, Delivery delivery, Time now);
  std::optional<Delivery> TakeReleasedEntries(Time now);

  FaultLog faults_;
  EntryHolds entry_holds_;
  std::map<Link, Time> last_arrival_;
  std::map<Link, uint64_t> traffic_;
  Observer* observer_ = nullptr;
  uint64_t sent_ = 0;
  Messages in_flight_;
  std::map<Link, Messages> held_;
  std::map<std::string, Starting> starting_;
  std::optional<Link> intercepts_;
  std::function<void(const Link&, std::string_view)> tap_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_NETWORK_H_
