// Decides which cluster a client with Route::kNearest uses if its endpoints belong to different
// clusters.
#ifndef TIDEMARK_CLIENT_ROUTING_CLUSTER_CHOICE_H_
#define TIDEMARK_CLIENT_ROUTING_CLUSTER_CHOICE_H_

#include <cstddef>
#include <map>

#include "client/routing/evidence.h"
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

 private:
  struct Voice {
    size_t rank = 0;
    int votes = 1;
    bool is_heard = false;
    ClusterId cluster = {};  // the cluster id that the endpoint last reported
    bool has_leader = false;
    bool is_nameless = false;  // the endpoint is ready but reports no cluster id
    int misses = 0;            // consecutive probes without an answer
  };

  bool MustLetGo() const;
  void Decide();

  ClusterId cluster_;
  bool is_agreed_ = false;
  std::map<size_t, Voice> voices_;
  int leaderless_rounds_ = 0;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_CLUSTER_CHOICE_H_
