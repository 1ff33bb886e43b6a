#include "harness/transcript/player.h"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/progress.h"
#include "harness/transcript/play/checked_steps.h"
#include "harness/transcript/play/golden_steps.h"
#include "harness/transcript/play/late_replies.h"
#include "harness/transcript/play/playback.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::transcript {
namespace {

// Returns whether the step may send something to a node, or let time pass. Returns false for all
// faults.
bool SendsOrAdvancesTime(const Step& step) {
  return std::visit(
      []<typename StepType>(const StepType&) {
        return !(
            std::is_same_v<StepType, NoOp> || std::is_same_v<StepType, cluster::Fault> ||
            std::is_same_v<StepType, AnyOrderDirective> ||
            std::is_same_v<StepType, RedactDirective> || std::is_same_v<StepType, CheckDirective> ||
            std::is_same_v<StepType, UnansweredDirective> ||
            std::is_same_v<StepType, NeverDirective> || std::is_same_v<StepType, RetryDirective> ||
            std::is_same_v<StepType, InTurnDirective> || std::is_same_v<StepType, ShowDirective> ||
            std::is_same_v<StepType, IfServedDirective>);
      },
      step);
}

// Plays a transcript line by line. This class carries out the directives that control the nodes and
// the network. It passes the other lines to GoldenSteps and CheckedSteps.
class Player {
 public:
  Player(const Script& script, const PlayOptions& options)
      : script_(script), playback_(script, options) {}

  PlaybackResult Play() {
    for (size_t i = 0; i < script_.lines.size() && !playback_.is_stopped(); ++i) {
      if (checked_steps_.ShouldSkip(script_.lines[i])) continue;
      playback_.set_line_index(i);
      Progress::ReportPart(Concat("line ", i + 1, " of ", script_.lines.size()));
      std::visit([this](const auto& step) { PlayStep(step); }, script_.lines[i].step);
      playback_.CollectOutput();
      checked_steps_.StopIfViolated();
      if (playback_.has_world() && SendsOrAdvancesTime(script_.lines[i].step)) {
        playback_.fault_effects().CountAction();
      }
    }
    PlaybackResult& playback_result = playback_.result();
    playback_result.stop_line =
        playback_.is_stopped() ? playback_.line_index() : script_.lines.size();
    if (!playback_.is_stopped()) FinishScript();
    checked_steps_.Finish();
    if (playback_result.run_status.ok() && playback_.has_world()) CollectWarnings();
    playback_result.in_reply_to_advice = playback_.message_log().in_reply_to_advice();
    playback_result.round_trips = playback_.message_log().TakeRoundTrips();
    playback_result.final_captures = playback_.comparer().captures();
    playback_result.captures_by_line = playback_.comparer().TakeCapturesByLine();
    if (playback_.options().records_trace) {
      playback_result.trace = playback_.message_log().recent_messages().TakeAll();
    }
    playback_result.follows_virtual_clock =
        playback_.has_world() && playback_.world().follows_clock();
    return std::move(playback_result);
  }

  bool exited_at_init() const { return exited_at_init_; }

 private:
  void PlayStep(const NoOp&) {}
  void PlayStep(const AnyOrderDirective&) {}    // ParseScript has joined the lines of the group
  void PlayStep(const RedactDirective&) {}      // ParseScript has applied the redaction
  void PlayStep(const CheckDirective&) {}       // applies to the whole file
  void PlayStep(const UnansweredDirective&) {}  // checked at the end
  void PlayStep(const NeverDirective&) { playback_.ActivateProhibition(); }

  void PlayStep(const NodeInput& step) { golden_steps_.PlayStep(step); }
  void PlayStep(const ExpectedLine& step) { golden_steps_.PlayStep(step); }
  void PlayStep(const RetryDirective& step) { golden_steps_.PlayStep(step); }
  void PlayStep(const InTurnDirective& step) { golden_steps_.PlayStep(step); }

  void PlayStep(const BurstDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const DropAfterWritesDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const AwaitDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const AwaitLeaderDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const AwaitStepDownDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const SplitVoteDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const ElectDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const IfServedDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const RolesDirective& step) { PlayCheckedStep(step); }
  void PlayStep(const ReadBackDirective& step) { PlayCheckedStep(step); }

  template <typename Directive>
  void PlayCheckedStep(const Directive& step) {
    if (BeginDirective()) checked_steps_.PlayStep(step);
  }

  void PlayStep(const CheckedRequest& request) {
    playback_.BeginBlock();
    golden_steps_.set_after_request(true);
    checked_steps_.PlayStep(request);
  }

  void PlayStep(const StartDirective& start) {
    playback_.BeginBlock();
    RecordDirective(playback_.has_world() ? playback_.world().Now() : Time());
    if (playback_.has_world()) {
      AddJoiningNodes(start.started_nodes);
    } else {
      playback_.CreateWorld(start);
      initial_nodes_ = start.cluster_nodes;
    }
    cluster::World& world = playback_.world();
    if (script_.checked_workload) world.AddAllServices();
    for (const std::string& name : start.services) world.AddService(name);
    for (const std::string& name : start.started_nodes) {
      if (!playback_.StopOnError(world.Start(name, start.args))) return;
    }
    sends_init_ = start.sends_init;
    if (sends_init_) playback_.StopOnError(world.Init(start.started_nodes));
    const auto has_ended = [&](const std::string& name) { return !world.IsRunning(name); };
    exited_at_init_ = playback_.is_stopped() && std::ranges::any_of(start.started_nodes, has_ended);
    playback_.result().exited_at_init = exited_at_init_;
  }

  // Tells the test cluster about nodes that were not in the first `start`. They become Raft members
  // only through a later request.
  void AddJoiningNodes(const std::vector<std::string>& nodes) {
    for (const std::string& name : nodes) {
      if (std::ranges::count(initial_nodes_, name) == 0) playback_.world().AddJoiningNode(name);
    }
  }

  void PlayStep(const AdvanceDirective& advance) {
    if (!BeginDirective()) return;
    if (script_.checked_workload) return checked_steps_.AdvanceTime(Duration::Millis(advance.ms));
    playback_.StopOnError(playback_.world().AdvanceTime(Duration::Millis(advance.ms)));
  }

  void PlayStep(const ShowDirective& show) {
    if (BeginRecordedDirective()) playback_.world().set_shows_peer_messages(show.shows_peers);
  }

  void PlayStep(cluster::Fault fault) {
    if (!BeginRecordedDirective()) return;
    checked_steps_.BeforeFault();
    for (std::string* name : cluster::NodeNamesIn(&fault)) *name = playback_.ResolveNode(*name);
    const std::string node = cluster::NodeOf(fault) != nullptr ? *cluster::NodeOf(fault) : "";
    if (playback_.options().continues_after_mismatch) RecordInterruptedRequests(fault);
    const absl::Status status = playback_.fault_effects().Inject(fault, &playback_.current_line());
    if (absl::IsFailedPrecondition(status)) return playback_.FailStep(MessageOf(status), node);
    if (!playback_.StopOnError(status)) return;
    const bool is_restart = std::holds_alternative<cluster::Restart>(fault);
    if (is_restart || std::holds_alternative<cluster::Kill>(fault)) {
      playback_.message_log().MarkRequestsLost(node);
    }
    if (is_restart && sends_init_ && !playback_.StopOnError(playback_.world().Init(node))) {
      playback_.result().exited_at_init = !playback_.world().IsRunning(node);
    }
  }

  // Records the pending requests that this fault interrupts. Skips requests that are at least a
  // second old, since the author may intend the fault to hit them.
  void RecordInterruptedRequests(const cluster::Fault& fault) {
    if (!cluster::KindOf(fault) || std::holds_alternative<cluster::Delay>(fault)) return;
    const PendingRequests& requests = playback_.message_log().requests();
    for (auto pending = requests.by_number().lower_bound(requests_before_fault_);
         pending != requests.by_number().end(); ++pending) {
      const SentRequest& request = pending->second;
      if (!request.is_lost && playback_.world().Now() - request.sent_at < Duration::Millis(1000)) {
        playback_.result().interrupted_requests.push_back({request, playback_.line_index()});
      }
    }
    requests_before_fault_ = requests.total_count();
  }

  void PlayStep(const CloseStdinDirective& close) {
    if (!BeginRecordedDirective()) return;
    const std::string node = playback_.ResolveNode(close.node);
    if (!playback_.world().IsRunning(node)) {
      return playback_.FailStep(Concat(node, " is not running"), node);
    }
    playback_.StopOnError(playback_.world().CloseStdin(node));
  }

  void FinishScript() {
    playback_.set_line_index(script_.lines.size());
    if (!playback_.has_world()) return;
    checked_steps_.AwaitReplies();
    if (playback_.options().continues_after_mismatch) AwaitLateReplies(&playback_, &golden_steps_);
    if (!playback_.is_stopped()) golden_steps_.FinishScript();
    if (!playback_.is_stopped()) checked_steps_.ReadBackIfNoReadWasServed();
  }

  // Collects warnings about lines that had no effect. Faults and `never` directives get none if
  // lines were skipped, because the skipping may be the cause.
  void CollectWarnings() {
    PlaybackResult& playback_result = playback_.result();
    if (playback_result.mismatch && playback_result.mismatch->kind != Mismatch::Kind::kUnanswered) {
      if (!checked_steps_.is_skipping()) {
        playback_result.warnings = playback_.fault_effects().CollectWarnings(/*is_cut_short=*/true);
      }
      return;
    }
    checked_steps_.AddWarnings();
    if (checked_steps_.is_skipping()) return;
    for (const auto& [number, request] : playback_.message_log().requests().by_number()) {
      const auto message = cluster::ParseEnvelope(script_.lines[request.line_index].text);
      playback_.prohibitions().OnRequestUnanswered(request.id, message ? message->type() : "");
    }
    std::ranges::copy(playback_.unnumbered_requests().Warnings(script_),
                      std::back_inserter(playback_result.warnings));
    std::ranges::copy(playback_.prohibitions().Warnings(),
                      std::back_inserter(playback_result.warnings));
    std::ranges::copy(playback_.fault_effects().CollectWarnings(/*is_cut_short=*/false),
                      std::back_inserter(playback_result.warnings));
  }

  // Prepares for a directive, and returns whether to carry it out. Unlike BeginRecordedDirective,
  // does not add the directive to the recording. That suits directives that wait, because the
  // recording's timestamps already show the wait.
  bool BeginDirective() {
    playback_.BeginBlock();
    golden_steps_.set_after_request(false);
    if (!playback_.RequireWorld()) return false;
    checked_steps_.AwaitReplies();
    checked_steps_.StopIfViolated();
    if (playback_.is_stopped()) return false;
    playback_.message_log().TraceDirective(playback_.world().Now(), playback_.current_line().text);
    return true;
  }

  bool BeginRecordedDirective() {
    if (!BeginDirective()) return false;
    RecordDirective(playback_.world().Now());
    return true;
  }

  void RecordDirective(Time now) {
    const std::string& text = playback_.current_line().text;
    playback_.message_log().RecordDirective(
        now, FillInCaptures(text, playback_.comparer().captures()).value_or(text));
  }

  const Script& script_;
  Playback playback_;
  GoldenSteps golden_steps_{&playback_};
  CheckedSteps checked_steps_{&playback_};
  std::vector<std::string> initial_nodes_;
  bool sends_init_ = false;  // whether started and restarted nodes are sent init
  bool exited_at_init_ = false;
  // Requests sent before RecordInterruptedRequests last recorded a fault.
  size_t requests_before_fault_ = 0;
};

}  // namespace

PlaybackResult Play(const Script& script, const PlayOptions& options) {
  {
    Player player(script, options);
    PlaybackResult playback_result = player.Play();
    if (!script.checked_workload || !options.uses_real_clock ||
        options.uses_empty_folder.has_value() || !player.exited_at_init()) {
      return playback_result;
    }
  }
  // Retry in the current folder, because the node may need files from there.
  PlayOptions current_folder_options = options;
  current_folder_options.uses_empty_folder = false;
  return Player(script, current_folder_options).Play();
}

PlaybackResult PlayWithRetry(const Script& script, const PlayOptions& options) {
  PlaybackResult playback_result = Play(script, options);
  const auto has_warning = [&](WarningKind kind) {
    return std::ranges::count(playback_result.warnings, kind, &Warning::kind) > 0;
  };
  const bool has_wrong_reply =
      has_warning(WarningKind::kConflictingReply) ||
      (playback_result.mismatch && playback_result.mismatch->kind != Mismatch::Kind::kStepFailed);
  const bool has_missed_step = playback_result.mismatch ? playback_result.step_timed_out
                                                        : has_warning(WarningKind::kSkippedStep);
  return options.uses_real_clock && has_missed_step && !has_wrong_reply
             ? Play(script, options)
             : std::move(playback_result);
}

}  // namespace tidemark::transcript
