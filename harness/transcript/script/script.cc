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
std::optional<RequestName> RequestOf(const std::string& src, const std::string& dest,
                                     const Json& message) {
  const Json* body = message.Find("body");
  const Json* msg_id = body == nullptr ? nullptr : body->Find("msg_id");
  if (msg_id == nullptr || !msg_id->is_number() || body->Find("in_reply_to") != nullptr) {
    return std::nullopt;
  }
  const std::optional<int64_t> number = msg_id->AsInt64();
  return number ? std::optional(RequestName{src, dest, *number}) : std::nullopt;
}

absl::StatusOr<Step> ParseMessage(std::string_view text, Json json,
                                  const std::set<std::string>& run) {
  const std::string* src = StringMember(json, "src");
  const std::string* dest = StringMember(json, "dest");
  if (src == nullptr || dest == nullptr) {
    return absl::InvalidArgumentError(R"("src" and "dest" of a message must be strings)");
  }
  if (run.contains(*src) || IsPattern(*src)) return Expected{std::move(json)};
  if (run.contains(*dest) || !CaptureName(*dest).empty()) {
    return Input{*dest, std::string(text), RequestOf(*src, *dest, json), MayHaveCaptures(text)};
  }
  return absl::InvalidArgumentError(Concat("neither \"", *src, "\" nor \"", *dest,
                                           "\" is a node of this run: ", absl::StrJoin(run, ", ")));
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
  if (!json.ok() || !json->is_object())
    return absl::InvalidArgumentError("a line must be a JSON object");
  return json;
}

absl::StatusOr<Step> StepOf(std::string_view text, Json object, const std::set<std::string>& run) {
  if (object.Find("src") == nullptr) return ParseDirective(object);
  return ParseMessage(text, std::move(object), run);
}

absl::Status At(const ScriptLine& line, std::string_view what) {
  return absl::InvalidArgumentError(Concat(line.number, ": ", what));
}

// Parses the lines in order. The first `start` or message determines which nodes the run has.
class Parser {
 public:
  explicit Parser(Script* script) : script_(*script) {}

  absl::Status Parse(ScriptLine* line) {
    line_ = line;
    if (line->text.empty()) return absl::OkStatus();
    // Suggest a template only for an error in the first non-empty line.
    const std::string hint = std::exchange(has_lines_, true) ? "" : Concat(". ", TemplateHint());
    absl::StatusOr<Json> json = ParseObject(line->text, hint);
    if (!json.ok()) return At(*line, MessageOf(json.status()));
    if (absl::Status named = NameTheRun(*json); !named.ok()) return At(*line, MessageOf(named));
    const std::optional<Json> about_keys =
        script_.check && IsAboutKeys(*json) ? std::optional(*json) : std::nullopt;
    const bool is_bare_body = json->Find("src") == nullptr && json->Find("type") != nullptr;
    absl::StatusOr<Step> step = StepOf(line->text, *std::move(json), script_.run);
    if (step.ok() && about_keys && script_.check && std::holds_alternative<Input>(*step)) {
      step = ParseCheckedRequest(*about_keys, *script_.check);
    }
    if (!step.ok()) return At(*line, Concat(MessageOf(step.status()), is_bare_body ? hint : ""));
    line->step = *std::move(step);
    const auto* const unanswered = std::get_if<Unanswered>(&line->step);
    script_.expects |= std::holds_alternative<Expected>(line->step) ||
                       (unanswered != nullptr && !unanswered->requests.empty()) ||
                       std::holds_alternative<Never>(line->step);
    const absl::Status status =
        std::visit([this](const auto& one) { return Check(one); }, line->step);
    if (!status.ok()) return At(*line, MessageOf(status));
    return absl::OkStatus();
  }

  // Checks that all mentioned nodes exist. Call after the last line, because a fault may name a
  // node that a later line starts.
  absl::Status CheckMentioned() const {
    for (const auto& [line, name] : mentioned_) {
      if (services_.contains(name)) continue;
      if (absl::Status status = CheckNode(name); !status.ok()) return At(*line, MessageOf(status));
    }
    return absl::OkStatus();
  }

 private:
  // Without a `start`, the run has one node, the receiver of the first message.
  absl::Status NameTheRun(const Json& json) {
    if (!script_.run.empty()) return absl::OkStatus();
    const std::string* dest = json.Find("src") != nullptr ? StringMember(json, "dest") : nullptr;
    if (dest == nullptr) dest = StringMember(json, "to");
    if (dest == nullptr) return absl::OkStatus();
    script_.run.insert(*dest);
    return cluster::CheckNodeName(*dest);
  }

  // Each Check overload validates one kind of step, including its node names. A misspelled name
  // would otherwise silently disable a fault or an assertion.
  absl::Status Check(const Input& input) {
    has_requests_ = true;
    if (script_.check && input.request) {
      if (absl::Status status = CheckId(input.request->src, input.request->msg_id); !status.ok())
        return status;
    }
    if (absl::Status status = CheckNode(input.node); !status.ok() || !input.has_captures) {
      return status;
    }
    const absl::StatusOr<std::string> filled = FillIn(input.bytes, captures_);
    return filled.ok() ? absl::OkStatus() : NoValue(filled.status());
  }
  absl::Status Check(const CloseStdin& close) { return CheckNode(close.node); }
  absl::Status Check(const Unanswered& unanswered) {
    if (unanswered.requests.empty()) return absl::OkStatus();
    return CheckNode(unanswered.requests.front().dest);
  }
  absl::Status Check(cluster::Fault fault) {
    const auto* const restart = std::get_if<cluster::Restart>(&fault);
    script_.restarts_with_data |= restart != nullptr && !restart->wipe;
    if (const std::string* const node = cluster::NodeOf(fault)) return CheckNode(*node);
    absl::Status status;
    for (const std::string* name : cluster::NamesIn(&fault)) status.Update(Mention({*name}));
    return status;
  }
  absl::Status Check(const Silent&) { return absl::OkStatus(); }
  absl::Status Check(const Expected& expected) {
    const Json* exit = expected.json.Find("exit");
    const absl::Status status = exit == nullptr ? absl::OkStatus() : CheckSpeaker(*exit, "node");
    return status.ok() ? CheckPatterns(expected.json, &captures_) : status;
  }
  absl::Status Check(const Never& never) {
    const std::string* src = StringMember(never.json, "src");
    if (src != nullptr && !IsPattern(*src)) {
      if (absl::Status status = Mention({*src}); !status.ok()) return status;
    }
    Captures own = CapturesIn(never.json, captures_);  // a `never` defines none for later lines
    return CheckPatterns(never.json, &own);
  }
  absl::Status Check(const AnyOrder&) { return absl::OkStatus(); }
  absl::Status Check(const Redact& redact) {
    script_.redactions.insert(script_.redactions.end(), redact.redactions.begin(),
                              redact.redactions.end());
    return absl::OkStatus();
  }
  absl::Status Check(const AdvanceMs&) { return absl::OkStatus(); }
  absl::Status Check(const RetryMs&) { return absl::OkStatus(); }
  absl::Status Check(const Show&) { return absl::OkStatus(); }
  absl::Status Check(const InTurn&) { return absl::OkStatus(); }
  absl::Status Check(const Await& await) { return Mention({await.from, await.to}); }
  absl::Status Check(const Roles& roles) {
    has_requests_ = true;
    if (!script_.starts_itself || roles.captures.size() > script_.run.size()) {
      return absl::InvalidArgumentError(
          R"("roles" needs a "start" above it, with a node for each role)");
    }
    absl::Status status = Mention(roles.among);
    for (const std::string& role : roles.captures) captures_.emplace(CaptureName(role), Json());
    return status;
  }
  absl::Status Check(const CheckReplies& check) {
    if (!std::exchange(script_.check, check.workload) && !has_requests_) return absl::OkStatus();
    return absl::InvalidArgumentError(R"(write "check" once, above all requests and "roles")");
  }
  absl::Status Check(const CheckedRequest& step) {
    if (!script_.starts_itself)
      return absl::InvalidArgumentError(R"("check" needs a "start" above the first request)");
    checked_clients_.insert(step.client);
    absl::Status status = CheckNode(step.node);
    if (step.request.msg_id) status.Update(CheckId(step.client, *step.request.msg_id));
    return status;
  }
  absl::Status Check(const Burst& burst) {
    last_bursts_[burst.node] = burst.count;
    return NeedsCheck({burst.node});
  }
  absl::Status Check(const DropAfterWrites& step) {
    const auto& [from, to] = step.drop;
    if (step.writes <= last_bursts_[from])
      return step.once_elected ? NeedsHeartbeats({from, to}) : NeedsCheck({from, to});
    return absl::InvalidArgumentError(Concat(R"("after_writes" needs a "burst" of at least )",
                                             step.writes, " to ", from, " above it"));
  }
  absl::Status Check(const AwaitLeader& await) {
    knows_heartbeats_ = true;
    return NeedsCheck({await.node});
  }
  absl::Status Check(const AwaitStepDown& await) { return NeedsHeartbeats({await.node}); }
  absl::Status Check(const SplitVote& split) { return NeedsCheck({split.one, split.other}); }
  absl::Status Check(const Elect& elect) {
    if (script_.run.size() >= 3) return NeedsCheck({elect.node});
    return absl::InvalidArgumentError(
        R"("elect" needs a "start" of at least three nodes above it)");
  }
  absl::Status Check(const ReadBack& read_back) { return NeedsCheck(read_back.nodes); }
  absl::Status Check(const IfServed& condition) {
    if (!script_.check || checked_clients_.contains(condition.client)) return NeedsCheck({});
    return absl::InvalidArgumentError(Concat("\"", condition.client, "\" has sent no request yet"));
  }
  absl::Status Check(const Start& start) {
    if (!script_.starts_itself && !script_.run.empty()) {
      return absl::InvalidArgumentError("the first \"start\" must come before all messages");
    }
    if (start.start.empty()) return absl::InvalidArgumentError("\"start\" names no node");
    script_.starts_itself = true;
    services_.insert(start.services.begin(), start.services.end());
    for (const std::string& name : start.start) {
      if (!cluster::CheckNodeName(name).ok() || name[0] == '.') {
        return absl::InvalidArgumentError(Concat("\"", name, "\" is not a valid name for a node"));
      }
      if (!script_.run.insert(name).second) {
        return absl::InvalidArgumentError(Concat(name, " is started twice (use \"restart\")"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status NeedsCheck(const std::vector<std::string>& nodes) {
    if (script_.check) return Mention(nodes);
    return absl::InvalidArgumentError(
        R"(this needs {"check": "ryw"} or {"check": "lin-kv"} above it)");
  }

  absl::Status NeedsHeartbeats(const std::vector<std::string>& nodes) {
    if (knows_heartbeats_) return NeedsCheck(nodes);
    return absl::InvalidArgumentError(
        R"(this needs an "await_leader" above it, which measures the leader's heartbeats)");
  }

  // Rejects a reused msg_id, because the history checker could attribute a late reply to the wrong
  // request.
  absl::Status CheckId(const std::string& client, int64_t msg_id) {
    if (ids_.emplace(client, msg_id).second) return absl::OkStatus();
    return absl::InvalidArgumentError(Concat(client, " has used the msg_id ", msg_id, " already"));
  }

  // Validates the patterns in `expected`, and adds its $captures to `captures`.
  static absl::Status CheckPatterns(const Json& expected, Captures* captures) {
    absl::Status status;
    if (expected.is_string()) {
      const std::string& text = expected.string_value();
      const std::string_view name = CaptureName(text);
      if (name.empty()) return CheckPattern(text);
      const bool is_sum = name.size() + 1 < text.size();
      if (is_sum && !captures->contains(name)) {
        return NoValue(absl::NotFoundError(Concat("$", name, " has no value")));
      }
      captures->emplace(name, Json::Number(int64_t{0}));
      return absl::OkStatus();
    }
    if (expected.is_array()) {
      const std::span items(expected.items());
      for (const Json& item : items.subspan(IsInAnyOrder(expected) ? 1 : 0)) {
        status.Update(CheckPatterns(item, captures));
      }
    } else if (expected.is_object()) {
      for (const auto& [key, value] : expected.members()) {
        status.Update(CheckPatterns(value, captures));
      }
    }
    return status;
  }

  static absl::Status NoValue(const absl::Status& status) {
    return absl::InvalidArgumentError(Concat(
        MessageOf(status), ", because no expected line above has it. Write it there as the ",
        "value of a field, or in \"roles\"; if the text itself is meant, write its $ twice"));
  }

  absl::Status CheckNode(const std::string& name) const {
    if (script_.run.contains(name)) return absl::OkStatus();
    if (const std::string_view capture = CaptureName(name); !capture.empty()) {
      if (captures_.contains(capture)) return absl::OkStatus();
      return NoValue(absl::NotFoundError(Concat(name, " has no value")));
    }
    return absl::InvalidArgumentError(
        Concat("\"", name, "\" is not a node of this run: ", absl::StrJoin(script_.run, ", ")));
  }

  // Saves node names for CheckMentioned to validate later. A $capture is checked at once, and must
  // already be defined.
  absl::Status Mention(const std::vector<std::string>& names) {
    absl::Status status;
    for (const std::string& name : names) {
      if (CaptureName(name).empty()) {
        mentioned_.emplace_back(line_, name);
      } else {
        status.Update(CheckNode(name));
      }
    }
    return status;
  }

  // Checks that the field `member` names a known node, unless it is a pattern.
  absl::Status CheckSpeaker(const Json& line, std::string_view member) const {
    const std::string* name = StringMember(line, member);
    return name == nullptr || IsPattern(*name) ? absl::OkStatus() : CheckNode(*name);
  }

  Script& script_;
  const ScriptLine* line_ = nullptr;  // the line being parsed
  std::set<std::string> services_;
  bool has_lines_ = false;
  bool has_requests_ = false;
  bool knows_heartbeats_ = false;
  std::set<std::string> checked_clients_;
  std::map<std::string, int64_t> last_bursts_;  // size of each node's last `burst`
  std::set<std::pair<std::string, int64_t>> ids_;
  // The node and service names that CheckMentioned will validate, with their lines.
  std::vector<std::pair<const ScriptLine*, std::string>> mentioned_;
  Captures captures_;  // the $captures defined so far; their values are dummies
};

// Links the expected lines of each `any_order` group by setting Expected::continues.
absl::Status FindGroups(std::vector<ScriptLine>* lines) {
  const ScriptLine* begin = nullptr;  // the line that began the group
  Expected* last = nullptr;           // the last line of the group so far
  for (ScriptLine& line : *lines) {
    if (std::holds_alternative<Silent>(line.step)) continue;
    auto* expected = std::get_if<Expected>(&line.step);
    if (expected != nullptr && begin != nullptr) {
      if (last != nullptr) last->continues = true;
      last = expected;
    }
    if (expected != nullptr) continue;
    if (begin != nullptr && last == nullptr) break;
    const auto* any_order = std::get_if<AnyOrder>(&line.step);
    begin = any_order != nullptr && any_order->on ? &line : nullptr;
    last = nullptr;
  }
  if (begin == nullptr || last != nullptr) return absl::OkStatus();
  return At(*begin,
            "no expected line follows; write this directly above the lines that may come in any "
            "order");
}

// Checks that each `retry_ms` directive is followed by a request and its expected reply.
absl::Status CheckRetries(const std::vector<ScriptLine>& lines) {
  std::vector<const ScriptLine*> steps;
  for (const ScriptLine& line : lines) {
    if (!std::holds_alternative<Silent>(line.step)) steps.push_back(&line);
  }
  for (size_t i = 0; i < steps.size(); ++i) {
    if (!std::holds_alternative<RetryMs>(steps[i]->step)) continue;
    const auto* input = i + 2 < steps.size() ? std::get_if<Input>(&steps[i + 1]->step) : nullptr;
    const bool answered = input != nullptr && input->request.has_value() &&
                          std::holds_alternative<Expected>(steps[i + 2]->step);
    if (answered) continue;
    if (i + 1 < steps.size() && std::holds_alternative<CheckedRequest>(steps[i + 1]->step)) {
      return At(*steps[i],
                R"(a checked request is never repeated; "roles" waits until the nodes serve)");
    }
    return At(*steps[i],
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
    const auto* const redact = std::get_if<Redact>(&line.step);
    if (redact == nullptr) continue;
    expected = Redacted(std::move(expected), redact->redactions);
    if (!CaptureNamesIn(expected).contains(name)) return line.number;
  }
  return 0;
}

// Checks that no input or directive needs a capture that only redacted fields define. Call before
// ApplyRedactions.
absl::Status CheckRedactedCaptures(const Script& script) {
  if (script.redactions.empty()) return absl::OkStatus();
  const Redactor redactor(script.redactions);
  std::set<std::string> defined;
  std::map<std::string, const ScriptLine*> written;  // the first expected line with each capture
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<Silent>(line.step) || std::holds_alternative<Never>(line.step) ||
        !MayHaveCaptures(line.text))
      continue;
    const std::set<std::string> names = CaptureNamesIn(ParseLines({line.text})[0]);
    if (const auto* const expected = std::get_if<Expected>(&line.step)) {
      for (const std::string& name : names) written.emplace(name, &line);
      defined.merge(CaptureNamesIn(redactor.Apply(expected->json)));
      continue;
    }
    if (const auto* const roles = std::get_if<Roles>(&line.step)) {
      for (const std::string& role : roles->captures) defined.emplace(CaptureName(role));
    }
    for (const std::string& name : names) {
      if (defined.contains(name) || !written.contains(name)) continue;
      const ScriptLine& source = *written.at(name);
      return At(line, Concat("$", name, R"( has no value, because the "redact" in line )",
                             LineThatRedacts(script, std::get<Expected>(source.step).json, name),
                             " hides the field of line ", source.number,
                             " that captures it. Do not redact that field"));
    }
  }
  return absl::OkStatus();
}

void ApplyRedactions(Script* script) {
  if (script->redactions.empty()) return;
  const Redactor redactor(script->redactions);
  for (ScriptLine& line : script->lines) {
    auto* expected = std::get_if<Expected>(&line.step);
    if (expected == nullptr) continue;
    Json redacted = redactor.Apply(expected->json);
    if (redacted == expected->json) continue;
    // If the line has non-standard spacing, keep its original text. Serializing it again would fix
    // the spacing, and hide a byte-for-byte mismatch.
    expected->redacted = IsSpaced(line.text) ? redacted.Spaced() : line.text;
    expected->json = std::move(redacted);
  }
}

}  // namespace

const std::string& ExpectedText(const ScriptLine& line) {
  const std::string& redacted = std::get<Expected>(line.step).redacted;
  return redacted.empty() ? line.text : redacted;
}

std::set<std::string> PlayedPeers(const Script& script) {
  std::set<std::string> peers;
  const auto add = [&](const std::string& node) {
    if (!script.run.contains(node)) peers.insert(node);
  };
  for (const ScriptLine& line : script.lines) {
    if (const auto* start = std::get_if<Start>(&line.step))
      std::ranges::for_each(start->nodes, add);
    if (!std::holds_alternative<Input>(line.step)) continue;
    const std::vector<Json> message = ParseLines({line.text});
    const Json* const body = message[0].Find("body");
    const Json* const nodes = body == nullptr ? nullptr : body->Find("node_ids");
    if (nodes != nullptr) ForEachString(*nodes, add);
  }
  return peers;
}

bool ExpectsExit(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    const auto* const expected = std::get_if<Expected>(&line.step);
    return expected != nullptr && expected->json.Find("exit") != nullptr;
  });
}

absl::Status RefuseMergedRun(const Script& script) {
  for (const ScriptLine& line : script.lines) {
    const auto* const expected = std::get_if<Expected>(&line.step);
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
    script.lines.push_back({static_cast<int>(line.number), std::string(line.text), Silent{}});
    if (!line.problem.empty()) return At(script.lines.back(), line.problem);
  }
  script.bytes = text;
  script.ends_with_newline = EndsWithNewline(text);
  Parser parser(&script);
  for (ScriptLine& line : script.lines) {
    if (absl::Status status = parser.Parse(&line); !status.ok()) return status;
    // Restore a message's trailing blanks, so that the node receives the line byte for byte.
    auto* const input = std::get_if<Input>(&line.step);
    if (input == nullptr || input->bytes != line.text) continue;
    const std::string_view behind =
        text.substr(lines[line.number - 1].text.data() - text.data() + line.text.size());
    input->bytes += behind.substr(0, behind.find_first_not_of(" \t"));
  }
  if (absl::Status status = parser.CheckMentioned(); !status.ok()) return status;
  if (absl::Status status = FindGroups(&script.lines); !status.ok()) return status;
  if (absl::Status status = CheckRetries(script.lines); !status.ok()) return status;
  if (script.check) FindExpectedLines(&script.lines);
  if (absl::Status status = CheckRedactedCaptures(script); !status.ok()) return status;
  ApplyRedactions(&script);
  script.warnings = FindWarnings(script);
  return script;
}

absl::StatusOr<Step> ParseStep(std::string_view text, const std::set<std::string>& run) {
  absl::StatusOr<Json> json = ParseObject(text);
  if (!json.ok()) return json.status();
  return StepOf(text, *std::move(json), run);
}

}  // namespace tidemark::transcript
