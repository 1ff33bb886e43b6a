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
bool IsRoutine(std::string_view line) {
  constexpr std::string_view kInfo = "tidemark info:";
  return line.starts_with(kInfo) || line.substr(line.find(' ') + 1).starts_with(kInfo);
}

std::string_view SignOf(Exchange::Kind kind) {
  switch (kind) {
    case Exchange::Kind::kToNode:
      return " → ";
    case Exchange::Kind::kFromNode:
      return " ← ";
    case Exchange::Kind::kDirective:
      return " · ";
  }
  return "";
}

class Reporter {
 public:
  Reporter(const Script& script, const Mismatch& mismatch, const ReportOptions& options)
      : script_(script), mismatch_(mismatch), options_(options) {}

  std::string Write(std::string_view log) {
    Headline();
    What();
    Before();
    Stderr(SplitLines(log));
    return std::move(out_);
  }

 private:
  bool AtEnd() const { return mismatch_.line >= script_.lines.size(); }
  const ScriptLine& TheLine() const { return script_.lines[mismatch_.line]; }

  // Returns whether a node sent a wrong message, as opposed to sending nothing or exiting.
  bool HasAnswered() const {
    return mismatch_.kind != Mismatch::Kind::kNothing &&
           mismatch_.kind != Mismatch::Kind::kUnanswered &&
           mismatch_.kind != Mismatch::Kind::kCannot &&
           HowItEnded(ParseLines({mismatch_.actual})[0]).empty();
  }

  void Headline() {
    const int number =
        script_.lines.empty() ? 0 : (AtEnd() ? script_.lines.back() : TheLine()).number;
    const std::string place = Concat(OneLine(options_.path), ":", number, ": ");
    Line(Concat(Coloured(options_.colour, "1", place), Headline(mismatch_.kind), " (at ",
                mismatch_.at.us / 1000, " ms)"));
  }

  std::string Headline(Mismatch::Kind kind) const {
    switch (kind) {
      case Mismatch::Kind::kDiffers:
        return "a different message came";
      case Mismatch::Kind::kNothing:
        return "no message came";
      case Mismatch::Kind::kUnexpected:
        return AtEnd() ? "an unexpected message came at the end"
                       : "an unexpected message came before this line";
      case Mismatch::Kind::kCannot:
        return OneLine(mismatch_.actual);
      case Mismatch::Kind::kViolation:
        return "the checker has found a wrong reply";
      case Mismatch::Kind::kForbidden:
        return "a message came that must never come";
      case Mismatch::Kind::kUnanswered:
        return mismatch_.unanswered.size() == 1
                   ? "this request is not answered by the end of the transcript"
                   : Concat(mismatch_.unanswered.size(),
                            " requests are not answered by the end of the transcript");
    }
    return "";
  }

  void What() {
    switch (mismatch_.kind) {
      case Mismatch::Kind::kDiffers:
        out_ += DifferenceText(Compare(), options_.colour);
        return AnotherOrder();
      case Mismatch::Kind::kNothing:
        Line("  expected  " + Shortened(TheLine().text));
        return Unfinished();
      case Mismatch::Kind::kUnexpected:
        return Actual();
      case Mismatch::Kind::kForbidden:
        Line("  never     " + Shortened(TheLine().text));
        return Actual();
      case Mismatch::Kind::kViolation:
        return;  // Judge::Run appends the checker's explanation
      case Mismatch::Kind::kCannot:
        return Line("  line      " + Shortened(TheLine().text));
      case Mismatch::Kind::kUnanswered:
        for (const Request& request : mismatch_.unanswered) {
          const ScriptLine& line = script_.lines[request.line];
          Line(Concat("  line ", line.number, "  ", Shortened(line.text)));
        }
        return Unfinished();
    }
  }

  void Actual() {
    Line("  actual    " + Coloured(options_.colour, "32", Shortened(mismatch_.actual)));
    const absl::StatusOr<Json> actual = json::ParseJson(mismatch_.actual, json::kNestedLimits);
    if (!actual.ok()) Line("  differs   " + cluster::WhyNoMessage(mismatch_.actual));
  }

  void Unfinished() {
    if (mismatch_.actual.empty()) return;
    Line("  actual    " + Coloured(options_.colour, "32", Shortened(mismatch_.actual)));
    Line("  differs   this has no newline yet: every message must end with one");
  }

  // Suggests `any_order` if a later line of the same block expects the received message.
  void AnotherOrder() {
    const absl::StatusOr<Json> actual = json::ParseJson(mismatch_.actual, json::kNestedLimits);
    if (!actual.ok()) return;
    for (size_t i = mismatch_.line + 1; i < script_.lines.size(); ++i) {
      const ScriptLine& line = script_.lines[i];
      if (std::holds_alternative<Silent>(line.step)) continue;
      const auto* const expected = std::get_if<Expected>(&line.step);
      if (expected == nullptr) return;
      if (!SameExchange(expected->json, *actual)) continue;
      return Line(Concat("  order     line ", line.number, " expects this message. If either may ",
                         "come first, write {\"any_order\": true} above these lines"));
    }
  }

  Difference Compare() const {
    const Json expected = WithValues(std::get<Expected>(TheLine().step).json, mismatch_.captures);
    absl::StatusOr<Json> actual = json::ParseJson(mismatch_.actual, json::kNestedLimits);
    if (actual.ok()) {
      const std::string end = expected.Find("exit") == nullptr ? HowItEnded(*actual) : "";
      if (!end.empty()) return {{TheLine().text, {}}, {mismatch_.actual, {}}, {end}};
      Difference difference =
          DiffJson(ParseLines({WithReleaseOf(*actual, expected.Spaced())})[0], *actual);
      if (!difference.fields.empty()) return difference;
    }
    Difference difference = DiffBytes(ExpectedText(TheLine()), mismatch_.actual);
    if (!actual.ok()) difference.fields = {cluster::WhyNoMessage(mismatch_.actual)};
    return difference;
  }

  // Returns whether the message belongs to the harness's search for the leader (the `roles`
  // directive): a test write or its reply.
  bool IsProbe(const Exchange& exchange) const {
    const auto is_roles = [](const ScriptLine& line) {
      return std::holds_alternative<Roles>(line.step);
    };
    const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(exchange.text);
    if (!message || std::ranges::none_of(script_.lines, is_roles)) return false;
    const std::string& client =
        exchange.kind == Exchange::Kind::kToNode ? message->src : message->dest;
    return script_.bytes.find(Json::String(client).Spaced()) == std::string::npos;
  }

  void Before() {
    std::vector<Exchange> before = mismatch_.before;
    // If a node sent a wrong message, hide the harness's search for the leader. That search is
    // useful only to explain a crash or a missing leader.
    if (HasAnswered()) std::erase_if(before, [this](const Exchange& one) { return IsProbe(one); });
    if (before.empty()) return;
    Line("");
    Line("Before that:");
    out_ += TraceText(before);
  }

  void Stderr(Lines lines) {
    // Hide info-level log lines if a node sent a wrong message. After a crash or a missing reply,
    // the log is the only evidence.
    if (HasAnswered()) std::erase_if(lines, IsRoutine);
    if (lines.empty()) return;
    if (std::ssize(lines) > kStderrLines) lines.erase(lines.begin(), lines.end() - kStderrLines);
    Line("");
    Line(Concat("The end of ", OneLine(mismatch_.node), "'s stderr:"));
    for (const std::string_view line : lines) Line(Concat("  | ", Shortened(line)));
  }

  void Line(std::string_view text) { ConcatTo(&out_, text, "\n"); }

  const Script& script_;
  const Mismatch& mismatch_;
  const ReportOptions& options_;
  std::string out_;
};

}  // namespace

std::string Report(const Script& script, const Mismatch& mismatch, std::string_view log,
                   const ReportOptions& options) {
  return Reporter(script, mismatch, options).Write(log);
}

std::string HowItEnded(const Json& actual) {
  const Json* const exit = actual.Find("exit");
  const Json* const node = exit == nullptr ? nullptr : exit->Find("node");
  if (node == nullptr || !node->is_string()) return "";
  const auto number = [exit](std::string_view name) {
    const Json* const value = exit->Find(name);
    return value == nullptr ? 0 : static_cast<int>(value->AsInt64().value_or(0));
  };
  const cluster::ExitStatus status = {number("status"), number("signal")};
  return Concat(node->string_value(), " ", status.ToString(),
                status.signal == SIGKILL
                    ? ". The harness does this to a node that closes its stdout and goes on running"
                    : "");
}

std::string HowItCrashed(const Json& actual) {
  const Json* const exit = actual.Find("exit");
  const auto is_set = [exit](std::string_view name) {
    const Json* const value = exit == nullptr ? nullptr : exit->Find(name);
    return value != nullptr && value->is_number() && value->AsInt64() != 0;
  };
  return is_set("status") || is_set("signal") ? HowItEnded(actual) : "";
}

std::string TraceText(const std::vector<Exchange>& exchanges) {
  std::string text;
  for (const Exchange& exchange : exchanges) {
    std::string time = Concat(exchange.at.us / 1000, " ms");
    time.insert(0, time.size() < 9 ? 9 - time.size() : 0, ' ');
    const std::string_view line = exchange.text;
    ConcatTo(&text, time, SignOf(exchange.kind),
             Shortened(line.substr(0, line.find_last_not_of(" \t") + 1)), "\n");
  }
  return text;
}

}  // namespace tidemark::transcript
