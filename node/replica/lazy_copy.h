// What a lazy replica shows to reads in a session: the oldest state that their tokens allow. It
// follows the replica's own copy through a queue of pages, so locks, watches and linearizable reads
// work as at any replica, and never advance it.
#ifndef TIDEMARK_NODE_REPLICA_LAZY_COPY_H_
#define TIDEMARK_NODE_REPLICA_LAZY_COPY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "node/replica/copy.h"
#include "node/server/store_view.h"
#include "protocol/requests.h"

namespace tidemark::replica {

// For the output of a test that has failed.
struct LazyReport {
  struct OutdatedRead {
    std::string key;
    Index need;  // zero for a new session
    protocol::LogIndex missed = 0;
  };
  std::deque<OutdatedRead> latest;
  uint64_t outdated = 0;
  uint64_t without_token = 0;
  uint64_t expired = 0;  // reads that missed only an expiry, which is in nobody's token

  std::string ToText(const NodeId& replica) const;
};

class LazyCopy {
 public:
  // Beyond `max_queued_bytes`, the oldest pages are applied.
  explicit LazyCopy(size_t max_queued_bytes) : max_queued_bytes_(max_queued_bytes) {}

  // The replica has another copy, which must stay valid until the next call, or none.
  void Follow(const Copy* current);
  // That copy includes all writes that were acknowledged before this time.
  void NoteFreshAsOf(std::optional<Time> time) { fresh_as_of_ = time; }
  // `page` was applied to that copy.
  void Queue(const protocol::FeedOk& page);

  // Returns the state for a read that the current copy may answer, and applies the entries up to
  // `need` for it. Returns null, and applies nothing, if the result would not be fresh as of
  // `oldest`.
  const server::StoreView* StateFor(const protocol::RequestBody& read, Index need,
                                    std::optional<Time> oldest);
  Index applied() const { return view_.applied(); }
  LazyReport& report() { return report_; }

 private:
  struct Queued {
    protocol::FeedOk page;
    Time fresh_as_of;  // is any state from the beginning of this page on
    size_t bytes = 0;
  };

  void ApplyUpTo(protocol::LogIndex index);
  void NoteIfOutdated(const protocol::RequestBody& read, Index need);

  const size_t max_queued_bytes_;
  const Copy* current_ = nullptr;
  std::optional<Time> fresh_as_of_;
  std::unique_ptr<Copy> copy_;
  server::StoreView view_{nullptr};
  std::deque<Queued> queue_;
  size_t queued_bytes_ = 0;
  LazyReport report_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_LAZY_COPY_H_
