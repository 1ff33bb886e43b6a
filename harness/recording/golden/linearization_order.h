// Finds an order in which the recorded requests can have taken effect. Overlapping requests raced
// in the recording, and without this order a replay might end those races differently.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_LINEARIZATION_ORDER_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_LINEARIZATION_ORDER_H_

#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "harness/recording/golden/schedule.h"

namespace tidemark::recording {

// Suggests an order for single-key reads, writes, cas and deletes. This class is not a checker:
// requests whose replies fit no order keep their recorded position.
class LinearizationOrder {
 public:
  // `schedule` must outlive this object.
  explicit LinearizationOrder(const Schedule& schedule);

  // Adds to `racing_requests` the requests whose order determines the reply to `request`: its group
  // of overlapping requests, and the last earlier group that changed the key.
  void AddRacingRequests(size_t request, std::set<size_t>* racing_requests) const;
  // Returns the schedule's actions, with each request in `moved_requests` sent and answered at its
  // linearization point, which lies between its recorded send and reply.
  std::vector<Action> ReorderedActions(const std::set<size_t>& moved_requests) const;

 private:
  // A group of requests on one key that overlap in time, directly or transitively.
  struct Race {
    std::vector<size_t> requests;
    const Race* last_writing_race = nullptr;  // the latest earlier group that changed the key
  };

  const Schedule& schedule_;
  // The requests in the order in which they took effect. Each key is the index in Schedule::actions
  // before which the request took effect.
  std::multimap<size_t, size_t> requests_by_action_;
  std::set<size_t> ordered_requests_;              // the requests in `requests_by_action_`
  std::map<size_t, Race> races_;                   // keyed by each group's first request
  std::map<size_t, const Race*> race_by_request_;  // each request's group in `races_`
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_LINEARIZATION_ORDER_H_
