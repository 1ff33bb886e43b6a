// Histories as JSON Lines, which can be stored in files and read by people.
//
// Each line is an object and stands for one operation. The lines may be in any order, except that
// operations of one session with the same `invoked` must be in the session's order:
//
//   {"session": 1, "f": "write", "key": "x", "value": 3, "outcome": "ok", "invoked": 0,
//    "returned": 12, "index": 7}
//
//   f         "read", "ryw_read", "write", "cas", "delete", "txn", "scan", "changes" or
//             "batch_read"
//   outcome   "ok", "failed" (definitely) or "indeterminate"
//   session   an integer from 0 to 2^63-1; required. Its operations must not overlap
//   invoked, returned   integers on one clock; without `returned` if the operation did not return
//   key       any JSON; missing in a txn, and in histories of a single register without a name
//   value     any JSON: what was read or written, or the new value of a cas; missing if a read
//             found nothing. With "observed", the value that a cas found, if known
//   from, create_if_not_exists   only for a cas
//   txn       [["r", key, value], ["w", key, value], ["append", key, value]]; null if a read found
//             nothing or its answer is unknown
//   index, need   log indexes from 0; missing or 0: unknown or none, except that a read's `index`
//             0 means the empty state
//   carried   false if the session remembers nothing of this answer; true if missing
//   observed  true for a failure that did evaluate the state; false if missing
//   found_nothing   with "observed": true if a cas found no such key; false if missing
//
// docs/internals/harness.md has the members about versions, expiry, staleness, scans and changes.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_JSONL_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_JSONL_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Parses a history from JSON Lines or a JSON array, and sorts it by invocation. Errors:
// InvalidArgument, with the line number, the field, and the expected and actual values.
absl::StatusOr<History> ParseJsonl(std::string_view text);

// Appends one line for each operation, each with its newline. The texts of `history` must be
// canonical JSON.
void AppendJsonl(const History& history, std::string* out);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSONL_H_
