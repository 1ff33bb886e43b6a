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
      comparer_(script, options.match),
      prohibitions_(script, comparer_.captures()),
      conversation_(options.trace, options.recording),
      stops_at_crash_((!options.tolerant || options.stops_at_crash) && options.real_clock &&
                      !ExpectsExit(script)) {
  played_.blocks.emplace_back();
}

Playback::~Playback() = default;

// --- The cluster ---

void Playback::Begin(const Start& start) {
  // Remove old stderr files of the nodes. Updating a transcript plays it several times, so an
  // earlier replay may have left such files.
  std::error_code error;
  for (const std::string& node : script_.run) {
    std::filesystem::remove(StderrFile(options_, node), error);
  }
  world_ = MakeWorld(options_, start, script_.restarts_with_data, script_.check.has_value());
  faults_ = std::make_unique<FaultEffects>(script_, world_.get(), options_.real_clock);
  tracer_ = std::make_unique<Tracer>(*world_, options_.recording);
  cluster::Network::Observer* const recording = options_.recording;
  world_->network().set_observer(script_.check ? tracer_.get() : recording);
  world_->on_unseen = [this](std::string_view line) {
    if (forbids_) prohibitions_.NoteUnseen(line);
  };
}

bool Playback::NeedWorld() {
  return has_world() || Check(absl::FailedPreconditionError("no node has been started yet"));
}

void Playback::Inject(const cluster::Fault& fault) {
  conversation_.RecordDirective(world_->Now(), cluster::FaultLine(fault));
  Check(faults_->Inject(fault, nullptr));
}

void Playback::TakeStep(Time limit) {
  constexpr Duration kCancelInterval = Duration::Millis(50);
  if (options_.cancelled()) {
    Check(absl::CancelledError("the replay was cancelled"));
  } else if (Check(world_->Step(std::min(limit, world_->Now() + kCancelInterval)).status())) {
    Listen();
  }
}

void Playback::Listen() {
  if (!has_world()) return;
  const size_t first_new = conversation_.Hear(
      world_.get(), line_, [this](const cluster::Line& line, const Arrival& arrival) {
        return on_message && on_message(line, arrival);
      });
  for (size_t i = first_new; i < conversation_.waiting().size(); ++i) {
    CheckNever(conversation_.waiting()[i]);
    unnumbered_.Hear(conversation_.waiting()[i]);
    if (script_.check && IsFinalCrash(conversation_.waiting()[i]))
      Note(Mismatch::Kind::kUnexpected, line_, conversation_.waiting()[i]);
  }
  // If the transcript expects no output and the history checker judges all requests, any other
  // output is a mismatch. Report it at once: it may be a node's exit, and waiting for that node's
  // replies would waste time.
  if (script_.check && !script_.expects && !has_unchecked_request_ &&
      !conversation_.waiting().empty()) {
    Note(Mismatch::Kind::kUnexpected, line_, conversation_.waiting().front());
  }
}

bool Playback::IsFinalCrash(const Arrival& arrival) const {
  return stops_at_crash_ && arrival.text.starts_with(R"({"exit")") &&
         !HowItCrashed(ParseLines({arrival.text})[0]).empty();
}

void Playback::CheckNever(const Arrival& arrival) {
  if (!forbids_) return;
  if (const std::optional<size_t> line = prohibitions_.Check(arrival.text))
    Note(Mismatch::Kind::kForbidden, *line, arrival);
}

// --- Captures ---

std::string Playback::ValueOf(const std::string& name) {
  absl::StatusOr<std::string> node = comparer_.NodeNamed(name);
  if (!node.ok() && options_.tolerant) {
    LearnCaptures();
    node = comparer_.NodeNamed(name);
  }
  if (node.ok()) return *std::move(node);
  Cannot(MessageOf(node.status()));
  return name;
}

std::vector<std::string> Playback::ValuesOf(std::vector<std::string> names) {
  for (std::string& name : names) name = ValueOf(name);
  return names;
}

std::string Playback::Filled(const std::string& bytes) {
  absl::StatusOr<std::string> filled = FillIn(bytes, comparer_.captures());
  if (!filled.ok() && options_.tolerant) {
    LearnCaptures();
    filled = FillIn(bytes, comparer_.captures());
  }
  if (filled.ok()) return *std::move(filled);
  Cannot(Concat(MessageOf(filled.status()), ", because the line that captures it did not match"));
  return "";
}

// Recovers the values of transcript variables such as $L after a mismatch. A mismatch may have
// paired expected lines with the wrong messages, which leaves captures unset. So this function
// tries each expected line against the reply to its request, and then against every message that
// was received for the same input line.
void Playback::LearnCaptures() {
  for (size_t i = learned_blocks_; i < played_.blocks.size(); ++i) {
    const Block& block = played_.blocks[i];
    std::vector<std::string> texts;
    texts.reserve(block.actual.size());
    for (const Actual& actual : block.actual) texts.push_back(actual.text);
    for (const Actual& actual : block.actual) {
      if (actual.expected) comparer_.LearnFromReply(*actual.expected, actual.text);
    }
    comparer_.Learn(block.expected, texts);
  }
  learned_blocks_ = played_.blocks.size() - 1;
}

// --- Blocks ---

void Playback::Anchor() {
  if (block().expected.empty() && block().actual.empty()) {
    block().anchor = line_;
  } else {
    played_.blocks.push_back({line_, {}, {}});
  }
}

// --- Stopping ---

bool Playback::Check(const absl::Status& status) {
  if (status.ok()) return true;
  Stop();
  const int number = line_ < script_.lines.size() ? current().number : 0;
  played_.run_error = MessageOf(status);
  played_.run = absl::Status(status.code(), Concat(number, ": ", played_.run_error));
  return false;
}

void Playback::Note(Mismatch mismatch, size_t number) {
  Stop();
  if (played_.mismatch) return;
  mismatch.before = conversation_.exchanges().Before(number);
  mismatch.captures = comparer_.captures();
  played_.mismatch = std::move(mismatch);
}

void Playback::Note(Mismatch::Kind kind, size_t line, const Arrival& arrival) {
  Note({kind, line, arrival.text, arrival.node, arrival.at, {}}, arrival.number);
}

void Playback::Cannot(std::string why, const std::string& node) {
  Note({Mismatch::Kind::kCannot, line_, std::move(why), node, world_->Now(), {}},
       conversation_.exchanges().count());
}

}  // namespace tidemark::transcript
