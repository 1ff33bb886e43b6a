// Parses transcripts, which are conversations with nodes. docs/transcripts.md describes their
// format.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SCRIPT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SCRIPT_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/fault.h"
#include "common/json/json.h"
#include "harness/transcript/script/redaction.h"
#include "harness/workload/workload.h"

namespace tidemark::transcript {

// A blank line or a note. Nothing happens.
struct Silent {};
// A line that must come from a node: a message, or an `exit`.
struct Expected {
  json::Json json;  // with the file's redactions
  // The line with the file's redactions; empty if they do not concern it.
  std::string redacted = {};
  // The next expected line belongs to the same group, whose lines may come in any order.
  bool continues = false;
};
// Begins or ends a group of expected lines that may come in any order.
struct AnyOrder {
  bool on = false;
};
inline constexpr std::string_view kAnyOrder = R"({"any_order": true})";
// Claims that no message that matches comes from here on.
struct Never {
  json::Json json;
};
// Holds for the whole file; see Script::redactions.
struct Redact {
  std::vector<Redaction> redactions;
};
// Identifies a request: its sender, its receiver and its number.
struct RequestName {
  std::string src;
  std::string dest;
  int64_t msg_id = 0;
  auto operator<=>(const RequestName&) const = default;
};
// Passes `bytes` to `node` as they are: a message to it, or the text of a `raw`.
struct Input {
  std::string node;
  std::string bytes;
  std::optional<RequestName> request = std::nullopt;  // if it has a msg_id; not for `raw`
  bool has_captures = false;                          // "$name" in `bytes` stands for a value
};
// Claims that these requests have no answer at the end of the transcript. If it names none, it
// allows that for all whose node has ended since.
struct Unanswered {
  std::vector<RequestName> requests;
};
struct Start {
  std::vector<std::string> start;
  std::vector<std::string> nodes;
  std::vector<std::string> args;
  std::vector<std::string> services;  // of Maelstrom, such as lin-kv
  int64_t seed = 1;
  bool init = true;
};
struct AdvanceMs {
  int64_t ms = 0;
};
// The request below is sent again after each answer that is not the expected one, for at most this
// long.
struct RetryMs {
  int64_t ms = 0;
};
struct Show {
  bool raft = false;
};
struct CloseStdin {
  std::string node;
};
// From here on, a client's request waits for the reply to its previous one.
struct InTurn {
  bool on = false;
};
// Waits for a leader. The first capture gets its name, and the others those of its followers.
struct Roles {
  std::vector<std::string> captures;
  std::vector<std::string> among;  // empty: all nodes
};
// Waits until one node sends a message to another.
struct Await {
  std::string from;
  std::string to;
  // If true, waits for a new message even if a `hold` directive is already holding back an earlier
  // message on this link.
  bool only_new = false;
};
// The history checker judges the replies. The steps below are only for such a transcript.
struct CheckReplies {
  workload::Workload workload = workload::Workload::kRyw;
};
struct CheckedRequest {
  std::string client;
  std::string node;
  workload::Request request;
  bool has_session = false;
  std::optional<int64_t> wait_ms;  // how long later lines wait for the reply
  bool has_expected_line = false;
  bool has_index = false;  // the line has a last_write_index, which is replaced
};
// Writes this many new keys at once, and does not wait for the replies.
struct Burst {
  int64_t count = 0;
  std::string node;
};
// A drop that begins when the link has delivered this many writes of its sender's last burst.
struct DropAfterWrites {
  cluster::Drop drop;
  int64_t writes = 0;
  // If true, first wait until the node `drop.from` wins a new election. `writes` may be 0 only in
  // this case.
  bool once_elected = false;
};
// Waits until the node sends heartbeats as the leader.
struct AwaitLeader {
  std::string node;
};
// Waits until the node has stopped sending heartbeats.
struct AwaitStepDown {
  std::string node;
};
// Holds all messages between nodes, and makes these two nodes candidates in the same term.
struct SplitVote {
  std::string one;
  std::string other;
};
// Makes the node the leader.
struct Elect {
  std::string node;
};
// The lines below are carried out only if the client's last request has succeeded.
struct IfServed {
  std::string client;
  std::string otherwise;  // for the output; may be empty
};
struct ReadBack {
  std::vector<std::string> nodes;  // empty: all nodes, after the faults have ended
};

using Step = std::variant<Silent, Expected, Input, Start, AdvanceMs, cluster::Fault, Show,
                          CloseStdin, Unanswered, AnyOrder, Never, Redact, RetryMs, InTurn, Roles,
                          Await, CheckReplies, CheckedRequest, Burst, DropAfterWrites, AwaitLeader,
                          AwaitStepDown, SplitVote, Elect, IfServed, ReadBack>;

struct ScriptLine {
  int number = 0;    // counted from 1
  std::string text;  // as text_file.h reads it
  Step step;
};

struct Warning {
  int line = 0;      // a ScriptLine::number
  std::string text;  // ends with a remedy
  // A second line, if the text names one. The text has "$0" in place of its number, so that both
  // lines can be renumbered.
  int cited_line = 0;
  std::string spare_capture = {};  // if it is about an unused capture that does not look mistyped
};

struct Script {
  std::string bytes;  // of the file
  std::vector<ScriptLine> lines;
  bool ends_with_newline = true;
  std::set<std::string> run;   // the nodes that are really started
  bool starts_itself = false;  // has a `start`
  bool restarts_with_data = false;
  bool expects = false;  // has a line that can fail to match
  std::optional<workload::Workload> check;
  std::vector<Redaction> redactions;
  std::vector<Warning> warnings;  // see warnings.h
};

// Returns what an expected line is compared as: its own text, or that with the file's redactions.
const std::string& ExpectedText(const ScriptLine& line);

// Returns the nodes that a `start` or an `init` counts to the cluster, but that never run.
std::set<std::string> PlayedPeers(const Script& script);

// Errors: InvalidArgument with the text "LINE: what is wrong".
absl::StatusOr<Script> ParseScript(std::string_view text);

// Returns such an error for what `harness merge` prints: none of its messages can match, and
// waiting for each would take hours. An update need not ask, because it replaces them.
absl::Status RefuseMergedRun(const Script& script);

// Parses a single line as ParseScript would, for a run with the nodes `run`.
absl::StatusOr<Step> ParseStep(std::string_view text, const std::set<std::string>& run);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SCRIPT_H_
