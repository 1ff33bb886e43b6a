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
std::string CrashIn(const transcript::PlaybackResult& played) {
  if (!played.mismatch) return "";
  const absl::StatusOr<json::Json> actual = json::ParseJson(played.mismatch->actual);
  return actual.ok() ? OneLine(transcript::HowItEnded(*actual)) : "";
}

std::string TroubleOf(const transcript::PlaybackResult& played, const transcript::Script& script,
                      const transcript::PlayOptions& play) {
  using Kind = transcript::Mismatch::Kind;
  const auto stderr_of = [&](const std::string& node) { return EndOfStderr(node, play.dir); };
  if (!played.run.ok()) {
    const std::string node = played.run_error.substr(0, played.run_error.find(' '));
    return Concat(OneLine(played.run_error), ".", script.run.contains(node) ? stderr_of(node) : "");
  }
  if (!played.mismatch || played.mismatch->kind == Kind::kViolation) return "";
  const transcript::Mismatch& mismatch = *played.mismatch;
  const std::string what = OneLine(mismatch.actual, 500);
  if (mismatch.kind == Kind::kCannot) return Concat("No answer was wrong, but ", what, ".");
  if (const std::string crash = CrashIn(played); !crash.empty())
    return Concat(crash, ".", stderr_of(mismatch.node));
  if (const std::string bad = BadLineTrouble(mismatch.node, mismatch.actual); !bad.empty())
    return bad + stderr_of(mismatch.node);
  return Concat(mismatch.node, " printed a line that does not answer any request: ", what,
                stderr_of(mismatch.node));
}

// Returns the time from the scenario's first successful reply to the scenario's end. The nodes'
// startup is left out, because on a busy machine starting may take longer than the scenario itself.
Duration TimeAfterStart(const Outcome& outcome) {
  const auto first = std::ranges::find_if(outcome.result.calls, &Call::ok);
  return first == outcome.result.calls.end() ? outcome.took : Time() + outcome.took - first->ended;
}

// Returns whether the scenario's `step` was skipped because the wait for an election timed out.
bool AwaitedElection(const transcript::Warning& step, const transcript::Script& script,
                     const transcript::PlayOptions& play, const cluster::FaultLog& faults) {
  if (!step.text.ends_with(" within " + workload::Seconds(play.election_wait))) return false;
  // A read_back of all nodes heals the network first. So its timeout means a missing election only
  // if a node was killed.
  const bool had_no_fault = std::ranges::any_of(script.lines, [&](const auto& line) {
    const auto* const read_back = std::get_if<transcript::ReadBack>(&line.step);
    return read_back != nullptr && read_back->nodes.empty() && step.line == line.number;
  });
  return !had_no_fault || faults.Had(FaultKind::kKill);
}

// Gives the `adapted` script the line numbers of the scenario's file. The script lacks the blank
// lines, and may have a line for the latency after each start. Such a line gets the number 0.
void NumberAsInFile(const Scenario& scenario, transcript::Script* adapted) {
  const std::vector<TextLine> own = TextLines(scenario.text);
  const bool has_latency = adapted->lines.size() > own.size();
  auto line = adapted->lines.begin();
  for (const TextLine& one : own) {
    const bool starts = std::holds_alternative<transcript::Start>(line->step);
    (line++)->number = static_cast<int>(one.number);
    if (has_latency && starts) (line++)->number = 0;
  }
}

// Plays one scenario. Returns nullopt if it was cancelled.
std::optional<PlayedScenario> PlayOne(const Scenario& scenario, const std::string& text,
                                      const transcript::PlayOptions& play) {
  absl::StatusOr<transcript::Script> script = transcript::ParseScript(text);
  if (!script.ok()) {
    return PlayedScenario{scenario,
                          {{}, OneLine(script.status().ToString()), play.dir, scenario.name}};
  }
  NumberAsInFile(scenario, &*script);
  const auto began = std::chrono::steady_clock::now();
  transcript::PlaybackResult played = transcript::Play(*script, play);
  Outcome outcome = {std::move(played.checked).value_or(workload::Result()),
                     TroubleOf(played, *script, play), play.dir, scenario.name};
  outcome.took = {(std::chrono::steady_clock::now() - began) / std::chrono::microseconds(1)};
  outcome.exception = UncaughtException(outcome);
  NoteUsedMsgIds(outcome.result);
  if (!played.mismatch && played.run.ok()) {
    std::error_code error;
    std::filesystem::remove_all(play.dir, error);  // free the space early: it may be on a RAM disk
  }
  if (absl::IsCancelled(played.run)) return std::nullopt;
  outcome.crashed = played.ended_at_init || !CrashIn(played).empty();
  if (!scenario.built_in && !played.mismatch && played.run.ok() && played.not_carried_out.empty()) {
    for (const transcript::Warning& warning : played.warnings) {
      if (warning.line != 0) outcome.warnings.push_back(ScenarioWarning(scenario.name, warning));
    }
  }
  if (!played.not_carried_out.empty()) {
    const transcript::Warning& first = played.not_carried_out[0];
    outcome.not_carried_out = OneLine(first.text);
    outcome.awaited_election = AwaitedElection(first, *script, play, outcome.result.faults);
  }
  const bool stalled =
      !outcome.trouble.empty() &&
      (std::ranges::none_of(outcome.result.calls, &Call::ok) ||
       (played.mismatch && played.mismatch->kind == transcript::Mismatch::Kind::kCannot));
  return PlayedScenario{scenario, std::move(outcome), stalled};
}

}  // namespace

ScenarioRunner::ScenarioRunner(const Options& options, Workload workload, const Dialect& dialect,
                               const Conditions& conditions, FixedLeader* fixed_leader,
                               std::function<std::string()> new_folder, StatusLine* status)
    : options_(options),
      workload_(workload),
      dialect_(dialect),
      conditions_(conditions),
      fixed_leader_(*fixed_leader),
      new_folder_(std::move(new_folder)),
      status_(*status) {}

bool ScenarioRunner::OutOfTime() const {
  return CaughtSignal() != 0 || Time() + status_.Elapsed() >= deadline_;
}

size_t ScenarioRunner::jobs() const {
  constexpr int kMaxProcesses = 36;
  if (conditions_.shares_files) return 1;
  const int wanted =
      options_.jobs > 0 ? options_.jobs : std::max(1, kMaxProcesses / options_.nodes);
  return std::min(static_cast<size_t>(wanted), conditions_.max_jobs);
}

std::string ScenarioRunner::TextOf(const Scenario& scenario) const {
  return Adapted(scenario.text, workload_, dialect_, options_, conditions_.shares_files);
}

transcript::PlayOptions ScenarioRunner::NewPlayOptions() const {
  transcript::PlayOptions play;
  play.command = options_.command;
  play.dir = new_folder_();
  play.real_clock = true;
  // Shorten the wait for an election if the leader seems fixed, but leave that leader enough time
  // to recover from a partition.
  const Duration limit = options_.ElectionLimit();
  play.election_wait = Hurries() ? std::clamp(Duration::Millis(3000), limit / 5, limit) : limit;
  play.start_wait = options_.RecoveryLimit();
  play.own_folder = conditions_.own_folder;
  play.cancelled = [this] { return OutOfTime(); };
  return play;
}

// Returns whether to retry a scenario in which a step could not be carried out, often through
// unlucky timing. A slow scenario is retried only if the nodes have been seen to replace a leader.
// Without elections, every try would fail after a long wait.
bool ScenarioRunner::IsWorthAnotherTry(const Try& last, const Outcome& outcome) const {
  constexpr int kMaxTries = 4;
  if (outcome.failed() || outcome.not_carried_out.empty() || IsLimited()) return false;
  if (outcome.awaited_election && Hurries()) return false;
  const Duration limit = options_.ElectionLimit();
  return last.number < kMaxTries && last.took < limit * 2 &&
         (replaces_leaders_ || TimeAfterStart(outcome) < limit);
}

std::vector<PlayedScenario> ScenarioRunner::Play(const std::vector<Scenario>& scenarios,
                                                 Until until) {
  std::vector<PlayedScenario> ended;
  std::atomic<bool> enough = false;
  const auto cancelled = [&] { return enough || OutOfTime(); };
  std::deque<Try> waiting;
  for (const Scenario& scenario : scenarios) waiting.push_back({&scenario});
  std::list<std::pair<Try, std::future<std::optional<PlayedScenario>>>> running;
  // Scenarios whose shortened election wait ran out. They are retried with the full wait if a later
  // cluster shows signs of an election.
  std::vector<std::pair<Try, PlayedScenario>> hurried;
  bool starts_more = true;
  const auto may_start = [&] { return starts_more && !waiting.empty() && !cancelled(); };
  const auto take = [&](Try last, PlayedScenario played) {
    replaces_leaders_ = replaces_leaders_ || played.outcome.ReplacedLeader();
    fixed_leader_.Add(played.outcome);
    if (!Hurries()) {
      for (const auto& one : std::exchange(hurried, {})) waiting.push_back(one.first);
    } else if (last.hurried && played.outcome.awaited_election && !played.outcome.failed()) {
      hurried.emplace_back(last, std::move(played));
      return;
    }
    last.took = {last.took.us + TimeAfterStart(played.outcome).us};
    if (IsWorthAnotherTry(last, played.outcome)) {
      status_.Log(Concat(last.scenario->name, " again, because ", played.outcome.not_carried_out));
      return waiting.push_front({last.scenario, last.number + 1, last.took});
    }
    // With Until::kViolation, start no more scenarios after any failure. Cancel the running
    // scenarios only after a wrong answer. After another kind of failure, such as a crash, the
    // running scenarios may still reveal the cause.
    if (until == Until::kViolation && played.outcome.failed()) starts_more = false;
    if (until == Until::kViolation && !played.outcome.result.violations.empty()) enough = true;
    ended.push_back(std::move(played));
  };
  for (Time next_start; !running.empty() || may_start();) {
    const Time now = Time() + status_.Elapsed();
    if (may_start() && running.size() < jobs() && now >= next_start) {
      const Scenario& scenario = *waiting.front().scenario;
      if (!IsLimited()) status_.Log(scenario.title);
      transcript::PlayOptions play = NewPlayOptions();
      waiting.front().hurried = Hurries();
      play.cancelled = cancelled;
      play.checks_first_roles = scenario.built_in;
      running.emplace_back(waiting.front(), std::async(std::launch::async, PlayOne, scenario,
                                                       TextOf(scenario), std::move(play)));
      waiting.pop_front();
      next_start = now + std::min(conditions_.init_time, Duration::Millis(1000));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    running.remove_if([&](auto& one) {
      if (one.second.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return false;
      if (std::optional<PlayedScenario> played = one.second.get())
        take(one.first, *std::move(played));
      return true;
    });
    status_.Update(Concat(ended.size() + hurried.size(), " of ", scenarios.size(),
                          IsLimited() ? " replays done" : " scenarios played"));
  }
  for (auto& one : hurried) ended.push_back(std::move(one.second));
  return ended;
}

}  // namespace tidemark::run
