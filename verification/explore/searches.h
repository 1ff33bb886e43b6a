// Explorations that have a name because a test, a page of documentation or a mutant refers to them.
// Each one looks for violations of one rule, takes up to a minute, and finds none in the product.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_SEARCHES_H_
#define TIDEMARK_VERIFICATION_EXPLORE_SEARCHES_H_

#include <optional>
#include <string_view>
#include <vector>

#include "verification/explore/options.h"

namespace tidemark::explore {

//   stale_read         n1 leads twice while its first heartbeats are still under way; then n2 or n3
//                      leads, and n1 is asked for a read index. Do answers to its first term
//                      confirm the read?
//   restarted_leader   the same, but n1 restarts in between
//   put_back           the same, but n1 leads twice in one term, since its disk was rolled back
//   late_answer        an answer comes when its leader's time is up. Does the leader lead on?
//   half_bootstrapped  the founder crashes, and clients go on asking. Does any node ever lead?
//   stranger           the founder comes back empty and goes through several terms while it is cut
//                      off. Do the nodes of the cluster take its term?
//   handed_over        n1 hands over to n2, and another node is elected. Does n2 still obey n1?
//
// In the others, members change:
//
//   joint              n4 takes the place of n3, and a leader is elected meanwhile. Does each
//                      decision have a majority of the former and one of the new voters?
//   leaving            the leader leaves, and n4 joins. Does the change end, with a leader that
//                      stays, also if another node is down for good?
//   readmitted         n3 loses its disk and becomes a member again. Does anybody count on what the
//                      former incarnation had?
//   asked_again        operators promote and demote n4, and one request comes twice. Does it count
//                      twice?
struct Search {
  std::string_view name;
  WorldOptions world;
  int depth = 0;
  // The rules of which one breaks if there is a fault of the kind that the search looks for.
  std::vector<std::string_view> rules;
};

std::vector<Search> AllSearches();
// Returns nullopt if there is no search with this name.
std::optional<Search> FindSearch(std::string_view name);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_SEARCHES_H_
