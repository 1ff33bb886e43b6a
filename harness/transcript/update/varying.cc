#include "harness/transcript/update/varying.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/bipartite_matching.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/match/member_index.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// A run of consecutive expected lines, ignoring notes and blank lines.
struct Group {
  std::vector<const ScriptLine*> lines;
  bool any_order = false;
};

// Returns the groups by the number of inputs and other directives above them, and by their position
// there. `any_order` directives do not count, because an update adds and removes them.
std::map<std::pair<size_t, size_t>, Group> GroupsOf(const Script& script) {
  std::map<std::pair<size_t, size_t>, Group> groups;
  std::pair<size_t, size_t> key;
  bool any_order = false;
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<Expected>(line.step)) {
      groups[key].lines.push_back(&line);
      groups[key].any_order = any_order;
    } else if (const auto* const directive = std::get_if<AnyOrder>(&line.step)) {
      key.second += groups.count(key);
      any_order = directive->on;
    } else if (!std::holds_alternative<Silent>(line.step)) {
      key = {key.first + 1, 0};
      any_order = false;
    }
  }
  return groups;
}

// Changes to the text of a script.
class Edits {
 public:
  explicit Edits(const Script& script) : script_(script) {}

  void Replace(const ScriptLine* line, std::string text) { replaced_[line] = std::move(text); }
  void LetComeInAnyOrder(const Group& group) {
    if (!group.any_order) unordered_.insert(group.lines.front());
  }

  std::string Text() const {
    LineWriter writer(script_.bytes);
    for (const ScriptLine& line : script_.lines) {
      if (unordered_.contains(&line)) writer.Add(kAnyOrder);
      const auto replaced = replaced_.find(&line);
      replaced == replaced_.end() ? writer.Keep(line.number - 1) : writer.Add(replaced->second);
    }
    return writer.Finish(script_.ends_with_newline);
  }

 private:
  const Script& script_;
  std::map<const ScriptLine*, std::string> replaced_;
  std::set<const ScriptLine*> unordered_;
};

const Json& JsonOf(const ScriptLine* line) { return std::get<Expected>(line->step).json; }

bool SameMember(const Json& one, const Json& other, std::string_view name) {
  const Json* const left = one.Find(name);
  const Json* const right = other.Find(name);
  return left == nullptr || right == nullptr ? left == right : *left == *right;
}

// Returns whether both messages have the same receiver, in_reply_to and type. The sender may
// differ.
bool SameAnswer(const Json& one, const Json& other) {
  const Json* const left = one.Find("body");
  const Json* const right = other.Find("body");
  if (left == nullptr || right == nullptr) return one == other;
  return SameMember(one, other, "dest") && SameMember(*left, *right, "in_reply_to") &&
         SameMember(*left, *right, "type");
}

// Returns, for each line of `before`, the index of its counterpart in `after`. Returns an empty
// list if any is missing.
std::vector<size_t> Counterparts(const Group& before, const Group& after) {
  const size_t count = before.lines.size();
  if (after.lines.size() != count) return {};
  const MayPair same = [&](size_t i, size_t j) {
    return SameAnswer(JsonOf(before.lines[i]), JsonOf(after.lines[j]));
  };
  std::vector<size_t> in_order(count);
  for (size_t i = 0; i < count; ++i) in_order[i] = i;
  if (std::all_of(in_order.begin(), in_order.end(), [&](size_t i) { return same(i, i); })) {
    return in_order;
  }
  // Ignore the senders, because any node may have sent a reply.
  const auto without_senders = [](const Group& group) {
    std::vector<Json> lines;
    lines.reserve(group.lines.size());
    for (const ScriptLine* line : group.lines)
      lines.push_back(Redacted(JsonOf(line), {{{"src"}, "<any>"}}));
    return lines;
  };
  return AssignAll(FindExchangeCandidates(without_senders(before), without_senders(after)), same)
      .value_or(std::vector<size_t>());
}

Json Any() { return Json::String("<any>"); }

Json CommonMembers(const Json& before, const Json& after) {
  const MemberIndex old(before);
  std::vector<Json::Member> members;
  for (const auto& [key, value] : after.members()) {
    const Json* const other = old.Find(key);
    if (other != nullptr) members.emplace_back(key, CommonValue(*other, value));
  }
  const bool has_all = members.size() == std::max(before.members().size(), after.members().size());
  const bool is_open = IsOpen(before) && IsOpen(after);
  if (!has_all && !is_open) members.emplace_back("...", Any());
  return Json::Object(std::move(members));
}

bool IsPermutation(const Json& one, const Json& other) {
  std::multiset<std::string> left, right;
  for (const Json& item : one.items()) left.insert(item.Canonical());
  for (const Json& item : other.items()) right.insert(item.Canonical());
  return left == right;
}

Json CommonItems(const Json& before, const Json& after) {
  std::vector<Json> items;
  if (IsPermutation(before, after)) {
    items = after.items();
    items.insert(items.begin(), Json::String("<any_order>"));
    return Json::Array(std::move(items));
  }
  if (before.items().size() != after.items().size()) return Any();
  for (size_t i = 0; i < after.items().size(); ++i) {
    items.push_back(CommonValue(before.items()[i], after.items()[i]));
  }
  return Json::Array(std::move(items));
}

void Join(const Group& before, const Group& after, Edits* edits) {
  const std::vector<size_t> counterparts = Counterparts(before, after);
  for (size_t i = 0; i < counterparts.size(); ++i) {
    const ScriptLine* const line = after.lines[counterparts[i]];
    const Json common = CommonValue(JsonOf(before.lines[i]), JsonOf(line));
    if (common != JsonOf(line)) edits->Replace(line, common.Spaced());
  }
  if (!std::is_sorted(counterparts.begin(), counterparts.end())) edits->LetComeInAnyOrder(after);
}

bool TalksToOthers(const Script& script) {
  return script.run.size() > 1 || std::ranges::any_of(script.lines, [](const ScriptLine& line) {
           const auto* const start = std::get_if<Start>(&line.step);
           return start != nullptr && !start->services.empty();
         });
}

}  // namespace

Json CommonValue(const Json& before, const Json& after) {
  if (before == after) return after;
  const bool name_became_role = before.is_string() && !IsPattern(before.string_value()) &&
                                after.is_string() && !CaptureName(after.string_value()).empty();
  if (name_became_role) return after;
  if (before.is_object() && after.is_object()) return CommonMembers(before, after);
  if (IsInAnyOrder(before) && SameJson(before, after, nullptr)) return before;
  const bool lists = before.is_array() && after.is_array() && !IsInAnyOrder(before);
  return lists ? CommonItems(before, after) : Any();
}

std::string LeaveNumbersOpen(const Script& before, const Script& after) {
  Edits edits(after);
  std::set<std::string_view> old;
  for (const ScriptLine& line : before.lines) old.insert(line.text);
  std::map<const ScriptLine*, const Json*> old_bodies;
  for (const ChangedReply& reply : ChangedReplies(before, after)) {
    if (reply.before != nullptr) old_bodies[reply.after] = JsonOf(reply.before).Find("body");
  }
  const bool talks_to_others = TalksToOthers(after);
  bool has_roles = false;
  const auto varies = [&](const std::string& field) {
    if (field == "msg_id") return talks_to_others || has_roles;
    return has_roles && (field.ends_with("index") || field == "term" || field == "waited_ms");
  };
  for (const ScriptLine& line : after.lines) {
    has_roles |= std::holds_alternative<Roles>(line.step);
    if (!std::holds_alternative<Expected>(line.step) || old.contains(line.text)) continue;
    const Json* const body = JsonOf(&line).Find("body");
    if (body == nullptr || body->Find("in_reply_to") == nullptr) continue;
    const Json* const old_body = old_bodies[&line];
    std::vector<Redaction> numbers;
    for (const auto& [field, value] : body->members()) {
      if (old_body != nullptr && SameMember(*old_body, *body, field)) continue;
      if (value.is_number() && varies(field)) numbers.push_back({{"body", field}, "<any>"});
    }
    if (!numbers.empty()) edits.Replace(&line, Redacted(JsonOf(&line), numbers).Spaced());
  }
  return edits.Text();
}

std::string LeaveOrderOpen(const Script& before, const Script& after) {
  const auto olds = GroupsOf(before);
  std::set<std::string_view> ordered;
  for (const auto& [key, group] : olds) {
    if (group.any_order) continue;
    for (const ScriptLine* const line : group.lines) ordered.insert(line->text);
  }
  const auto has_moved = [&](const ScriptLine* line) { return ordered.contains(line->text); };
  Edits edits(after);
  for (const auto& [key, group] : GroupsOf(after)) {
    if (group.lines.size() > 1 && !olds.contains({key.first, 0}) &&
        std::ranges::count_if(group.lines, has_moved) < 2)
      edits.LetComeInAnyOrder(group);
  }
  return edits.Text();
}

std::string InCommon(const Script& before, const Script& after) {
  const auto olds = GroupsOf(before);
  Edits edits(after);
  for (const auto& [key, group] : GroupsOf(after)) {
    if (const auto old = olds.find(key); old != olds.end()) Join(old->second, group, &edits);
  }
  return edits.Text();
}

}  // namespace tidemark::transcript
