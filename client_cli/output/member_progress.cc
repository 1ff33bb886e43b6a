#include "client_cli/output/member_progress.h"

#include <algorithm>
#include <vector>

#include "client/reply.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

using State = MemberProgress::State;

constexpr char kNone[] = "none";

// A node's roles as in a reply: "voter", "learner" or "none".
struct Part {
  std::string node;
  std::string role = kNone;
  std::string wanted = kNone;
};

// What a change asks for: this role, or, if that is empty, any but "none".
struct Aim {
  std::string node;
  std::string role;
};

std::vector<Part> PartsIn(const wire::Json& members_ok) {
  std::vector<Part> parts;
  const wire::Json* members = members_ok.Find("members");
  if (members == nullptr || !members->is_array()) return parts;
  for (const wire::Json& member : members->items()) {
    const std::string role = client::StringOf(member, "role");
    const std::string wanted = client::StringOf(member, "wanted");
    parts.push_back({client::StringOf(member, "node"), role, wanted.empty() ? role : wanted});
  }
  return parts;
}

// The new node of a replacement comes first, since the other one waits for it.
std::vector<Aim> AimsOf(const client::ChangeMember& change) {
  using Kind = client::ChangeMember::Kind;
  switch (change.kind) {
    case Kind::kAdd:
      return {{change.node, change.role == client::Role::kVoter ? "voter" : "learner"}};
    case Kind::kRemove:
      return {{change.node, kNone}};
    case Kind::kReplace:
      return {{change.by, ""}, {change.node, kNone}};
    case Kind::kPromote:
      return {{change.node, "voter"}};
    case Kind::kDemote:
      return {{change.node, "learner"}};
  }
  return {};
}

Part PartOf(const std::string& node, const std::vector<Part>& parts) {
  const auto part =
      std::find_if(parts.begin(), parts.end(), [&](const Part& one) { return one.node == node; });
  return part == parts.end() ? Part{node} : *part;
}

bool Fits(const Aim& aim, const Part& part) {
  return aim.role.empty() ? part.wanted != kNone : part.wanted == aim.role;
}

// Returns an empty text if nothing is to be done.
std::string ToDo(const Part& part) {
  const std::string node = OneLine(part.node);
  if (part.role == part.wanted) return "";
  if (part.wanted == kNone) return Concat(node, " has not left yet");
  if (part.role == kNone) return Concat(node, " has not joined yet; if it runs, its log says why");
  if (part.wanted == "voter") return Concat(node, " gets its vote when it has all data");
  return Concat(node, " still votes");
}

std::string Instead(const Part& part) {
  const std::string node = OneLine(part.node);
  return part.wanted == kNone ? Concat(node, " is to be no member")
                              : Concat(node, " is to be a ", OneLine(part.wanted));
}

// The voters change in two steps. After the first, all have their roles, but a majority of the
// former voters is still needed.
bool IsBetweenSteps(const wire::Json& members_ok, const std::vector<Part>& parts) {
  const wire::Json* changing = members_ok.Find("changing");
  return changing != nullptr && changing->is_bool() && changing->bool_value() &&
         std::all_of(parts.begin(), parts.end(),
                     [](const Part& one) { return one.role == one.wanted; });
}

}  // namespace

MemberProgress ProgressOf(const std::optional<client::ChangeMember>& change,
                          const wire::Json& members_ok) {
  const std::vector<Part> all = PartsIn(members_ok);
  std::vector<Part> awaited = change ? std::vector<Part>() : all;
  for (const Aim& aim : change ? AimsOf(*change) : std::vector<Aim>()) {
    awaited.push_back(PartOf(aim.node, all));
    if (!Fits(aim, awaited.back())) return {State::kUndone, Instead(awaited.back())};
  }
  std::string text;
  for (const Part& part : awaited) {
    const std::string to_do = ToDo(part);
    ConcatTo(&text, text.empty() || to_do.empty() ? "" : ", ", to_do);
  }
  if (text.empty() && !IsBetweenSteps(members_ok, all)) return {State::kComplete, ""};
  if (client::StringOf(members_ok, "leader").empty()) text = "no leader is known";
  return {State::kGoesOn, text.empty() ? "the former voters are still needed" : text};
}

}  // namespace tidemark::cli
