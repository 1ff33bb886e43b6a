#include "harness/check/key_range.h"

#include <utility>

#include "common/json/json.h"

namespace tidemark::check {

std::string SortKeyOf(std::string_view key) {
  if (key.starts_with('"')) {
    const absl::StatusOr<json::Json> json = json::ParseJson(key);
    if (json.ok()) return 'a' + json->string_value();
  }
  std::string sort_key = "b";
  for (int shift = 56; shift >= 0; shift -= 8) sort_key += static_cast<char>(key.size() >> shift);
  return sort_key.append(key);
}

void KeyRange::RestrictToPrefix(std::string_view prefix) {
  RestrictToAtLeast(prefix);
  LowerEnd(SortKeyOf(prefix) + '\xff');  // 0xff never occurs in UTF-8
}

void KeyRange::RestrictToAtLeast(std::string_view key) { RaiseBegin(SortKeyOf(key)); }
void KeyRange::RestrictToAbove(std::string_view key) { RaiseBegin(SortKeyOf(key) + '\0'); }
void KeyRange::RestrictToAtMost(std::string_view key) { LowerEnd(SortKeyOf(key) + '\0'); }
void KeyRange::RestrictToBelow(std::string_view key) { LowerEnd(SortKeyOf(key)); }

void KeyRange::RaiseBegin(std::string sort_key) {
  if (sort_key > begin_) begin_ = std::move(sort_key);
}

void KeyRange::LowerEnd(std::string sort_key) {
  if (!end_ || sort_key < *end_) end_ = std::move(sort_key);
}

}  // namespace tidemark::check
