// Finds an order in which the recorded requests can have taken effect. Among those that overlap, a
// race decided it, which another run does not repeat.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_EFFECT_ORDER_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_EFFECT_ORDER_H_

#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "harness/recording/golden/schedule.h"

namespace tidemark::recording {

// Knows reads, writes, cas and deletes of single keys. It only suggests an order, and judges
// nothing: what it cannot explain stays where it is.
class EffectOrder {
 public:
  // `schedule` must outlive this object.
  explicit EffectOrder(const Schedule& schedule);

  // Adds the requests that overlap and on whose order the answer to `request` depends.
  void AddRivalsOf(size_t request, std::set<size_t>* rivals) const;
  // Returns the schedule's actions, with each of `moved` sent and answered at the moment of its
  // effect. That is between its recorded request and its answer.
  std::vector<Action> Actions(const std::set<size_t>& moved) const;

 private:
  // Requests of one key that overlap, directly or through others.
  struct Race {
    std::vector<size_t> requests;
    const Race* last_change = nullptr;  // the latest earlier one that changed the key
  };

  const Schedule& schedule_;
  std::multimap<size_t, size_t> effects_;  // requests in order, by the action before which they are
  std::set<size_t> placed_;                // the same requests
  std::map<size_t, Race> races_;           // by their first requests
  std::map<size_t, const Race*> race_of_;  // by request
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_EFFECT_ORDER_H_
