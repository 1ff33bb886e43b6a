#include "harness/transcript/play/playback.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/report.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::transcript {

Playback::Playback(const Script& script, const PlayOptions& options)
    : script_(script),
      options_(options),
      comparer_(script, options.match_mode),
      prohibitions_(script, comparer_.captures()),
      message_log_(options.records_trace, options.recording),
      stops_at_crash_((!options.continues_after_mismatch || options.stops_at_crash) &&
                      options.uses_real_clock && !ExpectsExit(script)) {
  result_.blocks.emplace_back();
}

Playback::~Playback() = default;

// --- The cluster ---

void Playback::CreateWorld(const StartDirective& start) {
  // Remove old stderr files of the nodes. Updating a transcript plays it several times, so an
  // earlier replay may have left such files.
  std::error_code error;
  for (const std::string& node : script_.started_nodes) {
    std::filesystem::remove(StderrPath(options_, node), error);
  }
  world_ =
      MakeWorld(options_, start, script_.restarts_with_data, script_.checked_workload.has_value());
  fault_effects_ = std::make_unique<FaultEffects>(script_, world_.get(), options_.uses_real_clock);
  tracer_ = std::make_unique<NetworkTracer>(*world_, options_.recording);
  cluster::Network::Observer* const recording = options_.recording;
  world_->network().set_observer(script_.checked_workload ? tracer_.get() : recording);
  world_->on_hidden_message = [this](std::string_view line) {
    if (are_prohibitions_active_) prohibitions_.OnHiddenMessage(line);
  };
}

bool Playback::RequireWorld() {
  return has_world() || StopOnError(absl::FailedPreconditionError("no node has been started yet"));
}

void Playback::InjectFault(const cluster::Fault& fault) {
  message_log_.RecordDirective(world_->Now(), cluster::FormatFault(fault));
  StopOnError(fault_effects_->Inject(fault, nullptr));
}

void Playback::StepWorld(Time deadline) {
  constexpr Duration kCancelPollInterval = Duration::Millis(50);
  if (options_.is_cancelled()) {
    StopOnError(absl::CancelledError("the replay was cancelled"));
  } else if (StopOnError(
                 world_->Step(std::min(deadline, world_->Now() + kCancelPollInterval)).status())) {
    CollectOutput();
  }
}

void Playback::CollectOutput() {
  if (!has_world()) return;
  const size_t first_new_index = message_log_.ReceiveOutput(
      world_.get(), line_index_,
      [this](const cluster::OutputLine& line, const ReceivedOutput& output) {
        return intercept_message && intercept_message(line, output);
      });
  for (size_t i = first_new_index; i < message_log_.unmatched_output().size(); ++i) {
    CheckProhibitions(message_log_.unmatched_output()[i]);
    unnumbered_requests_.OnOutput(message_log_.unmatched_output()[i]);
    if (script_.checked_workload && IsFatalCrash(message_log_.unmatched_output()[i])) {
      RecordMismatch(Mismatch::Kind::kUnexpected, line_index_, message_log_.unmatched_output()[i]);
    }
  }
  // If the transcript expects no output and the history checker judges all requests, any other
  // output is a mismatch. Report it at once: it may be a node's exit, and waiting for that node's
  // replies would waste time.
  if (script_.checked_workload && !script_.has_expectations && !has_unchecked_request_ &&
      !message_log_.unmatched_output().empty()) {
    RecordMismatch(Mismatch::Kind::kUnexpected, line_index_,
                   message_log_.unmatched_output().front());
  }
}

bool Playback::IsFatalCrash(const ReceivedOutput& output) const {
  return stops_at_crash_ && output.text.starts_with(R"({"exit")") &&
         !DescribeCrash(ParseLinesAsJson({output.text})[0]).empty();
}

void Playback::CheckProhibitions(const ReceivedOutput& output) {
  if (!are_prohibitions_active_) return;
  if (const std::optional<size_t> line = prohibitions_.FindViolatedLine(output.text)) {
    RecordMismatch(Mismatch::Kind::kForbidden, *line, output);
  }
}

// --- Captures ---

std::string Playback::ResolveNode(const std::string& name) {
  absl::StatusOr<std::string> node = comparer_.ResolveNodeName(name);
  if (!node.ok() && options_.continues_after_mismatch) {
    LearnCaptures();
    node = comparer_.ResolveNodeName(name);
  }
  if (node.ok()) return *std::move(node);
  FailStep(MessageOf(node.status()));
  return name;
}

std::vector<std::string> Playback::ResolveNodes(std::vector<std::string> names) {
  for (std::string& name : names) name = ResolveNode(name);
  return names;
}

std::string Playback::WithCapturesFilled(const std::string& bytes) {
  absl::StatusOr<std::string> filled = FillInCaptures(bytes, comparer_.captures());
  if (!filled.ok() && options_.continues_after_mismatch) {
    LearnCaptures();
    filled = FillInCaptures(bytes, comparer_.captures());
  }
  if (filled.ok()) return *std::move(filled);
  FailStep(Concat(MessageOf(filled.status()), ", because the line that captures it did not match"));
  return "";
}

// Recovers the values of transcript variables such as $L after a mismatch. A mismatch may have
// paired expected lines with the wrong messages, which leaves captures unset. So this function
// tries each expected line against the reply to its request, and then against every message that
// was received for the same input line.
void Playback::LearnCaptures() {
  for (size_t i = scanned_block_count_; i < result_.blocks.size(); ++i) {
    const OutputBlock& block = result_.blocks[i];
    std::vector<std::string> texts;
    texts.reserve(block.actual_lines.size());
    for (const ActualLine& actual : block.actual_lines) texts.push_back(actual.text);
    for (const ActualLine& actual : block.actual_lines) {
      if (actual.expected_line) {
        comparer_.LearnCapturesFromReply(*actual.expected_line, actual.text);
      }
    }
    comparer_.LearnCaptures(block.expected_lines, texts);
  }
  scanned_block_count_ = result_.blocks.size() - 1;
}

// --- Blocks ---

void Playback::BeginBlock() {
  if (current_block().expected_lines.empty() && current_block().actual_lines.empty()) {
    current_block().trigger_line = line_index_;
  } else {
    result_.blocks.push_back({line_index_, {}, {}});
  }
}

// --- Stopping ---

bool Playback::StopOnError(const absl::Status& status) {
  if (status.ok()) return true;
  Stop();
  const int line_number = line_index_ < script_.lines.size() ? current_line().number : 0;
  result_.run_error = MessageOf(status);
  result_.run_status = absl::Status(status.code(), Concat(line_number, ": ", result_.run_error));
  return false;
}

void Playback::RecordMismatch(Mismatch mismatch, size_t position) {
  Stop();
  if (result_.mismatch) return;
  mismatch.preceding_messages = message_log_.recent_messages().MessagesBefore(position);
  mismatch.captures = comparer_.captures();
  result_.mismatch = std::move(mismatch);
}

void Playback::RecordMismatch(Mismatch::Kind kind, size_t line, const ReceivedOutput& output) {
  RecordMismatch({kind, line, output.text, output.node, output.time, {}}, output.position);
}

void Playback::FailStep(std::string reason, const std::string& node) {
  RecordMismatch(
      {Mismatch::Kind::kStepFailed, line_index_, std::move(reason), node, world_->Now(), {}},
      message_log_.recent_messages().total_count());
}

}  // namespace tidemark::transcript
