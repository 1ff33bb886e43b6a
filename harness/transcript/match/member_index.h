// Indexes a JSON object's members for repeated lookups, because Json::Find is a linear search.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MEMBER_INDEX_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MEMBER_INDEX_H_

#include <cstddef>
#include <map>
#include <string_view>

#include "common/json/json.h"

namespace tidemark::transcript {

class MemberIndex {
 public:
  // `object` must outlive this index, and stay as it is.
  explicit MemberIndex(const json::Json& object) : object_(object) {
    constexpr size_t kMaxUnindexedMembers = 32;
    if (object.members().size() <= kMaxUnindexedMembers) return;
    for (const auto& [key, value] : object.members()) members_.emplace(key, &value);
  }

  const json::Json* Find(std::string_view key) const {
    if (members_.empty()) return object_.Find(key);
    const auto member = members_.find(key);
    return member == members_.end() ? nullptr : member->second;
  }

 private:
  const json::Json& object_;
  std::map<std::string_view, const json::Json*> members_;  // empty for a small object
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MEMBER_INDEX_H_
