// Reads and validates received JSON field by field. A reader that finds a mismatch returns a
// placeholder value, and the first mismatch is recorded with its path. So a decoder can read all
// fields and check for an error only once, at the end.
#ifndef TIDEMARK_COMMON_JSON_CHECKED_H_
#define TIDEMARK_COMMON_JSON_CHECKED_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/assert.h"
#include "common/json/view.h"

namespace tidemark::json {

// The first validation error, worded for the message's sender: "body.key: expected a value, got
// nothing". Empty if there is none.
struct Problem {
  std::string text;
  bool found() const { return !text.empty(); }
};

// A JSON value, possibly missing, together with its path for error messages. It must outlive the
// values that Field and Item return, because they refer to its path.
class Checked {
 public:
  Checked(const JsonView& json, Problem* problem) : json_(&json), problem_(problem) {}

  bool present() const { return json_ != nullptr; }
  bool ok() const { return !problem_->found(); }
  const JsonView* json() const { return json_; }

  [[gnu::always_inline]] Checked Field(std::string_view name) const {
    TM_ASSERT(!name.empty());  // an empty name marks an array item
    return Checked(json_ == nullptr ? nullptr : json_->Find(name), this, name, 0);
  }
  Checked Item(size_t index) const;

  // Checks that this is an array of `min` to `max` items. Returns the number of items, or zero
  // after an error.
  size_t Items(size_t min, size_t max) const;
  // Reports an error unless this value is an object. Not needed before reading its fields.
  void Object() const {
    if (!present() || !json_->is_object()) Refuse("an object");
  }
  // Reads a string that is not empty.
  std::string Name() const { return std::string(Text()); }
  // Like Name, but returns a view into the parsed text.
  std::string_view Text() const {
    if (present() && json_->is_string() && !json_->string_value().empty()) {
      return json_->string_value();
    }
    Refuse("a string that is not empty");
    return "";
  }
  // Reads any value. Returns its canonical text.
  std::string Canonical() const;
  bool Bool() const;
  bool BoolOr(bool otherwise) const { return present() ? Bool() : otherwise; }
  // Reads an integer in [low, high], written without a fraction or exponent.
  int64_t Int(int64_t low, int64_t high) const;
  uint64_t Uint(uint64_t high) const { return Uint(0, high); }
  uint64_t Uint(uint64_t low, uint64_t high) const;
  // Reads a string of exactly `digits` lower-case hexadecimal digits.
  uint64_t Hex(int digits) const;
  // Like Hex, but rejects zero.
  uint64_t Identity(int digits) const;
  // Reads a string that must be one of `names`. Returns its index.
  size_t OneOf(std::span<const std::string_view> names) const;
  size_t OneOf(std::initializer_list<std::string_view> names) const {
    return OneOf(std::span(names.begin(), names.size()));
  }
  // Reads 1 to 100 distinct names. Returns them sorted.
  std::vector<std::string> SortedNames() const;

  // Reports that this value is not what was `expected`, such as "a string".
  [[gnu::cold]] void Refuse(std::string_view expected) const;
  // Reports an error about this value, with `what` as the message.
  [[gnu::cold]] void ReportError(std::string_view what) const;

 private:
  Checked(const JsonView* json, const Checked* parent, std::string_view name, size_t index)
      : json_(json), parent_(parent), name_(name), index_(index), problem_(parent->problem_) {}

  void AppendPath(std::string* path) const;

  const JsonView* json_;
  const Checked* parent_ = nullptr;
  std::string_view name_;  // the key in the parent object; empty for an item of an array
  size_t index_ = 0;
  Problem* problem_;
};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_CHECKED_H_
