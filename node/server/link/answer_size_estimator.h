// Estimates how large the answer to a read will be, before the read is forwarded.
#ifndef TIDEMARK_NODE_SERVER_LINK_ANSWER_SIZE_ESTIMATOR_H_
#define TIDEMARK_NODE_SERVER_LINK_ANSWER_SIZE_ESTIMATOR_H_

#include <cstdint>
#include <vector>

#include "node/server/reads/query.h"

namespace tidemark::server {

// An answer larger than this noticeably delays the answers behind it on the same connection.
inline constexpr int64_t kMaxSmallAnswerBytes = 32 << 10;

struct AnswerSize {
  int64_t bytes = 0;  // the answer's approximate size on its link
  int64_t change_count = 0;
  bool is_refusal = false;  // a refusal says nothing about the size of the next answer
};
AnswerSize SizeOnLink(const ReadAnswer& answer);
AnswerSize SizeOnLink(const protocol::ReplyBody& reply);

class AnswerSizeEstimator {
 public:
  struct Estimate {
    int64_t bytes = 0;
    // `query_hash` is a hash of this exact query. `family_hash` is a hash shared by similar
    // queries: those of the same kind whose keys begin with the same word.
    uint64_t query_hash = 0;
    uint64_t family_hash = 0;
    int64_t key_count = 1;  // the number of keys, if the query is a batch read
    bool may_be_large = false;
    // True if neither earlier answers nor the local data give a basis for estimating the size. For
    // a scan, the local data alone is not a sufficient basis.
    bool is_size_unknown = false;
    // True if the size cannot be estimated (`is_size_unknown`), and a similar query has been sent
    // but not answered yet.
    bool is_similar_in_flight = false;
  };

  // Bases the estimate on the first available source: the last answer to the same query, the local
  // data in `store`, or the answers to similar queries. If the last two sources are both available
  // for a scan, the larger size is used.
  Estimate EstimateFor(const Query& query, const StoreView& store) const;
  void OnQuerySent(Time now, const Estimate& estimate);
  void RecordAnswerSize(Time now, const Estimate& estimate, int64_t bytes);

 private:
  struct CacheEntry {
    uint64_t hash = 0;
    // The expected answer size. Zero if a query was sent but no similar query has been answered
    // yet.
    int64_t bytes = 0;
    Time expires_at;
    // Until this time, similar queries are assumed to have potentially large answers.
    Time may_be_large_until;
  };

  const CacheEntry* FindCached(Time now, uint64_t hash) const;

  std::vector<CacheEntry> cache_;  // a direct-mapped cache, allocated on first use
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_ANSWER_SIZE_ESTIMATOR_H_
