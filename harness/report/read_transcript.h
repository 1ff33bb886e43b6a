// Reads transcripts (docs/transcripts.md) as runs: those that people write, and those that
// harness commands such as `simulate` and `merge` generate. Only generated ones have timestamps.
// They extend the transcript format with:
//
//   "us": 143212             in a message: when it was sent to or by a client, in microseconds
//   "us": [141000, 143212]   in a message between nodes: when it was sent and when it arrived;
//                            null: it was lost
//   {"note": {"node": "n1", "term": 2, "leads": true, "commit_index": 7, "applied_index": 7}}
//                            the state of a node has changed to this
//   {"note": {"cut": [["n1", "n2"]]}}
//                            no message arrives on these links, each from the first to the second
//   {"note": {"violation": "Durable Commit", "text": "…"}}
//   {"note": "test 2 of 3 begins"}
//                            new nodes take over the diagram's lanes
//   {"note": "at 167 ms: …"} a fault; it has a duration if the note ends like "for 200 ms"
//   {"note": "n2 logs: …"}   a line of a node's log
//
// Users keep such files, so the wording of the last three is part of the format.
#ifndef TIDEMARK_HARNESS_REPORT_READ_TRANSCRIPT_H_
#define TIDEMARK_HARNESS_REPORT_READ_TRANSCRIPT_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "harness/report/run.h"

namespace tidemark::report {

// Parses a transcript into a drawable Run. Errors: InvalidArgument with the text "LINE: what is
// wrong".
absl::StatusOr<Run> ReadTranscript(std::string_view text);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_READ_TRANSCRIPT_H_
