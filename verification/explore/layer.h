// Stores the worlds that are the same number of steps away from the start, in packed form.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_LAYER_H_
#define TIDEMARK_VERIFICATION_EXPLORE_LAYER_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "verification/explore/world.h"

namespace tidemark::explore {

// How a world was first reached: from which world of the previous layer, and as which of its
// successors.
struct Origin {
  uint32_t parent = 0;
  uint16_t choice = 0;
};

// Worlds that one thread has found. Other threads may read them once it has finished.
class Layer {
 public:
  explicit Layer(size_t nodes) : node_count_(nodes) {}

  size_t size() const { return offsets_.size(); }
  void Add(const World& world);
  void Get(size_t i, World* world) const;

 private:
  size_t node_count_;
  std::vector<uint64_t> offsets_;
  std::vector<uint32_t> words_;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_LAYER_H_
