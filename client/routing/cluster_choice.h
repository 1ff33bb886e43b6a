// Decides which cluster a client uses if its endpoints belong to different clusters.
#ifndef TIDEMARK_CLIENT_ROUTING_CLUSTER_CHOICE_H_
#define TIDEMARK_CLIENT_ROUTING_CLUSTER_CHOICE_H_

#include <cstddef>
#include <map>
#include <set>

#include "client/routing/endpoint_stats.h"
#include "protocol/ids.h"

namespace tidemark::client {

class ClusterChoice {
 public:
  ClusterId cluster() const { return cluster_; }  // the chosen cluster, or zero if none
  // Whether the client has committed to a cluster. Until then, writes wait, and cluster() is the
  // one that most endpoints have reported so far. Only endpoints that know a leader are counted.
  bool is_agreed() const { return is_agreed_; }
  // Returns the endpoint's cluster if it is known to differ from the chosen one, and otherwise
  // zero.
  ClusterId Foreign(size_t at) const;
  // Whether the cluster at this endpoint may take the place of the chosen one. That is so if it is
  // a successor, or if it answers where the chosen one has answered. Any other cluster is listed by
  // mistake.
  bool MayFollow(size_t at) const;

  void Add(size_t at, size_t rank) { voices_[at] = {.rank = rank}; }
  void Remove(size_t at);
  void Agree() { is_agreed_ = true; }
  // Makes the cluster of endpoint `at` win over those of all endpoints added later, so that the
  // client stays with the cluster it already uses. Call this before a client with the single
  // endpoint `at` gets a second one.
  void MakeFounder(size_t at);
  // To be called at the start of each round of probes.
  void Round();
  void Heard(size_t at, const ProbeAnswer& answer);
  // For a client that does not probe all its endpoints. It uses the first cluster that answers, and
  // leaves it as soon as a cluster answers that it may follow.
  void Answered(size_t at, ClusterId cluster, bool is_successor);

 private:
  struct Voice {
    size_t rank = 0;
    int votes = 1;
    bool is_heard = false;
    ClusterId cluster = {};  // the cluster id that the endpoint last reported
    bool has_leader = false;
    bool is_nameless = false;  // the endpoint is ready but reports no cluster id
    int misses = 0;            // consecutive probes without an answer
    bool was_chosen = false;   // the chosen cluster has answered here
    bool is_successor = false;
  };

  bool MustLetGo() const;
  void Decide();
  void Choose(ClusterId cluster);
  void NoteIfChosen(Voice* voice);

  ClusterId cluster_;
  bool is_agreed_ = false;
  std::map<size_t, Voice> voices_;
  std::set<size_t> chosen_ranks_;  // the listed hosts at which the chosen cluster has answered
  int leaderless_rounds_ = 0;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_CLUSTER_CHOICE_H_
