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

const Json& ForbiddenAt(const Script& script, size_t line) {
  return std::get<Never>(script.lines[line].step).json;
}

// Returns the value if it is a string and not a pattern, and otherwise "".
std::string LiteralIn(const Json* value) {
  const bool is_literal = value != nullptr && value->is_string() && !HasPattern(*value);
  return is_literal ? value->string_value() : "";
}

// Returns lookup keys for the message's dest and for each literal number or string in its body.
// With `only_exchange`, uses only dest and in_reply_to.
std::vector<std::string> IndexKeysOf(const Json& message, bool only_exchange) {
  std::vector<std::string> keys;
  const auto add = [&](const std::string& name, const Json& value) {
    if (value.is_number() || (value.is_string() && !HasPattern(value)))
      keys.push_back(name + value.Canonical());
  };
  if (const Json* const dest = message.Find("dest")) add("", *dest);
  if (const Json* const body = message.Find("body"); body != nullptr && body->is_object()) {
    for (const auto& [name, value] : body->members()) {
      if (!only_exchange || name == "in_reply_to") add(name, value);
    }
  }
  return keys;
}

// Returns whether `typed` differs from `meant` only by letter case and at most one typo. Returns
// false for very short or very long names.
bool IsTypoOf(const std::string& typed, const std::string& meant) {
  constexpr size_t kMinName = 5, kMaxName = 40;
  return typed != meant && meant.size() >= kMinName &&
         std::max(typed.size(), meant.size()) <= kMaxName &&
         TypingErrors(absl::AsciiStrToLower(typed), meant) <= 1;
}

std::string LacksField(std::string_view key, std::string_view place) {
  return Concat("real messages also have the field \"", key, R"(". Add "...": "<any>" to )", place);
}

// Returns why the `never` pattern `forbidden` cannot match any body that has the same fields as
// `real`. Returns "" if no reason is found.
std::string BodyMisfit(const Json& forbidden, const Json& real) {
  constexpr size_t kLargestBody = 50;
  if (std::max(forbidden.members().size(), real.members().size()) > kLargestBody) return "";
  const Json *const type = forbidden.Find("type"), *const real_type = real.Find("type");
  const bool same_type =
      type == nullptr || (real_type != nullptr && SameJson(*type, *real_type, nullptr));
  // Fields of `forbidden` that `real` lacks. That alone is no mistake, since a field may be
  // optional.
  std::vector<std::string> absent;
  for (const auto& [key, value] : forbidden.members()) {
    if (key != "..." && real.Find(key) == nullptr) absent.push_back(key);
  }
  for (const auto& [key, value] : real.members()) {
    if (forbidden.Find(key) != nullptr) continue;
    const bool in_all_replies = key == "type" || key == "in_reply_to" || key == "msg_id";
    if (!IsOpen(forbidden) && (in_all_replies || (same_type && absent.empty())))
      return LacksField(key, "its body");
    for (const std::string& typed : absent) {
      if (same_type && IsTypoOf(typed, key))
        return Concat("real messages have no field \"", typed, "\". Write \"", key, "\"");
    }
  }
  const bool lacks_code = LiteralIn(type) == "error" && forbidden.Find("code") == nullptr;
  return lacks_code && !IsOpen(forbidden) ? LacksField("code", "its body") : "";
}

std::string MessageMisfit(const Json& forbidden, const Json& real) {
  for (const auto& [key, value] : forbidden.members()) {
    if (key != "..." && real.Find(key) == nullptr)
      return Concat("real messages have \"", key, "\" at most in their body. Move the field there");
  }
  for (const auto& [key, value] : real.members()) {
    if (!IsOpen(forbidden) && forbidden.Find(key) == nullptr) return LacksField(key, "the message");
  }
  const Json *const body = forbidden.Find("body"), *const real_body = real.Find("body");
  if (body == nullptr || !real_body->is_object() || (body->is_string() && HasPattern(*body)))
    return "";
  return body->is_object() ? BodyMisfit(*body, *real_body)
                           : R"(the body of a message is an object. Write one, or "<any>")";
}

// Infers from the transcript's text which messages the nodes could send.
class Possibilities {
 public:
  explicit Possibilities(const Script& script) : script_(script) {
    for (size_t i = 0; i < script.lines.size(); ++i) Add(i);
  }

  // Returns why the `never` pattern `forbidden` cannot match any reply, or "" if no reason is
  // found.
  std::string Mistake(const Json& forbidden) const {
    std::string mistake;
    ForEachString(forbidden, [&](const std::string& text) {
      if (!IsPattern(text) && (IsTypoOf(text, "<any>") || text == "<..>" || text == "<*>"))
        mistake = Concat("\"", text, R"(" is no pattern. For any value, write "<any>")");
    });
    const std::string type = LiteralIn(BodyField(forbidden, "type"));
    const bool to_client = clients_.contains(LiteralIn(forbidden.Find("dest")));
    if (!mistake.empty() || types_.contains(type)) return mistake;
    for (const std::string& known : types_) {
      if (IsTypoOf(type, known) || (to_client && type + "_ok" == known))
        return Concat("no reply has the type \"", type, "\". Write \"", known, "\"");
    }
    if (!to_client || !type.ends_with("_ok") || !unnamed_inputs_.empty()) return "";
    return Concat("no request has the type \"", type.substr(0, type.size() - 3),
                  "\". Send one, or correct the type");
  }

  // Returns whether only `show` makes the messages to `dest` visible.
  bool NeedsShow(const std::string& dest) const {
    return script_.run.contains(dest) || services_.contains(dest) ||
           (script_.check && cluster::IsServiceName(dest));
  }

  // Returns whether a node could send the message that `line` forbids, other than as a reply to a
  // request.
  bool MayComeUnasked(const Json& forbidden, size_t line) const {
    const std::string dest = LiteralIn(forbidden.Find("dest"));
    const bool is_seen = NeedsShow(dest) ? shows_peers_ : peers_.contains(dest);
    if (is_seen && last_action_ > line) return true;
    return !NeedsShow(dest) && std::ranges::any_of(unnamed_inputs_, [&](const auto& input) {
      return input.second > line &&
             SameJson(*forbidden.Find("src"), Json::String(input.first), nullptr);
    });
  }

 private:
  void Add(size_t line) {
    const Step& step = script_.lines[line].step;
    if (const auto* start = std::get_if<Start>(&step)) {
      peers_.insert(start->nodes.begin(), start->nodes.end());
      services_.insert(start->services.begin(), start->services.end());
    }
    if (const auto* show = std::get_if<Show>(&step)) shows_peers_ |= show->raft;
    if (const auto* expected = std::get_if<Expected>(&step))
      types_.insert(LiteralIn(BodyField(expected->json, "type")));
    if (const auto* check = std::get_if<CheckReplies>(&step))
      types_.insert(check->workload == workload::Workload::kRyw ? "ryw_read_ok" : "read_ok");
    const auto* const input = std::get_if<Input>(&step);
    const bool sends = input != nullptr || std::holds_alternative<CheckedRequest>(step);
    if (sends || std::holds_alternative<AdvanceMs>(step)) last_action_ = line;
    if (input != nullptr && !input->request) {
      unnamed_inputs_[input->node] = line;
    } else if (const auto request = cluster::ParseEnvelope(script_.lines[line].text);
               sends && request) {
      types_.insert(Concat(request->type(), "_ok"));
      if (request->src.starts_with('c')) clients_.insert(request->src);
    }
  }

  const Script& script_;
  std::set<std::string> types_ = {"", "error"};  // possible reply types
  std::set<std::string> clients_;
  std::set<std::string> peers_;
  std::set<std::string> services_;
  // For each node, the line of its last input that is not a request. Such input may trigger any
  // message.
  std::map<std::string, size_t> unnamed_inputs_;
  size_t last_action_ = 0;
  bool shows_peers_ = false;
};

}  // namespace

void Prohibitions::Add(size_t line) {
  const auto add = [&](Index* index, bool only_exchange) {
    const std::vector<std::string> keys = IndexKeysOf(ForbiddenAt(script_, line), only_exchange);
    const auto size = [&](const std::string& key) { return (*index)[key].size(); };
    (*index)[keys.empty() ? "" : std::ranges::min(keys, {}, size)].push_back(in_force_.size());
  };
  add(&all_, /*only_exchange=*/false);
  add(&doubtful_, /*only_exchange=*/true);
  in_force_.push_back({line});
}

std::optional<size_t> Prohibitions::FirstToForbid(const Json& message) const {
  std::vector<std::string> keys = IndexKeysOf(message, /*only_exchange=*/false);
  keys.emplace_back();
  // Find the earliest matching directive; `keys` is not in line order.
  size_t first = in_force_.size();
  for (const std::string& key : keys) {
    if (!all_.contains(key)) continue;
    for (const size_t place : all_.at(key)) {
      if (place > first) break;
      const Json& forbidden = ForbiddenAt(script_, in_force_[place].line);
      Captures captures = CapturesIn(forbidden, captures_);
      if (SameJson(forbidden, message, &captures)) first = place;
    }
  }
  return first < in_force_.size() ? std::optional(first) : std::nullopt;
}

void Prohibitions::NoteUnseen(std::string_view message) {
  if (in_force_.empty()) return;
  const std::optional<size_t> place = FirstToForbid(ParseLines({message})[0]);
  if (place && in_force_[*place].unseen.empty()) in_force_[*place].unseen = Shortened(message, 200);
}

std::optional<size_t> Prohibitions::Check(const std::string& message) {
  if (in_force_.empty()) return std::nullopt;
  const std::vector<Json> parsed = ParseLines({message});
  if (const std::optional<size_t> place = FirstToForbid(parsed[0])) return in_force_[*place].line;
  std::vector<std::string> keys = IndexKeysOf(parsed[0], /*only_exchange=*/true);
  keys.emplace_back();
  for (const std::string& key : keys) {
    if (!doubtful_.contains(key)) continue;
    std::erase_if(doubtful_[key], [&](size_t place) {
      Note(parsed[0], &in_force_[place]);
      return in_force_[place].reached && in_force_[place].misfit.empty();
    });
  }
  return std::nullopt;
}

void Prohibitions::Note(const Json& message, Prohibition* prohibition) const {
  if (message.Find("body") == nullptr) return;
  const Json& forbidden = ForbiddenAt(script_, prohibition->line);
  Captures captures = CapturesIn(forbidden, captures_);
  const auto fits = [&](const Json* expected, const Json* actual) {
    return expected == nullptr || (actual != nullptr && SameJson(*expected, *actual, &captures));
  };
  const std::string type = LiteralIn(BodyField(forbidden, "type"));
  const std::string real_type = LiteralIn(BodyField(message, "type"));
  const bool answers_another_kind =
      type.ends_with("_ok") && real_type.ends_with("_ok") && type != real_type;
  if (answers_another_kind || !fits(forbidden.Find("src"), message.Find("src")) ||
      !fits(forbidden.Find("dest"), message.Find("dest")) ||
      !fits(BodyField(forbidden, "in_reply_to"), BodyField(message, "in_reply_to"))) {
    return;
  }
  prohibition->reached = true;
  prohibition->misfit = MessageMisfit(forbidden, message);
}

void Prohibitions::NoteSilence(const RequestName& request, std::string_view type) {
  if (in_force_.empty()) return;
  const Json body = Json::Object(
      {{"type", Json::String(Concat(type, "_ok"))}, {"in_reply_to", Json::Number(request.msg_id)}});
  missing_answers_.push_back(Json::Object(
      {{"src", Json::String(request.dest)}, {"dest", Json::String(request.src)}, {"body", body}}));
}

std::vector<Warning> Prohibitions::Warnings() const {
  if (in_force_.empty()) return {};
  const Possibilities possible(script_);
  std::vector<Warning> warnings;
  for (Prohibition prohibition : in_force_) {
    for (size_t i = 0; i < missing_answers_.size() && !prohibition.reached; ++i)
      Note(missing_answers_[i], &prohibition);
    const Json& forbidden = ForbiddenAt(script_, prohibition.line);
    std::string why = possible.Mistake(forbidden);
    if (why.empty()) why = prohibition.misfit;
    const Json filled = WithValues(forbidden, captures_);
    if (why.empty() && !prohibition.reached && !possible.MayComeUnasked(filled, prohibition.line)) {
      why =
          possible.NeedsShow(LiteralIn(filled.Find("dest")))
              ? R"(no such message between nodes is seen below it. Write {"show": "raft"} above it)"
              : "below it, this sender has nothing of that kind to say to this receiver. Check "
                "both names, and write it above the requests that it is about";
    }
    const int number = script_.lines[prohibition.line].number;
    if (!prohibition.unseen.empty()) {
      warnings.push_back({WarningKind::kLooseLine, number,
                          Concat(R"(this "never" does not see messages between nodes, and )",
                                 "has missed ", prohibition.unseen,
                                 R"(. Write {"show": "raft"} above it, or a client as "dest")")});
    } else if (!why.empty()) {
      warnings.push_back(
          {WarningKind::kLooseLine, number, Concat(R"(this "never" cannot fail: )", why)});
    }
  }
  return warnings;
}

}  // namespace tidemark::transcript
