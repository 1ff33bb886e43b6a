#include "common/json/checked.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/excerpt.h"
#include "common/json/view.h"

namespace tidemark::json {
namespace {

std::string AnyOf(std::span<const std::string_view> names) {
  std::string text;
  for (std::string_view name : names) {
    ConcatTo(&text, text.empty() ? "" : " or ", "\"", name, "\"");
  }
  return text;
}

// Reports that the value is not an integer in range, and returns `low` as a substitute.
template <typename Integer>
[[gnu::cold, gnu::noinline]] Integer RefuseInteger(const Checked& value, Integer low,
                                                   Integer high) {
  value.Refuse(Concat("an integer from ", low, " to ", high));
  return low;
}

}  // namespace

Checked Checked::Item(size_t index) const {
  bool exists = json_ != nullptr && json_->is_array() && index < json_->items().size();
  return Checked(exists ? &json_->items()[index] : nullptr, this, "", index);
}

size_t Checked::Items(size_t min, size_t max) const {
  TM_ASSERT(min <= max);
  if (!present() || !json_->is_array()) {
    Refuse("an array");
  } else if (size_t size = json_->items().size(); size < min || size > max) {
    ReportError(Concat("expected ", min, " to ", max, " items, got ", size));
  }
  return ok() ? json_->items().size() : 0;
}

std::string Checked::Canonical() const {
  if (present()) return json_->Canonical();
  Refuse("a value");
  return "";
}

bool Checked::Bool() const {
  if (present() && json_->is_bool()) return json_->bool_value();
  Refuse("true or false");
  return false;
}

int64_t Checked::Int(int64_t low, int64_t high) const {
  TM_ASSERT(low <= high);
  std::optional<int64_t> value = present() ? json_->AsInt64() : std::nullopt;
  if (value && *value >= low && *value <= high) return *value;
  return RefuseInteger(*this, low, high);
}

uint64_t Checked::Uint(uint64_t low, uint64_t high) const {
  TM_ASSERT(low <= high);
  std::optional<uint64_t> value = present() ? json_->AsUint64() : std::nullopt;
  if (value && *value >= low && *value <= high) return *value;
  return RefuseInteger(*this, low, high);
}

uint64_t Checked::Hex(int digits) const {
  std::optional<uint64_t> value = present() && json_->is_string()
                                      ? ParseHex(json_->string_value(), static_cast<size_t>(digits))
                                      : std::nullopt;
  if (!value) Refuse(Concat("a string of ", digits, " hexadecimal digits in lower case"));
  return value.value_or(0);
}

uint64_t Checked::Identity(int digits) const {
  uint64_t value = Hex(digits);
  if (value == 0) Refuse("an identity that is not zero");
  return value;
}

size_t Checked::OneOf(std::span<const std::string_view> names) const {
  TM_ASSERT(!names.empty());
  if (present() && json_->is_string()) {
    const auto found = std::ranges::find(names, json_->string_value());
    if (found != names.end()) return static_cast<size_t>(found - names.begin());
  }
  Refuse(AnyOf(names));
  return 0;
}

std::vector<std::string> Checked::SortedNames() const {
  std::vector<std::string> ids;
  size_t size = Items(1, 100);
  for (size_t i = 0; i < size; ++i) ids.push_back(Item(i).Name());
  std::ranges::sort(ids);
  if (std::ranges::adjacent_find(ids) != ids.end()) Refuse("each id once");
  return ids;
}

void Checked::Refuse(std::string_view expected) const {
  if (!ok()) return;
  ReportError(Concat("expected ", expected, ", got ",
                     present() ? Shortened(json_->Canonical()) : "nothing"));
}

void Checked::ReportError(std::string_view what) const {
  if (!ok()) return;
  std::string path;
  AppendPath(&path);
  ConcatTo(&problem_->text, path, path.empty() ? "" : ": ", what);
}

void Checked::AppendPath(std::string* path) const {
  if (parent_ == nullptr) return;
  parent_->AppendPath(path);
  if (name_.empty()) {
    ConcatTo(path, "[", index_, "]");
  } else {
    ConcatTo(path, path->empty() ? "" : ".", name_);
  }
}

}  // namespace tidemark::json
