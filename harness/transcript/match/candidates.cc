#include "harness/transcript/match/candidates.h"

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/concat.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {
namespace {

using json::Json;

size_t ExtendPathHash(size_t path_hash, std::string_view text) {
  return std::hash<std::string>()(Concat(path_hash, " ", text));
}

// Calls `visit` with each scalar and a hash of its value and key path. The hash omits list indexes,
// because lists may be unordered. Skips "version" members, which may differ between releases.
void ForEachScalar(const Json& value, size_t path_hash,
                   const std::function<void(const Json&, size_t hash)>& visit) {
  if (value.is_object()) {
    for (const auto& [key, member] : value.members())
      if (key != "version") ForEachScalar(member, ExtendPathHash(path_hash, key), visit);
  } else if (value.is_array()) {
    for (const Json& item : value.items()) ForEachScalar(item, path_hash, visit);
  } else {
    visit(value, ExtendPathHash(path_hash, value.Canonical()));
  }
}

// Returns an object with only the message's src, dest and in_reply_to.
Json EnvelopeFieldsOf(const Json& message) {
  std::vector<Json::Member> members;
  const auto copy_member = [&](const Json* object, const char* key) {
    const Json* const value = object == nullptr ? nullptr : object->Find(key);
    if (value != nullptr) members.emplace_back(key, *value);
  };
  copy_member(&message, "src");
  copy_member(&message, "dest");
  copy_member(message.Find("body"), "in_reply_to");
  return Json::Object(std::move(members));
}

}  // namespace

MatchCandidates FindCandidates(std::span<const Json> expected, std::span<const Json> actual) {
  constexpr size_t kFullList = 0, kEmptyList = 1;
  MatchCandidates candidates = {actual.size(), std::vector<std::vector<size_t>>(2), {}};
  std::vector<std::vector<size_t>>& lists = candidates.lists;
  std::map<size_t, size_t> list_by_hash;
  for (size_t i = 0; i < actual.size(); ++i) {
    lists[kFullList].push_back(i);
    ForEachScalar(actual[i], 0, [&](const Json&, size_t hash) {
      const auto [list_entry, is_new] = list_by_hash.try_emplace(hash, lists.size());
      std::vector<size_t>& list = is_new ? lists.emplace_back() : lists[list_entry->second];
      if (list.empty() || list.back() != i) list.push_back(i);
    });
  }
  for (const Json& line : expected) {
    size_t shortest_list = kFullList;
    ForEachScalar(line, 0, [&](const Json& scalar, size_t hash) {
      if (scalar.is_string() && IsPattern(scalar.string_value())) return;
      const auto list_entry = list_by_hash.find(hash);
      const size_t list = list_entry == list_by_hash.end() ? kEmptyList : list_entry->second;
      if (lists[list].size() < lists[shortest_list].size()) shortest_list = list;
    });
    candidates.list_by_line.push_back(shortest_list);
  }
  return candidates;
}

MatchCandidates FindEnvelopeCandidates(std::span<const Json> expected,
                                       std::span<const Json> actual) {
  std::vector<Json> lines, messages;
  for (const Json& line : expected) lines.push_back(EnvelopeFieldsOf(line));
  for (const Json& message : actual) messages.push_back(EnvelopeFieldsOf(message));
  return FindCandidates(lines, messages);
}

}  // namespace tidemark::transcript
