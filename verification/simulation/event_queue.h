// The events that are still to come, ordered by time; those of the same moment in the order in
// which they were scheduled.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_EVENT_QUEUE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_EVENT_QUEUE_H_

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::simulation {

enum class EventKind : uint8_t {
  kMessage,   // a message arrives at `node`; `argument`: its index among the messages in flight
  kWake,      // the deadline that `node` has set is reached
  kSyncDone,  // a disk sync of `node` completes; `argument` is the node's boot id
  kSnapshotWorkDone,  // the disk of `node` completes a snapshot task; `argument` is the boot id
  kDrainInbox,        // `node` ends a pause or a batch
  kNextRequest,       // the next client operation begins
  kRequestArrival,    // the request of operation `argument` arrives at `node`
  kReplyArrival,      // the reply of operation `argument` arrives at its client
  kNextInjection,     // the next fault begins
  kFaultTimer,        // fault `argument` ends
  kFaultScriptStep,   // the scripted fault with number `argument` continues (directed.cc)
  kFreeSpaceCheck,    // `node` checks whether its disk has room again
  kWriteCommitHint,   // `node` saves its commit index to disk; `argument` is the node's boot id
  kLaunch,            // `node` starts for the first time
  kRestart,           // `node` starts again, unless it runs or the faults have ended
  kProgramEvent,  // a simulated client program has an event; `argument` indexes the event's details
  kConnectionEvent,  // a connection of `node` has an event; `argument` indexes the event's details
  kSlowDown,         // links or disks become permanently slow
  kNextPhase,        // the run enters its next phase: faults end, recovery is checked, …
  kUpgrade,          // the rolling upgrade continues with the next node, or finishes (upgrade.cc)
  kGreedyScans,      // greedy readers begin, or send their next scan; `argument`: how many
  kReplicaEvent,     // something happens to a read replica or to one of its connections
  kMemoryGuardTick,  // leaders set a new memory limit (kept_reads.cc); `argument` counts the ticks
};

struct Event {
  int64_t at_us = 0;
  uint64_t sequence_number = 0;
  EventKind kind = EventKind::kMessage;
  uint8_t node = 0;
  uint32_t argument = 0;
};

class EventQueue {
 public:
  void Push(int64_t at_us, EventKind kind, int node, uint32_t argument) {
    heap_.push_back({at_us, next_sequence_number_++, kind, static_cast<uint8_t>(node), argument});
    std::ranges::push_heap(heap_, IsLater());
  }
  bool empty() const { return heap_.empty(); }
  // The time of the next event.
  int64_t next_us() const {
    TM_ASSERT(!heap_.empty());
    return heap_.front().at_us;
  }
  // Returns whether `predicate(event)` holds for any event. Visits them in no particular order.
  template <typename Predicate>
  bool AnyMatches(const Predicate& predicate) const {
    return std::ranges::any_of(heap_, predicate);
  }
  // Removes the events for which `predicate(event)` holds. Visits them in no particular order.
  template <typename Predicate>
  void RemoveIf(const Predicate& predicate) {
    heap_.erase(std::remove_if(heap_.begin(), heap_.end(), predicate), heap_.end());
    std::ranges::make_heap(heap_, IsLater());
  }
  Event Pop() {
    TM_ASSERT(!heap_.empty());
    std::ranges::pop_heap(heap_, IsLater());
    const Event event = heap_.back();
    heap_.pop_back();
    return event;
  }

 private:
  struct IsLater {
    bool operator()(const Event& a, const Event& b) const {
      return a.at_us != b.at_us ? a.at_us > b.at_us : a.sequence_number > b.sequence_number;
    }
  };

  std::vector<Event> heap_;
  uint64_t next_sequence_number_ = 0;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_EVENT_QUEUE_H_
