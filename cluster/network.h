// The network between the nodes, with delays, partitions and losses. It holds the messages and has
// neither a clock nor processes of its own, so virtual and real worlds use the same class.
//
// - Each directed link delivers in the order of sending, even if its delay changes.
// - A message is lost if its link is cut when it is sent or when it would arrive. A message that is
//   sent before a partition and would arrive after it has healed does arrive.
#ifndef TIDEMARK_CLUSTER_NETWORK_H_
#define TIDEMARK_CLUSTER_NETWORK_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/entry_holds.h"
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

  explicit Network(Duration delay) : delay_(delay) {}

  // May be null; otherwise it must outlive this object.
  void set_observer(Observer* observer) { observer_ = observer; }

  // Sets the delay of messages sent from now on, either on every link (which overrides earlier
  // delays of single links) or on one.
  void SetDelay(Duration delay);
  void SetDelay(const std::string& from, const std::string& to, Duration delay);

  // Only members of the same group reach each other. All names that are in no group form one more
  // group, so {{"n1"}} cuts n1 off from all others. Replaces an earlier partition.
  void Partition(const std::vector<std::vector<std::string>>& groups);
  // Partitions do not cut off `name`, as it is no machine of the cluster.
  void KeepReachable(const std::string& name) { reachable_.insert(name); }
  // Heal ends these too.
  EntryHolds& entry_holds() { return entry_holds_; }
  // Loses every message in this direction.
  void Drop(const std::string& from, const std::string& to);
  // Ends partitions and drops; delays stay as they are.
  void Heal();

  // Sends a line at the time `now`.
  void Send(std::string_view from, std::string_view to, std::string_view line, Time now);

  // Returns when the next message is due; Never if none is in flight.
  Time NextDelivery() const;
  // Takes the next message that is due by `now` and is not lost, ordered by time and then by the
  // order of sending.
  std::optional<Delivery> TakeDue(Time now);

 private:
  using Link = std::pair<std::string, std::string>;  // from, to

  bool IsCut(const Link& link) const;
  size_t GroupOf(const std::string& name) const;
  Duration DelayOf(const Link& link) const;
  // Lets a message arrive, or as much of it as `entry_holds_` admits.
  std::optional<Delivery> Arrive(uint64_t number, Delivery delivery, Time now);
  std::optional<Delivery> TakeReleasedEntries(Time now);

  Duration delay_;
  std::map<Link, Duration> link_delays_;
  std::map<std::string, size_t> groups_;  // empty: no partition
  std::set<std::string> reachable_;
  std::set<Link> dropped_;
  EntryHolds entry_holds_;
  std::map<Link, Time> last_arrival_;
  Observer* observer_ = nullptr;
  uint64_t sent_ = 0;
  std::map<std::pair<Time, uint64_t>, Delivery> in_flight_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_NETWORK_H_
