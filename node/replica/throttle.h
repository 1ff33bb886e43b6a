// Limits the reads that a replica forwards because its copy is behind. Their answers share the link
// with the feed, so without a limit they would keep the copy behind.
#ifndef TIDEMARK_NODE_REPLICA_THROTTLE_H_
#define TIDEMARK_NODE_REPLICA_THROTTLE_H_

#include <cstddef>
#include <cstdint>
#include <map>

#include "node/replica/io.h"
#include "node/server/answer_budget.h"
#include "node/server/reads/query.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

// Two limits apply. A window bounds the answers that are in flight, so that a stall leaves little
// behind. While the feed has a backlog, a token bucket gives the answers a small share of the link.
class Throttle {
 public:
  struct Cost {
    int64_t bytes = 0;  // of the answer, as expected
    server::RequestClass kind = server::RequestClass::kRead;
    bool is_guess = false;  // the copy does not have the value
    auto operator<=>(const Cost&) const = default;
  };
  struct Link {
    ConnectionId connection = 0;  // on which reads are forwarded
    uint64_t feed_bytes = 0;      // received since the start
    uint64_t load_bytes = 0;      // those of them in pages with keys
    bool has_backlog = false;
  };

  // `store` must outlive this object.
  explicit Throttle(const server::StoreView* store);

  // Call it before Admits in each step.
  void Update(const Link& link);
  Cost CostOf(const server::Query& query) const;
  bool Admits(const Cost& cost) const;
  // The most changes that a poll should ask for. A page that takes longer than the poll may wait
  // would be fetched again and again.
  uint64_t ChangesPerPage() const;
  void Sent(ConnectionId connection, int64_t request, const Cost& cost);
  // Any reply of the upstream, also to a read that the copy has served meanwhile.
  void Answered(const protocol::Reply& reply);

 private:
  void BeginPeriodIfDue();
  int64_t window() const;

  const server::StoreView& store_;
  Link link_;
  Time updated_at_;
  int64_t tokens_ = 0;                       // in bytes
  server::PerClass<int64_t> guessed_bytes_;  // maxima that decay
  int64_t bytes_per_change_;                 // in the last page

  std::map<int64_t, Cost> in_flight_;  // by request
  int64_t bytes_in_flight_ = 0;
  // What was answered in this period and in the one before.
  Time period_ends_;
  int64_t bytes_now_ = 0;
  int64_t bytes_before_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_THROTTLE_H_
