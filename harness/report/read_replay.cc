#include "harness/report/read_replay.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "harness/check/exhaustive.h"
#include "harness/check/report.h"
#include "harness/report/message_summary.h"
#include "harness/report/read_transcript.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/script/script.h"
#include "harness/workload/explanation.h"

namespace tidemark::report {
namespace {

// Returns the event for the mismatch's actual message, or null. If several match, returns the
// nearest in time.
const Event* FindMismatchEvent(const transcript::Mismatch& mismatch, const Run& run) {
  const absl::StatusOr<json::Json> actual = json::ParseJson(mismatch.actual, json::kNestedLimits);
  if (!actual.ok() || !actual->is_object() || actual->Find("body") == nullptr) return nullptr;
  const std::string body = actual->Find("body")->ToMessageText();
  const auto lane_matches = [&](int64_t lane, std::string_view field) {
    return lane != kNone && run.lanes[static_cast<size_t>(lane)].name == FieldText(*actual, field);
  };
  const auto distance_us = [&](const Event& event) {
    return std::abs(event.time_us - mismatch.time.us);
  };
  const Event* nearest = nullptr;
  for (const Event& event : run.events) {
    if (event.text != body || !lane_matches(event.from, "src") || !lane_matches(event.to, "dest")) {
      continue;
    }
    if (nearest == nullptr || distance_us(event) < distance_us(*nearest)) nearest = &event;
  }
  return nearest;
}

void LocateMismatch(const transcript::Mismatch& mismatch, const Run& run, Problem* problem) {
  using Kind = transcript::Mismatch::Kind;
  const Event* const event = FindMismatchEvent(mismatch, run);
  const bool is_missing_reply =
      mismatch.kind == Kind::kMissing || mismatch.kind == Kind::kUnanswered;
  problem->time_us = event == nullptr ? run.end_us() : event->time_us;
  for (size_t i = 0; i < run.operations.size(); ++i) {
    const Operation& operation = run.operations[i];
    const bool is_answered_by_event =
        event != nullptr && operation.lane == event->to && operation.returned_us == event->time_us;
    if (is_answered_by_event || (is_missing_reply && operation.returned_us == kNone)) {
      problem->operations.push_back(i);
    }
  }
}

// Returns the position of the call in `run.operations`. Their times may differ, because the run
// spreads out simultaneous messages.
std::optional<size_t> FindOperation(const workload::TrialResult& result, size_t call_index,
                                    const Run& run) {
  const std::string& client = result.calls[call_index].client;
  const std::string text = SummarizeRequest(result.calls[call_index].request);
  size_t earlier_count = 0;
  for (size_t i = 0; i < call_index; ++i) {
    const workload::Call& call = result.calls[i];
    if (call.client == client && SummarizeRequest(call.request) == text) ++earlier_count;
  }
  for (size_t i = 0; i < run.operations.size(); ++i) {
    if (run.lanes[static_cast<size_t>(run.operations[i].lane)].name != client) continue;
    if (run.operations[i].request_text != text) continue;
    if (earlier_count == 0) return i;
    --earlier_count;
  }
  return std::nullopt;
}

// Selects the operations that show the checker's violation, the wrong one first.
void LocateViolation(const workload::TrialResult& result, Run* run, Problem* problem) {
  const workload::Explanation explanation = workload::Explain(result);
  ConcatTo(&problem->text, ": ", explanation.summary);
  for (const size_t call_index : explanation.call_indexes) {
    const std::optional<size_t> position = FindOperation(result, call_index, *run);
    if (!position) return;
    problem->operations.push_back(*position);
    if (problem->operations.size() > 1) continue;
    const Operation& wrong = run->operations[*position];
    problem->time_us = std::max(wrong.invoked_us, wrong.returned_us);
    for (const size_t wrong_call : FindWrongCalls(result, call_index)) {
      if (const auto other = FindOperation(result, wrong_call, *run))
        run->operations[*other].is_wrong = true;
    }
  }
}

}  // namespace

std::vector<size_t> FindWrongCalls(const workload::TrialResult& result, size_t first_wrong_call) {
  std::vector<size_t> calls = {first_wrong_call};
  if (result.workload == workload::Workload::kLinKv) {
    const check::ExhaustiveOptions options = {
        .max_steps = 200'000,
        .max_offenders = 20,
        .suspects = {static_cast<uint32_t>(first_wrong_call)}};
    calls.append_range(SearchExhaustively(result.history, options).offenders);
    return calls;
  }
  for (const check::Violation& violation :
       CheckHistory(result.history, {.search_for_order = false})) {
    if (violation.check == "unknown") continue;
    calls.append_range(violation.offenders);
    calls.append_range(violation.omitted_offenders);
  }
  return calls;
}

absl::StatusOr<Run> ReadReplay(std::string_view transcript, transcript::PlayOptions options,
                               Problem* mismatch) {
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(transcript);
  if (!script.ok()) return script.status();
  if (absl::Status status = CheckNotMergedRun(*script); !status.ok()) return status;
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  transcript::Recording recording;
  options.scratch_dir = dir->path();
  options.recording = &recording;
  const transcript::PlaybackResult playback = Play(*script, options);
  absl::StatusOr<Run> run = ReadTranscript(recording.text());
  if (!run.ok()) return run;
  if (const absl::StatusOr<Run> original = ReadTranscript(transcript); original.ok()) {
    run->title = original->title;
  }
  // Clear the line numbers: they refer to the temporary recording, which the user never sees.
  for (Event& event : run->events) event.line = 0;
  if (mismatch == nullptr || !playback.mismatch) return run;
  LocateMismatch(*playback.mismatch, *run, mismatch);
  for (const size_t operation : mismatch->operations) run->operations[operation].is_wrong = true;
  if (playback.mismatch->kind == transcript::Mismatch::Kind::kViolation && playback.check_result) {
    LocateViolation(*playback.check_result, &*run, mismatch);
  }
  return run;
}

}  // namespace tidemark::report
