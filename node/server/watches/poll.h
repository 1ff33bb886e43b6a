// Tracks the start position and the progress of a poll (a request for changes), at a node or a read
// replica (docs/internals/sessions.md, Changes).
#ifndef TIDEMARK_NODE_SERVER_WATCHES_POLL_H_
#define TIDEMARK_NODE_SERVER_WATCHES_POLL_H_

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "node/server/reads/query.h"
#include "node/server/reads/verdict.h"

namespace tidemark::server {

class PollStart;

// Tracks the writes that arrive at this node after a long poll without `since`, because the poll
// must report them.
class WritesAfterPolls {
 public:
  // Records the arrival of write `write_number`; numbers must increase. Returns whether a long poll
  // depends on the write.
  bool OnWriteArrived(uint64_t write_number) {
    last_write_number_ = write_number;
    return !polls_.empty() && pending_writes_.insert(write_number).second;
  }
  // Records the write's reply. `session` is the write's token, if known.
  void OnWriteAnswered(uint64_t write_number, const protocol::ReplyBody& reply,
                       const Token& session);
  // Marks the outcomes of all pending writes as indeterminate, because a snapshot that may contain
  // them has replaced the state.
  void MarkAllIndeterminate();
  // Returns the writes that have been answered since the last call.
  std::vector<uint64_t> TakeAnsweredWrites() { return std::exchange(answered_writes_, {}); }
  bool HasAnsweredWrites() const { return !answered_writes_.empty(); }

 private:
  friend class PollStart;
  using Polls = std::multimap<uint64_t, PollStart*>;  // keyed by the last write before each poll

  uint64_t last_write_number_ = 0;
  Polls polls_;
  std::set<uint64_t> pending_writes_;
  std::vector<uint64_t> answered_writes_;
};

// Chooses the log index at which a long poll without `since` starts. That is normally the current
// commit index. But learning that index takes a round trip, during which a write that arrived after
// the poll can be committed. The poll then starts before that write.
class PollStart {
 public:
  // Constructed when a long poll arrives. Its client has seen the log up to `seen_index`.
  PollStart(WritesAfterPolls* writes_after_polls, const StoreView* store, Index seen_index);
  PollStart(const PollStart&) = delete;
  ~PollStart() { writes_after_polls_.polls_.erase(poll_entry_); }

  // Returns an index up to which all entries were committed before the poll arrived.
  protocol::LogIndex EarliestStartIndex() const;
  // Returns the index after which a long poll starts: `current_index`, or an earlier index if the
  // poll would otherwise miss an answered write that arrived after it.
  protocol::LogIndex StartBeforeWrites(protocol::LogIndex current_index) const;
  // Returns whether the leader's `page` may be sent to the client: it must omit no write that
  // arrived after the long poll. If that is uncertain, the poll waits for those writes
  // (AwaitedWrite), at most until `deadline`. It is then repeated from StartPosition().
  bool TryAcceptPage(const protocol::ChangePage& page, Time deadline);
  bool has_first_page() const { return first_page_end_.has_value(); }
  Time wait_deadline() const { return wait_deadline_; }
  std::optional<uint64_t> AwaitedWrite() const {
    return store_.now() < wait_deadline_ ? LastPendingWrite() : std::nullopt;
  }
  // Returns the `since` token with which to repeat the long poll. The token precedes all writes
  // that arrived after the poll. Returns nullopt if no such token is known.
  Token StartPosition() const;

 private:
  friend class WritesAfterPolls;
  std::optional<uint64_t> LastPendingWrite() const;

  WritesAfterPolls& writes_after_polls_;
  const StoreView& store_;
  const WritesAfterPolls::Polls::iterator poll_entry_;
  const Index seen_index_;
  const Token token_at_arrival_;
  // The log index just before the first answered write that arrived after the long poll. Zero if
  // the outcome of such a write is unknown.
  protocol::LogIndex index_before_writes_ = UINT64_MAX;
  Token token_before_writes_;
  // The start index of the first page that was passed to TryAcceptPage. Writes that arrive after
  // that call get higher indexes.
  protocol::LogIndex first_page_start_ = 0;
  Token first_page_end_;
  uint64_t last_write_number_ = 0;
  Time wait_deadline_;
};

struct Poll {
  // Initializes a long poll from `request`, and clears the request's stale_if_error. A reply from
  // stale data would wrongly tell the client that it has all changes.
  Poll(protocol::ClientRequest* request, WritesAfterPolls* writes_after_polls,
       const StoreView* store);

  Time wait_deadline;
  // The client's original `since`. The request's own copy advances while nothing changes.
  Token original_since;
  std::unique_ptr<PollStart> start_tracker;  // null if the poll has `since` or `from_start`
  bool has_slot = false;  // the poll holds one of the node's slots for waiting polls
};

// Returns this node's changes after `watch.since`, in a page that is marked as incomplete. Returns
// nullopt if `store` has applied nothing after that token, or no longer has those changes.
std::optional<protocol::ChangePage> ReadLocalChanges(const protocol::Watch& watch,
                                                     const StoreView& store,
                                                     const ChangeHistory& history);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_POLL_H_
