#include "verification/explore/commands.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "node/kv/command_bytes.h"
#include "node/kv/state_machine.h"
#include "node/server/apply.h"

namespace tidemark::explore {
namespace {

using Kind = kv::ChangeMember::Kind;

constexpr kv::LogIndex kWriter = 2;
constexpr uint64_t kBits = 5;
constexpr uint64_t kFirstChange = 100;  // writes have smaller numbers

constexpr std::pair<Kind, const char*> kKinds[] = {
    {Kind::kAdd, "add"},         {Kind::kRemove, "remove"}, {Kind::kReplace, "replace"},
    {Kind::kPromote, "promote"}, {Kind::kDemote, "demote"},
};

raft::Payload CommandOf(uint64_t seq, kv::Operation operation) {
  return kv::Encode({{kWriter, seq, 0, kBits}, std::move(operation), false, {}});
}

}  // namespace

raft::Payload Opening() { return kv::Encode({{}, kv::OpenWriter{"w", 1, 1, kBits}, false, {}}); }

raft::Payload WriteCommand(uint64_t number) {
  return CommandOf(number, kv::Write{"1", Concat(number)});
}

raft::Payload ChangeCommand(size_t number, const kv::ChangeMember& change) {
  return CommandOf(kFirstChange + number, change);
}

std::optional<kv::ChangeMember> ParseChange(std::string_view text) {
  const std::vector<std::string> words = absl::StrSplit(std::string(text), ':');
  const auto* const kind = std::find_if(std::begin(kKinds), std::end(kKinds),
                                        [&](const auto& one) { return words[0] == one.second; });
  if (kind == std::end(kKinds)) return std::nullopt;
  if (words.size() != (kind->first == Kind::kReplace ? 3u : 2u)) return std::nullopt;
  kv::ChangeMember change{.kind = kind->first, .node = words[1]};
  if (words.size() == 3) change.by = words[2];
  return change;
}

std::string TextOf(const kv::ChangeMember& change) {
  const auto* const kind = std::find_if(std::begin(kKinds), std::end(kKinds),
                                        [&](const auto& one) { return change.kind == one.first; });
  return Concat(kind->second, " ", change.node, change.by.empty() ? "" : " by ", change.by);
}

Membership MembershipIn(const raft::Log& log, raft::Index committed) {
  kv::StateMachine machine;
  for (raft::Index i(1); i <= committed; i = i.Next()) server::ApplyAt(log, i, &machine);
  return machine.membership();
}

check::WantedMembers WantedIn(const raft::Log& log, raft::Index committed) {
  check::WantedMembers wanted;
  std::set<kv::WriteName> executed;
  for (raft::Index i(1); i <= committed; i = i.Next()) {
    const raft::Entry& entry = *log.At(i);
    if (const auto* one = ConfigurationIn(entry)) wanted.Configure(i.value(), *one);
    const auto* payload = std::get_if<raft::Payload>(&entry.body);
    if (payload == nullptr || !kv::ChangesMembers(*payload)) continue;
    const kv::Command command = kv::CommandIn(*payload);
    const bool is_new = executed.insert(command.id.name()).second;
    if (is_new) wanted.Change(i.value(), std::get<kv::ChangeMember>(command.operation));
  }
  return wanted;
}

}  // namespace tidemark::explore
