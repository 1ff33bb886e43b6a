// Scans, batch reads and requests for changes: what they ask for besides what a ryw_read does, and
// their answers, at the node that the client has asked and at the leader.
#ifndef TIDEMARK_NODE_SERVER_READS_LISTING_H_
#define TIDEMARK_NODE_SERVER_READS_LISTING_H_

#include <cstddef>
#include <optional>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/answer_budget.h"
#include "node/server/peer_messages.h"
#include "node/server/reads/change_history.h"
#include "node/server/store_view.h"
#include "protocol/limits.h"
#include "protocol/query.h"

namespace tidemark::server {

// It has one of `scan` and `watch`.
struct Listing {
  std::optional<protocol::Selection> scan;
  std::optional<protocol::Watch> watch;
  Time until;               // of a watch: so long it waits for a change
  bool has_waited = false;  // for a change, so it has its place among those that may wait

  size_t TextBytes() const;
};

// Returns the level from which all members understand `selection`.
raft::Level LevelFor(const protocol::Selection& selection);

RequestClass ClassOf(const protocol::Selection& selection);
// Returns the class of a read that has this scan, this watch, or neither.
RequestClass ClassOf(const std::optional<protocol::Selection>& scan,
                     const std::optional<protocol::Watch>& watch);

// Shortens a page until a message between nodes can hold it. Returns false if that is impossible.
bool FitIntoMessage(ReadServed* served, const Limits& limits);

// Returns whether `served`, which comes from a peer, is an answer to such a question.
bool Answers(const ReadServed& served, const Listing& listing);
bool Answers(const protocol::ScanOk& ok, const protocol::Selection& selection);

// Returns whether `page` is incomplete, and the client cannot ask for the rest.
bool IsTooLarge(const protocol::Selection& selection, const protocol::Page& page);

// Returns the reply to `selection`, for which ListKeys has `found` a page.
protocol::ReplyBody ScanReply(const protocol::Selection& selection, ReadServed&& found,
                              protocol::Served&& served, const protocol::ReadBounds& bounds,
                              const Limits& limits);

// These answer from the applied state, which must have index 1. `*work` is what the answer has cost
// beyond its bytes, in bytes of an AnswerBudget.
ReadServed ListKeys(const StoreView& node, const protocol::Selection& selection, size_t* work);
// A watch without a position begins after `now`, which is applied, as its position is.
ReadServed ListChanges(const StoreView& node, const ChangeHistory& history,
                       const protocol::Watch& watch, Index now, size_t* work);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_LISTING_H_
