// A read between its arrival and its reply, and the table of the reads that have to wait.
#ifndef TIDEMARK_NODE_SERVER_READS_WAITING_READS_H_
#define TIDEMARK_NODE_SERVER_READS_WAITING_READS_H_

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "node/server/node_view.h"
#include "node/server/reads/staleness.h"
#include "node/server/reads/verdict.h"
#include "node/server/reads/waiting_table.h"
#include "node/server/watches/poll.h"

namespace tidemark::server {

struct PendingRywRead : Read {
  enum class RequestKind { kNone, kCatchUp, kForward };

  // Starts a read for the request `client_request`. `parsed_read` points into that request.
  PendingRywRead(const NodeView& node, protocol::ClientRequest* client_request,
                 const Read& parsed_read, std::unique_ptr<Poll>&& new_poll, uint64_t new_number,
                 RequestClass reply_class);

  const Token& token() const { return request->session; }
  const std::optional<Duration>& staleness_bound() const {
    return requirements.bounds->max_staleness;
  }
  const KeyRead* key_read() const { return std::get_if<KeyRead>(&query); }
  bool HasBounds() const {
    return staleness_bound() || requirements.bounds->if_behind ||
           requirements.bounds->stale_if_error;
  }
  bool NeedsQueryLevel() const { return key_read() == nullptr || key_read()->meta || HasBounds(); }
  bool NeedsCluster() const {
    return request->from.has_session || key_read() == nullptr || staleness_bound();
  }
  // Returns the token to check against the cluster's history: the session's token, or a long poll's
  // `since`.
  const Token& TokenToCheck(const NodeView& node) const {
    return TokenToValidate(node, token(), WatchIn(query));
  }
  // Returns the part of the reply that says that `follower` served this read: its name, its applied
  // index, and how long the read has waited.
  protocol::ServedByFollower MakeServedBy(const NodeView& follower,
                                          std::optional<Index> proved = {}) const {
    return {follower.self(), follower.applied_index(), (follower.now() - arrived_at).ToMillis(),
            proved};
  }

  protocol::ClientRequest* request;
  std::unique_ptr<Poll> poll;  // null, except in a request for changes
  uint64_t number;             // also identifies the read's requests to the leader
  RequestClass request_class;  // the class whose budget pays for the reply
  Time arrived_at;
  Time expires_at;
  Index min_index;  // the log index that must be applied to serve this read
  WaitLimits<Time> deadlines;

  // Each of the following fields is changed by only one class, which its comment names.

  // Set by WaitingReads: owns `request` while the read waits.
  std::unique_ptr<protocol::ClientRequest> owned_request;
  bool wait_was_shortened = false;  // set by WaitingReads::ShortenWait
  StepTime fresh_as_of;             // set by StalenessBounds: the freshness that the bound requires
  struct {
    RequestKind kind = RequestKind::kNone;  // the unanswered request to the leader
    protocol::Reason reason = protocol::Reason::kFollowerBehind;  // why the read was forwarded
    bool is_throttled = false;  // the ForwardLimiter delays the forwarding
    bool was_sent = false;      // forwarded to the current leader
    Time first_forwarded_at = Time::Never();
  } leader_request;  // set by LeaderRequests
  struct {
    std::optional<protocol::Explanation> explanation;
    std::optional<protocol::LogIndex> mod_index_before;  // the key's version before the wait
  } diagnostics;                                         // set by ReadReplies
};

// Owns the waiting reads, and tracks when their indexes are applied and when they time out.
class WaitingReads {
 public:
  using Table = WaitingTable<PendingRywRead>;
  template <typename Key>
  using Queue = Table::Queue<Key>;

  explicit WaitingReads(const NodeView* node);
  // Returns the table, for constructing a Queue on it. Removing a read from the table removes it
  // from all queues.
  Table* table() { return &table_; }

  PendingRywRead* Add(PendingRywRead&& new_read);
  std::unique_ptr<PendingRywRead> Remove(PendingRywRead* read);
  PendingRywRead* Find(uint64_t request_number) const { return table_.Find(request_number); }
  std::vector<PendingRywRead*> All() const { return table_.All(); }

  void RaiseMinIndex(PendingRywRead* read, Index min_index);
  // Returns the next read whose `min_index` or session token index has now been applied, or null.
  PendingRywRead* TakeReadyRead();
  // Returns the reads whose session token names an unapplied entry from `first` to `last`.
  std::vector<PendingRywRead*> WithTokenInRange(Index first, Index last) const;

  // Ends the read's wait for entries at `wait_deadline`, if that is earlier. Only the first call
  // counts.
  void ShortenWait(PendingRywRead* read, Time wait_deadline);
  // Returns the next read for which one of the time limits in `deadlines` has passed, or null.
  PendingRywRead* TakeExpiredWait();
  // Returns the oldest read if it times out at or before `until`, and otherwise null.
  PendingRywRead* FirstExpired(Time until) const;
  // Returns the earliest timeout or timer of a waiting read. REQUIRES: !empty().
  Time deadline() const;

  bool empty() const { return table_.size() == 0; }
  // is_full(), size() and bytes() leave out long polls, which have their own limits.
  bool is_full() const;
  size_t size() const { return table_.non_poll_usage().count; }
  size_t bytes() const { return table_.non_poll_usage().bytes; }
  const Table::Usage& poll_usage() const { return table_.poll_usage(); }
  // The number of reads that cannot be answered before a cluster is bootstrapped, because their
  // reply contains the cluster's id or they have a staleness bound.
  size_t count_needing_cluster() const { return count_needing_cluster_; }
  void CheckInvariants() const;

 private:
  void SetTimer(PendingRywRead* read, Time after);

  const NodeView& node_;
  Table table_;
  Queue<Index> by_min_index_;     // reads whose `min_index` is not applied yet
  Queue<Index> by_token_index_;   // reads whose token's index is not applied yet
  Queue<Time> by_wait_deadline_;  // ordered by each read's next time limit in `deadlines`
  size_t count_needing_cluster_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_WAITING_READS_H_
