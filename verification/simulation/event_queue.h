// The events that are still to come, ordered by time; those of the same moment in the order in
// which they were planned.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_EVENT_QUEUE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_EVENT_QUEUE_H_

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::simulation {

enum class EventKind : uint8_t {
  kMessage,     // a message arrives at `node`; `what`: its index among the messages in flight
  kWake,        // the deadline that `node` has set is reached
  kPersisted,   // a disk sync of `node` completes; `what` is the node's boot id
  kWorked,      // the disk of `node` completes a snapshot task; `what` is the boot id
  kTakeInbox,   // `node` ends a pause or a batch
  kRequest,     // the next client operation begins
  kArrival,     // the request of operation `what` arrives at `node`
  kReply,       // the reply of operation `what` arrives at its client
  kInjection,   // the next fault begins
  kUndo,        // fault `what` ends
  kDirect,      // the scripted fault with number `what` continues (directed.cc)
  kLook,        // `node` checks whether its disk has room again
  kHint,        // `node` saves its commit index to disk; `what` is the node's boot id
  kLaunch,      // `node` starts for the first time
  kRestart,     // `node` starts again, unless it runs or the faults have ended
  kProgram,     // a simulated client program has an event; `what` indexes the event's details
  kConnection,  // a connection of `node` has an event; `what` indexes the event's details
  kSlowDown,    // links or disks become permanently slow
  kPhase,       // the run enters its next phase: faults end, recovery is checked, …
  kUpgrade,     // the rolling upgrade continues with the next node, or finishes (upgrade.cc)
  kGreedy,      // greedy readers begin, or send their next scan; `what`: how many
  kReplica,     // something happens to a read replica or to one of its connections
  kGuard,       // each leader sets a new memory limit (kept_reads.cc); `what` counts these events
};

struct Event {
  int64_t at_us = 0;
  uint64_t order = 0;
  EventKind kind = EventKind::kMessage;
  uint8_t node = 0;
  uint32_t what = 0;
};

class EventQueue {
 public:
  void Push(int64_t at_us, EventKind kind, int node, uint32_t what) {
    heap_.push_back({at_us, next_order_++, kind, static_cast<uint8_t>(node), what});
    std::push_heap(heap_.begin(), heap_.end(), Later());
  }
  bool empty() const { return heap_.empty(); }
  // The time of the next event.
  int64_t next_us() const {
    TM_ASSERT(!heap_.empty());
    return heap_.front().at_us;
  }
  // Returns whether `holds(event)` for any event. Visits them in no particular order.
  template <typename Holds>
  bool Any(const Holds& holds) const {
    return std::any_of(heap_.begin(), heap_.end(), holds);
  }
  // Removes the events for which `drops(event)`. Visits them in no particular order.
  template <typename Drops>
  void Drop(const Drops& drops) {
    heap_.erase(std::remove_if(heap_.begin(), heap_.end(), drops), heap_.end());
    std::make_heap(heap_.begin(), heap_.end(), Later());
  }
  Event Pop() {
    TM_ASSERT(!heap_.empty());
    std::pop_heap(heap_.begin(), heap_.end(), Later());
    const Event event = heap_.back();
    heap_.pop_back();
    return event;
  }

 private:
  struct Later {
    bool operator()(const Event& a, const Event& b) const {
      return a.at_us != b.at_us ? a.at_us > b.at_us : a.order > b.order;
    }
  };

  std::vector<Event> heap_;
  uint64_t next_order_ = 0;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_EVENT_QUEUE_H_
