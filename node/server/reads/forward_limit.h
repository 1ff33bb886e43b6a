// Tells PendingRywReads when it may ask the leader to serve a read, and when to ask again.
#ifndef TIDEMARK_NODE_SERVER_READS_FORWARD_LIMIT_H_
#define TIDEMARK_NODE_SERVER_READS_FORWARD_LIMIT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "node/server/node_view.h"
#include "node/server/reads/demand.h"

namespace tidemark::server {

// Reads are identified by the numbers of their questions.
class ForwardLimit {
 public:
  struct Read {
    uint64_t number = 0;
    Query query;
    RequestClass kind = RequestClass::kRead;
    ForwardCause cause = ForwardCause::kLag;
    bool lacks_position = false;  // a poll that must get its position, a short answer, in time
    Time arrived;
    Time first_forwarded;  // Never, if the read has not been forwarded
  };
  struct Turn {
    enum class Action { kAsk, kAwaitAnswer, kHold };
    Action action = Action::kHold;
    std::optional<Time> retry_at;       // if unset, TakeNext returns the read
    uint64_t max_changes = UINT64_MAX;  // the most changes that a poll may ask for
  };

  virtual ~ForwardLimit() = default;

  virtual Turn Forward(const Read& read) = 0;
  // Returns a held read whose turn has come.
  virtual std::optional<uint64_t> TakeNext() = 0;
  // The leader has answered. `kind` is nullopt if the read had ended before.
  virtual void Served(uint64_t number, std::optional<RequestClass> kind,
                      const ReadServed& served) = 0;
  // The leader has refused the read, or will never answer it.
  virtual void Forget(uint64_t number, RequestClass kind) = 0;
  // The read has ended. Unless the read has expired, its question would have been repeated at
  // `retry_at`.
  virtual void Ended(uint64_t number, RequestClass kind, std::optional<Time> retry_at) = 0;

  // A short reply of the leader has named `committed`. `took` is nullopt if the reply had been
  // given up for lost. `confirmed`: the leader has asked a majority first, which takes its own
  // time.
  virtual void Replied(std::optional<Duration> took, bool confirmed, Index committed) = 0;
  // The log has new entries after `from`.
  virtual void EntriesArrived(Index from) = 0;
  virtual void SnapshotArrived(size_t bytes) = 0;
  virtual void LeaderChanged() = 0;
  virtual Time deadline() const = 0;
};

// `node` must outlive the result.
std::unique_ptr<ForwardLimit> NewForwardLimit(const NodeView* node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_FORWARD_LIMIT_H_
