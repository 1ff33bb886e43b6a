// Describes what a read asks for, and builds the reply from a state. Used by nodes and read
// replicas.
#ifndef TIDEMARK_NODE_SERVER_READS_QUERY_H_
#define TIDEMARK_NODE_SERVER_READS_QUERY_H_

#include <cstddef>
#include <string>
#include <variant>

#include "common/base/overloaded.h"
#include "node/server/peer_messages.h"
#include "node/server/reply_budget.h"
#include "node/server/store_view.h"
#include "node/server/watches/change_history.h"

namespace tidemark::server {

struct KeyRead {
  const std::string* key = nullptr;
  bool meta = false;
  bool is_plain = false;  // a `read` request, whose reply does not name the serving node
};

// A query points into its request, because most reads are answered on arrival and need no copy.
using Query = std::variant<KeyRead, const protocol::BatchRead*, const protocol::Scan*,
                           const protocol::Watch*>;

Query QueryIn(const protocol::Selection& selection);
Query QueryIn(const ForwardRead& ask);
void SetQuery(const Query& query, ForwardRead* ask);
// Returns null if `query` is not a watch.
inline const protocol::Watch* WatchIn(const Query& query) {
  const auto* const watch = std::get_if<const protocol::Watch*>(&query);
  return watch != nullptr ? *watch : nullptr;
}

// Returns the lowest feature level at which all members understand `query`, with any of its
// options.
raft::Level LevelFor(const Query& query);
[[gnu::flatten]] inline RequestClass ClassOf(const Query& query) {
  // A page of up to this many keys costs no more than reading one long value, so it does not queue
  // with scans.
  constexpr size_t kSmallPage = 100;
  const auto page = [](bool large) { return large ? RequestClass::kScan : RequestClass::kRead; };
  return std::visit(Overloaded{[](const KeyRead&) { return RequestClass::kRead; },
                               [&](const protocol::BatchRead* batch) {
                                 return page(batch->keys.size() > kSmallPage);
                               },
                               [&](const protocol::Scan* scan) {
                                 return page(scan->count_only || scan->limit > kSmallPage);
                               },
                               [](const protocol::Watch*) { return RequestClass::kChanges; }},
                    query);
}
// Whether `query` reads the key "", as health checks and token validations do.
inline bool IsProbe(const Query& query) {
  const auto* const get = std::get_if<KeyRead>(&query);
  return get != nullptr && std::string_view(*get->key) == R"("")";
}
// Returns whether ReadCounters counts a read with this query.
inline bool IsCounted(const Query& query) {
  const auto* const get = std::get_if<KeyRead>(&query);
  return get != nullptr ? !get->is_plain && !IsProbe(query) : WatchIn(query) == nullptr;
}
// Whether all keys that `query` selects have `prefix`.
bool IsWithin(std::string_view prefix, const Query& query);

// Where a watch finds its changes: in `history`, after `index`. Other queries ignore this.
struct ChangesAfter {
  const ChangeHistory* history = nullptr;
  protocol::LogIndex index = 0;
};
// Returns where a watch starts: after its `since` token, or at index 0 with `from_start`. Any other
// watch starts after `present`, or at the start of the change history if that is later.
ChangesAfter ChangesFor(const Query& query, const ChangeHistory& history, Index present);

// Runs `query` on `state`. Sets `*work` to the query's CPU cost, expressed in bytes of the reply
// budget. That does not include the answer's size.
ReadServed Evaluate(const Query& query, const StoreView& state, ChangesAfter changes, size_t* work);
// Returns the reply for what Evaluate has `found`, here or at the leader.
protocol::ReplyBody ReplyTo(const Query& query, ReadServed* found, protocol::Served&& served,
                            const protocol::ReadBounds& bounds, const Limits& limits);

// Shortens a page until a message between nodes can hold it. Returns false if that is impossible.
bool FitIntoMessage(ReadServed* served, const Limits& limits);
// Whether an answer from another process has the right shape for `query`.
bool Answers(const ReadServed& served, const Query& query);
bool Answers(const protocol::ScanOk& ok, const Query& query);
// Returns whether `found` is a batch read's result that was cut short. A batch read cannot be
// continued.
bool IsTooLarge(const Query& query, const ReadServed& found);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_QUERY_H_
