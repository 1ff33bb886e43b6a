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
  enum class Asked { kNothing, kForEntries, kToServe };

  // Starts a read for the request `incoming`. `what` points into that request.
  PendingRywRead(const NodeView& node, protocol::ClientRequest* incoming, const Read& what,
                 std::unique_ptr<Poll>&& new_poll, uint64_t new_number, RequestClass reply_kind);

  const Token& token() const { return request->session; }
  const std::optional<Duration>& bound() const { return demand.bounds->max_staleness; }
  const KeyRead* get() const { return std::get_if<KeyRead>(&query); }
  bool HasBounds() const {
    return bound() || demand.bounds->if_behind || demand.bounds->stale_if_error;
  }
  bool NeedsLevel2() const { return get() == nullptr || get()->meta || HasBounds(); }
  bool NeedsCluster() const { return request->from.in_session || get() == nullptr || bound(); }
  // Returns the token to check against the cluster's history: the session's token, or a long poll's
  // `since`.
  const Token& Judged(const NodeView& node) const {
    return Deciding(node, token(), WatchIn(query));
  }
  // Returns the part of the reply that says that `follower` served this read: its name, its applied
  // index, and how long the read has waited.
  protocol::ServedByFollower ServedBy(const NodeView& follower,
                                      std::optional<Index> proved = {}) const {
    return {follower.self(), follower.applied(), (follower.now() - arrived).ToMillis(), proved};
  }

  protocol::ClientRequest* request;
  std::unique_ptr<Poll> poll;  // null, except in a request for changes
  uint64_t number;             // also identifies the read's requests to the leader
  RequestClass kind;           // the class whose budget pays for the reply
  Time arrived;
  Time expiry;
  Index need;  // the log index that must be applied to serve this read
  Waits<Time> ends;

  // Each of the following fields is changed by only one class, which its comment names.

  // Set by WaitingReads: owns `request` while the read waits.
  std::unique_ptr<protocol::ClientRequest> kept;
  bool wait_was_shortened = false;  // set by WaitingReads::ShortenWait
  StepTime fresh_as_of;             // set by StalenessBounds: the freshness that the bound requires
  struct {
    Asked asked = Asked::kNothing;  // the unanswered request to the leader
    protocol::Reason reason = protocol::Reason::kFollowerBehind;  // why the read was forwarded
    bool is_held_back = false;  // the bandwidth limit delays the forwarding
    bool was_sent = false;      // forwarded to the current leader
    Time first_forwarded = Time::Never();
  } to_leader;  // set by LeaderRequests
  struct {
    std::optional<protocol::Explanation> explanation;
    std::optional<protocol::LogIndex> mod_index_before;  // the key's version before the wait
  } observed;                                            // set by ReadReplies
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

  PendingRywRead* Add(PendingRywRead&& incoming);
  std::unique_ptr<PendingRywRead> Remove(PendingRywRead* read);
  PendingRywRead* Find(uint64_t number) const { return table_.Find(number); }
  std::vector<PendingRywRead*> All() const { return table_.All(); }

  void RaiseNeed(PendingRywRead* read, Index need);
  // Returns the next read whose required index (`need`) or session token index has now been
  // applied, or null.
  PendingRywRead* TakeApplied();
  // Returns the reads whose session token names an unapplied entry from `first` to `last`.
  std::vector<PendingRywRead*> WithTokenIn(Index first, Index last) const;

  // Ends the read's wait for entries at `end`, if that is earlier. Only the first call counts.
  void ShortenWait(PendingRywRead* read, Time end);
  // Returns the next read for which one of the time limits in `ends` has passed, or null.
  PendingRywRead* TakeEndedWait();
  // Returns the oldest read if it times out at or before `until`, and otherwise null.
  PendingRywRead* FirstExpired(Time until) const;
  // Returns the earliest timeout or timer of a waiting read. REQUIRES: !empty().
  Time deadline() const;

  bool empty() const { return table_.size() == 0; }
  // full(), size() and bytes() leave out long polls, which have their own limits.
  bool full() const;
  size_t size() const { return table_.others().count; }
  size_t bytes() const { return table_.others().bytes; }
  const Table::Usage& polls() const { return table_.polls(); }
  // The number of reads that cannot be answered before a cluster is bootstrapped, because their
  // reply contains the cluster's id or they have a staleness bound.
  size_t need_cluster() const { return need_cluster_; }
  void CheckInvariants() const;

 private:
  void SetTimer(PendingRywRead* read, Time after);

  const NodeView& node_;
  Table table_;
  Queue<Index> by_need_;   // reads whose `need` is not applied yet
  Queue<Index> by_token_;  // reads whose token's index is not applied yet
  Queue<Time> by_timer_;   // ordered by each read's next time limit in `ends`
  size_t need_cluster_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_WAITING_READS_H_
