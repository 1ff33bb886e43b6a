#include "harness/transcript/report.h"

#include <csignal>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/bad_line.h"
#include "cluster/envelope.h"
#include "cluster/process.h"
#include "cluster/service.h"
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

// Returns the lines that declare these requests unanswered, one for each client and node.
std::vector<std::string> UnansweredLines(const std::vector<Request>& requests) {
  std::map<std::pair<std::string, std::string>, std::vector<Json>> numbers;
  for (const Request& request : requests) {
    numbers[{request.name.src, request.name.dest}].push_back(Json::Number(request.name.msg_id));
  }
  std::vector<std::string> lines;
  for (auto& [ends, msg_ids] : numbers) {
    lines.push_back(
        Json::Object({{"unanswered", Json::Object({{"src", Json::String(ends.first)},
                                                   {"dest", Json::String(ends.second)},
                                                   {"msg_ids", Json::Array(std::move(msg_ids))}})}})
            .Spaced());
  }
  return lines;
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

  std::string Write(std::string_view stderr_tail) {
    Headline();
    What();
    Before();
    if (!stderr_tail.empty()) Stderr(stderr_tail);
    WhatToDo();
    return std::move(out_);
  }

 private:
  bool AtEnd() const { return mismatch_.line >= script_.lines.size(); }
  const ScriptLine& TheLine() const { return script_.lines[mismatch_.line]; }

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

  void WhatToDo() {
    switch (mismatch_.kind) {
      case Mismatch::Kind::kCannot:
      case Mismatch::Kind::kForbidden:
      case Mismatch::Kind::kDiffers:
      case Mismatch::Kind::kNothing:
      case Mismatch::Kind::kUnexpected:
      case Mismatch::Kind::kViolation:
        return;
      case Mismatch::Kind::kUnanswered:
        Line("");
        if (const std::string exit = ExpectedExit(); !exit.empty()) {
          Line(OneLine(Concat("Before it answered, ", exit, ".")));
        } else {
          PlayedPeers();
          AskedService();
        }
        if (!options_.updated) {
          Line(Concat("To let time pass and add the answers: ", options_.update_command));
        }
        Line("If there should be no answer, add this line:");
        for (const std::string& line : UnansweredLines(mismatch_.unanswered))
          Line("  " + OneLineOfJson(line));
        return;
    }
  }

  // Returns how the node has ended after the unanswered request, or an empty text.
  std::string ExpectedExit() const {
    for (size_t i = mismatch_.line; i < script_.lines.size(); ++i) {
      const auto* const expected = std::get_if<Expected>(&script_.lines[i].step);
      const Json* const exit = expected == nullptr ? nullptr : expected->json.Find("exit");
      const Json* const node = exit == nullptr ? nullptr : exit->Find("node");
      if (node != nullptr && *node == Json::String(mismatch_.node))
        return Concat(mismatch_.node, " ended, as line ", script_.lines[i].number, " expects");
    }
    return "";
  }

  // An update cannot know what a peer says that the transcript plays.
  void PlayedPeers() {
    for (const ScriptLine& line : script_.lines) {
      const auto* start = std::get_if<Start>(&line.step);
      if (start == nullptr) continue;
      for (const std::string& node : start->nodes) {
        if (!script_.run.contains(node)) return PlayedPeer(node);
      }
    }
  }

  void PlayedPeer(const std::string& node) {
    Line(OneLine(Concat("This transcript plays ", node,
                        ". If the answer needs a message from it, write ", "that: {\"src\": \"",
                        node, "\", \"dest\": \"", mismatch_.node, "\", \"body\": …}")));
  }

  void AskedService() {
    for (const Exchange& exchange : mismatch_.before) {
      const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(exchange.text);
      const bool asks = exchange.kind == Exchange::Kind::kFromNode && message;
      if (!asks || !cluster::IsServiceName(message->dest)) continue;
      return Line(Concat("To let the harness answer as ", message->dest,
                         ", add this to the `start`: \"services\": [\"", message->dest, "\"]"));
    }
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
        return;  // the explanation follows the report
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

  // Messages that race are easily written down in the order in which they came once.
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
      Difference difference = DiffJson(expected, *actual);
      if (!difference.fields.empty()) return difference;
    }
    Difference difference = DiffBytes(ExpectedText(TheLine()), mismatch_.actual);
    if (!actual.ok()) difference.fields = {cluster::WhyNoMessage(mismatch_.actual)};
    return difference;
  }

  void Before() {
    if (mismatch_.before.empty()) return;
    Line("");
    Line("Before that:");
    out_ += TraceText(mismatch_.before);
  }

  void Stderr(std::string_view tail) {
    Line("");
    Line(Concat("The end of ", OneLine(mismatch_.node), "'s stderr:"));
    for (const std::string_view line : SplitLines(tail)) Line(Concat("  | ", Shortened(line)));
  }

  void Line(std::string_view text) { ConcatTo(&out_, text, "\n"); }

  const Script& script_;
  const Mismatch& mismatch_;
  const ReportOptions& options_;
  std::string out_;
};

}  // namespace

std::string Report(const Script& script, const Mismatch& mismatch, std::string_view stderr_tail,
                   const ReportOptions& options) {
  return Reporter(script, mismatch, options).Write(stderr_tail);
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
