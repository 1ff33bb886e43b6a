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

size_t HashBelow(size_t place, std::string_view text) {
  return std::hash<std::string>()(Concat(place, " ", text));
}

// Calls `take` with each scalar and a hash of its value and key path. The hash omits list indexes,
// because lists may be unordered. Skips "version" members, which may differ between releases.
void ForEachScalar(const Json& value, size_t place,
                   const std::function<void(const Json&, size_t hash)>& take) {
  if (value.is_object()) {
    for (const auto& [key, member] : value.members())
      if (key != "version") ForEachScalar(member, HashBelow(place, key), take);
  } else if (value.is_array()) {
    for (const Json& item : value.items()) ForEachScalar(item, place, take);
  } else {
    take(value, HashBelow(place, value.Canonical()));
  }
}

// Returns an object with only the message's src, dest and in_reply_to.
Json ExchangeOf(const Json& message) {
  std::vector<Json::Member> members;
  const auto copy = [&](const Json* object, const char* key) {
    const Json* const value = object == nullptr ? nullptr : object->Find(key);
    if (value != nullptr) members.emplace_back(key, *value);
  };
  copy(&message, "src");
  copy(&message, "dest");
  copy(message.Find("body"), "in_reply_to");
  return Json::Object(std::move(members));
}

}  // namespace

Candidates FindCandidates(std::span<const Json> expected, std::span<const Json> actual) {
  constexpr size_t kAll = 0, kNone = 1;
  Candidates candidates = {actual.size(), std::vector<std::vector<size_t>>(2), {}};
  std::vector<std::vector<size_t>>& lists = candidates.lists;
  std::map<size_t, size_t> by_hash;
  for (size_t i = 0; i < actual.size(); ++i) {
    lists[kAll].push_back(i);
    ForEachScalar(actual[i], 0, [&](const Json&, size_t hash) {
      const auto [known, is_new] = by_hash.try_emplace(hash, lists.size());
      std::vector<size_t>& list = is_new ? lists.emplace_back() : lists[known->second];
      if (list.empty() || list.back() != i) list.push_back(i);
    });
  }
  for (const Json& line : expected) {
    size_t shortest = kAll;
    ForEachScalar(line, 0, [&](const Json& scalar, size_t hash) {
      if (scalar.is_string() && IsPattern(scalar.string_value())) return;
      const auto known = by_hash.find(hash);
      const size_t list = known == by_hash.end() ? kNone : known->second;
      if (lists[list].size() < lists[shortest].size()) shortest = list;
    });
    candidates.list_of.push_back(shortest);
  }
  return candidates;
}

Candidates FindExchangeCandidates(std::span<const Json> expected, std::span<const Json> actual) {
  std::vector<Json> lines, messages;
  for (const Json& line : expected) lines.push_back(ExchangeOf(line));
  for (const Json& message : actual) messages.push_back(ExchangeOf(message));
  return FindCandidates(lines, messages);
}

}  // namespace tidemark::transcript
