#include "harness/transcript/play/checked_steps.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "harness/transcript/script/warnings.h"

namespace tidemark::transcript {
namespace {

bool IsServedRead(const workload::Call& call) {
  return call.served && call.function != check::Function::kWrite;
}

// Returns whether `calls` have a read that must see an earlier write. Only the reads that were
// `served` count, or only the others.
bool HasReadOfWrite(const std::deque<workload::Call>& calls, workload::Workload checked,
                    bool served) {
  std::set<std::string> written;
  for (const workload::Call& call : calls) {
    const bool follows_write = checked != workload::Workload::kRyw || call.index_from ||
                               call.request.Find("session") != nullptr;
    if (call.served == served && call.function != check::Function::kWrite && follows_write &&
        written.contains(call.key().Canonical()))
      return true;
    if (!call.IsRead()) written.insert(call.key().Canonical());
  }
  return false;
}

// If the history checker could not have detected a stale read in `result`, returns why, and how to
// fix that. Otherwise returns "".
std::string WhyNothingWasJudged(const workload::Result& result, bool has_expected_lines) {
  const bool served = std::ranges::any_of(result.calls, IsServedRead);
  if ((served && has_expected_lines) ||
      HasReadOfWrite(result.calls, result.workload, /*served=*/true))
    return "";
  if (!served) {
    return "no read was served, so the checker had no read to judge. Add a read at a node that can "
           "serve it";
  }
  return "no read that was served could be stale. Let a client read a key after its own write of "
         "that key has been acknowledged";
}

bool HasReadBack(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    return std::holds_alternative<ReadBack>(line.step);
  });
}

}  // namespace

void CheckedSteps::Do(const CheckedRequest& request) {
  Require(checker().Ask(request, play_.ValueOf(request.node)));
}

void CheckedSteps::Do(const Burst& burst) {
  checker().Burst(burst.count, play_.ValueOf(burst.node));
}

void CheckedSteps::Do(const DropAfterWrites& step) {
  BeforeFault();
  const cluster::Link link = {play_.ValueOf(step.drop.from), play_.ValueOf(step.drop.to)};
  if (!step.once_elected) return checker().elections().DropAfterWrites(link, step.writes);
  Require(checker().elections().DropOnceElected(link, step.writes));
}

void CheckedSteps::Do(const Await& await) {
  const cluster::Link link = {play_.ValueOf(await.from), play_.ValueOf(await.to)};
  Require(checker().elections().AwaitMessage(link, await.only_new));
}

void CheckedSteps::Do(const AwaitLeader& await) {
  Require(checker().elections().AwaitLeader(play_.ValueOf(await.node)));
}

// The harness detects a step-down by the node falling silent. But a node that has stepped down may
// keep sending vote requests. So the later steps are played even if no step-down is detected.
void CheckedSteps::Do(const AwaitStepDown& await) {
  CarriedOut(checker().elections().AwaitStepDown(play_.ValueOf(await.node)));
}

void CheckedSteps::Do(const SplitVote& split) {
  BeforeFault();
  Require(checker().elections().SplitVote(play_.ValueOf(split.one), play_.ValueOf(split.other)));
}

void CheckedSteps::Do(const Elect& elect) {
  BeforeFault();
  Require(checker().elections().Elect(play_.ValueOf(elect.node)));
}

void CheckedSteps::Do(const IfServed& condition) {
  if (checker().LastWasServed(condition.client)) return;
  skips_ = true;
  if (condition.otherwise.empty()) return WarnOfSkippedChecks(condition);
  Require(absl::DeadlineExceededError(condition.otherwise));
}

void CheckedSteps::WarnOfSkippedChecks(const IfServed& condition) {
  const std::vector<ScriptLine>& lines = play_.script().lines;
  for (size_t i = play_.line(); i < lines.size(); ++i) {
    const Step& step = lines[i].step;
    const auto* const asked = std::get_if<CheckedRequest>(&step);
    const bool reads = asked != nullptr && asked->request.function != check::Function::kWrite;
    if (!reads && !std::holds_alternative<Expected>(step)) continue;
    return play_.played().warnings.push_back(
        {WarningKind::kSkippedStep, play_.current().number,
         Concat(
             "the last request of ", condition.client, " was not served, so line $0 ",
             R"(was skipped. Give that request a longer "wait_ms". If the skip is expected, add )",
             R"("else": "REASON" here, and replay with --strict=false)"),
         lines[i].number});
  }
}

void CheckedSteps::Do(const Roles& roles) {
  const absl::StatusOr<std::vector<std::string>> nodes =
      checker().elections().FindRoles(play_.ValuesOf(roles.among));
  if (!nodes.ok()) return Require(nodes.status());
  for (size_t i = 0; i < roles.captures.size(); ++i)
    play_.comparer().Bind(play_.line(), roles.captures[i], (*nodes)[i]);
}

void CheckedSteps::Do(const ReadBack& read_back) {
  if (read_back.nodes.empty()) EndFaults();
  Require(checker().ReadBack(play_.ValuesOf(read_back.nodes)));
}

// Ends partitions, drops, holds and pauses.
void CheckedSteps::EndFaults() {
  play_.Inject(cluster::Heal{});
  play_.Inject(cluster::Release{});
  for (const std::string& node : play_.script().run) {
    if (play_.world().Paused(node)) play_.Inject(cluster::Resume{node});
  }
}

bool CheckedSteps::Skips(const ScriptLine& line) const {
  const auto* const read_back = std::get_if<ReadBack>(&line.step);
  return skips_ && (read_back == nullptr || !read_back->nodes.empty());
}

// The `roles` step names the leader and the followers. Before the first fault, this function checks
// that no election has begun since that step. An election is reported, but the later steps are
// still played, because a fault may reveal a bug even if the node's role has changed.
void CheckedSteps::BeforeFault() {
  if (std::exchange(had_fault_, true) || !play_.options().checks_first_roles || !checker_) return;
  CarriedOut(checker_->elections().CheckFirstRoles());
}

void CheckedSteps::AwaitReplies() {
  if (checker_) checker_->AwaitReplies();
}

void CheckedSteps::ReadBackIfNoReadWasServed() {
  const Script& script = play_.script();
  if (!script.check || skips_ || !HasCheckedRead(script) || HasReadBack(script)) return;
  const std::deque<workload::Call>& calls = checker().trial().clients().calls();
  // A read that was served proves nothing if it came before the write, for example.
  const bool refused_all_that_count = !script.expects &&
                                      HasReadOfWrite(calls, *script.check, /*served=*/false) &&
                                      !HasReadOfWrite(calls, *script.check, /*served=*/true);
  if (std::ranges::any_of(calls, IsServedRead) && !refused_all_that_count) return;
  if (!checker().CheckServed().ok()) return;  // nothing at all was served, which Finish reports
  NoteSilence(calls);
  play_.EndProhibitions();
  play_.set_line(script.lines.size() - 1);
  EndFaults();
  const absl::Status status = checker().ReadBack({});
  Require(
      absl::Status(status.code(),
                   Concat("no read of a write was served, and the writes could not be read back: ",
                          MessageOf(status))));
}

// A request without a reply satisfies a `never` that forbids this reply.
void CheckedSteps::NoteSilence(const std::deque<workload::Call>& calls) {
  for (const workload::Call& call : calls) {
    if (call.reply) continue;
    play_.prohibitions().NoteSilence(
        {call.client, call.node, call.request.Find("msg_id")->AsInt64().value_or(0)},
        call.request.Find("type")->string_value());
  }
}

void CheckedSteps::Judge() {
  if (!checker_) return;
  checker_->trial().Judge();
  if (checker_->trial().violated()) play_.Stop();
}

// Runs the history checker on the whole history, and records the result. A consistency violation is
// reported instead of any earlier mismatch. If only the mismatch were reported, updating the
// transcript could save a node's wrong reply as the expected reply.
void CheckedSteps::Finish() {
  if (!play_.script().check || !play_.has_world()) return;
  const Time now = play_.world().Now();
  play_.world().network().LoseHeld(now);
  const workload::Result& result = play_.played().checked.emplace(checker().trial().Finish());
  if (!result.violations.empty()) {
    play_.played().mismatch = {
        Mismatch::Kind::kViolation, play_.line(), result.violations[0].check, "", now, {}};
  } else if (!play_.stopped()) {
    play_.set_line(play_.script().lines.size() - 1);
    Require(result.unjudged.empty() ? checker().CheckServed()
                                    : absl::UnavailableError(result.unjudged));
    Require(checker().elections().CheckSplitVote());
  }
}

void CheckedSteps::Warn() {
  PlaybackResult& played = play_.played();
  if (!played.checked) return;
  NoteSilence(played.checked->calls);
  const Script& script = play_.script();
  const auto is_check = [](const ScriptLine& line) {
    return std::holds_alternative<CheckReplies>(line.step);
  };
  // True if the script has a `read_back`, and some step could not be carried out. Then do not warn
  // about the reads: a design without elections may serve nothing after a fault.
  const bool excused = !played.not_carried_out.empty() && HasReadBack(script);
  if (excused || !HasCheckedRead(script)) return;
  std::string why = WhyNothingWasJudged(*played.checked, script.expects);
  if (why.empty()) return;
  // A further read would be skipped as well.
  if (skips_ && !HasReadBack(script)) {
    why = R"(no read was served that could be stale, because lines were skipped. )"
          R"(Add {"read_back": true} at the end, which is never skipped)";
  }
  played.warnings.push_back(
      {WarningKind::kLooseLine, std::ranges::find_if(script.lines, is_check)->number, why});
}

Checker& CheckedSteps::checker() { return checker_ ? *checker_ : checker_.emplace(&play_); }

// Returns true if `status` is OK or the replay has already stopped. Otherwise reports that the step
// could not be carried out. Some correct designs make a step impossible. So without strict mode, a
// checked transcript skips a step that has timed out, unless expected lines follow.
bool CheckedSteps::CarriedOut(const absl::Status& status) {
  Judge();
  if (status.ok() || play_.stopped()) return true;
  const Script& script = play_.script();
  const bool expects_more = std::any_of(
      script.lines.begin() + static_cast<ptrdiff_t>(play_.line()), script.lines.end(),
      [](const ScriptLine& line) { return std::holds_alternative<Expected>(line.step); });
  const bool may_skip = absl::IsDeadlineExceeded(status) && script.check && !expects_more;
  if (!may_skip || play_.options().strict) {
    play_.played().step_timed_out = absl::IsDeadlineExceeded(status);
    play_.played().fails_only_if_strict = may_skip;
    play_.Cannot(MessageOf(status));
  } else {
    play_.played().not_carried_out.push_back(
        {WarningKind::kSkippedStep, play_.current().number, MessageOf(status)});
  }
  return false;
}

}  // namespace tidemark::transcript
