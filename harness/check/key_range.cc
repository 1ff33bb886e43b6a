#include "harness/check/key_range.h"

#include <utility>

#include "common/json/json.h"

namespace tidemark::check {

std::string RankOf(std::string_view key) {
  if (key.starts_with('"')) {
    const absl::StatusOr<json::Json> json = json::ParseJson(key);
    if (json.ok()) return 'a' + json->string_value();
  }
  std::string rank = "b";
  for (int shift = 56; shift >= 0; shift -= 8) rank += static_cast<char>(key.size() >> shift);
  return rank.append(key);
}

void KeyRange::KeepPrefix(std::string_view prefix) {
  KeepFrom(prefix);
  LowerEnd(RankOf(prefix) + '\xff');  // 0xff never occurs in UTF-8
}

void KeyRange::KeepFrom(std::string_view key) { RaiseLow(RankOf(key)); }
void KeyRange::KeepAbove(std::string_view key) { RaiseLow(RankOf(key) + '\0'); }
void KeyRange::KeepUpTo(std::string_view key) { LowerEnd(RankOf(key) + '\0'); }
void KeyRange::KeepBelow(std::string_view key) { LowerEnd(RankOf(key)); }

void KeyRange::RaiseLow(std::string rank) {
  if (rank > low_) low_ = std::move(rank);
}

void KeyRange::LowerEnd(std::string rank) {
  if (!end_ || rank < *end_) end_ = std::move(rank);
}

}  // namespace tidemark::check
