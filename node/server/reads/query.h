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
  bool is_plain_read = false;  // a `read` request, whose reply does not name the serving node
};

// A query points into its request, because most reads are answered on arrival and need no copy.
using Query = std::variant<KeyRead, const protocol::BatchRead*, const protocol::Scan*,
                           const protocol::Watch*>;

Query QueryIn(const protocol::KeySelection& selection);
Query QueryIn(const ForwardRead& request);
void SetQuery(const Query& query, ForwardRead* request);
// Returns null if `query` is not a watch.
inline const protocol::Watch* WatchIn(const Query& query) {
  const auto* const watch = std::get_if<const protocol::Watch*>(&query);
  return watch != nullptr ? *watch : nullptr;
}

// Returns the lowest feature level at which all members understand `query`, with any of its
// options.
raft::FeatureLevel RequiredLevel(const Query& query);
[[gnu::flatten]] inline RequestClass RequestClassOf(const Query& query) {
  // A page of up to this many keys costs no more than reading one long value, so it does not queue
  // with scans.
  constexpr size_t kMaxSmallPageKeys = 100;
  const auto class_of_page = [](bool is_large) {
    return is_large ? RequestClass::kScan : RequestClass::kRead;
  };
  return std::visit(
      Overloaded{[](const KeyRead&) { return RequestClass::kRead; },
                 [&](const protocol::BatchRead* batch) {
                   return class_of_page(batch->keys.size() > kMaxSmallPageKeys);
                 },
                 [&](const protocol::Scan* scan) {
                   return class_of_page(scan->count_only || scan->limit > kMaxSmallPageKeys);
                 },
                 [](const protocol::Watch*) { return RequestClass::kChanges; }},
      query);
}
// Whether `query` reads the key "", as health checks and token validations do.
inline bool IsProbeRead(const Query& query) {
  const auto* const key_read = std::get_if<KeyRead>(&query);
  return key_read != nullptr && std::string_view(*key_read->key) == R"("")";
}
// Returns whether ReadCounters counts a read with this query.
inline bool IsCountedInMetrics(const Query& query) {
  const auto* const key_read = std::get_if<KeyRead>(&query);
  return key_read != nullptr ? !key_read->is_plain_read && !IsProbeRead(query)
                             : WatchIn(query) == nullptr;
}
// Whether all keys that `query` selects have `prefix`.
bool IsWithinPrefix(std::string_view prefix, const Query& query);

// Where a watch finds its changes: in `history`, after `after_index`. Other queries ignore this.
struct ChangeCursor {
  const ChangeHistory* history = nullptr;
  protocol::LogIndex after_index = 0;
};
// Returns where a watch starts: after its `since` token, or at index 0 with `from_start`. Any other
// watch starts after `current_index`, or at the start of the change history if that is later.
ChangeCursor ChangeCursorFor(const Query& query, const ChangeHistory& history, Index current_index);

// Runs `query` on `store`. Sets `*work_bytes` to the query's CPU cost, expressed in bytes of the
// reply budget. That does not include the answer's size.
ReadAnswer EvaluateQuery(const Query& query, const StoreView& store, ChangeCursor cursor,
                         size_t* work_bytes);
// Returns the reply for the `answer` of EvaluateQuery, which ran here or at the leader.
protocol::ReplyBody MakeQueryReply(const Query& query, ReadAnswer* answer,
                                   protocol::ServedByNode&& served_by,
                                   const protocol::ReadBounds& bounds, const Limits& limits);

// Shortens a page until a message between nodes can hold it. Returns false if that is impossible.
bool FitIntoMessage(ReadAnswer* answer, const Limits& limits);
// Whether an answer from another process has the right shape for `query`.
bool IsValidAnswer(const ReadAnswer& answer, const Query& query);
bool IsValidAnswer(const protocol::ScanOk& scan_reply, const Query& query);
// Returns whether `answer` is a batch read's result that was cut short. A batch read cannot be
// continued.
bool IsTruncatedBatch(const Query& query, const ReadAnswer& answer);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_QUERY_H_
