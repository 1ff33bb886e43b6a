#include "verification/explore/layer.h"

namespace tidemark::explore {

// A world is stored as its nodes, its history, its budgets in two words, and its messages, which
// take the rest.
void Layer::Add(const World& world) {
  offsets_.push_back(words_.size());
  words_.insert(words_.end(), world.node_state_ids.begin(),
                world.node_state_ids.begin() + node_count_);
  words_.push_back(world.history_id);
  words_.push_back(static_cast<uint32_t>(world.budgets.word()));
  words_.push_back(static_cast<uint32_t>(world.budgets.word() >> 32));
  words_.append_range(world.message_ids);
}

void Layer::Get(size_t i, World* world) const {
  const uint32_t* word = words_.data() + offsets_[i];
  const uint32_t* end = words_.data() + (i + 1 < size() ? offsets_[i + 1] : words_.size());
  for (size_t n = 0; n < node_count_; ++n) world->node_state_ids[n] = *word++;
  world->history_id = *word++;
  world->budgets = Budgets::FromWord(word[0] | uint64_t{word[1]} << 32);
  world->message_ids.assign(word + 2, end);
}

}  // namespace tidemark::explore
