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
class LaterWrites {
 public:
  // Records the arrival of write number `write`; numbers must increase. Returns whether a long poll
  // depends on the write.
  bool Arrived(uint64_t write) {
    last_ = write;
    return !polls_.empty() && open_.insert(write).second;
  }
  // Records the write's reply. `session` is the write's token, if known.
  void Answered(uint64_t write, const protocol::ReplyBody& reply, const Token& session);
  // Marks the outcomes of all unanswered writes as unknown, because a snapshot that may contain
  // them has replaced the state.
  void LoseTrack();
  // Returns the writes that have been answered since the last call.
  std::vector<uint64_t> TakeAnswered() { return std::exchange(answered_, {}); }
  bool HasAnswered() const { return !answered_.empty(); }

 private:
  friend class PollStart;
  using Polls = std::multimap<uint64_t, PollStart*>;  // keyed by the last write before each poll

  uint64_t last_ = 0;
  Polls polls_;
  std::set<uint64_t> open_;
  std::vector<uint64_t> answered_;
};

// Chooses the log index at which a long poll without `since` starts. That is normally the current
// commit index. But learning that index takes a round trip, during which a write that arrived after
// the poll can be committed. The poll then starts before that write.
class PollStart {
 public:
  // Constructed when a long poll arrives. Its client has seen the log up to `seen`.
  PollStart(LaterWrites* writes, const StoreView* state, Index seen);
  PollStart(const PollStart&) = delete;
  ~PollStart() { writes_.polls_.erase(place_); }

  // Returns an index up to which all entries were committed before the poll arrived.
  protocol::LogIndex Earliest() const;
  // Returns the index after which a long poll starts: `present`, or an earlier index if the poll
  // would otherwise miss an answered write that arrived after it.
  protocol::LogIndex BeforeWrites(protocol::LogIndex present) const;
  // Returns whether the leader's `page` may be sent to the client: it must omit no write that
  // arrived after the long poll. If that is uncertain, the poll waits for those writes
  // (AwaitedWrite), at most until `until`. It is then repeated from Position().
  bool Accepts(const protocol::ChangePage& page, Time until);
  bool has_present() const { return page_end_.has_value(); }
  Time until() const { return until_; }
  std::optional<uint64_t> AwaitedWrite() const {
    return state_.now() < until_ ? LastOpenWrite() : std::nullopt;
  }
  // Returns the `since` token with which to repeat the long poll. The token precedes all writes
  // that arrived after the poll. Returns nullopt if no such token is known.
  Token Position() const;

 private:
  friend class LaterWrites;
  std::optional<uint64_t> LastOpenWrite() const;

  LaterWrites& writes_;
  const StoreView& state_;
  const LaterWrites::Polls::iterator place_;
  const Index seen_;
  const Token at_arrival_;
  // The log index just before the first answered write that arrived after the long poll. Zero if
  // the outcome of such a write is unknown.
  protocol::LogIndex before_writes_ = UINT64_MAX;
  Token token_before_writes_;
  // The start index of the first page that was passed to Accepts. Writes that arrive after that
  // call get higher indexes.
  protocol::LogIndex present_ = 0;
  Token page_end_;
  uint64_t last_write_ = 0;
  Time until_;
};

struct Poll {
  // Initializes a long poll from `request`, and clears the request's stale_if_error. A reply from
  // stale data would wrongly tell the client that it has all changes.
  Poll(protocol::ClientRequest* request, LaterWrites* writes, const StoreView* state);

  Time wait_for_change_ends;
  // The client's original `since`. The request's own copy advances while nothing changes.
  Token clients_since;
  std::unique_ptr<PollStart> start;  // null if the poll has `since` or `from_start`
  bool has_place = false;            // the poll holds one of the node's slots for waiting polls
};

// Returns this node's changes after `watch.since`, in a page that is marked as incomplete. Returns
// nullopt if `state` has applied nothing after that token, or no longer has those changes.
std::optional<protocol::ChangePage> KnownChanges(const protocol::Watch& watch,
                                                 const StoreView& state,
                                                 const ChangeHistory& history);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_POLL_H_
