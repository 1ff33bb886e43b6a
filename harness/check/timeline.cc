#include "harness/check/timeline.h"

#include <algorithm>
#include <tuple>

#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

struct Event {
  int64_t time;
  bool is_return;
  uint32_t operation;

  bool operator<(const Event& other) const {
    return std::tie(time, is_return, operation) <
           std::tie(other.time, other.is_return, other.operation);
  }
};

}  // namespace

Timeline::Timeline(const History& history, const std::vector<uint32_t>& operations) {
  std::vector<Event> events;
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = history.operations()[operations[i]];
    events.push_back({op.invoked, false, i});
    if (!IsIndeterminate(op)) events.push_back({op.returned, true, i});
  }
  std::ranges::sort(events, std::less());
  std::vector<uint32_t> call_entry_by_operation(operations.size());
  entries_.reserve(events.size() + 1);
  entries_.push_back({UINT32_MAX, false});
  for (const Event& event : events) {
    const uint32_t entry_index = static_cast<uint32_t>(entries_.size());
    Append(event.operation, !event.is_return);
    if (event.is_return) {
      entries_[call_entry_by_operation[event.operation]].return_entry = entry_index;
    } else {
      call_entry_by_operation[event.operation] = entry_index;
    }
  }
}

void Timeline::Remove(uint32_t call) {
  Unlink(call);
  if (entries_[call].return_entry == 0) return;
  Unlink(entries_[call].return_entry);
  --return_count_;
}

void Timeline::Restore(uint32_t call) {
  if (entries_[call].return_entry != 0) {
    Relink(entries_[call].return_entry);
    ++return_count_;
  }
  Relink(call);
}

void Timeline::Append(uint32_t operation, bool is_call) {
  const uint32_t last = entries_[0].prev;
  const uint32_t entry_index = static_cast<uint32_t>(entries_.size());
  entries_.push_back({operation, is_call, 0, last, 0});
  entries_[last].next = entry_index;
  entries_[0].prev = entry_index;
  return_count_ += is_call ? 0 : 1;
}

void Timeline::Unlink(uint32_t entry_index) {
  entries_[entries_[entry_index].prev].next = entries_[entry_index].next;
  entries_[entries_[entry_index].next].prev = entries_[entry_index].prev;
}

void Timeline::Relink(uint32_t entry_index) {
  entries_[entries_[entry_index].prev].next = entry_index;
  entries_[entries_[entry_index].next].prev = entry_index;
}

}  // namespace tidemark::check
