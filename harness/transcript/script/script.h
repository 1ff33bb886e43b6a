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
#include "harness/transcript/script/warning_kind.h"
#include "harness/workload/workload.h"

namespace tidemark::transcript {

// A blank line or a `note` directive. Replaying it does nothing.
struct NoOp {};
// A line that must come from a node: a message, or an `exit`.
struct ExpectedLine {
  json::Json json;  // with the `redact` directives applied
  // The line's text with the `redact` directives applied; empty if none affects it. A line with
  // non-standard spacing is copied unchanged.
  std::string redacted_text = {};
  // True if the next expected line belongs to the same `any_order` group.
  bool group_continues = false;
};
// Begins or ends a group of expected lines that may come in any order.
struct AnyOrderDirective {
  bool is_enabled = false;
};
inline constexpr std::string_view kAnyOrderLine = R"({"any_order": true})";
// A directive that forbids any message matching `json` from this line on.
struct NeverDirective {
  json::Json forbidden_pattern;
};
// A directive that replaces fields by patterns in all expected lines of the file.
struct RedactDirective {
  std::vector<Redaction> redactions;
};
// Identifies a request: its sender, its receiver and its number.
struct RequestId {
  std::string src;
  std::string dest;
  int64_t msg_id = 0;
  auto operator<=>(const RequestId&) const = default;
};
// Sends `bytes` to `node`: either a message, or the text of a `raw` directive.
struct NodeInput {
  std::string node;
  std::string bytes;
  // Set if the input is a request with a msg_id; never set for a `raw` directive.
  std::optional<RequestId> request_id = std::nullopt;
  bool has_captures = false;  // whether `bytes` may contain $captures
};
// A directive that asserts that these requests are still unanswered at the end. If the list is
// empty, it instead allows any request to stay unanswered if its node has exited.
struct UnansweredDirective {
  std::vector<RequestId> requests;
};
struct StartDirective {
  std::vector<std::string> started_nodes;
  std::vector<std::string> cluster_nodes;
  std::vector<std::string> args;
  std::vector<std::string> services;  // Maelstrom services, such as lin-kv
  int64_t seed = 1;
  bool sends_init = true;
};
struct AdvanceDirective {
  int64_t ms = 0;
};
// Resends the next request until its reply matches the expected line, for at most `ms`
// milliseconds.
struct RetryDirective {
  int64_t ms = 0;
};
struct ShowDirective {
  bool shows_peers = false;
};
struct CloseStdinDirective {
  std::string node;
};
// While `is_enabled`, each client waits for the reply to its previous request, or a timeout, before
// sending the next.
struct InTurnDirective {
  bool is_enabled = false;
};
// Waits for a leader. Binds the first capture in `captures` to the leader's name, and the rest to
// other nodes.
struct RolesDirective {
  std::vector<std::string> captures;
  std::vector<std::string> candidate_nodes;  // the nodes to choose from; empty means all
};
// Waits until one node sends a message to another.
struct AwaitDirective {
  std::string from;
  std::string to;
  // If true, waits for a new message even if a `hold` directive is already holding back an earlier
  // message on this link.
  bool only_new = false;
};
// The `check` directive, which lets the history checker judge the replies. The step types below
// require it.
struct CheckDirective {
  workload::Workload workload = workload::Workload::kRyw;
};
struct CheckedRequest {
  std::string client;
  std::string node;
  workload::Request request;
  bool has_session = false;
  std::optional<int64_t> wait_ms;  // how long later lines wait for the reply
  bool has_expected_line = false;
  bool has_last_write_index = false;

  // A fixed index fits no correct node in general, so only an expected reply gives it a meaning.
  bool SendsOwnIndex() const { return request.min_index && has_expected_line; }
};
// Sends `write_count` writes of new keys to `node`, without waiting for the replies.
struct BurstDirective {
  int64_t write_count = 0;
  std::string node;
};
// Cuts a link partway through the last `burst` of client writes to the link's sender, once
// `write_count` of them have been delivered.
struct DropAfterWritesDirective {
  cluster::Drop drop;
  int64_t write_count = 0;
  // If true, first wait until the node `drop.from` wins a new election. `write_count` may be 0 only
  // in this case.
  bool once_elected = false;
};
// Waits until the node sends heartbeats as the leader.
struct AwaitLeaderDirective {
  std::string node;
};
// Waits until the node has stopped sending heartbeats.
struct AwaitStepDownDirective {
  std::string node;
};
// Holds all messages between nodes, and makes these two nodes candidates in the same term.
struct SplitVoteDirective {
  std::string first;
  std::string second;
};
// Makes the node the leader.
struct ElectDirective {
  std::string node;
};
// Skips the later lines, except {"read_back": true}, unless the client's last request was served.
struct IfServedDirective {
  std::string client;
  std::string skip_reason;  // the reason to report if lines are skipped; may be empty
};
struct ReadBackDirective {
  // The nodes at which to read all written keys. If empty, the step first ends partitions, drops,
  // holds and pauses, and then reads at all running nodes.
  std::vector<std::string> nodes;
};

using Step =
    std::variant<NoOp, ExpectedLine, NodeInput, StartDirective, AdvanceDirective, cluster::Fault,
                 ShowDirective, CloseStdinDirective, UnansweredDirective, AnyOrderDirective,
                 NeverDirective, RedactDirective, RetryDirective, InTurnDirective, RolesDirective,
                 AwaitDirective, CheckDirective, CheckedRequest, BurstDirective,
                 DropAfterWritesDirective, AwaitLeaderDirective, AwaitStepDownDirective,
                 SplitVoteDirective, ElectDirective, IfServedDirective, ReadBackDirective>;

struct ScriptLine {
  int number = 0;    // counted from 1
  std::string text;  // without trailing blanks or line ending
  Step step;
};

struct Warning {
  WarningKind kind;
  int line_number = 0;  // a ScriptLine::number
  std::string text;     // usually ends with advice on a fix
  // The number of another line that the warning mentions, or 0. `text` has the placeholder "$0"
  // instead of this number, so that lines can be renumbered.
  int cited_line_number = 0;
  // If the warning is about an unused $capture that does not look mistyped, the capture's name.
  std::string unused_capture = {};
};

struct Script {
  std::string source;  // the file's contents
  std::vector<ScriptLine> lines;
  bool ends_with_newline = true;
  std::set<std::string> started_nodes;  // the nodes that run as real processes
  bool has_start_directive = false;
  bool restarts_with_data = false;
  bool has_expectations = false;  // whether any line asserts something about the nodes' output
  std::optional<workload::Workload> checked_workload;
  std::vector<Redaction> redactions;
  std::vector<Warning> warnings;  // lines that check less than they seem to
};

// Returns the text that messages are compared with: ExpectedLine::redacted_text if set, or else the
// line.
const std::string& ExpectedText(const ScriptLine& line);

// Returns the peers that the transcript simulates: nodes listed in a `start` or `init`, but never
// started.
std::set<std::string> SimulatedPeers(const Script& script);

// Returns whether some line expects a node to end.
bool ExpectsExit(const Script& script);

// Parses a transcript. Errors: InvalidArgument with the text "LINE: what is wrong".
absl::StatusOr<Script> ParseScript(std::string_view text);

// Returns InvalidArgument if the script is timestamped output of `harness merge`. None of its
// messages could match, and waiting for each would take hours. Updates skip this check, because
// they replace those messages.
absl::Status CheckNotMergedRun(const Script& script);

// Parses a single line without the context of other lines. `started_nodes` names the nodes that
// really run.
absl::StatusOr<Step> ParseStep(std::string_view text, const std::set<std::string>& started_nodes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_SCRIPT_H_
