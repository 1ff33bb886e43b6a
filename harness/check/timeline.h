// A list of the invocations and returns of operations in the order of time. Operations can be
// removed from it and put back.
#ifndef TIDEMARK_HARNESS_CHECK_TIMELINE_H_
#define TIDEMARK_HARNESS_CHECK_TIMELINE_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "harness/check/history.h"

namespace tidemark::check {

class Timeline {
 public:
  struct Entry {
    uint32_t operation;         // index into the constructor's `operations`
    bool is_call;               // true for an invocation, false for a return
    uint32_t return_entry = 0;  // the entry of this call's return; 0 if it never returned
    uint32_t prev = 0;
    uint32_t next = 0;
  };

  // If one operation returns at the moment at which another is invoked, they count as concurrent.
  Timeline(const History& history, const std::vector<uint32_t>& operations);

  uint32_t first() const { return entries_[0].next; }
  const Entry& entry(uint32_t entry_index) const { return entries_[entry_index]; }
  // Returns the number of return entries still in the list.
  size_t return_count() const { return return_count_; }

  // Remove takes an invocation and its return out of the list. Restore puts back the pair that was
  // removed last.
  void Remove(uint32_t call);
  void Restore(uint32_t call);

 private:
  void Append(uint32_t operation, bool is_call);
  void Unlink(uint32_t entry_index);
  void Relink(uint32_t entry_index);

  std::vector<Entry> entries_;  // a circular list with entry 0 as the sentinel
  size_t return_count_ = 0;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_TIMELINE_H_
