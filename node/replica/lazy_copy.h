// A lazy replica returns outdated data on purpose, for testing applications. It answers each read
// from the oldest state that the session token allows. That state is a second copy of the data,
// whose changes stay queued until a read needs them. Locks, watches and linearizable reads use the
// up-to-date copy instead.
#ifndef TIDEMARK_NODE_REPLICA_LAZY_COPY_H_
#define TIDEMARK_NODE_REPLICA_LAZY_COPY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "node/replica/local_copy.h"
#include "node/server/store_view.h"
#include "protocol/requests.h"

namespace tidemark::replica {

// A summary of the outdated reads that were served, for the output of a failed application test.
struct LazyReport {
  struct OutdatedRead {
    std::string key;
    Index min_index;  // the index of the read's token; zero for a new session
    protocol::LogIndex missed_index = 0;
  };
  std::deque<OutdatedRead> latest_reads;
  uint64_t outdated_count = 0;
  uint64_t without_token_count = 0;
  uint64_t expired_count = 0;  // reads that were outdated only in that they returned an expired key

  std::string ToText(const NodeId& replica) const;
};

class LazyCopy {
 public:
  // `max_queued_bytes` limits the queue of unapplied changes. Beyond it, the oldest are applied.
  explicit LazyCopy(size_t max_queued_bytes) : max_queued_bytes_(max_queued_bytes) {}

  // Resets the deliberately outdated state to a clone of `current`, the replica's up-to-date data.
  // `current` may be null, and must stay valid until the next call.
  void ResetTo(const LocalCopy* current);
  // Records that the replica's current copy includes all writes acknowledged before `time`.
  void RecordFreshAsOf(std::optional<Time> time) { fresh_as_of_ = time; }
  // Queues `page`, which was just applied to the replica's current copy.
  void EnqueuePage(const protocol::FeedOk& page);

  // Advances the deliberately outdated state to log index `min_index`, and returns it to serve
  // `read`. Returns null, and applies nothing, if that state might lack a write that was
  // acknowledged before the time `min_fresh_as_of`. REQUIRES: the replica's up-to-date data could
  // answer the read.
  const server::StoreView* StateForRead(const protocol::RequestBody& read, Index min_index,
                                        std::optional<Time> min_fresh_as_of);
  Index applied_index() const { return view_.applied_index(); }
  LazyReport& report() { return report_; }

 private:
  struct QueuedPage {
    protocol::FeedOk page;
    Time fresh_as_of;  // the state just before this page is fresh as of this time
    size_t bytes = 0;
  };

  void ApplyUpTo(protocol::LogIndex index);
  void RecordIfOutdated(const protocol::RequestBody& read, Index min_index);

  const size_t max_queued_bytes_;
  const LocalCopy* current_copy_ = nullptr;
  std::optional<Time> fresh_as_of_;
  std::unique_ptr<LocalCopy> lagging_copy_;
  server::StoreView view_{nullptr};
  std::deque<QueuedPage> queue_;
  size_t queued_bytes_ = 0;
  LazyReport report_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_LAZY_COPY_H_
