// Where a poll, a request for changes, begins and how far it has got, at a node or a read replica
// (docs/internals/sessions.md, Changes).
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

// The writes that have arrived here after a poll that has no position yet.
class LaterWrites {
 public:
  // Numbers must rise. Returns whether a poll depends on the write.
  bool Arrived(uint64_t write) {
    last_ = write;
    return !polls_.empty() && open_.insert(write).second;
  }
  // The write has got this reply. `session` is its token, if that is known.
  void Answered(uint64_t write, const protocol::ReplyBody& reply, const Token& session);
  // Any open write may be in a snapshot that has replaced the state.
  void LoseTrack();
  // Returns the writes that have been answered since the last call.
  std::vector<uint64_t> TakeAnswered() { return std::exchange(answered_, {}); }
  bool HasAnswered() const { return !answered_.empty(); }

 private:
  friend class PollStart;
  using Polls = std::multimap<uint64_t, PollStart*>;  // by the last write that arrived before them

  uint64_t last_ = 0;
  Polls polls_;
  std::set<uint64_t> open_;
  std::vector<uint64_t> answered_;
};

// A poll without `since` begins at the present, but before each write that arrives here after it.
// Finding the present takes a round trip, in which such a write can be committed.
class PollStart {
 public:
  // The poll arrives now, and its client has seen the log up to `seen`.
  PollStart(LaterWrites* writes, const StoreView* state, Index seen);
  PollStart(const PollStart&) = delete;
  ~PollStart() { writes_.polls_.erase(place_); }

  // The entries up to here were committed before the poll arrived.
  protocol::LogIndex Earliest() const;
  // Returns `present`, or an earlier index if a write that has been answered requires that.
  protocol::LogIndex BeforeWrites(protocol::LogIndex present) const;
  // Whether `page`, which begins at the present, certainly leaves out no later write. If not, the
  // poll waits for each AwaitedWrite, at most `until`, and is then repeated from Position.
  bool Accepts(const protocol::ChangePage& page, Time until);
  bool has_present() const { return page_end_.has_value(); }
  Time until() const { return until_; }
  std::optional<uint64_t> AwaitedWrite() const {
    return state_.now() < until_ ? LastOpenWrite() : std::nullopt;
  }
  // Returns nullopt if there is no token that is certainly before those writes.
  Token Position() const;

 private:
  friend class LaterWrites;
  std::optional<uint64_t> LastOpenWrite() const;

  LaterWrites& writes_;
  const StoreView& state_;
  const LaterWrites::Polls::iterator place_;
  const Index seen_;
  const Token at_arrival_;
  protocol::LogIndex before_writes_ = UINT64_MAX;  // zero if an outcome is unknown
  Token token_before_writes_;
  // Of the first page that Accepts has got. Writes that arrive after that cannot be before it.
  protocol::LogIndex present_ = 0;
  Token page_end_;
  uint64_t last_write_ = 0;
  Time until_;
};

struct Poll {
  // Also drops stale_if_error, because a watcher would take a stale `complete` for a fresh one.
  Poll(protocol::ClientRequest* request, LaterWrites* writes, const StoreView* state);

  Time wait_for_change_ends;
  Token clients_since;               // the request's `since` moves on while nothing changes
  std::unique_ptr<PollStart> start;  // until it has a position
  bool has_place = false;            // among the polls that may wait at a node
};

// Returns the changes that `state` has after the position of `watch`, as a page that claims nothing
// about the present. Returns nullopt if it does not know what came next.
std::optional<protocol::ChangePage> KnownChanges(const protocol::Watch& watch,
                                                 const StoreView& state,
                                                 const ChangeHistory& history);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WATCHES_POLL_H_
