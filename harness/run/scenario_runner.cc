#include "harness/run/scenario_runner.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <filesystem>
#include <future>
#include <list>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"
#include "harness/run/node_stderr.h"
#include "harness/run/signals.h"
#include "harness/run/testbed.h"
#include "harness/transcript/report.h"

namespace tidemark::run {
namespace {

// Returns a description of a node's exit during the scenario; empty if no node exited.
std::string DescribeNodeExit(const transcript::PlaybackResult& playback_result) {
  if (!playback_result.mismatch) return "";
  const absl::StatusOr<json::Json> actual = json::ParseJson(playback_result.mismatch->actual);
  return actual.ok() ? OneLine(transcript::DescribeExit(*actual)) : "";
}

std::string SetupErrorOf(const transcript::PlaybackResult& playback_result,
                         const transcript::Script& script,
                         const transcript::PlayOptions& play_options) {
  using Kind = transcript::Mismatch::Kind;
  const auto stderr_of = [&](const std::string& node) {
    return FormatStderrTail(node, play_options.scratch_dir);
  };
  if (!playback_result.run_status.ok()) {
    const std::string node =
        playback_result.run_error.substr(0, playback_result.run_error.find(' '));
    return Concat(OneLine(playback_result.run_error), ".",
                  script.started_nodes.contains(node) ? stderr_of(node) : "");
  }
  if (!playback_result.mismatch || playback_result.mismatch->kind == Kind::kViolation) return "";
  const transcript::Mismatch& mismatch = *playback_result.mismatch;
  const std::string actual_text = OneLine(mismatch.actual, 500);
  if (mismatch.kind == Kind::kStepFailed) {
    return Concat("No answer was wrong, but ", actual_text, ".");
  }
  if (const std::string crash = DescribeNodeExit(playback_result); !crash.empty()) {
    return Concat(crash, ".", stderr_of(mismatch.node));
  }
  if (const std::string bad_line = DescribeBadLine(mismatch.node, mismatch.actual);
      !bad_line.empty()) {
    return bad_line + stderr_of(mismatch.node);
  }
  return Concat(mismatch.node, " printed a line that does not answer any request: ", actual_text,
                stderr_of(mismatch.node));
}

// Returns the time from the scenario's first successful reply to the scenario's end. The nodes'
// startup is left out, because on a busy machine starting may take longer than the scenario itself.
Duration TimeAfterStart(const ClusterOutcome& outcome) {
  const auto first_ok_call = std::ranges::find_if(outcome.trial_result.calls, &Call::succeeded);
  return first_ok_call == outcome.trial_result.calls.end()
             ? outcome.elapsed
             : Time() + outcome.elapsed - first_ok_call->ended_at;
}

// Returns whether the scenario's `step` was skipped because the wait for an election timed out.
bool TimedOutOnElection(const transcript::Warning& step, const transcript::Script& script,
                        const transcript::PlayOptions& play_options,
                        const cluster::FaultLog& faults) {
  if (!step.text.ends_with(" within " + workload::FormatSeconds(play_options.election_timeout))) {
    return false;
  }
  // A read_back of all nodes heals the network first. So its timeout means a missing election only
  // if a node was killed.
  const bool is_full_read_back = std::ranges::any_of(script.lines, [&](const auto& line) {
    const auto* const read_back = std::get_if<transcript::ReadBackDirective>(&line.step);
    return read_back != nullptr && read_back->nodes.empty() && step.line_number == line.number;
  });
  return !is_full_read_back || faults.HadFault(FaultKind::kKill);
}

// Gives the `adapted` script the line numbers of the scenario's file. The script lacks the blank
// lines, and may have a line for the latency after each start. Such a line gets the number 0.
void RenumberAsInFile(const Scenario& scenario, transcript::Script* adapted) {
  const std::vector<TextLine> file_lines = TextLines(scenario.text);
  const bool has_latency = adapted->lines.size() > file_lines.size();
  auto line = adapted->lines.begin();
  for (const TextLine& file_line : file_lines) {
    const bool is_start = std::holds_alternative<transcript::StartDirective>(line->step);
    (line++)->number = static_cast<int>(file_line.number);
    if (has_latency && is_start) (line++)->number = 0;
  }
}

// Plays one scenario. Returns nullopt if it was cancelled.
std::optional<PlayedScenario> PlayScenario(const Scenario& scenario, const std::string& text,
                                           const transcript::PlayOptions& play_options) {
  absl::StatusOr<transcript::Script> script = transcript::ParseScript(text);
  if (!script.ok()) {
    return PlayedScenario{
        scenario,
        {{}, OneLine(script.status().ToString()), play_options.scratch_dir, scenario.name}};
  }
  RenumberAsInFile(scenario, &*script);
  const auto started_at = std::chrono::steady_clock::now();
  transcript::PlaybackResult playback_result = transcript::Play(*script, play_options);
  ClusterOutcome outcome = {
      std::move(playback_result.check_result).value_or(workload::TrialResult()),
      SetupErrorOf(playback_result, *script, play_options), play_options.scratch_dir,
      scenario.name};
  outcome.elapsed = {(std::chrono::steady_clock::now() - started_at) /
                     std::chrono::microseconds(1)};
  outcome.uncaught_exception = FindUncaughtException(outcome);
  RecordUsedMsgIds(outcome.trial_result);
  if (!playback_result.mismatch && playback_result.run_status.ok()) {
    std::error_code error;
    // Free the space early: it may be on a RAM disk.
    std::filesystem::remove_all(play_options.scratch_dir, error);
  }
  if (absl::IsCancelled(playback_result.run_status)) return std::nullopt;
  outcome.node_crashed =
      playback_result.exited_at_init || !DescribeNodeExit(playback_result).empty();
  if (!scenario.is_built_in && !playback_result.mismatch && playback_result.run_status.ok() &&
      playback_result.skipped_steps.empty()) {
    for (const transcript::Warning& warning : playback_result.warnings) {
      if (warning.line_number != 0) {
        outcome.warnings.push_back(ScenarioWarning(scenario.name, warning));
      }
    }
  }
  if (!playback_result.skipped_steps.empty()) {
    const transcript::Warning& first_skipped_step = playback_result.skipped_steps[0];
    outcome.skipped_step_reason = OneLine(first_skipped_step.text);
    outcome.timed_out_on_election =
        TimedOutOnElection(first_skipped_step, *script, play_options, outcome.trial_result.faults);
  }
  const bool is_stalled =
      !outcome.setup_error.empty() &&
      (std::ranges::none_of(outcome.trial_result.calls, &Call::succeeded) ||
       (playback_result.mismatch &&
        playback_result.mismatch->kind == transcript::Mismatch::Kind::kStepFailed));
  return PlayedScenario{scenario, std::move(outcome), is_stalled};
}

}  // namespace

ScenarioRunner::ScenarioRunner(const RunOptions& options, Workload workload,
                               const NodeFeatures& features, const ClusterConstraints& constraints,
                               FixedLeaderDetector* fixed_leader_detector,
                               std::function<std::string()> make_folder, StatusLine* status_line)
    : options_(options),
      workload_(workload),
      features_(features),
      constraints_(constraints),
      fixed_leader_detector_(*fixed_leader_detector),
      make_folder_(std::move(make_folder)),
      status_line_(*status_line) {}

bool ScenarioRunner::IsOutOfTime() const {
  return CaughtSignal() != 0 || Time() + status_line_.Elapsed() >= deadline_;
}

size_t ScenarioRunner::MaxParallelJobs() const {
  constexpr int kMaxProcesses = 36;
  if (constraints_.shares_files) return 1;
  const int requested_jobs =
      options_.jobs > 0 ? options_.jobs : std::max(1, kMaxProcesses / options_.node_count);
  return std::min(static_cast<size_t>(requested_jobs), constraints_.max_jobs);
}

std::string ScenarioRunner::AdaptedTextOf(const Scenario& scenario) const {
  return AdaptScenario(scenario.text, workload_, features_, options_, constraints_.shares_files);
}

transcript::PlayOptions ScenarioRunner::NewPlayOptions() const {
  transcript::PlayOptions play_options;
  play_options.node_command = options_.node_command;
  play_options.scratch_dir = make_folder_();
  play_options.uses_real_clock = true;
  // Shorten the wait for an election if the leader seems fixed, but leave that leader enough time
  // to recover from a partition.
  const Duration full_timeout = options_.ElectionTimeout();
  play_options.election_timeout =
      ShortensElectionWait() ? std::clamp(Duration::Millis(3000), full_timeout / 5, full_timeout)
                             : full_timeout;
  play_options.startup_timeout = options_.RecoveryTimeout();
  play_options.uses_empty_folder = constraints_.uses_empty_folder;
  play_options.is_cancelled = [this] { return IsOutOfTime(); };
  return play_options;
}

// Returns whether to retry a scenario in which a step could not be carried out, often through
// unlucky timing. A slow scenario is retried only if the nodes have been seen to replace a leader.
// Without elections, every try would fail after a long wait.
bool ScenarioRunner::ShouldRetry(const Attempt& attempt, const ClusterOutcome& outcome) const {
  constexpr int kMaxTries = 4;
  if (outcome.HasFailed() || outcome.skipped_step_reason.empty() || HasDeadline()) return false;
  if (outcome.timed_out_on_election && ShortensElectionWait()) return false;
  const Duration election_timeout = options_.ElectionTimeout();
  return attempt.number < kMaxTries && attempt.elapsed < election_timeout * 2 &&
         (saw_leader_change_ || TimeAfterStart(outcome) < election_timeout);
}

std::vector<PlayedScenario> ScenarioRunner::Play(const std::vector<Scenario>& scenarios,
                                                 StopWhen stop_when) {
  std::vector<PlayedScenario> finished_scenarios;
  std::atomic<bool> should_cancel = false;
  const auto is_cancelled = [&] { return should_cancel || IsOutOfTime(); };
  std::deque<Attempt> queued_attempts;
  for (const Scenario& scenario : scenarios) queued_attempts.push_back({&scenario});
  std::list<std::pair<Attempt, std::future<std::optional<PlayedScenario>>>> running_attempts;
  // Scenarios whose shortened election wait ran out. They are retried with the full wait if a later
  // cluster shows signs of an election.
  std::vector<std::pair<Attempt, PlayedScenario>> cut_short_attempts;
  bool may_start_more = true;
  const auto may_start = [&] {
    return may_start_more && !queued_attempts.empty() && !is_cancelled();
  };
  const auto on_scenario_ended = [&](Attempt attempt, PlayedScenario played_scenario) {
    saw_leader_change_ = saw_leader_change_ || played_scenario.outcome.ReplacedLeader();
    fixed_leader_detector_.AddOutcome(played_scenario.outcome);
    if (!ShortensElectionWait()) {
      for (const auto& entry : std::exchange(cut_short_attempts, {})) {
        queued_attempts.push_back(entry.first);
      }
    } else if (attempt.has_short_election_wait && played_scenario.outcome.timed_out_on_election &&
               !played_scenario.outcome.HasFailed()) {
      cut_short_attempts.emplace_back(attempt, std::move(played_scenario));
      return;
    }
    attempt.elapsed = {attempt.elapsed.us + TimeAfterStart(played_scenario.outcome).us};
    if (ShouldRetry(attempt, played_scenario.outcome)) {
      status_line_.LogMinorStep(Concat(attempt.scenario->name, " again, because ",
                                       played_scenario.outcome.skipped_step_reason));
      return queued_attempts.push_front({attempt.scenario, attempt.number + 1, attempt.elapsed});
    }
    // With StopWhen::kViolation, start no more scenarios after any failure. Cancel the running
    // scenarios only after a wrong answer. After another kind of failure, such as a crash, the
    // running scenarios may still reveal the cause.
    if (stop_when == StopWhen::kViolation && played_scenario.outcome.HasFailed()) {
      may_start_more = false;
    }
    if (stop_when == StopWhen::kViolation &&
        !played_scenario.outcome.trial_result.violations.empty()) {
      should_cancel = true;
    }
    finished_scenarios.push_back(std::move(played_scenario));
  };
  for (Time next_start_at; !running_attempts.empty() || may_start();) {
    const Time now = Time() + status_line_.Elapsed();
    if (may_start() && running_attempts.size() < MaxParallelJobs() && now >= next_start_at) {
      const Scenario& scenario = *queued_attempts.front().scenario;
      if (!HasDeadline()) status_line_.LogMinorStep(scenario.title);
      transcript::PlayOptions play_options = NewPlayOptions();
      queued_attempts.front().has_short_election_wait = ShortensElectionWait();
      play_options.is_cancelled = is_cancelled;
      play_options.checks_first_roles = scenario.is_built_in;
      running_attempts.emplace_back(queued_attempts.front(),
                                    std::async(std::launch::async, PlayScenario, scenario,
                                               AdaptedTextOf(scenario), std::move(play_options)));
      queued_attempts.pop_front();
      next_start_at = now + std::min(constraints_.init_time, Duration::Millis(1000));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    running_attempts.remove_if([&](auto& entry) {
      if (entry.second.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return false;
      if (std::optional<PlayedScenario> played_scenario = entry.second.get()) {
        on_scenario_ended(entry.first, *std::move(played_scenario));
      }
      return true;
    });
    status_line_.ShowProgress(Concat(finished_scenarios.size() + cut_short_attempts.size(), " of ",
                                     scenarios.size(),
                                     HasDeadline() ? " replays done" : " scenarios played"));
  }
  for (auto& entry : cut_short_attempts) finished_scenarios.push_back(std::move(entry.second));
  return finished_scenarios;
}

}  // namespace tidemark::run
