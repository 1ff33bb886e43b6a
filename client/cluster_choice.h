// Which cluster a client with the route kNearest uses, if its endpoints name several.
#ifndef TIDEMARK_CLIENT_CLUSTER_CHOICE_H_
#define TIDEMARK_CLIENT_CLUSTER_CHOICE_H_

#include <cstddef>
#include <map>

#include "client/evidence.h"
#include "protocol/ids.h"

namespace tidemark::client {

class ClusterChoice {
 public:
  ClusterId cluster() const { return cluster_; }  // zero if there is no choice yet
  // While false, the choice follows the majority, and writes wait.
  bool is_agreed() const { return is_agreed_; }
  // Returns the endpoint's cluster if it is not the chosen cluster, and otherwise zero.
  ClusterId Foreign(size_t at) const;

  void Add(size_t at, size_t rank) { voices_[at] = {.rank = rank}; }
  void Remove(size_t at);
  void Agree() { is_agreed_ = true; }
  // The client has used this endpoint as its only endpoint, so later endpoints cannot outvote it.
  void MakeFounder(size_t at);
  // A round of probes begins.
  void Round();
  void Heard(size_t at, const ProbeAnswer& answer);

 private:
  struct Voice {
    size_t rank = 0;
    int votes = 1;
    bool is_heard = false;
    ClusterId cluster = {};  // the cluster that the endpoint named last
    bool has_leader = false;
    bool is_nameless = false;  // the endpoint is ready and names no cluster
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

#endif  // TIDEMARK_CLIENT_CLUSTER_CHOICE_H_
