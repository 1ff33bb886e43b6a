#include "verification/model/checker.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <unordered_set>
#include <utility>

namespace tidemark::model {
namespace {

uint64_t MixHash(uint64_t hash, uint64_t word) {
  hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
  return hash ^ (hash >> 29);
}

template <typename T>
uint64_t HashOf(uint64_t hash, const T& bytes) {
  for (size_t offset = 0; offset < sizeof bytes; offset += 8) {
    uint64_t word = 0;
    std::memcpy(&word, reinterpret_cast<const char*>(&bytes) + offset,
                std::min<size_t>(8, sizeof bytes - offset));
    hash = MixHash(hash, word);
  }
  return hash;
}

// Hashes the state, with n2 and n3 swapped if `swaps_nodes`. The hashes of the messages are added
// up, because messages are a set.
uint64_t HashOf(const ModelState& state, bool swaps_nodes) {
  const auto map_node = [swaps_nodes](uint8_t n) -> uint8_t {
    return swaps_nodes && n > 0 ? 3 - n : n;
  };
  uint64_t hash = 1;
  for (uint8_t n = 0; n < kNodeCount; ++n) {
    Node node = state.nodes[map_node(n)];
    if (swaps_nodes && node.voted_for > 0) node.voted_for = map_node(node.voted_for - 1) + 1;
    if (swaps_nodes) {
      std::swap(node.acked_round[1], node.acked_round[2]);
      std::swap(node.match_index[1], node.match_index[2]);
    }
    hash = HashOf(hash, node);
  }
  Question question = state.question;
  question.leader = map_node(question.leader);
  question.from = map_node(question.from);
  hash = HashOf(hash, question);
  hash = MixHash(hash, state.write_count | state.restart_count << 8 |
                           state.acked_write_index << 16 | state.highest_committed << 24);
  uint64_t message_hash_sum = 0;
  for (Message message : state.in_flight) {
    message.from = map_node(message.from);
    message.to = map_node(message.to);
    message_hash_sum += HashOf(2, message);
  }
  return MixHash(hash, message_hash_sum);
}

struct Origin {
  uint32_t parent = 0;
  Step step;
};

class Checker {
 public:
  Checker(const Bounds& bounds, OmittedRule omitted) : bounds_(bounds), omitted_(omitted) {}

  CheckResult Run(const ModelState& start) {
    start_ = start;
    EnqueueIfNew(start, {});
    size_t end_of_layer = 1;
    for (size_t i = 0; i < origins_.size() && result_.violation.empty(); ++i) {
      if (i == end_of_layer) {
        ++result_.depth;
        end_of_layer = origins_.size();
      }
      Expand(static_cast<uint32_t>(i));
    }
    result_.state_count = origins_.size();
    return result_;
  }

 private:
  void EnqueueIfNew(const ModelState& state, const Origin& origin) {
    if (!visited_hashes_.insert(std::min(HashOf(state, false), HashOf(state, true))).second) return;
    origins_.push_back(origin);
    frontier_.push_back(state);
  }

  void Expand(uint32_t i) {
    const ModelState state = std::move(frontier_.front());
    frontier_.pop_front();
    ForEachStep(state, bounds_, omitted_,
                [&](const Step& step, const ModelState& next, const char* violation) {
                  if (violation != nullptr && result_.violation.empty()) {
                    result_.violation = violation;
                    result_.path = PathTo(i, step);
                  }
                  EnqueueIfNew(next, {i, step});
                });
  }

  std::vector<std::string> PathTo(uint32_t i, const Step& last) const {
    std::vector<Step> steps = {last};
    for (; i != 0; i = origins_[i].parent) steps.push_back(origins_[i].step);
    std::ranges::reverse(steps);
    std::vector<std::string> path;
    ModelState state = start_;
    for (const Step& taken_step : steps) {
      path.push_back(TextOf(state, taken_step));
      state = ApplyStep(state, taken_step);
    }
    return path;
  }

  ModelState ApplyStep(const ModelState& state, const Step& taken_step) const {
    ModelState after;
    ForEachStep(state, bounds_, omitted_,
                [&](const Step& step, const ModelState& next, const char*) {
                  if (step.kind == taken_step.kind && step.subject == taken_step.subject &&
                      step.voter == taken_step.voter) {
                    after = next;
                  }
                });
    return after;
  }

  const Bounds bounds_;
  const OmittedRule omitted_;
  ModelState start_;
  CheckResult result_;
  std::unordered_set<uint64_t> visited_hashes_;
  std::vector<Origin> origins_;
  std::deque<ModelState> frontier_;  // only the states that are still to be expanded
};

}  // namespace

CheckResult CheckModel(const ModelState& start, const Bounds& bounds, OmittedRule omitted) {
  return Checker(bounds, omitted).Run(start);
}

}  // namespace tidemark::model
