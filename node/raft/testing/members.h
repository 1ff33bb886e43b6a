// Members as short texts, for tests that change them. Voters are written as they are, learners in
// parentheses, and n3' is another incarnation of n3. "n1 n2 (n4) < n1 n2 n3 - n5" is a
// configuration with the voters n1 and n2 and the learner n4. The change from the voters n1, n2 and
// n3 is not finished, and n5 was removed.
#ifndef TIDEMARK_NODE_RAFT_TESTING_MEMBERS_H_
#define TIDEMARK_NODE_RAFT_TESTING_MEMBERS_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/testing/node_under_test.h"
#include "protocol/membership.h"

namespace tidemark::raft {

inline const Member kN4{"n4", Incarnation(44)};
inline const Member kN5{"n5", Incarnation(55)};
inline const Member kN6{"n6", Incarnation(66)};

// "n3" is kN3. Each apostrophe makes another incarnation of it.
inline Member ParseNode(const std::string& name) {
  TM_ASSERT(name.size() >= 2 && name[0] == 'n');
  const auto number = static_cast<uint64_t>(name[1] - '0');
  return {name.substr(0, 2), Incarnation(11 * number + name.size() - 2)};
}

inline const Member kN3NewIncarnation = ParseNode("n3'");

inline std::string NameOf(const Member& node) {
  const auto number = static_cast<uint64_t>(node.id[1] - '0');
  return node.id + std::string(node.incarnation.value() - 11 * number, '\'');
}

inline ConfiguredMember ParseMember(const std::string& name) {
  if (name[0] != '(') return {ParseNode(name)};
  return {ParseNode(name.substr(1, name.size() - 2)), MemberRole::kLearner};
}

inline Configuration ParseConfiguration(const std::string& text) {
  Configuration configuration{kCluster, {}};
  std::vector<ConfiguredMember>* members = &configuration.members;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (word == "<") {
      members = &configuration.former.emplace().members;
    } else if (word == "-") {
      configuration.removed.emplace();
    } else if (configuration.removed) {
      configuration.removed->members.push_back(ParseNode(word));
    } else {
      members->push_back(ParseMember(word));
    }
  }
  return configuration;
}

inline std::string FormatMembers(const std::vector<ConfiguredMember>& members) {
  std::string text;
  for (const ConfiguredMember& member : members) {
    const std::string name = NameOf(member.node);
    text += (text.empty() ? "" : " ") + (member.is_voter() ? name : "(" + name + ")");
  }
  return text;
}

inline std::string FormatMembers(const Configuration& configuration) {
  std::string text = FormatMembers(configuration.members);
  if (configuration.former) text += " < " + FormatMembers(configuration.former->members);
  if (!configuration.removed) return text;
  text += " -";
  for (const Member& member : configuration.removed->members) text += " " + NameOf(member);
  return text;
}

// The entry with this configuration.
inline EntryRef MakeConfigurationEntry(uint64_t term, uint64_t index, const std::string& text) {
  ConfigurationEntry entry{ParseConfiguration(text), TermStamp(index == 1 ? 1 : 0), {}};
  return std::make_shared<const Entry>(Entry{At(term, index), std::move(entry)});
}

// A disk in term 1 with this log, whose first `commit_index` entries are known to be committed.
inline RestoredState MakeRestoredState(std::vector<EntryRef> log, uint64_t commit_index = 0) {
  return {{Term(1), {}}, {}, {}, std::move(log), Index(commit_index), {}};
}

// "n1 (n2) n3>n4 n4": n3 is to leave when n4 has taken its place.
inline Membership ParseTargetMembership(const std::string& text) {
  Membership target{1, {}};
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const size_t arrow_offset = std::min(word.find('>'), word.size());
    const ConfiguredMember member = ParseMember(word.substr(0, arrow_offset));
    const std::string replaced_by = arrow_offset < word.size() ? word.substr(arrow_offset + 1) : "";
    target.members.push_back({member.node.id, member.role, "", "", replaced_by});
  }
  return target;
}

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TESTING_MEMBERS_H_
