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
bool Acts(const Step& step) {
  return std::visit(
      []<typename One>(const One&) {
        return !(std::is_same_v<One, Silent> || std::is_same_v<One, cluster::Fault> ||
                 std::is_same_v<One, AnyOrder> || std::is_same_v<One, Redact> ||
                 std::is_same_v<One, CheckReplies> || std::is_same_v<One, Unanswered> ||
                 std::is_same_v<One, Never> || std::is_same_v<One, RetryMs> ||
                 std::is_same_v<One, InTurn> || std::is_same_v<One, Show> ||
                 std::is_same_v<One, IfServed>);
      },
      step);
}

// Plays a transcript line by line. This class carries out the directives that control the nodes and
// the network. It passes the other lines to GoldenSteps and CheckedSteps.
class Player {
 public:
  Player(const Script& script, const PlayOptions& options)
      : script_(script), play_(script, options) {}

  PlaybackResult Play() {
    for (size_t i = 0; i < script_.lines.size() && !play_.stopped(); ++i) {
      if (checked_.Skips(script_.lines[i])) continue;
      play_.set_line(i);
      Progress::ReportPart(Concat("line ", i + 1, " of ", script_.lines.size()));
      std::visit([this](const auto& step) { Do(step); }, script_.lines[i].step);
      play_.Listen();
      checked_.Judge();
      if (play_.has_world() && Acts(script_.lines[i].step)) play_.faults().NoteAction();
    }
    PlaybackResult& played = play_.played();
    played.stopped_at = play_.stopped() ? play_.line() : script_.lines.size();
    if (!play_.stopped()) End();
    checked_.Finish();
    if (played.run.ok() && play_.has_world()) Warn();
    played.spelling_advice = play_.conversation().spelling_advice();
    played.round_trips = play_.conversation().TakeRoundTrips();
    played.last_captures = play_.comparer().captures();
    played.captures = play_.comparer().TakeKnown();
    if (play_.options().trace) played.trace = play_.conversation().exchanges().TakeAll();
    played.follows_clock = play_.has_world() && play_.world().follows_clock();
    return std::move(played);
  }

  bool ended_at_init() const { return ended_at_init_; }

 private:
  void Do(const Silent&) {}
  void Do(const AnyOrder&) {}      // ParseScript has joined the lines of the group
  void Do(const Redact&) {}        // ParseScript has applied the redaction
  void Do(const CheckReplies&) {}  // applies to the whole file
  void Do(const Unanswered&) {}    // checked at the end
  void Do(const Never&) { play_.Forbid(); }

  void Do(const Input& step) { golden_.Do(step); }
  void Do(const Expected& step) { golden_.Do(step); }
  void Do(const RetryMs& step) { golden_.Do(step); }
  void Do(const InTurn& step) { golden_.Do(step); }

  void Do(const Burst& step) { DoChecked(step); }
  void Do(const DropAfterWrites& step) { DoChecked(step); }
  void Do(const Await& step) { DoChecked(step); }
  void Do(const AwaitLeader& step) { DoChecked(step); }
  void Do(const AwaitStepDown& step) { DoChecked(step); }
  void Do(const SplitVote& step) { DoChecked(step); }
  void Do(const Elect& step) { DoChecked(step); }
  void Do(const IfServed& step) { DoChecked(step); }
  void Do(const Roles& step) { DoChecked(step); }
  void Do(const ReadBack& step) { DoChecked(step); }

  template <typename Directive>
  void DoChecked(const Directive& step) {
    if (BeginDirective()) checked_.Do(step);
  }

  void Do(const CheckedRequest& request) {
    play_.Anchor();
    golden_.set_after_request(true);
    checked_.Do(request);
  }

  void Do(const Start& start) {
    play_.Anchor();
    RecordDirective(play_.has_world() ? play_.world().Now() : Time());
    if (play_.has_world()) {
      LetJoin(start.start);
    } else {
      play_.Begin(start);
      names_ = start.nodes;
    }
    cluster::World& world = play_.world();
    if (script_.check) world.AddAllServices();
    for (const std::string& name : start.services) world.AddService(name);
    for (const std::string& name : start.start) {
      if (!play_.Check(world.Start(name, start.args))) return;
    }
    init_ = start.init;
    if (init_) play_.Check(world.Init(start.start));
    const auto has_ended = [&](const std::string& name) { return !world.Running(name); };
    ended_at_init_ = play_.stopped() && std::ranges::any_of(start.start, has_ended);
    play_.played().ended_at_init = ended_at_init_;
  }

  // Tells the test cluster about nodes that were not in the first `start`. They become Raft members
  // only through a later request.
  void LetJoin(const std::vector<std::string>& nodes) {
    for (const std::string& name : nodes) {
      if (std::ranges::count(names_, name) == 0) play_.world().AddName(name);
    }
  }

  void Do(const AdvanceMs& advance) {
    if (!BeginDirective()) return;
    if (script_.check) return checked_.Pass(Duration::Millis(advance.ms));
    play_.Check(play_.world().Pass(Duration::Millis(advance.ms)));
  }

  void Do(const Show& show) {
    if (BeginRecordedDirective()) play_.world().set_show_peers(show.raft);
  }

  void Do(cluster::Fault fault) {
    if (!BeginRecordedDirective()) return;
    checked_.BeforeFault();
    for (std::string* name : cluster::NamesIn(&fault)) *name = play_.ValueOf(*name);
    const std::string node = cluster::NodeOf(fault) != nullptr ? *cluster::NodeOf(fault) : "";
    if (play_.options().tolerant) NoteOvertaken(fault);
    const absl::Status status = play_.faults().Inject(fault, &play_.current());
    if (absl::IsFailedPrecondition(status)) return play_.Cannot(MessageOf(status), node);
    if (!play_.Check(status)) return;
    const bool restarts = std::holds_alternative<cluster::Restart>(fault);
    if (restarts || std::holds_alternative<cluster::Kill>(fault)) play_.conversation().Lose(node);
    if (restarts && init_ && !play_.Check(play_.world().Init(node)))
      play_.played().ended_at_init = !play_.world().Running(node);
  }

  // Records the open requests that this fault interrupts. Skips requests that are at least a second
  // old, since the author may intend the fault to hit them.
  void NoteOvertaken(const cluster::Fault& fault) {
    if (!cluster::KindOf(fault) || std::holds_alternative<cluster::Delay>(fault)) return;
    const OpenRequests& requests = play_.conversation().requests();
    for (auto open = requests.all().lower_bound(requests_before_fault_);
         open != requests.all().end(); ++open) {
      const Request& request = open->second;
      if (!request.lost && play_.world().Now() - request.sent < Duration::Millis(1000))
        play_.played().overtaken.push_back({request, play_.line()});
    }
    requests_before_fault_ = requests.count();
  }

  void Do(const CloseStdin& close) {
    if (!BeginRecordedDirective()) return;
    const std::string node = play_.ValueOf(close.node);
    if (!play_.world().Running(node)) return play_.Cannot(Concat(node, " is not running"), node);
    play_.Check(play_.world().CloseStdin(node));
  }

  void End() {
    play_.set_line(script_.lines.size());
    if (!play_.has_world()) return;
    checked_.AwaitReplies();
    if (play_.options().tolerant) AwaitLateAnswers(&play_, &golden_);
    if (!play_.stopped()) golden_.End();
    if (!play_.stopped()) checked_.ReadBackIfNoReadWasServed();
  }

  // Collects warnings about lines that had no effect. Faults and `never` directives get none if
  // lines were skipped, because the skipping may be the cause.
  void Warn() {
    PlaybackResult& played = play_.played();
    if (played.mismatch && played.mismatch->kind != Mismatch::Kind::kUnanswered) {
      if (!checked_.skips()) played.warnings = play_.faults().Finish(/*is_cut_short=*/true);
      return;
    }
    checked_.Warn();
    if (checked_.skips()) return;
    for (const auto& [number, request] : play_.conversation().requests().all()) {
      const auto message = cluster::ParseEnvelope(script_.lines[request.line].text);
      play_.prohibitions().NoteSilence(request.name, message ? message->type() : "");
    }
    std::ranges::copy(play_.unnumbered().Warnings(script_), std::back_inserter(played.warnings));
    std::ranges::copy(play_.prohibitions().Warnings(), std::back_inserter(played.warnings));
    std::ranges::copy(play_.faults().Finish(/*is_cut_short=*/false),
                      std::back_inserter(played.warnings));
  }

  // Prepares for a directive, and returns whether to carry it out. Unlike BeginRecordedDirective,
  // does not add the directive to the recording. That suits directives that wait, because the
  // recording's timestamps already show the wait.
  bool BeginDirective() {
    play_.Anchor();
    golden_.set_after_request(false);
    if (!play_.NeedWorld()) return false;
    checked_.AwaitReplies();
    checked_.Judge();
    if (play_.stopped()) return false;
    play_.conversation().TraceDirective(play_.world().Now(), play_.current().text);
    return true;
  }

  bool BeginRecordedDirective() {
    if (!BeginDirective()) return false;
    RecordDirective(play_.world().Now());
    return true;
  }

  void RecordDirective(Time now) {
    const std::string& text = play_.current().text;
    play_.conversation().RecordDirective(now,
                                         FillIn(text, play_.comparer().captures()).value_or(text));
  }

  const Script& script_;
  Playback play_;
  GoldenSteps golden_{&play_};
  CheckedSteps checked_{&play_};
  std::vector<std::string> names_;  // the cluster's initial nodes
  bool init_ = false;               // whether started and restarted nodes are sent init
  bool ended_at_init_ = false;
  size_t requests_before_fault_ = 0;  // requests sent before NoteOvertaken last recorded a fault
};

}  // namespace

PlaybackResult Play(const Script& script, const PlayOptions& options) {
  {
    Player player(script, options);
    PlaybackResult played = player.Play();
    if (!script.check || !options.real_clock || options.own_folder.has_value() ||
        !player.ended_at_init())
      return played;
  }
  // Retry in the current folder, because the node may need files from there.
  PlayOptions here = options;
  here.own_folder = false;
  return Player(script, here).Play();
}

PlaybackResult PlayWithRetry(const Script& script, const PlayOptions& options) {
  PlaybackResult played = Play(script, options);
  const auto has = [&](WarningKind kind) {
    return std::ranges::count(played.warnings, kind, &Warning::kind) > 0;
  };
  const bool is_wrong = has(WarningKind::kSecondReply) ||
                        (played.mismatch && played.mismatch->kind != Mismatch::Kind::kCannot);
  const bool has_missed_step =
      played.mismatch ? played.step_timed_out : has(WarningKind::kSkippedStep);
  return options.real_clock && has_missed_step && !is_wrong ? Play(script, options)
                                                            : std::move(played);
}

}  // namespace tidemark::transcript
