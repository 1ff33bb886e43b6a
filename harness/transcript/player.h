// Plays a transcript against a cluster and records the messages of the nodes.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAYER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAYER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/world.h"
#include "common/base/time.h"
#include "harness/transcript/match/comparer.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/recent_messages.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/requests.h"
#include "harness/transcript/script/script.h"
#include "harness/workload/trial.h"

namespace tidemark::transcript {

struct PlayOptions {
  std::vector<std::string> node_command;  // the node's program
  bool is_default_node = false;           // true if the user gave no --node
  std::string scratch_dir;                // for the nodes' data and stderr; must exist
  MatchMode match_mode = MatchMode::kJson;
  bool uses_real_clock = false;
  // How long to wait for an expected line, in virtual or real time.
  Duration line_timeout = Duration::Millis(60'000);
  // How long to wait for an election. The default covers three rounds of four seconds. Some designs
  // have no elections, so the wait may time out.
  Duration election_timeout = Duration::Millis(15'000);
  // How long the nodes may take to begin serving requests, at startup and after all faults have
  // ended.
  Duration startup_timeout = Duration::Millis(30'000);
  bool strict = false;  // fail even on a step that a correct design may make impossible
  // If true, checks that no election begins between the first `roles` directive and the first
  // fault. Such an election is reported as a step that was not carried out. Off by default, because
  // a user's transcript may cause an election on purpose.
  bool checks_first_roles = false;
  // Whether the nodes run in an empty folder. Applies only to transcripts with a `check` directive,
  // under the real clock. If unset, an empty folder is tried first, and then the current folder if
  // a node exits before answering init.
  std::optional<bool> uses_empty_folder;
  // Returning true cancels the replay. Polled only during waits that use Playback::StepWorld.
  std::function<bool()> is_cancelled = [] { return false; };
  // If true, the replay continues after a wrong or unexpected message, so that an update can record
  // all replies. After the last line, it waits for replies to the pending requests, except those
  // declared `unanswered`. It stops waiting on a timeout, or if a node messages a
  // simulated peer, because the harness cannot answer for that peer.
  bool continues_after_mismatch = false;
  // With `continues_after_mismatch` and the virtual clock, also continue after an expected line
  // times out, although the timeout delays all later events.
  bool skips_missing_lines = false;
  // With `continues_after_mismatch`, do not wait for an expected reply whose request was deleted
  // from the transcript.
  bool skips_orphan_replies = false;
  // With `continues_after_mismatch`, stop at a crash if the transcript expects no exit.
  bool stops_at_crash = false;
  bool records_trace = false;  // fill PlaybackResult::trace with all exchanged messages
  // If not null, receives the replay's messages and directives.
  Recording* recording = nullptr;
};

struct Mismatch {
  enum class Kind {
    kDiffers,     // `actual` arrived instead of the expected line
    kMissing,     // no complete line arrived; `actual` holds any partial line
    kUnexpected,  // `actual` arrived, but no transcript line expects it
    kStepFailed,  // the line cannot be carried out, or its claim is false; `actual` says why
    // The requests in `unanswered_requests` got no reply. `line_index` is the first such request,
    // and `actual` holds any partial output line.
    kUnanswered,
    kForbidden,  // `actual` matches a `never` directive
    kViolation,  // the checker has found a wrong reply; `actual` names the guarantee
  };
  Kind kind = Kind::kDiffers;
  size_t line_index = 0;  // index of the script line, or the number of lines at the end of the file
  std::string actual;
  std::string node;  // the node involved; may be empty
  Time time;         // when `actual` arrived, or else when the mismatch was found
  std::vector<TranscriptMessage> preceding_messages;  // up to five messages before the mismatch
  std::vector<SentRequest> unanswered_requests = {};
  Captures captures = {};  // the $captures' values at the mismatch
};

// A message (or a node's exit), written as a line of a transcript.
struct ActualLine {
  std::string text;
  size_t arrival_line = 0;  // index of the script line being played on arrival
  // Index of the expected line that answers the same request. That line may be in a later
  // OutputBlock.
  std::optional<size_t> expected_line = {};
};

// A run of consecutive expected lines (ignoring notes and blank lines), and the output actually
// received in their place.
struct OutputBlock {
  size_t trigger_line = 0;  // index of the input or directive that precedes the block
  std::vector<size_t> expected_lines;
  std::vector<ActualLine> actual_lines;
};

// A request that was still awaiting its reply when a fault was injected.
struct InterruptedRequest {
  SentRequest request;
  size_t fault_line = 0;  // index in the script
};

struct PlaybackResult {
  absl::Status run_status;           // an error if a node could not be run, or on cancellation
  std::optional<Mismatch> mismatch;  // the first mismatch, if any
  std::vector<OutputBlock> blocks;
  CapturesByLine captures_by_line;
  // Index of the line at which the replay stopped, or the number of lines if it reached the end.
  size_t stop_line = 0;
  std::vector<TranscriptMessage> trace = {};  // see PlayOptions::records_trace
  // True if some node has answered an `advance` message of the virtual clock.
  bool follows_virtual_clock = false;
  // `run_status` is an error because a node ended instead of answering init.
  bool exited_at_init = false;
  std::string run_error = {};  // the message of `run_status` without its line number
  // The history checker's result, if enabled.
  std::optional<workload::TrialResult> check_result = {};
  std::vector<Warning> skipped_steps = {};  // steps that could not be carried out, and why
  // Line number of the first request that a client sent while still awaiting a reply that may
  // affect it, or 0.
  int racing_request_line = 0;
  // Warnings about lines that turned out to check nothing. If the replay stopped early, omits the
  // warnings that later lines could have resolved.
  std::vector<Warning> warnings = {};
  Captures final_captures = {};  // the $captures' final values
  // Only with PlayOptions::continues_after_mismatch.
  std::vector<InterruptedRequest> interrupted_requests = {};
  // The requests that have a msg_id and are not judged by the history checker, with their replies,
  // in sending order.
  std::vector<RoundTrip> round_trips = {};
  bool step_timed_out = false;  // the mismatch is a step that could not be carried out in time
  bool fails_only_if_strict = false;    // without PlayOptions::strict, that step would be skipped
  std::string in_reply_to_advice = {};  // advice on a malformed in_reply_to
};

// Replays the script without printing anything. All nodes that it started have exited when it
// returns.
PlaybackResult Play(const Script& script, const PlayOptions& options);

// Like Play. But with the real clock, plays the script once more if a step was not carried out,
// because an election or a busy machine can make a correct node miss a step.
PlaybackResult PlayWithRetry(const Script& script, const PlayOptions& options);

// Creates the cluster for a script whose first `start` directive is `start`, without starting any
// node. Set `keeps_data` if the script restarts a node with its data, and `is_checked` if it has a
// `check` directive.
std::unique_ptr<cluster::World> MakeWorld(const PlayOptions& play_options,
                                          const StartDirective& start, bool keeps_data,
                                          bool is_checked = false);

// Returns the path of the node's stderr, for the report.
std::string StderrPath(const PlayOptions& options, const std::string& node);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAYER_H_
