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
  // Stores `thing` and returns its slot's number.
  uint32_t Put(T&& thing) {
    if (free_.empty()) {
      things_.push_back(std::move(thing));
      return static_cast<uint32_t>(things_.size() - 1);
    }
    const uint32_t place = free_.back();
    free_.pop_back();
    things_[place] = std::move(thing);
    return place;
  }
  // Empties the slot. The reference is valid until the next Put.
  T& Take(uint32_t place) {
    free_.push_back(place);
    return things_[place];
  }

  // REQUIRES: the slot is not empty.
  const T& at(uint32_t place) const { return things_[place]; }

 private:
  std::vector<T> things_;
  std::vector<uint32_t> free_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_SLOTS_H_
