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
#include "harness/transcript/exchanges.h"
#include "harness/transcript/match/comparer.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/requests.h"
#include "harness/transcript/script/script.h"
#include "harness/workload/trial.h"

namespace tidemark::transcript {

struct PlayOptions {
  std::vector<std::string> command;  // the node's program
  bool node_is_default = false;      // the user has named none
  std::string dir;                   // for the nodes' data and stderr; must exist
  MatchMode match = MatchMode::kJson;
  bool real_clock = false;
  // How long to wait for an expected line, in virtual or real time.
  Duration wait = Duration::Millis(60'000);
  // How long to wait for an election, which a design need not have. That covers three rounds of
  // four seconds.
  Duration election_wait = Duration::Millis(15'000);
  // How long to wait for nodes that must serve: at the start, and after all faults have ended.
  Duration start_wait = Duration::Millis(30'000);
  bool strict = false;  // a step that cannot be carried out is a mismatch
  // If true, the roles that the first `roles` directive assigns must hold until the first fault. An
  // election in between is reported as a step that was not carried out. Off by default, because a
  // user's transcript may cause such an election on purpose.
  bool checks_first_roles = false;
  // Whether the nodes of a checked transcript in real time run in an empty folder. By default they
  // do, unless one ends there before it has answered init.
  std::optional<bool> own_folder;
  // Is asked while the harness waits for the nodes. If it returns true, the run ends as Cancelled.
  std::function<bool()> cancelled = [] { return false; };
  // For updates, which must learn what all the lines should be: continue after a mismatch, and
  // after the last line let time run on. That ends when each request is answered that the script
  // does not call unanswered, when nothing more can happen, or when a node sends a message to a
  // peer that the transcript plays, since only the transcript's author knows how that peer would
  // answer.
  bool tolerant = false;
  // With `tolerant` in virtual time: also continue after a line that has waited in vain, although
  // everything then happens later than it will without that line.
  bool skips_missing_lines = false;
  // With `tolerant`: a line whose request has been deleted (Pairing::orphans) lets no time pass.
  bool skips_orphans = false;
  bool trace = false;  // return the whole conversation
  // If it is not null, everything that happens is recorded there.
  Recording* recording = nullptr;
};

struct Mismatch {
  enum class Kind {
    kDiffers,     // `actual` came instead of the line
    kNothing,     // nothing came, or only `actual`, without a newline
    kUnexpected,  // `actual` came before the line (or before the end), and no line expects it
    kCannot,      // the line cannot be carried out, or its claim is false; `actual` says why
    // The requests in `unanswered` have no answer, or only `actual`, without a newline. The first
    // of them is at the line.
    kUnanswered,
    kForbidden,  // `actual` came, and the line says that it never does
    kViolation,  // the checker has found a wrong reply; `actual` names the guarantee
  };
  Kind kind = Kind::kDiffers;
  size_t line = 0;  // index in the script; at the end of the file: the number of lines
  std::string actual;
  std::string node;              // the node that it concerns; may be empty
  Time at;                       // when `actual` came, or else when the mismatch was found
  std::vector<Exchange> before;  // the last five
  std::vector<Request> unanswered = {};
  Captures captures = {};  // those with which the line was compared
};

// A message (or a node's exit), written as a line of a transcript.
struct Actual {
  std::string text;
  size_t arrived = 0;  // index of the script's line at which it arrived
  std::optional<size_t> expected =
      {};  // the line for the same request, which may be in a later block
};

// Consecutive expected lines, and the actual ones in their place. At the end, both should be equal.
// Notes and blank lines may stand between the lines.
struct Block {
  size_t anchor = 0;  // the last line before the block that does something
  std::vector<size_t> expected;
  std::vector<Actual> actual;
};

// A request that was still under way when a fault began.
struct Overtaken {
  Request request;
  size_t fault_line = 0;  // index in the script
};

struct Played {
  absl::Status run;                  // an error if a node could not be run
  std::optional<Mismatch> mismatch;  // the first one
  std::vector<Block> blocks;
  KnownCaptures captures;
  size_t stopped_at = 0;             // the line at which it ended; the number of lines at the end
  std::vector<Exchange> trace = {};  // see PlayOptions::trace
  bool follows_clock = false;        // in virtual time: some node has answered an `advance`
  bool ended_at_init = false;  // `run` is an error because a node ended instead of answering init
  std::string run_error = {};  // the message of `run` without its line number
  std::optional<workload::Result> checked = {};  // of a script with a check
  std::vector<Warning> not_carried_out = {};     // each such step, and why
  int raced_line =
      0;  // the first request that was sent before its client's previous one was answered
  // The lines that turned out to check nothing. If the replay ended early, only those that no later
  // line could have made useful.
  std::vector<Warning> warnings = {};
  Captures last_captures = {};              // their values at the end
  std::vector<Overtaken> overtaken = {};    // only with PlayOptions::tolerant
  std::vector<RoundTrip> round_trips = {};  // of the requests that are not checked, in their order
  std::string spelling_advice = {};         // see Conversation
};

// Plays the script. Reads and prints nothing. The nodes that it has started have ended when it
// returns.
Played Play(const Script& script, const PlayOptions& options);

// Returns the world in which a script with this first `start` is played; no node runs yet.
// `keeps_data`: the script restarts a node with its data. `checked`: it has a check.
std::unique_ptr<cluster::World> MakeWorld(const PlayOptions& play, const Start& start,
                                          bool keeps_data, bool checked = false);

// Returns the path of the node's stderr, for the report.
std::string StderrFile(const PlayOptions& options, const std::string& node);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAYER_H_
