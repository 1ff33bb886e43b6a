// Stores values under numbers, so that events can refer to them. A number is used again once its
// slot is empty.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_SLOTS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_SLOTS_H_

#include <cstdint>
#include <utility>
#include <vector>

namespace tidemark::simulation {

template <typename T>
class Slots {
 public:
  // Stores `value` and returns its slot's number.
  uint32_t Put(T&& value) {
    if (free_slots_.empty()) {
      values_.push_back(std::move(value));
      return static_cast<uint32_t>(values_.size() - 1);
    }
    const uint32_t slot = free_slots_.back();
    free_slots_.pop_back();
    values_[slot] = std::move(value);
    return slot;
  }
  // Empties the slot. The reference is valid until the next Put.
  T& Take(uint32_t slot) {
    free_slots_.push_back(slot);
    return values_[slot];
  }

  // REQUIRES: the slot is not empty.
  const T& at(uint32_t slot) const { return values_[slot]; }

 private:
  std::vector<T> values_;
  std::vector<uint32_t> free_slots_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SLOTS_H_
