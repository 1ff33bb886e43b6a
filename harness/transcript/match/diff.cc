#include "harness/transcript/match/diff.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/match/member_index.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {
namespace {

using json::Json;

constexpr size_t kMaxValue = 60;

std::string Described(const Json* value) {
  return value == nullptr ? "nothing" : json::Shortened(value->Spaced(), kMaxValue);
}

// Compares JSON values, with or without interpreting patterns.
class Comparison {
 public:
  explicit Comparison(bool with_patterns) : with_patterns_(with_patterns) {}

  bool Same(const Json& expected, const Json& actual) const {
    return with_patterns_ ? SameJson(expected, actual, nullptr) : expected == actual;
  }
  // Returns whether `key` is the "..." wildcard, which allows extra members.
  bool IsFurther(const Json& expected, std::string_view key) const {
    return key == "..." && with_patterns_ && IsOpen(expected);
  }
  // Returns whether both values are arrays to be compared index by index.
  bool ByItem(const Json& expected, const Json& actual) const {
    return expected.is_array() && actual.is_array() && !(with_patterns_ && IsInAnyOrder(expected));
  }
  // Returns whether `actual` may have members that `expected` does not have.
  bool MayHaveMore(const Json& expected) const { return with_patterns_ && IsOpen(expected); }

 private:
  const bool with_patterns_;
};

// Serializes one of two JSON values like Spaced(), and marks the parts that differ from the other
// value.
class Marker {
 public:
  Marker(const Comparison& comparison, bool mine_is_expected)
      : comparison_(comparison), mine_is_expected_(mine_is_expected) {}

  Marked Mark(const Json& mine, const Json& other) {
    Value(mine, &other);
    return std::move(out_);
  }

 private:
  bool Same(const Json& mine, const Json& other) const {
    return mine_is_expected_ ? comparison_.Same(mine, other) : comparison_.Same(other, mine);
  }

  bool ByItem(const Json& mine, const Json& other) const {
    return mine_is_expected_ ? comparison_.ByItem(mine, other) : comparison_.ByItem(other, mine);
  }

  void Value(const Json& mine, const Json* other) {
    const bool both_objects = other != nullptr && mine.is_object() && other->is_object();
    if (both_objects) {
      Members(mine, *other);
    } else if (other != nullptr && ByItem(mine, *other)) {
      Items(mine, *other);
    } else {
      const size_t begin = out_.text.size();
      mine.AppendSpaced(&out_.text);
      if (other == nullptr || !Same(mine, *other)) AddMark(begin);
    }
  }

  void Members(const Json& mine, const Json& other) {
    out_.text += '{';
    const char* separator = "";
    const MemberIndex counterparts(other);
    const bool other_is_open = !mine_is_expected_ && comparison_.MayHaveMore(other);
    for (const auto& [key, value] : mine.members()) {
      out_.text += separator;
      separator = ", ";
      const Json* counterpart = counterparts.Find(key);
      const size_t begin = out_.text.size();
      json::AppendQuoted(key, &out_.text);
      out_.text += ": ";
      if (counterpart != nullptr) {
        Value(value, counterpart);
      } else {
        value.AppendSpaced(&out_.text);
        const bool is_further = mine_is_expected_ && comparison_.IsFurther(mine, key);
        if (!other_is_open && !is_further) AddMark(begin);
      }
    }
    out_.text += '}';
  }

  void Items(const Json& mine, const Json& other) {
    out_.text += '[';
    for (size_t i = 0; i < mine.items().size(); ++i) {
      if (i > 0) out_.text += ", ";
      Value(mine.items()[i], i < other.items().size() ? &other.items()[i] : nullptr);
    }
    out_.text += ']';
  }

  void AddMark(size_t begin) { out_.marks.emplace_back(begin, out_.text.size()); }

  const Comparison& comparison_;
  const bool mine_is_expected_;
  Marked out_;
};

// Describes each field that differs.
class Lister {
 public:
  explicit Lister(const Comparison& comparison) : comparison_(comparison) {}

  std::vector<std::string> List(const Json& expected, const Json& actual) {
    Value("", &expected, &actual);
    return std::move(fields_);
  }

 private:
  void Value(const std::string& path, const Json* expected, const Json* actual) {
    if (expected != nullptr && actual != nullptr) {
      if (comparison_.Same(*expected, *actual)) return;
      if (expected->is_object() && actual->is_object()) return Members(path, *expected, *actual);
      if (comparison_.ByItem(*expected, *actual)) return Items(path, *expected, *actual);
    }
    fields_.push_back(
        Concat(path, ": expected ", Described(expected), ", got ", Described(actual)));
  }

  void Members(const std::string& path, const Json& expected, const Json& actual) {
    auto inner = [&path](const std::string& key) { return path.empty() ? key : path + "." + key; };
    const MemberIndex named(expected), came(actual);
    for (const auto& [key, value] : expected.members()) {
      if (!comparison_.IsFurther(expected, key)) Value(inner(key), &value, came.Find(key));
    }
    if (comparison_.MayHaveMore(expected)) return;
    for (const auto& [key, value] : actual.members()) {
      if (named.Find(key) == nullptr) Value(inner(key), nullptr, &value);
    }
  }

  void Items(const std::string& path, const Json& expected, const Json& actual) {
    const auto& left = expected.items();
    const auto& right = actual.items();
    for (size_t i = 0; i < std::max(left.size(), right.size()); ++i) {
      Value(Concat(path, "[", i, "]"), i < left.size() ? &left[i] : nullptr,
            i < right.size() ? &right[i] : nullptr);
    }
  }

  const Comparison& comparison_;
  std::vector<std::string> fields_;
};

Difference Diff(const Comparison& comparison, const Json& expected, const Json& actual) {
  return {Marker(comparison, true).Mark(expected, actual),
          Marker(comparison, false).Mark(actual, expected),
          Lister(comparison).List(expected, actual)};
}

Marked MarkedFrom(std::string_view text, size_t begin) {
  Marked marked{std::string(text), {}};
  if (begin < text.size()) marked.marks.emplace_back(begin, text.size());
  return marked;
}

}  // namespace

Difference DiffJson(const Json& expected, const Json& actual) {
  return Diff(Comparison(true), expected, actual);
}

Difference DiffPlain(const Json& before, const Json& after) {
  return Diff(Comparison(false), before, after);
}

Difference DiffBytes(std::string_view expected, std::string_view actual) {
  const auto first = std::mismatch(expected.begin(), expected.end(), actual.begin(), actual.end());
  const size_t begin = static_cast<size_t>(first.first - expected.begin());
  return {MarkedFrom(expected, begin),
          MarkedFrom(actual, begin),
          {Concat("the texts differ from byte ", begin + 1, " on")}};
}

}  // namespace tidemark::transcript
