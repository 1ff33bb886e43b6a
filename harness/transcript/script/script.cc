#include "harness/transcript/script/script.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/str_join.h"
#include "cluster/world.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/nested_limits.h"
#include "common/text/text_file.h"
#include "common/text/trimmed.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/checked_request.h"
#include "harness/transcript/script/directive.h"
#include "harness/transcript/script/fill_in.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/script/spacing.h"
#include "harness/transcript/script/templates.h"
#include "harness/transcript/script/warnings.h"

namespace tidemark::transcript {
namespace {

using json::Json;

const std::string* StringMember(const Json& object, std::string_view key) {
  const Json* value = object.Find(key);
  return value != nullptr && value->is_string() ? &value->string_value() : nullptr;
}

// Returns the message's (src, dest, msg_id) if it is a request: it has a msg_id and no in_reply_to.
std::optional<RequestId> RequestIdOf(const std::string& src, const std::string& dest,
                                     const Json& message) {
  const Json* body = message.Find("body");
  const Json* msg_id = body == nullptr ? nullptr : body->Find("msg_id");
  if (msg_id == nullptr || !msg_id->is_number() || body->Find("in_reply_to") != nullptr) {
    return std::nullopt;
  }
  const std::optional<int64_t> number = msg_id->AsInt64();
  return number ? std::optional(RequestId{src, dest, *number}) : std::nullopt;
}

absl::StatusOr<Step> ParseMessage(std::string_view text, Json message,
                                  const std::set<std::string>& started_nodes) {
  const std::string* src = StringMember(message, "src");
  const std::string* dest = StringMember(message, "dest");
  if (src == nullptr || dest == nullptr) {
    return absl::InvalidArgumentError(R"("src" and "dest" of a message must be strings)");
  }
  if (started_nodes.contains(*src) || IsPattern(*src)) return ExpectedLine{std::move(message)};
  if (started_nodes.contains(*dest) || !CaptureName(*dest).empty()) {
    return NodeInput{*dest, std::string(text), RequestIdOf(*src, *dest, message),
                     MayHaveCaptures(text)};
  }
  return absl::InvalidArgumentError(
      Concat("neither \"", *src, "\" nor \"", *dest,
             "\" is a node of this run: ", absl::StrJoin(started_nodes, ", ")));
}

// Parses a line as a JSON object. Appends `hint` to the error if the line does not even begin like
// JSON.
absl::StatusOr<Json> ParseObject(std::string_view text, std::string_view hint = "") {
  if (Trimmed(text).starts_with('#') || Trimmed(text).starts_with("//")) {
    return absl::InvalidArgumentError(R"(a comment is written {"note": "…"})");
  }
  absl::StatusOr<Json> json = json::ParseJson(text, json::kNestedLimits);
  if (!json.ok() && !Trimmed(text).starts_with('[')) {
    const bool needs_no_hint = Trimmed(text).starts_with('{') || text.starts_with("<<<<<<<");
    return absl::InvalidArgumentError(
        Concat("the line is not JSON: ", MessageOf(json.status()), needs_no_hint ? "" : hint));
  }
  if (!json.ok() || !json->is_object()) {
    return absl::InvalidArgumentError("a line must be a JSON object");
  }
  return json;
}

absl::StatusOr<Step> ParseStepFromJson(std::string_view text, Json object,
                                       const std::set<std::string>& started_nodes) {
  if (object.Find("src") == nullptr) return ParseDirective(object);
  return ParseMessage(text, std::move(object), started_nodes);
}

absl::Status ErrorAtLine(const ScriptLine& line, std::string_view problem) {
  return absl::InvalidArgumentError(Concat(line.number, ": ", problem));
}

// Parses the lines in order. The first `start` or message determines which nodes the run has.
class ScriptParser {
 public:
  explicit ScriptParser(Script* script) : script_(*script) {}

  absl::Status ParseLine(ScriptLine* line) {
    line_ = line;
    if (line->text.empty()) return absl::OkStatus();
    // Suggest a template only for an error in the first non-empty line.
    const std::string hint = std::exchange(has_lines_, true) ? "" : Concat(". ", TemplateHint());
    absl::StatusOr<Json> json = ParseObject(line->text, hint);
    if (!json.ok()) return ErrorAtLine(*line, MessageOf(json.status()));
    if (absl::Status infer_status = InferSingleNode(*json); !infer_status.ok()) {
      return ErrorAtLine(*line, MessageOf(infer_status));
    }
    const std::optional<Json> key_value_request =
        script_.checked_workload && IsKeyValueRequest(*json) ? std::optional(*json) : std::nullopt;
    const bool is_bare_body = json->Find("src") == nullptr && json->Find("type") != nullptr;
    absl::StatusOr<Step> step =
        ParseStepFromJson(line->text, *std::move(json), script_.started_nodes);
    if (step.ok() && key_value_request && script_.checked_workload &&
        std::holds_alternative<NodeInput>(*step)) {
      step = ParseCheckedRequest(*key_value_request, *script_.checked_workload);
    }
    if (!step.ok()) {
      return ErrorAtLine(*line, Concat(MessageOf(step.status()), is_bare_body ? hint : ""));
    }
    line->step = *std::move(step);
    const auto* const unanswered = std::get_if<UnansweredDirective>(&line->step);
    script_.has_expectations |= std::holds_alternative<ExpectedLine>(line->step) ||
                                (unanswered != nullptr && !unanswered->requests.empty()) ||
                                std::holds_alternative<NeverDirective>(line->step);
    const absl::Status status =
        std::visit([this](const auto& parsed_step) { return CheckStep(parsed_step); }, line->step);
    if (!status.ok()) return ErrorAtLine(*line, MessageOf(status));
    return absl::OkStatus();
  }

  // Checks that all mentioned nodes exist. Call after the last line, because a fault may name a
  // node that a later line starts.
  absl::Status CheckDeferredNodes() const {
    for (const auto& [line, name] : deferred_nodes_) {
      if (services_.contains(name)) continue;
      if (absl::Status status = CheckNode(name); !status.ok()) {
        return ErrorAtLine(*line, MessageOf(status));
      }
    }
    return absl::OkStatus();
  }

 private:
  // Without a `start`, the run has one node, the receiver of the first message.
  absl::Status InferSingleNode(const Json& json) {
    if (!script_.started_nodes.empty()) return absl::OkStatus();
    const std::string* dest = json.Find("src") != nullptr ? StringMember(json, "dest") : nullptr;
    if (dest == nullptr) dest = StringMember(json, "to");
    if (dest == nullptr) return absl::OkStatus();
    script_.started_nodes.insert(*dest);
    return cluster::CheckNodeName(*dest);
  }

  // Each CheckStep overload validates one kind of step, including its node names. A misspelled name
  // would otherwise silently disable a fault or an assertion.
  absl::Status CheckStep(const NodeInput& input) {
    has_requests_ = true;
    if (script_.checked_workload && input.request_id) {
      if (absl::Status status = CheckMsgIdUnused(input.request_id->src, input.request_id->msg_id);
          !status.ok()) {
        return status;
      }
    }
    if (absl::Status status = CheckNode(input.node); !status.ok() || !input.has_captures) {
      return status;
    }
    const absl::StatusOr<std::string> filled = FillInCaptures(input.bytes, captures_);
    return filled.ok() ? absl::OkStatus() : UnboundCaptureError(filled.status());
  }
  absl::Status CheckStep(const CloseStdinDirective& close) { return CheckNode(close.node); }
  absl::Status CheckStep(const UnansweredDirective& unanswered) {
    if (unanswered.requests.empty()) return absl::OkStatus();
    return CheckNode(unanswered.requests.front().dest);
  }
  absl::Status CheckStep(cluster::Fault fault) {
    const auto* const restart = std::get_if<cluster::Restart>(&fault);
    script_.restarts_with_data |= restart != nullptr && !restart->wipe;
    if (const std::string* const node = cluster::NodeOf(fault)) return CheckNode(*node);
    absl::Status status;
    for (const std::string* name : cluster::NodeNamesIn(&fault)) {
      status.Update(DeferNodeCheck({*name}));
    }
    return status;
  }
  absl::Status CheckStep(const NoOp&) { return absl::OkStatus(); }
  absl::Status CheckStep(const ExpectedLine& expected) {
    const Json* exit = expected.json.Find("exit");
    const absl::Status status = exit == nullptr ? absl::OkStatus() : CheckNodeField(*exit, "node");
    return status.ok() ? CheckPatterns(expected.json, &captures_) : status;
  }
  absl::Status CheckStep(const NeverDirective& never) {
    const std::string* src = StringMember(never.forbidden_pattern, "src");
    if (src != nullptr && !IsPattern(*src)) {
      if (absl::Status status = DeferNodeCheck({*src}); !status.ok()) return status;
    }
    // A `never` defines no captures for later lines.
    Captures local_captures = CapturesUsedBy(never.forbidden_pattern, captures_);
    return CheckPatterns(never.forbidden_pattern, &local_captures);
  }
  absl::Status CheckStep(const AnyOrderDirective&) { return absl::OkStatus(); }
  absl::Status CheckStep(const RedactDirective& redact) {
    script_.redactions.append_range(redact.redactions);
    return absl::OkStatus();
  }
  absl::Status CheckStep(const AdvanceDirective&) { return absl::OkStatus(); }
  absl::Status CheckStep(const RetryDirective&) { return absl::OkStatus(); }
  absl::Status CheckStep(const ShowDirective&) { return absl::OkStatus(); }
  absl::Status CheckStep(const InTurnDirective&) { return absl::OkStatus(); }
  absl::Status CheckStep(const AwaitDirective& await) {
    return DeferNodeCheck({await.from, await.to});
  }
  absl::Status CheckStep(const RolesDirective& roles) {
    has_requests_ = true;
    if (!script_.has_start_directive || roles.captures.size() > script_.started_nodes.size()) {
      return absl::InvalidArgumentError(
          R"("roles" needs a "start" above it, with a node for each role)");
    }
    absl::Status status = DeferNodeCheck(roles.candidate_nodes);
    for (const std::string& role : roles.captures) captures_.emplace(CaptureName(role), Json());
    return status;
  }
  absl::Status CheckStep(const CheckDirective& check) {
    if (!std::exchange(script_.checked_workload, check.workload) && !has_requests_) {
      return absl::OkStatus();
    }
    return absl::InvalidArgumentError(R"(write "check" once, above all requests and "roles")");
  }
  absl::Status CheckStep(const CheckedRequest& step) {
    if (!script_.has_start_directive) {
      return absl::InvalidArgumentError(R"("check" needs a "start" above the first request)");
    }
    checked_clients_.insert(step.client);
    absl::Status status = CheckNode(step.node);
    if (step.request.msg_id) status.Update(CheckMsgIdUnused(step.client, *step.request.msg_id));
    return status;
  }
  absl::Status CheckStep(const BurstDirective& burst) {
    last_burst_sizes_[burst.node] = burst.write_count;
    return RequireCheckDirective({burst.node});
  }
  absl::Status CheckStep(const DropAfterWritesDirective& step) {
    const auto& [from, to] = step.drop;
    if (step.write_count <= last_burst_sizes_[from]) {
      return step.once_elected ? RequireAwaitLeader({from, to}) : RequireCheckDirective({from, to});
    }
    return absl::InvalidArgumentError(Concat(R"("after_writes" needs a "burst" of at least )",
                                             step.write_count, " to ", from, " above it"));
  }
  absl::Status CheckStep(const AwaitLeaderDirective& await) {
    has_await_leader_ = true;
    return RequireCheckDirective({await.node});
  }
  absl::Status CheckStep(const AwaitStepDownDirective& await) {
    return RequireAwaitLeader({await.node});
  }
  absl::Status CheckStep(const SplitVoteDirective& split) {
    return RequireCheckDirective({split.first, split.second});
  }
  absl::Status CheckStep(const ElectDirective& elect) {
    if (script_.started_nodes.size() >= 3) return RequireCheckDirective({elect.node});
    return absl::InvalidArgumentError(
        R"("elect" needs a "start" of at least three nodes above it)");
  }
  absl::Status CheckStep(const ReadBackDirective& read_back) {
    return RequireCheckDirective(read_back.nodes);
  }
  absl::Status CheckStep(const IfServedDirective& condition) {
    if (!script_.checked_workload || checked_clients_.contains(condition.client)) {
      return RequireCheckDirective({});
    }
    return absl::InvalidArgumentError(Concat("\"", condition.client, "\" has sent no request yet"));
  }
  absl::Status CheckStep(const StartDirective& start) {
    if (!script_.has_start_directive && !script_.started_nodes.empty()) {
      return absl::InvalidArgumentError("the first \"start\" must come before all messages");
    }
    if (start.started_nodes.empty()) return absl::InvalidArgumentError("\"start\" names no node");
    script_.has_start_directive = true;
    services_.insert(start.services.begin(), start.services.end());
    for (const std::string& name : start.started_nodes) {
      if (!cluster::CheckNodeName(name).ok() || name[0] == '.') {
        return absl::InvalidArgumentError(Concat("\"", name, "\" is not a valid name for a node"));
      }
      if (!script_.started_nodes.insert(name).second) {
        return absl::InvalidArgumentError(Concat(name, " is started twice (use \"restart\")"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status RequireCheckDirective(const std::vector<std::string>& nodes) {
    if (script_.checked_workload) return DeferNodeCheck(nodes);
    return absl::InvalidArgumentError(
        R"(this needs {"check": "ryw"} or {"check": "lin-kv"} above it)");
  }

  absl::Status RequireAwaitLeader(const std::vector<std::string>& nodes) {
    if (has_await_leader_) return RequireCheckDirective(nodes);
    return absl::InvalidArgumentError(
        R"(this needs an "await_leader" above it, which measures the leader's heartbeats)");
  }

  // Rejects a reused msg_id, because the history checker could attribute a late reply to the wrong
  // request.
  absl::Status CheckMsgIdUnused(const std::string& client, int64_t msg_id) {
    if (used_msg_ids_.emplace(client, msg_id).second) return absl::OkStatus();
    return absl::InvalidArgumentError(Concat(client, " has used the msg_id ", msg_id, " already"));
  }

  // Validates the patterns in `expected`, and adds its $captures to `captures`.
  static absl::Status CheckPatterns(const Json& expected, Captures* captures) {
    absl::Status status;
    if (expected.is_string()) {
      const std::string& text = expected.string_value();
      const std::string_view name = CaptureName(text);
      if (name.empty()) return CheckPattern(text);
      const bool has_offset = name.size() + 1 < text.size();
      if (has_offset && !captures->contains(name)) {
        return UnboundCaptureError(absl::NotFoundError(Concat("$", name, " has no value")));
      }
      captures->emplace(name, Json::Number(int64_t{0}));
      return absl::OkStatus();
    }
    if (expected.is_array()) {
      const std::span items(expected.items());
      for (const Json& item : items.subspan(IsAnyOrderList(expected) ? 1 : 0)) {
        status.Update(CheckPatterns(item, captures));
      }
    } else if (expected.is_object()) {
      for (const auto& [key, value] : expected.members()) {
        status.Update(CheckPatterns(value, captures));
      }
    }
    return status;
  }

  static absl::Status UnboundCaptureError(const absl::Status& status) {
    return absl::InvalidArgumentError(Concat(
        MessageOf(status), ", because no expected line above has it. Write it there as the ",
        "value of a field, or in \"roles\"; if the text itself is meant, write its $ twice"));
  }

  absl::Status CheckNode(const std::string& name) const {
    if (script_.started_nodes.contains(name)) return absl::OkStatus();
    if (const std::string_view capture = CaptureName(name); !capture.empty()) {
      if (captures_.contains(capture)) return absl::OkStatus();
      return UnboundCaptureError(absl::NotFoundError(Concat(name, " has no value")));
    }
    return absl::InvalidArgumentError(Concat(
        "\"", name, "\" is not a node of this run: ", absl::StrJoin(script_.started_nodes, ", ")));
  }

  // Saves node names for CheckDeferredNodes to validate later. A $capture is checked at once, and
  // must already be defined.
  absl::Status DeferNodeCheck(const std::vector<std::string>& names) {
    absl::Status status;
    for (const std::string& name : names) {
      if (CaptureName(name).empty()) {
        deferred_nodes_.emplace_back(line_, name);
      } else {
        status.Update(CheckNode(name));
      }
    }
    return status;
  }

  // Checks that the field `member` names a known node, unless it is a pattern.
  absl::Status CheckNodeField(const Json& line, std::string_view member) const {
    const std::string* name = StringMember(line, member);
    return name == nullptr || IsPattern(*name) ? absl::OkStatus() : CheckNode(*name);
  }

  Script& script_;
  const ScriptLine* line_ = nullptr;  // the line being parsed
  std::set<std::string> services_;
  bool has_lines_ = false;
  bool has_requests_ = false;
  bool has_await_leader_ = false;
  std::set<std::string> checked_clients_;
  std::map<std::string, int64_t> last_burst_sizes_;  // size of each node's last `burst`
  std::set<std::pair<std::string, int64_t>> used_msg_ids_;
  // The node and service names that CheckDeferredNodes will validate, with their lines.
  std::vector<std::pair<const ScriptLine*, std::string>> deferred_nodes_;
  Captures captures_;  // the $captures defined so far; their values are dummies
};

// Links the expected lines of each `any_order` group by setting ExpectedLine::group_continues.
absl::Status LinkAnyOrderGroups(std::vector<ScriptLine>* lines) {
  const ScriptLine* group_start = nullptr;  // the line that began the group
  ExpectedLine* last_in_group = nullptr;    // the last line of the group so far
  for (ScriptLine& line : *lines) {
    if (std::holds_alternative<NoOp>(line.step)) continue;
    auto* expected = std::get_if<ExpectedLine>(&line.step);
    if (expected != nullptr && group_start != nullptr) {
      if (last_in_group != nullptr) last_in_group->group_continues = true;
      last_in_group = expected;
    }
    if (expected != nullptr) continue;
    if (group_start != nullptr && last_in_group == nullptr) break;
    const auto* any_order = std::get_if<AnyOrderDirective>(&line.step);
    group_start = any_order != nullptr && any_order->is_enabled ? &line : nullptr;
    last_in_group = nullptr;
  }
  if (group_start == nullptr || last_in_group != nullptr) return absl::OkStatus();
  return ErrorAtLine(
      *group_start,
      "no expected line follows; write this directly above the lines that may come in any "
      "order");
}

// Checks that each `retry_ms` directive is followed by a request and its expected reply.
absl::Status CheckRetries(const std::vector<ScriptLine>& lines) {
  std::vector<const ScriptLine*> steps;
  for (const ScriptLine& line : lines) {
    if (!std::holds_alternative<NoOp>(line.step)) steps.push_back(&line);
  }
  for (size_t i = 0; i < steps.size(); ++i) {
    if (!std::holds_alternative<RetryDirective>(steps[i]->step)) continue;
    const auto* input =
        i + 2 < steps.size() ? std::get_if<NodeInput>(&steps[i + 1]->step) : nullptr;
    const bool has_expected_reply = input != nullptr && input->request_id.has_value() &&
                                    std::holds_alternative<ExpectedLine>(steps[i + 2]->step);
    if (has_expected_reply) continue;
    if (i + 1 < steps.size() && std::holds_alternative<CheckedRequest>(steps[i + 1]->step)) {
      return ErrorAtLine(
          *steps[i], R"(a checked request is never repeated; "roles" waits until the nodes serve)");
    }
    return ErrorAtLine(
        *steps[i],
        "write \"retry_ms\" directly above a request, and the expected answer below that");
  }
  return absl::OkStatus();
}

std::set<std::string> CaptureNamesIn(const Json& json) {
  std::set<std::string> names;
  ForEachString(json, [&](const std::string& text) {
    if (const std::string_view name = CaptureName(text); !name.empty()) names.emplace(name);
  });
  return names;
}

// Returns the number of the first `redact` line that removes the capture `name` from `expected`.
int LineThatRedacts(const Script& script, Json expected, const std::string& name) {
  for (const ScriptLine& line : script.lines) {
    const auto* const redact = std::get_if<RedactDirective>(&line.step);
    if (redact == nullptr) continue;
    expected = RedactMessage(std::move(expected), redact->redactions);
    if (!CaptureNamesIn(expected).contains(name)) return line.number;
  }
  return 0;
}

// Checks that no input or directive needs a capture that only redacted fields define. Call before
// ApplyRedactions.
absl::Status CheckRedactedCaptures(const Script& script) {
  if (script.redactions.empty()) return absl::OkStatus();
  const Redactor redactor(script.redactions);
  std::set<std::string> defined_captures;
  // The first expected line with each capture.
  std::map<std::string, const ScriptLine*> defining_lines;
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<NoOp>(line.step) ||
        std::holds_alternative<NeverDirective>(line.step) || !MayHaveCaptures(line.text)) {
      continue;
    }
    const std::set<std::string> names = CaptureNamesIn(ParseLinesAsJson({line.text})[0]);
    if (const auto* const expected = std::get_if<ExpectedLine>(&line.step)) {
      for (const std::string& name : names) defining_lines.emplace(name, &line);
      defined_captures.merge(CaptureNamesIn(redactor.Apply(expected->json)));
      continue;
    }
    if (const auto* const roles = std::get_if<RolesDirective>(&line.step)) {
      for (const std::string& role : roles->captures) defined_captures.emplace(CaptureName(role));
    }
    for (const std::string& name : names) {
      if (defined_captures.contains(name) || !defining_lines.contains(name)) continue;
      const ScriptLine& defining_line = *defining_lines.at(name);
      return ErrorAtLine(
          line,
          Concat("$", name, R"( has no value, because the "redact" in line )",
                 LineThatRedacts(script, std::get<ExpectedLine>(defining_line.step).json, name),
                 " hides the field of line ", defining_line.number,
                 " that captures it. Do not redact that field"));
    }
  }
  return absl::OkStatus();
}

void ApplyRedactions(Script* script) {
  if (script->redactions.empty()) return;
  const Redactor redactor(script->redactions);
  for (ScriptLine& line : script->lines) {
    auto* expected = std::get_if<ExpectedLine>(&line.step);
    if (expected == nullptr) continue;
    Json redacted = redactor.Apply(expected->json);
    if (redacted == expected->json) continue;
    // If the line has non-standard spacing, keep its original text. Serializing it again would fix
    // the spacing, and hide a byte-for-byte mismatch.
    expected->redacted_text = HasMessageSpacing(line.text) ? redacted.ToMessageText() : line.text;
    expected->json = std::move(redacted);
  }
}

}  // namespace

const std::string& ExpectedText(const ScriptLine& line) {
  const std::string& redacted = std::get<ExpectedLine>(line.step).redacted_text;
  return redacted.empty() ? line.text : redacted;
}

std::set<std::string> SimulatedPeers(const Script& script) {
  std::set<std::string> peers;
  const auto add_if_simulated = [&](const std::string& node) {
    if (!script.started_nodes.contains(node)) peers.insert(node);
  };
  for (const ScriptLine& line : script.lines) {
    if (const auto* start = std::get_if<StartDirective>(&line.step)) {
      std::ranges::for_each(start->cluster_nodes, add_if_simulated);
    }
    if (!std::holds_alternative<NodeInput>(line.step)) continue;
    const std::vector<Json> message = ParseLinesAsJson({line.text});
    const Json* const body = message[0].Find("body");
    const Json* const nodes = body == nullptr ? nullptr : body->Find("node_ids");
    if (nodes != nullptr) ForEachString(*nodes, add_if_simulated);
  }
  return peers;
}

bool ExpectsExit(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    return expected != nullptr && expected->json.Find("exit") != nullptr;
  });
}

absl::Status CheckNotMergedRun(const Script& script) {
  for (const ScriptLine& line : script.lines) {
    const auto* const expected = std::get_if<ExpectedLine>(&line.step);
    if (expected == nullptr || expected->json.Find("us") == nullptr) continue;
    return absl::InvalidArgumentError(
        Concat(line.number,
               ": this message has a time (\"us\"), so the file shows a run and cannot be "
               "replayed. `harness report FILE` draws it, and `harness merge --golden RECORDINGS` "
               "makes a transcript of a recorded run"));
  }
  return absl::OkStatus();
}

absl::StatusOr<Script> ParseScript(std::string_view text) {
  Script script;
  const std::vector<TextLine> lines = AllTextLines(text);
  for (const TextLine& line : lines) {
    script.lines.push_back({static_cast<int>(line.number), std::string(line.text), NoOp{}});
    if (!line.problem.empty()) return ErrorAtLine(script.lines.back(), line.problem);
  }
  script.source = text;
  script.ends_with_newline = EndsWithNewline(text);
  ScriptParser parser(&script);
  for (ScriptLine& line : script.lines) {
    if (absl::Status status = parser.ParseLine(&line); !status.ok()) return status;
    // Restore a message's trailing blanks, so that the node receives the line byte for byte.
    auto* const input = std::get_if<NodeInput>(&line.step);
    if (input == nullptr || input->bytes != line.text) continue;
    const std::string_view rest =
        text.substr(lines[line.number - 1].text.data() - text.data() + line.text.size());
    input->bytes += rest.substr(0, rest.find_first_not_of(" \t"));
  }
  if (absl::Status status = parser.CheckDeferredNodes(); !status.ok()) return status;
  if (absl::Status status = LinkAnyOrderGroups(&script.lines); !status.ok()) return status;
  if (absl::Status status = CheckRetries(script.lines); !status.ok()) return status;
  if (script.checked_workload) FlagRequestsWithExpectedLine(&script.lines);
  if (absl::Status status = CheckRedactedCaptures(script); !status.ok()) return status;
  ApplyRedactions(&script);
  script.warnings = FindWarnings(script);
  return script;
}

absl::StatusOr<Step> ParseStep(std::string_view text, const std::set<std::string>& started_nodes) {
  absl::StatusOr<Json> json = ParseObject(text);
  if (!json.ok()) return json.status();
  return ParseStepFromJson(text, *std::move(json), started_nodes);
}

}  // namespace tidemark::transcript
