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
struct ExpectedLineGroup {
  std::vector<const ScriptLine*> lines;
  bool any_order = false;
};

// Returns the groups by the number of inputs and other directives above them, and by their position
// there. `any_order` directives do not count, because an update adds and removes them.
std::map<std::pair<size_t, size_t>, ExpectedLineGroup> GroupExpectedLines(const Script& script) {
  std::map<std::pair<size_t, size_t>, ExpectedLineGroup> groups;
  std::pair<size_t, size_t> key;
  bool any_order = false;
  for (const ScriptLine& line : script.lines) {
    if (std::holds_alternative<ExpectedLine>(line.step)) {
      groups[key].lines.push_back(&line);
      groups[key].any_order = any_order;
    } else if (const auto* const directive = std::get_if<AnyOrderDirective>(&line.step)) {
      key.second += groups.count(key);
      any_order = directive->is_enabled;
    } else if (!std::holds_alternative<NoOp>(line.step)) {
      key = {key.first + 1, 0};
      any_order = false;
    }
  }
  return groups;
}

// Changes to the text of a script.
class ScriptEdits {
 public:
  explicit ScriptEdits(const Script& script) : script_(script) {}

  void Replace(const ScriptLine* line, std::string text) { replacements_[line] = std::move(text); }
  void AllowAnyOrder(const ExpectedLineGroup& group) {
    if (!group.any_order) any_order_group_starts_.insert(group.lines.front());
  }

  std::string EditedText() const {
    LineWriter writer(script_.source);
    for (const ScriptLine& line : script_.lines) {
      if (any_order_group_starts_.contains(&line)) writer.AddLine(kAnyOrderLine);
      const auto replacement = replacements_.find(&line);
      replacement == replacements_.end() ? writer.CopyOldLine(line.number - 1)
                                         : writer.AddLine(replacement->second);
    }
    return writer.Finish(script_.ends_with_newline);
  }

 private:
  const Script& script_;
  std::map<const ScriptLine*, std::string> replacements_;
  std::set<const ScriptLine*> any_order_group_starts_;
};

const Json& JsonOf(const ScriptLine* line) { return std::get<ExpectedLine>(line->step).json; }

bool HasEqualMember(const Json& first, const Json& second, std::string_view name) {
  const Json* const left = first.Find(name);
  const Json* const right = second.Find(name);
  return left == nullptr || right == nullptr ? left == right : *left == *right;
}

// Returns whether both messages have the same receiver, in_reply_to and type. The sender may
// differ.
bool IsSameKindOfReply(const Json& first, const Json& second) {
  const Json* const left = first.Find("body");
  const Json* const right = second.Find("body");
  if (left == nullptr || right == nullptr) return first == second;
  return HasEqualMember(first, second, "dest") && HasEqualMember(*left, *right, "in_reply_to") &&
         HasEqualMember(*left, *right, "type");
}

// Returns, for each line of `before`, the index of its counterpart in `after`. Returns an empty
// list if any is missing.
std::vector<size_t> FindCounterparts(const ExpectedLineGroup& before,
                                     const ExpectedLineGroup& after) {
  const size_t count = before.lines.size();
  if (after.lines.size() != count) return {};
  const MayPairFn may_pair = [&](size_t i, size_t j) {
    return IsSameKindOfReply(JsonOf(before.lines[i]), JsonOf(after.lines[j]));
  };
  std::vector<size_t> in_order(count);
  for (size_t i = 0; i < count; ++i) in_order[i] = i;
  if (std::ranges::all_of(in_order, [&](size_t i) { return may_pair(i, i); })) {
    return in_order;
  }
  // Ignore the senders, because any node may have sent a reply.
  const auto without_senders = [](const ExpectedLineGroup& group) {
    std::vector<Json> lines;
    lines.reserve(group.lines.size());
    for (const ScriptLine* line : group.lines) {
      lines.push_back(RedactMessage(JsonOf(line), {{{"src"}, "<any>"}}));
    }
    return lines;
  };
  return FindCompleteMatching(
             FindEnvelopeCandidates(without_senders(before), without_senders(after)), may_pair)
      .value_or(std::vector<size_t>());
}

Json AnyPattern() { return Json::String("<any>"); }

Json CommonObjectPattern(const Json& before, const Json& after) {
  const MemberIndex old_members(before);
  std::vector<Json::Member> members;
  for (const auto& [key, value] : after.members()) {
    const Json* const old_value = old_members.Find(key);
    if (old_value != nullptr) members.emplace_back(key, CommonPattern(*old_value, value));
  }
  const bool has_all_members =
      members.size() == std::max(before.members().size(), after.members().size());
  const bool has_wildcard = AllowsExtraMembers(before) && AllowsExtraMembers(after);
  if (!has_all_members && !has_wildcard) members.emplace_back("...", AnyPattern());
  return Json::Object(std::move(members));
}

bool IsPermutation(const Json& first, const Json& second) {
  std::multiset<std::string> left, right;
  for (const Json& item : first.items()) left.insert(item.Canonical());
  for (const Json& item : second.items()) right.insert(item.Canonical());
  return left == right;
}

Json CommonArrayPattern(const Json& before, const Json& after) {
  std::vector<Json> items;
  if (IsPermutation(before, after)) {
    items = after.items();
    items.insert(items.begin(), Json::String("<any_order>"));
    return Json::Array(std::move(items));
  }
  if (before.items().size() != after.items().size()) return AnyPattern();
  for (size_t i = 0; i < after.items().size(); ++i) {
    items.push_back(CommonPattern(before.items()[i], after.items()[i]));
  }
  return Json::Array(std::move(items));
}

void MergeGroups(const ExpectedLineGroup& before, const ExpectedLineGroup& after,
                 ScriptEdits* edits) {
  const std::vector<size_t> counterparts = FindCounterparts(before, after);
  for (size_t i = 0; i < counterparts.size(); ++i) {
    const ScriptLine* const line = after.lines[counterparts[i]];
    const Json common_pattern = CommonPattern(JsonOf(before.lines[i]), JsonOf(line));
    if (common_pattern != JsonOf(line)) edits->Replace(line, common_pattern.ToMessageText());
  }
  if (!std::ranges::is_sorted(counterparts)) edits->AllowAnyOrder(after);
}

bool HasPeersOrServices(const Script& script) {
  return script.started_nodes.size() > 1 ||
         std::ranges::any_of(script.lines, [](const ScriptLine& line) {
           const auto* const start = std::get_if<StartDirective>(&line.step);
           return start != nullptr && !start->services.empty();
         });
}

}  // namespace

Json CommonPattern(const Json& before, const Json& after) {
  if (before == after) return after;
  const bool name_became_role = before.is_string() && !IsPattern(before.string_value()) &&
                                after.is_string() && !CaptureName(after.string_value()).empty();
  if (name_became_role) return after;
  if (before.is_object() && after.is_object()) return CommonObjectPattern(before, after);
  if (IsAnyOrderList(before) && MatchesJson(before, after, nullptr)) return before;
  const bool are_ordered_arrays = before.is_array() && after.is_array() && !IsAnyOrderList(before);
  return are_ordered_arrays ? CommonArrayPattern(before, after) : AnyPattern();
}

std::string MaskTimingDependentNumbers(const Script& before, const Script& after) {
  ScriptEdits edits(after);
  std::set<std::string_view> old_lines;
  for (const ScriptLine& line : before.lines) old_lines.insert(line.text);
  std::map<const ScriptLine*, const Json*> old_bodies;
  for (const ChangedReply& reply : ChangedReplies(before, after)) {
    if (reply.old_reply != nullptr) {
      old_bodies[reply.new_reply] = JsonOf(reply.old_reply).Find("body");
    }
  }
  const bool has_peers_or_services = HasPeersOrServices(after);
  bool has_roles = false;
  const auto is_timing_dependent = [&](const std::string& field) {
    if (field == "msg_id") return has_peers_or_services || has_roles;
    return has_roles && (field.ends_with("index") || field == "term" || field == "waited_ms");
  };
  for (const ScriptLine& line : after.lines) {
    has_roles |= std::holds_alternative<RolesDirective>(line.step);
    if (!std::holds_alternative<ExpectedLine>(line.step) || old_lines.contains(line.text)) continue;
    const Json* const body = JsonOf(&line).Find("body");
    if (body == nullptr || body->Find("in_reply_to") == nullptr) continue;
    const Json* const old_body = old_bodies[&line];
    std::vector<Redaction> redactions;
    for (const auto& [field, value] : body->members()) {
      if (old_body != nullptr && HasEqualMember(*old_body, *body, field)) continue;
      if (value.is_number() && is_timing_dependent(field)) {
        redactions.push_back({{"body", field}, "<any>"});
      }
    }
    if (!redactions.empty()) {
      edits.Replace(&line, RedactMessage(JsonOf(&line), redactions).ToMessageText());
    }
  }
  return edits.EditedText();
}

std::string AllowAnyOrderInNewGroups(const Script& before, const Script& after) {
  const auto old_groups = GroupExpectedLines(before);
  std::set<std::string_view> ordered_lines;
  for (const auto& [key, group] : old_groups) {
    if (group.any_order) continue;
    for (const ScriptLine* const line : group.lines) ordered_lines.insert(line->text);
  }
  const auto has_moved = [&](const ScriptLine* line) { return ordered_lines.contains(line->text); };
  ScriptEdits edits(after);
  for (const auto& [key, group] : GroupExpectedLines(after)) {
    if (group.lines.size() > 1 && !old_groups.contains({key.first, 0}) &&
        std::ranges::count_if(group.lines, has_moved) < 2) {
      edits.AllowAnyOrder(group);
    }
  }
  return edits.EditedText();
}

std::string MergeRuns(const Script& before, const Script& after) {
  const auto old_groups = GroupExpectedLines(before);
  ScriptEdits edits(after);
  for (const auto& [key, group] : GroupExpectedLines(after)) {
    if (const auto old = old_groups.find(key); old != old_groups.end()) {
      MergeGroups(old->second, group, &edits);
    }
  }
  return edits.EditedText();
}

}  // namespace tidemark::transcript
