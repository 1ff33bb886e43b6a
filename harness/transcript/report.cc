#include "harness/transcript/report.h"

#include <algorithm>
#include <csignal>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/bad_line.h"
#include "cluster/envelope.h"
#include "cluster/process.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/diff.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Returns whether this is a line of Tidemark's log at the level `info`. A time may come first.
bool IsInfoLogLine(std::string_view line) {
  constexpr std::string_view kInfoPrefix = "tidemark info:";
  return line.starts_with(kInfoPrefix) || line.substr(line.find(' ') + 1).starts_with(kInfoPrefix);
}

std::string_view DirectionSymbol(TranscriptMessage::Kind kind) {
  switch (kind) {
    case TranscriptMessage::Kind::kToNode:
      return " → ";
    case TranscriptMessage::Kind::kFromNode:
      return " ← ";
    case TranscriptMessage::Kind::kDirective:
      return " · ";
  }
  return "";
}

class MismatchReporter {
 public:
  MismatchReporter(const Script& script, const Mismatch& mismatch, const ReportOptions& options)
      : script_(script), mismatch_(mismatch), options_(options) {}

  std::string Format(std::string_view stderr_text) {
    Headline();
    AppendDetails();
    AppendPrecedingMessages();
    AppendStderr(SplitLines(stderr_text));
    return std::move(out_);
  }

 private:
  bool IsAtEndOfScript() const { return mismatch_.line_index >= script_.lines.size(); }
  const ScriptLine& MismatchLine() const { return script_.lines[mismatch_.line_index]; }

  // Returns whether a node sent a wrong message, as opposed to sending nothing or exiting.
  bool IsWrongMessage() const {
    return mismatch_.kind != Mismatch::Kind::kMissing &&
           mismatch_.kind != Mismatch::Kind::kUnanswered &&
           mismatch_.kind != Mismatch::Kind::kStepFailed &&
           DescribeExit(ParseLinesAsJson({mismatch_.actual})[0]).empty();
  }

  void Headline() {
    const int line_number =
        script_.lines.empty() ? 0
                              : (IsAtEndOfScript() ? script_.lines.back() : MismatchLine()).number;
    const std::string location = Concat(OneLine(options_.path), ":", line_number, ": ");
    AppendLine(Concat(Colourize(options_.uses_colour, "1", location), Headline(mismatch_.kind),
                      " (at ", mismatch_.time.us / 1000, " ms)"));
  }

  std::string Headline(Mismatch::Kind kind) const {
    switch (kind) {
      case Mismatch::Kind::kDiffers:
        return "a different message came";
      case Mismatch::Kind::kMissing:
        return "no message came";
      case Mismatch::Kind::kUnexpected:
        return IsAtEndOfScript() ? "an unexpected message came at the end"
                                 : "an unexpected message came before this line";
      case Mismatch::Kind::kStepFailed:
        return OneLine(mismatch_.actual);
      case Mismatch::Kind::kViolation:
        return "the checker has found a wrong reply";
      case Mismatch::Kind::kForbidden:
        return "a message came that must never come";
      case Mismatch::Kind::kUnanswered:
        return mismatch_.unanswered_requests.size() == 1
                   ? "this request is not answered by the end of the transcript"
                   : Concat(mismatch_.unanswered_requests.size(),
                            " requests are not answered by the end of the transcript");
    }
    return "";
  }

  void AppendDetails() {
    switch (mismatch_.kind) {
      case Mismatch::Kind::kDiffers:
        out_ += FormatDifference(DiffWithExpected(), options_.uses_colour);
        return MaybeSuggestAnyOrder();
      case Mismatch::Kind::kMissing:
        AppendLine("  expected  " + Shortened(MismatchLine().text));
        return AppendPartialLine();
      case Mismatch::Kind::kUnexpected:
        return AppendActual();
      case Mismatch::Kind::kForbidden:
        AppendLine("  never     " + Shortened(MismatchLine().text));
        return AppendActual();
      case Mismatch::Kind::kViolation:
        return;  // ReplayEvaluator::Evaluate appends the checker's explanation
      case Mismatch::Kind::kStepFailed:
        return AppendLine("  line      " + Shortened(MismatchLine().text));
      case Mismatch::Kind::kUnanswered:
        for (const SentRequest& request : mismatch_.unanswered_requests) {
          const ScriptLine& line = script_.lines[request.line_index];
          AppendLine(Concat("  line ", line.number, "  ", Shortened(line.text)));
        }
        return AppendPartialLine();
    }
  }

  void AppendActual() {
    AppendLine("  actual    " + Colourize(options_.uses_colour, "32", Shortened(mismatch_.actual)));
    const absl::StatusOr<Json> actual = json::ParseJson(mismatch_.actual, json::kNestedLimits);
    if (!actual.ok()) AppendLine("  differs   " + cluster::InvalidMessageReason(mismatch_.actual));
  }

  void AppendPartialLine() {
    if (mismatch_.actual.empty()) return;
    AppendLine("  actual    " + Colourize(options_.uses_colour, "32", Shortened(mismatch_.actual)));
    AppendLine("  differs   this has no newline yet: every message must end with one");
  }

  // Suggests `any_order` if a later line of the same block expects the received message.
  void MaybeSuggestAnyOrder() {
    const absl::StatusOr<Json> actual = json::ParseJson(mismatch_.actual, json::kNestedLimits);
    if (!actual.ok()) return;
    for (size_t i = mismatch_.line_index + 1; i < script_.lines.size(); ++i) {
      const ScriptLine& line = script_.lines[i];
      if (std::holds_alternative<NoOp>(line.step)) continue;
      const auto* const expected = std::get_if<ExpectedLine>(&line.step);
      if (expected == nullptr) return;
      if (!HasSameEnvelope(expected->json, *actual)) continue;
      return AppendLine(Concat("  order     line ", line.number,
                               " expects this message. If either may ",
                               "come first, write {\"any_order\": true} above these lines"));
    }
  }

  Difference DiffWithExpected() const {
    const Json expected =
        SubstituteCaptures(std::get<ExpectedLine>(MismatchLine().step).json, mismatch_.captures);
    absl::StatusOr<Json> actual = json::ParseJson(mismatch_.actual, json::kNestedLimits);
    if (actual.ok()) {
      const std::string exit_text = expected.Find("exit") == nullptr ? DescribeExit(*actual) : "";
      if (!exit_text.empty()) {
        return {{MismatchLine().text, {}}, {mismatch_.actual, {}}, {exit_text}};
      }
      Difference difference = DiffJson(
          ParseLinesAsJson({WithVersionOf(*actual, expected.ToMessageText())})[0], *actual);
      if (!difference.field_descriptions.empty()) return difference;
    }
    Difference difference = DiffBytes(ExpectedText(MismatchLine()), mismatch_.actual);
    if (!actual.ok()) {
      difference.field_descriptions = {cluster::InvalidMessageReason(mismatch_.actual)};
    }
    return difference;
  }

  // Returns whether the message belongs to the harness's search for the leader (the `roles`
  // directive): a test write or its reply.
  bool IsLeaderProbe(const TranscriptMessage& logged_message) const {
    const auto is_roles = [](const ScriptLine& line) {
      return std::holds_alternative<RolesDirective>(line.step);
    };
    const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(logged_message.text);
    if (!message || std::ranges::none_of(script_.lines, is_roles)) return false;
    const std::string& client =
        logged_message.kind == TranscriptMessage::Kind::kToNode ? message->src : message->dest;
    return !script_.source.contains(Json::String(client).ToMessageText());
  }

  void AppendPrecedingMessages() {
    std::vector<TranscriptMessage> messages = mismatch_.preceding_messages;
    // If a node sent a wrong message, hide the harness's search for the leader. That search is
    // useful only to explain a crash or a missing leader.
    if (IsWrongMessage()) {
      std::erase_if(messages,
                    [this](const TranscriptMessage& message) { return IsLeaderProbe(message); });
    }
    if (messages.empty()) return;
    AppendLine("");
    AppendLine("Before that:");
    out_ += FormatTrace(messages);
  }

  void AppendStderr(Lines lines) {
    // Hide info-level log lines if a node sent a wrong message. After a crash or a missing reply,
    // the log is the only evidence.
    if (IsWrongMessage()) std::erase_if(lines, IsInfoLogLine);
    if (lines.empty()) return;
    if (std::ssize(lines) > kMaxStderrLines) {
      lines.erase(lines.begin(), lines.end() - kMaxStderrLines);
    }
    AppendLine("");
    AppendLine(Concat("The end of ", OneLine(mismatch_.node), "'s stderr:"));
    for (const std::string_view line : lines) AppendLine(Concat("  | ", Shortened(line)));
  }

  void AppendLine(std::string_view text) { ConcatTo(&out_, text, "\n"); }

  const Script& script_;
  const Mismatch& mismatch_;
  const ReportOptions& options_;
  std::string out_;
};

}  // namespace

std::string FormatMismatchReport(const Script& script, const Mismatch& mismatch,
                                 std::string_view stderr_text, const ReportOptions& options) {
  return MismatchReporter(script, mismatch, options).Format(stderr_text);
}

std::string DescribeExit(const Json& actual) {
  const Json* const exit = actual.Find("exit");
  const Json* const node = exit == nullptr ? nullptr : exit->Find("node");
  if (node == nullptr || !node->is_string()) return "";
  const auto int_field = [exit](std::string_view name) {
    const Json* const value = exit->Find(name);
    return value == nullptr ? 0 : static_cast<int>(value->AsInt64().value_or(0));
  };
  const cluster::ExitStatus status = {int_field("status"), int_field("signal")};
  return Concat(node->string_value(), " ", status.ToString(),
                status.signal == SIGKILL
                    ? ". The harness does this to a node that closes its stdout and goes on running"
                    : "");
}

std::string DescribeCrash(const Json& actual) {
  const Json* const exit = actual.Find("exit");
  const auto is_set = [exit](std::string_view name) {
    const Json* const value = exit == nullptr ? nullptr : exit->Find(name);
    return value != nullptr && value->is_number() && value->AsInt64() != 0;
  };
  return is_set("status") || is_set("signal") ? DescribeExit(actual) : "";
}

std::string FormatTrace(const std::vector<TranscriptMessage>& messages) {
  std::string text;
  for (const TranscriptMessage& message : messages) {
    std::string time = Concat(message.time.us / 1000, " ms");
    time.insert(0, time.size() < 9 ? 9 - time.size() : 0, ' ');
    const std::string_view line = message.text;
    ConcatTo(&text, time, DirectionSymbol(message.kind),
             Shortened(line.substr(0, line.find_last_not_of(" \t") + 1)), "\n");
  }
  return text;
}

}  // namespace tidemark::transcript
