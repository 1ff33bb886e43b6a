#include "harness/transcript/play/prohibitions.h"

#include <algorithm>
#include <map>
#include <set>
#include <variant>

#include "absl/strings/ascii.h"
#include "cluster/envelope.h"
#include "cluster/json_members.h"
#include "cluster/service.h"
#include "common/base/concat.h"
#include "common/text/spelling.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

using cluster::BodyField;
using json::Json;

const Json& ForbiddenPatternAt(const Script& script, size_t line) {
  return std::get<NeverDirective>(script.lines[line].step).forbidden_pattern;
}

// Returns the value if it is a string and not a pattern, and otherwise "".
std::string LiteralOrEmpty(const Json* value) {
  const bool is_literal = value != nullptr && value->is_string() && !HasPattern(*value);
  return is_literal ? value->string_value() : "";
}

// Returns lookup keys for the message's dest and for each literal number or string in its body.
// With `envelope_only`, uses only dest and in_reply_to.
std::vector<std::string> IndexKeysOf(const Json& message, bool envelope_only) {
  std::vector<std::string> keys;
  const auto add_key = [&](const std::string& name, const Json& value) {
    if (value.is_number() || (value.is_string() && !HasPattern(value))) {
      keys.push_back(name + value.Canonical());
    }
  };
  if (const Json* const dest = message.Find("dest")) add_key("", *dest);
  if (const Json* const body = message.Find("body"); body != nullptr && body->is_object()) {
    for (const auto& [name, value] : body->members()) {
      if (!envelope_only || name == "in_reply_to") add_key(name, value);
    }
  }
  return keys;
}

// Returns whether `written` differs from `intended` only by letter case and at most one typo.
// Returns false for very short or very long names.
bool IsTypoOf(const std::string& written, const std::string& intended) {
  constexpr size_t kMinNameLength = 5, kMaxNameLength = 40;
  return written != intended && intended.size() >= kMinNameLength &&
         std::max(written.size(), intended.size()) <= kMaxNameLength &&
         TypingErrors(absl::AsciiStrToLower(written), intended) <= 1;
}

std::string MissingFieldAdvice(std::string_view key, std::string_view location) {
  return Concat("real messages also have the field \"", key, R"(". Add "...": "<any>" to )",
                location);
}

// Returns why the `never` pattern `forbidden_body` cannot match any body that has the same fields
// as `real_body`. Returns "" if no reason is found.
std::string FindBodyMistake(const Json& forbidden_body, const Json& real_body) {
  constexpr size_t kMaxBodyMembers = 50;
  if (std::max(forbidden_body.members().size(), real_body.members().size()) > kMaxBodyMembers) {
    return "";
  }
  const Json *const type = forbidden_body.Find("type"), *const real_type = real_body.Find("type");
  const bool has_same_type =
      type == nullptr || (real_type != nullptr && MatchesJson(*type, *real_type, nullptr));
  // Fields of `forbidden` that `real` lacks. That alone is no mistake, since a field may be
  // optional.
  std::vector<std::string> absent_fields;
  for (const auto& [key, value] : forbidden_body.members()) {
    if (key != "..." && real_body.Find(key) == nullptr) absent_fields.push_back(key);
  }
  for (const auto& [key, value] : real_body.members()) {
    if (forbidden_body.Find(key) != nullptr) continue;
    const bool is_in_all_replies = key == "type" || key == "in_reply_to" || key == "msg_id";
    if (!AllowsExtraMembers(forbidden_body) &&
        (is_in_all_replies || (has_same_type && absent_fields.empty()))) {
      return MissingFieldAdvice(key, "its body");
    }
    for (const std::string& written : absent_fields) {
      if (has_same_type && IsTypoOf(written, key)) {
        return Concat("real messages have no field \"", written, "\". Write \"", key, "\"");
      }
    }
  }
  const bool lacks_code = LiteralOrEmpty(type) == "error" && forbidden_body.Find("code") == nullptr;
  return lacks_code && !AllowsExtraMembers(forbidden_body) ? MissingFieldAdvice("code", "its body")
                                                           : "";
}

std::string FindMessageMistake(const Json& forbidden, const Json& real_message) {
  for (const auto& [key, value] : forbidden.members()) {
    if (key != "..." && real_message.Find(key) == nullptr) {
      return Concat("real messages have \"", key, "\" at most in their body. Move the field there");
    }
  }
  for (const auto& [key, value] : real_message.members()) {
    if (!AllowsExtraMembers(forbidden) && forbidden.Find(key) == nullptr) {
      return MissingFieldAdvice(key, "the message");
    }
  }
  const Json *const body = forbidden.Find("body"), *const real_body = real_message.Find("body");
  if (body == nullptr || !real_body->is_object() || (body->is_string() && HasPattern(*body))) {
    return "";
  }
  return body->is_object() ? FindBodyMistake(*body, *real_body)
                           : R"(the body of a message is an object. Write one, or "<any>")";
}

// Infers from the transcript's text which messages the nodes could send.
class PossibleMessages {
 public:
  explicit PossibleMessages(const Script& script) : script_(script) {
    for (size_t i = 0; i < script.lines.size(); ++i) ScanLine(i);
  }

  // Returns why the `never` pattern `forbidden` cannot match any reply, or "" if no reason is
  // found.
  std::string FindMistake(const Json& forbidden) const {
    std::string mistake;
    ForEachString(forbidden, [&](const std::string& text) {
      if (!IsPattern(text) && (IsTypoOf(text, "<any>") || text == "<..>" || text == "<*>")) {
        mistake = Concat("\"", text, R"(" is no pattern. For any value, write "<any>")");
      }
    });
    const std::string type = LiteralOrEmpty(BodyField(forbidden, "type"));
    const bool is_to_client = clients_.contains(LiteralOrEmpty(forbidden.Find("dest")));
    if (!mistake.empty() || reply_types_.contains(type)) return mistake;
    for (const std::string& reply_type : reply_types_) {
      if (IsTypoOf(type, reply_type) || (is_to_client && type + "_ok" == reply_type)) {
        return Concat("no reply has the type \"", type, "\". Write \"", reply_type, "\"");
      }
    }
    if (!is_to_client || !type.ends_with("_ok") || !last_raw_input_by_node_.empty()) return "";
    return Concat("no request has the type \"", type.substr(0, type.size() - 3),
                  "\". Send one, or correct the type");
  }

  // Returns whether only `show` makes the messages to `dest` visible.
  bool NeedsShow(const std::string& dest) const {
    return script_.started_nodes.contains(dest) || services_.contains(dest) ||
           (script_.checked_workload && cluster::IsServiceName(dest));
  }

  // Returns whether a node could send the message that `line` forbids, other than as a reply to a
  // request.
  bool MayComeWithoutRequest(const Json& forbidden, size_t line) const {
    const std::string dest = LiteralOrEmpty(forbidden.Find("dest"));
    const bool is_visible = NeedsShow(dest) ? shows_peers_ : peers_.contains(dest);
    if (is_visible && last_action_line_ > line) return true;
    return !NeedsShow(dest) && std::ranges::any_of(last_raw_input_by_node_, [&](const auto& input) {
      return input.second > line &&
             MatchesJson(*forbidden.Find("src"), Json::String(input.first), nullptr);
    });
  }

 private:
  void ScanLine(size_t line) {
    const Step& step = script_.lines[line].step;
    if (const auto* start = std::get_if<StartDirective>(&step)) {
      peers_.insert(start->cluster_nodes.begin(), start->cluster_nodes.end());
      services_.insert(start->services.begin(), start->services.end());
    }
    if (const auto* show = std::get_if<ShowDirective>(&step)) shows_peers_ |= show->shows_peers;
    if (const auto* expected = std::get_if<ExpectedLine>(&step)) {
      reply_types_.insert(LiteralOrEmpty(BodyField(expected->json, "type")));
    }
    if (const auto* check = std::get_if<CheckDirective>(&step)) {
      reply_types_.insert(check->workload == workload::Workload::kRyw ? "ryw_read_ok" : "read_ok");
    }
    const auto* const input = std::get_if<NodeInput>(&step);
    const bool sends_message = input != nullptr || std::holds_alternative<CheckedRequest>(step);
    if (sends_message || std::holds_alternative<AdvanceDirective>(step)) last_action_line_ = line;
    if (input != nullptr && !input->request_id) {
      last_raw_input_by_node_[input->node] = line;
    } else if (const auto request = cluster::ParseEnvelope(script_.lines[line].text);
               sends_message && request) {
      reply_types_.insert(Concat(request->type(), "_ok"));
      if (request->src.starts_with('c')) clients_.insert(request->src);
    }
  }

  const Script& script_;
  std::set<std::string> reply_types_ = {"", "error"};  // possible reply types
  std::set<std::string> clients_;
  std::set<std::string> peers_;
  std::set<std::string> services_;
  // For each node, the line of its last input that is not a request. Such input may trigger any
  // message.
  std::map<std::string, size_t> last_raw_input_by_node_;
  size_t last_action_line_ = 0;
  bool shows_peers_ = false;
};

}  // namespace

void Prohibitions::Activate(size_t line) {
  const auto add_to_index = [&](IndexByValue* index, bool envelope_only) {
    const std::vector<std::string> keys =
        IndexKeysOf(ForbiddenPatternAt(script_, line), envelope_only);
    const auto bucket_size = [&](const std::string& key) { return (*index)[key].size(); };
    (*index)[keys.empty() ? "" : std::ranges::min(keys, {}, bucket_size)].push_back(
        active_prohibitions_.size());
  };
  add_to_index(&match_index_, /*envelope_only=*/false);
  add_to_index(&unreached_index_, /*envelope_only=*/true);
  active_prohibitions_.push_back({line});
}

std::optional<size_t> Prohibitions::FindFirstMatch(const Json& message) const {
  std::vector<std::string> keys = IndexKeysOf(message, /*envelope_only=*/false);
  keys.emplace_back();
  // Find the earliest matching directive; `keys` is not in line order.
  size_t first_match = active_prohibitions_.size();
  for (const std::string& key : keys) {
    if (!match_index_.contains(key)) continue;
    for (const size_t position : match_index_.at(key)) {
      if (position > first_match) break;
      const Json& forbidden = ForbiddenPatternAt(script_, active_prohibitions_[position].line);
      Captures captures = CapturesUsedBy(forbidden, captures_);
      if (MatchesJson(forbidden, message, &captures)) first_match = position;
    }
  }
  return first_match < active_prohibitions_.size() ? std::optional(first_match) : std::nullopt;
}

void Prohibitions::OnHiddenMessage(std::string_view message) {
  if (active_prohibitions_.empty()) return;
  const std::optional<size_t> position = FindFirstMatch(ParseLinesAsJson({message})[0]);
  if (position && active_prohibitions_[*position].hidden_match.empty()) {
    active_prohibitions_[*position].hidden_match = Shortened(message, 200);
  }
}

std::optional<size_t> Prohibitions::FindViolatedLine(const std::string& message) {
  if (active_prohibitions_.empty()) return std::nullopt;
  const std::vector<Json> parsed = ParseLinesAsJson({message});
  if (const std::optional<size_t> position = FindFirstMatch(parsed[0])) {
    return active_prohibitions_[*position].line;
  }
  std::vector<std::string> keys = IndexKeysOf(parsed[0], /*envelope_only=*/true);
  keys.emplace_back();
  for (const std::string& key : keys) {
    if (!unreached_index_.contains(key)) continue;
    std::erase_if(unreached_index_[key], [&](size_t position) {
      UpdateReachability(parsed[0], &active_prohibitions_[position]);
      return active_prohibitions_[position].was_reached &&
             active_prohibitions_[position].mistake.empty();
    });
  }
  return std::nullopt;
}

void Prohibitions::UpdateReachability(const Json& message, Prohibition* prohibition) const {
  if (message.Find("body") == nullptr) return;
  const Json& forbidden = ForbiddenPatternAt(script_, prohibition->line);
  Captures captures = CapturesUsedBy(forbidden, captures_);
  const auto matches = [&](const Json* expected, const Json* actual) {
    return expected == nullptr || (actual != nullptr && MatchesJson(*expected, *actual, &captures));
  };
  const std::string type = LiteralOrEmpty(BodyField(forbidden, "type"));
  const std::string real_type = LiteralOrEmpty(BodyField(message, "type"));
  const bool answers_another_kind =
      type.ends_with("_ok") && real_type.ends_with("_ok") && type != real_type;
  if (answers_another_kind || !matches(forbidden.Find("src"), message.Find("src")) ||
      !matches(forbidden.Find("dest"), message.Find("dest")) ||
      !matches(BodyField(forbidden, "in_reply_to"), BodyField(message, "in_reply_to"))) {
    return;
  }
  prohibition->was_reached = true;
  prohibition->mistake = FindMessageMistake(forbidden, message);
}

void Prohibitions::OnRequestUnanswered(const RequestId& request, std::string_view type) {
  if (active_prohibitions_.empty()) return;
  const Json body = Json::Object(
      {{"type", Json::String(Concat(type, "_ok"))}, {"in_reply_to", Json::Number(request.msg_id)}});
  missing_replies_.push_back(Json::Object(
      {{"src", Json::String(request.dest)}, {"dest", Json::String(request.src)}, {"body", body}}));
}

std::vector<Warning> Prohibitions::Warnings() const {
  if (active_prohibitions_.empty()) return {};
  const PossibleMessages possible_messages(script_);
  std::vector<Warning> warnings;
  for (Prohibition prohibition : active_prohibitions_) {
    for (size_t i = 0; i < missing_replies_.size() && !prohibition.was_reached; ++i) {
      UpdateReachability(missing_replies_[i], &prohibition);
    }
    const Json& forbidden = ForbiddenPatternAt(script_, prohibition.line);
    std::string reason = possible_messages.FindMistake(forbidden);
    if (reason.empty()) reason = prohibition.mistake;
    const Json filled_pattern = SubstituteCaptures(forbidden, captures_);
    if (reason.empty() && !prohibition.was_reached &&
        !possible_messages.MayComeWithoutRequest(filled_pattern, prohibition.line)) {
      reason =
          possible_messages.NeedsShow(LiteralOrEmpty(filled_pattern.Find("dest")))
              ? R"(no such message between nodes is seen below it. Write {"show": "raft"} above it)"
              : "below it, this sender has nothing of that kind to say to this receiver. Check "
                "both names, and write it above the requests that it is about";
    }
    const int line_number = script_.lines[prohibition.line].number;
    if (!prohibition.hidden_match.empty()) {
      warnings.push_back({WarningKind::kLooseLine, line_number,
                          Concat(R"(this "never" does not see messages between nodes, and )",
                                 "has missed ", prohibition.hidden_match,
                                 R"(. Write {"show": "raft"} above it, or a client as "dest")")});
    } else if (!reason.empty()) {
      warnings.push_back(
          {WarningKind::kLooseLine, line_number, Concat(R"(this "never" cannot fail: )", reason)});
    }
  }
  return warnings;
}

}  // namespace tidemark::transcript
