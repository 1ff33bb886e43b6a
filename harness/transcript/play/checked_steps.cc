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
#include "harness/workload/explanation.h"

namespace tidemark::transcript {
namespace {

bool IsServedRead(const workload::Call& call) {
  return call.was_served && call.function != check::Function::kWrite;
}

// Returns whether `calls` have a read that must see an earlier write. If `was_served`, only the
// reads that were served count; otherwise only the others.
bool HasReadOfWrite(const std::deque<workload::Call>& calls, workload::Workload checked_workload,
                    bool was_served) {
  std::set<std::string> written_keys;
  for (const workload::Call& call : calls) {
    const bool follows_write = checked_workload != workload::Workload::kRyw ||
                               call.index_source_call || call.request.Find("session") != nullptr;
    if (call.was_served == was_served && call.function != check::Function::kWrite &&
        follows_write && written_keys.contains(call.key().Canonical())) {
      return true;
    }
    if (!call.IsRead()) written_keys.insert(call.key().Canonical());
  }
  return false;
}

// If the history checker could not have detected a stale read in `result`, returns why, and how to
// fix that. Otherwise returns "".
std::string ExplainVacuousCheck(const workload::TrialResult& result, bool has_expected_lines) {
  const bool has_served_read = std::ranges::any_of(result.calls, IsServedRead);
  if ((has_served_read && has_expected_lines) ||
      HasReadOfWrite(result.calls, result.workload, /*was_served=*/true)) {
    return "";
  }
  if (!has_served_read) {
    return "no read was served, so the checker had no read to judge. Add a read at a node that can "
           "serve it";
  }
  return "no read that was served could be stale. Let a client read a key after its own write of "
         "that key has been acknowledged";
}

bool HasReadBack(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    return std::holds_alternative<ReadBackDirective>(line.step);
  });
}

}  // namespace

void CheckedSteps::PlayStep(const CheckedRequest& request) {
  SkipRestOnError(client_driver().SendCheckedRequest(request, playback_.ResolveNode(request.node)));
}

void CheckedSteps::PlayStep(const BurstDirective& burst) {
  client_driver().SendBurst(burst.write_count, playback_.ResolveNode(burst.node));
}

void CheckedSteps::PlayStep(const DropAfterWritesDirective& step) {
  BeforeFault();
  const cluster::Link link = {playback_.ResolveNode(step.drop.from),
                              playback_.ResolveNode(step.drop.to)};
  if (!step.once_elected) {
    return client_driver().elections().DropAfterWrites(link, step.write_count);
  }
  SkipRestOnError(client_driver().elections().DropOnceElected(link, step.write_count));
}

void CheckedSteps::PlayStep(const AwaitDirective& await) {
  const cluster::Link link = {playback_.ResolveNode(await.from), playback_.ResolveNode(await.to)};
  SkipRestOnError(client_driver().elections().AwaitMessage(link, await.only_new));
}

void CheckedSteps::PlayStep(const AwaitLeaderDirective& await) {
  SkipRestOnError(client_driver().elections().AwaitLeader(playback_.ResolveNode(await.node)));
}

// The harness detects a step-down by the node falling silent. But a node that has stepped down may
// keep sending vote requests. So the later steps are played even if no step-down is detected.
void CheckedSteps::PlayStep(const AwaitStepDownDirective& await) {
  CheckStepResult(client_driver().elections().AwaitStepDown(playback_.ResolveNode(await.node)));
}

void CheckedSteps::PlayStep(const SplitVoteDirective& split) {
  BeforeFault();
  SkipRestOnError(client_driver().elections().StageSplitVote(playback_.ResolveNode(split.first),
                                                             playback_.ResolveNode(split.second)));
}

void CheckedSteps::PlayStep(const ElectDirective& elect) {
  BeforeFault();
  SkipRestOnError(client_driver().elections().Elect(playback_.ResolveNode(elect.node)));
}

void CheckedSteps::PlayStep(const IfServedDirective& condition) {
  if (client_driver().WasLastRequestServed(condition.client)) return;
  is_skipping_ = true;
  if (condition.skip_reason.empty()) return WarnOfSkippedChecks(condition);
  SkipRestOnError(absl::DeadlineExceededError(condition.skip_reason));
}

void CheckedSteps::WarnOfSkippedChecks(const IfServedDirective& condition) {
  const std::vector<ScriptLine>& lines = playback_.script().lines;
  for (size_t i = playback_.line_index(); i < lines.size(); ++i) {
    const Step& step = lines[i].step;
    const auto* const checked_request = std::get_if<CheckedRequest>(&step);
    const bool is_read =
        checked_request != nullptr && checked_request->request.function != check::Function::kWrite;
    if (!is_read && !std::holds_alternative<ExpectedLine>(step)) continue;
    return playback_.result().warnings.push_back(
        {WarningKind::kSkippedStep, playback_.current_line().number,
         Concat(
             "the last request of ", condition.client, " was not served, so line $0 ",
             R"(was skipped. Give that request a longer "wait_ms". If the skip is expected, add )",
             R"("else": "REASON" here, and replay with --strict=false)"),
         lines[i].number});
  }
}

void CheckedSteps::PlayStep(const RolesDirective& roles) {
  const absl::StatusOr<std::vector<std::string>> nodes =
      client_driver().elections().FindRoles(playback_.ResolveNodes(roles.candidate_nodes));
  if (!nodes.ok()) return SkipRestOnError(nodes.status());
  for (size_t i = 0; i < roles.captures.size(); ++i) {
    playback_.comparer().BindRole(playback_.line_index(), roles.captures[i], (*nodes)[i]);
  }
}

void CheckedSteps::PlayStep(const ReadBackDirective& read_back) {
  if (read_back.nodes.empty()) EndFaults();
  SkipRestOnError(client_driver().ReadBack(playback_.ResolveNodes(read_back.nodes)));
}

// Ends partitions, drops, holds and pauses.
void CheckedSteps::EndFaults() {
  playback_.InjectFault(cluster::Heal{});
  playback_.InjectFault(cluster::Release{});
  for (const std::string& node : playback_.script().started_nodes) {
    if (playback_.world().IsPaused(node)) playback_.InjectFault(cluster::Resume{node});
  }
}

bool CheckedSteps::ShouldSkip(const ScriptLine& line) const {
  const auto* const read_back = std::get_if<ReadBackDirective>(&line.step);
  return is_skipping_ && (read_back == nullptr || !read_back->nodes.empty());
}

// The `roles` step names the leader and the followers. Before the first fault, this function checks
// that no election has begun since that step. An election is reported, but the later steps are
// still played, because a fault may reveal a bug even if the node's role has changed.
void CheckedSteps::BeforeFault() {
  if (std::exchange(had_fault_, true) || !playback_.options().checks_first_roles ||
      !client_driver_) {
    return;
  }
  CheckStepResult(client_driver_->elections().CheckFirstRoles());
}

void CheckedSteps::AwaitReplies() {
  if (client_driver_) client_driver_->AwaitReplies();
}

void CheckedSteps::ReadBackIfNoReadWasServed() {
  const Script& script = playback_.script();
  if (!script.checked_workload || is_skipping_ || !HasCheckedRead(script) || HasReadBack(script)) {
    return;
  }
  const std::deque<workload::Call>& calls = client_driver().trial().clients().calls();
  // A read that was served proves nothing if it came before the write, for example.
  const bool refused_all_useful_reads =
      !script.has_expectations &&
      HasReadOfWrite(calls, *script.checked_workload, /*was_served=*/false) &&
      !HasReadOfWrite(calls, *script.checked_workload, /*was_served=*/true);
  if (std::ranges::any_of(calls, IsServedRead) && !refused_all_useful_reads) return;
  if (!client_driver().CheckAnyServed().ok()) {
    return;  // nothing at all was served, which Finish reports
  }
  RecordUnansweredCalls(calls);
  playback_.EndProhibitions();
  playback_.set_line_index(script.lines.size() - 1);
  EndFaults();
  const absl::Status status = client_driver().ReadBack({});
  SkipRestOnError(
      absl::Status(status.code(),
                   Concat("no read of a write was served, and the writes could not be read back: ",
                          MessageOf(status))));
}

// A request without a reply satisfies a `never` that forbids this reply.
void CheckedSteps::RecordUnansweredCalls(const std::deque<workload::Call>& calls) {
  for (const workload::Call& call : calls) {
    if (call.reply) continue;
    playback_.prohibitions().OnRequestUnanswered(
        {call.client, call.node, call.request.Find("msg_id")->AsInt64().value_or(0)},
        call.request.Find("type")->string_value());
  }
}

void CheckedSteps::StopIfViolated() {
  if (!client_driver_) return;
  client_driver_->trial().MaybeCheckHistory();
  if (client_driver_->trial().has_violation()) playback_.Stop();
}

// Runs the history checker on the whole history, and records the result. A consistency violation is
// reported instead of any earlier mismatch. If only the mismatch were reported, updating the
// transcript could save a node's wrong reply as the expected reply.
void CheckedSteps::Finish() {
  if (!playback_.script().checked_workload || !playback_.has_world()) return;
  const Time now = playback_.world().Now();
  playback_.world().network().DropHeldMessages(now);
  const workload::TrialResult& result =
      playback_.result().check_result.emplace(client_driver().trial().Finish());
  if (!result.violations.empty()) {
    const std::vector<size_t> calls = workload::Explain(result).call_indexes;
    playback_.result().mismatch = {
        Mismatch::Kind::kViolation,
        calls.empty() ? playback_.line_index() : client_driver().LineOfCall(calls.front()),
        result.violations[0].check,
        "",
        now,
        {}};
  } else if (!playback_.is_stopped()) {
    playback_.set_line_index(playback_.script().lines.size() - 1);
    SkipRestOnError(result.no_verdict_reason.empty()
                        ? client_driver().CheckAnyServed()
                        : absl::UnavailableError(result.no_verdict_reason));
    SkipRestOnError(client_driver().elections().CheckSplitVote());
  }
}

void CheckedSteps::AddWarnings() {
  PlaybackResult& playback_result = playback_.result();
  if (!playback_result.check_result) return;
  RecordUnansweredCalls(playback_result.check_result->calls);
  const Script& script = playback_.script();
  const auto is_check = [](const ScriptLine& line) {
    return std::holds_alternative<CheckDirective>(line.step);
  };
  // True if the script has a `read_back`, and some step could not be carried out. Then do not warn
  // about the reads: a design without elections may serve nothing after a fault.
  const bool is_excused = !playback_result.skipped_steps.empty() && HasReadBack(script);
  if (is_excused || !HasCheckedRead(script)) return;
  std::string reason = ExplainVacuousCheck(*playback_result.check_result, script.has_expectations);
  if (reason.empty()) return;
  // A further read would be skipped as well.
  if (is_skipping_ && !HasReadBack(script)) {
    reason = R"(no read was served that could be stale, because lines were skipped. )"
             R"(Add {"read_back": true} at the end, which is never skipped)";
  }
  playback_result.warnings.push_back(
      {WarningKind::kLooseLine, std::ranges::find_if(script.lines, is_check)->number, reason});
}

ClientDriver& CheckedSteps::client_driver() {
  return client_driver_ ? *client_driver_ : client_driver_.emplace(&playback_);
}

// Returns true if `status` is OK or the replay has already stopped. Otherwise reports that the step
// could not be carried out. Some correct designs make a step impossible. So without strict mode, a
// checked transcript skips a step that has timed out, unless expected lines follow.
bool CheckedSteps::CheckStepResult(const absl::Status& status) {
  StopIfViolated();
  if (status.ok() || playback_.is_stopped()) return true;
  const Script& script = playback_.script();
  const bool has_later_expected_line = std::any_of(
      script.lines.begin() + static_cast<ptrdiff_t>(playback_.line_index()), script.lines.end(),
      [](const ScriptLine& line) { return std::holds_alternative<ExpectedLine>(line.step); });
  const bool may_skip =
      absl::IsDeadlineExceeded(status) && script.checked_workload && !has_later_expected_line;
  if (!may_skip || playback_.options().strict) {
    playback_.result().step_timed_out = absl::IsDeadlineExceeded(status);
    playback_.result().fails_only_if_strict = may_skip;
    playback_.FailStep(MessageOf(status));
  } else {
    playback_.result().skipped_steps.push_back(
        {WarningKind::kSkippedStep, playback_.current_line().number, MessageOf(status)});
  }
  return false;
}

}  // namespace tidemark::transcript
