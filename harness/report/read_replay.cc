#include "harness/report/read_replay.h"

#include <cstdlib>

#include "cluster/temp_dir.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "harness/report/message_summary.h"
#include "harness/report/read_transcript.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/script/script.h"

namespace tidemark::report {
namespace {

// Returns the event for the mismatch's actual message, or null. If several match, returns the
// nearest in time.
const Event* EventOf(const transcript::Mismatch& mismatch, const Run& run) {
  const absl::StatusOr<json::Json> actual = json::ParseJson(mismatch.actual, json::kNestedLimits);
  if (!actual.ok() || !actual->is_object() || actual->Find("body") == nullptr) return nullptr;
  const std::string body = actual->Find("body")->Spaced();
  const auto is = [&](int64_t lane, std::string_view end) {
    return lane != kNone && run.lanes[static_cast<size_t>(lane)].name == TextAt(*actual, end);
  };
  const auto distance = [&](const Event& event) { return std::abs(event.at_us - mismatch.at.us); };
  const Event* nearest = nullptr;
  for (const Event& event : run.events) {
    if (event.text != body || !is(event.from, "src") || !is(event.to, "dest")) continue;
    if (nearest == nullptr || distance(event) < distance(*nearest)) nearest = &event;
  }
  return nearest;
}

void Locate(const transcript::Mismatch& mismatch, const Run& run, Problem* problem) {
  using Kind = transcript::Mismatch::Kind;
  const Event* const event = EventOf(mismatch, run);
  const bool waits = mismatch.kind == Kind::kNothing || mismatch.kind == Kind::kUnanswered;
  problem->at_us = event == nullptr ? run.end_us() : event->at_us;
  for (size_t i = 0; i < run.operations.size(); ++i) {
    const Operation& operation = run.operations[i];
    const bool answered =
        event != nullptr && operation.lane == event->to && operation.returned_us == event->at_us;
    if (answered || (waits && operation.returned_us == kNone)) problem->operations.push_back(i);
  }
}

}  // namespace

absl::StatusOr<Run> ReadReplay(std::string_view transcript, transcript::PlayOptions options,
                               Problem* mismatch) {
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(transcript);
  if (!script.ok()) return script.status();
  if (absl::Status kind = RefuseMergedRun(*script); !kind.ok()) return kind;
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  transcript::Recording recording;
  options.dir = dir->path();
  options.recording = &recording;
  const transcript::PlaybackResult played = Play(*script, options);
  absl::StatusOr<Run> run = ReadTranscript(recording.text());
  if (!run.ok()) return run;
  if (const absl::StatusOr<Run> written = ReadTranscript(transcript); written.ok()) {
    run->title = written->title;
  }
  // Clear the line numbers: they refer to the temporary recording, which the user never sees.
  for (Event& event : run->events) event.line = 0;
  if (mismatch != nullptr && played.mismatch) Locate(*played.mismatch, *run, mismatch);
  return run;
}

}  // namespace tidemark::report
