// For transcripts in real time, where no two runs are quite the same: writes down only what they
// have in common.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_

#include <string>

#include "common/json/json.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// These functions take two versions of a transcript that differ only in their expected lines.

// Returns `after` with {"any_order": true} above new expected lines that follow each other directly
// where `before` has none: they belong to requests that were under way at the same time.
std::string LeaveOrderOpen(const Script& before, const Script& after);

// Each version expects what came in a run of its own. Returns `after` with "<any>" in the place of
// each value that differed, and {"any_order": true} above messages that came in another order. What
// has no counterpart stays as it is: an answer of another type belongs to another course of events.
std::string InCommon(const Script& before, const Script& after);

// Returns `after` with "<any>" as the `msg_id` of each new answer, if the nodes can talk to others.
// Most nodes count all their messages, so it depends on how much gossip there has been, even if two
// runs agree. Below `roles`, the same holds for indexes, terms and `waited_ms`, because they
// depend on how long the election has taken. A number that `before` expects in the same reply
// stays.
std::string LeaveNumbersOpen(const Script& before, const Script& after);

// Returns a value with patterns that matches both. Only `before` may have patterns of its own,
// except that `after` may have a role in the place of a name.
json::Json CommonValue(const json::Json& before, const json::Json& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_
