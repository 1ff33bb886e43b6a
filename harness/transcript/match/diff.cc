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

constexpr size_t kMaxValueBytes = 60;

std::string DescribeValue(const Json* value) {
  return value == nullptr ? "nothing" : json::Shortened(value->ToMessageText(), kMaxValueBytes);
}

// Compares JSON values, with or without interpreting patterns.
class JsonComparator {
 public:
  explicit JsonComparator(bool uses_patterns) : uses_patterns_(uses_patterns) {}

  bool IsMatch(const Json& expected, const Json& actual) const {
    return uses_patterns_ ? MatchesJson(expected, actual, nullptr) : expected == actual;
  }
  // Returns whether `key` is the "..." wildcard, which allows extra members.
  bool IsWildcardKey(const Json& expected, std::string_view key) const {
    return key == "..." && uses_patterns_ && AllowsExtraMembers(expected);
  }
  // Returns whether both values are arrays to be compared index by index.
  bool ComparesByIndex(const Json& expected, const Json& actual) const {
    return expected.is_array() && actual.is_array() &&
           !(uses_patterns_ && IsAnyOrderList(expected));
  }
  // Returns whether `actual` may have members that `expected` does not have.
  bool AllowsExtras(const Json& expected) const {
    return uses_patterns_ && AllowsExtraMembers(expected);
  }

 private:
  const bool uses_patterns_;
};

// Serializes one of two JSON values like ToMessageText(), and highlights the parts that differ from
// the other value.
class Highlighter {
 public:
  Highlighter(const JsonComparator& comparator, bool is_expected_side)
      : comparator_(comparator), is_expected_side_(is_expected_side) {}

  HighlightedText Highlight(const Json& shown_value, const Json& other_value) {
    AppendValue(shown_value, &other_value);
    return std::move(out_);
  }

 private:
  bool IsMatch(const Json& shown_value, const Json& other_value) const {
    return is_expected_side_ ? comparator_.IsMatch(shown_value, other_value)
                             : comparator_.IsMatch(other_value, shown_value);
  }

  bool ComparesByIndex(const Json& shown_value, const Json& other_value) const {
    return is_expected_side_ ? comparator_.ComparesByIndex(shown_value, other_value)
                             : comparator_.ComparesByIndex(other_value, shown_value);
  }

  void AppendValue(const Json& shown_value, const Json* other_value) {
    const bool are_both_objects =
        other_value != nullptr && shown_value.is_object() && other_value->is_object();
    if (are_both_objects) {
      AppendMembers(shown_value, *other_value);
    } else if (other_value != nullptr && ComparesByIndex(shown_value, *other_value)) {
      AppendItems(shown_value, *other_value);
    } else {
      const size_t begin = out_.text.size();
      shown_value.AppendMessageText(&out_.text);
      if (other_value == nullptr || !IsMatch(shown_value, *other_value)) HighlightSince(begin);
    }
  }

  void AppendMembers(const Json& shown_value, const Json& other_value) {
    out_.text += '{';
    const char* separator = "";
    const MemberIndex counterparts(other_value);
    const bool other_allows_extras = !is_expected_side_ && comparator_.AllowsExtras(other_value);
    for (const auto& [key, value] : shown_value.members()) {
      out_.text += separator;
      separator = ", ";
      const Json* counterpart = counterparts.Find(key);
      const size_t begin = out_.text.size();
      json::AppendQuoted(key, &out_.text);
      out_.text += ": ";
      if (counterpart != nullptr) {
        AppendValue(value, counterpart);
      } else {
        value.AppendMessageText(&out_.text);
        const bool is_wildcard_key =
            is_expected_side_ && comparator_.IsWildcardKey(shown_value, key);
        if (!other_allows_extras && !is_wildcard_key) HighlightSince(begin);
      }
    }
    out_.text += '}';
  }

  void AppendItems(const Json& shown_value, const Json& other_value) {
    out_.text += '[';
    for (size_t i = 0; i < shown_value.items().size(); ++i) {
      if (i > 0) out_.text += ", ";
      AppendValue(shown_value.items()[i],
                  i < other_value.items().size() ? &other_value.items()[i] : nullptr);
    }
    out_.text += ']';
  }

  void HighlightSince(size_t begin) { out_.ranges.emplace_back(begin, out_.text.size()); }

  const JsonComparator& comparator_;
  const bool is_expected_side_;
  HighlightedText out_;
};

// Describes each field that differs.
class FieldDiffLister {
 public:
  explicit FieldDiffLister(const JsonComparator& comparator) : comparator_(comparator) {}

  std::vector<std::string> ListDifferences(const Json& expected, const Json& actual) {
    CompareValues("", &expected, &actual);
    return std::move(descriptions_);
  }

 private:
  void CompareValues(const std::string& path, const Json* expected, const Json* actual) {
    if (expected != nullptr && actual != nullptr) {
      if (comparator_.IsMatch(*expected, *actual)) return;
      if (expected->is_object() && actual->is_object()) {
        return CompareMembers(path, *expected, *actual);
      }
      if (comparator_.ComparesByIndex(*expected, *actual)) {
        return CompareItems(path, *expected, *actual);
      }
    }
    descriptions_.push_back(
        Concat(path, ": expected ", DescribeValue(expected), ", got ", DescribeValue(actual)));
  }

  void CompareMembers(const std::string& path, const Json& expected, const Json& actual) {
    auto member_path = [&path](const std::string& key) {
      return path.empty() ? key : path + "." + key;
    };
    const MemberIndex expected_members(expected), actual_members(actual);
    for (const auto& [key, value] : expected.members()) {
      if (!comparator_.IsWildcardKey(expected, key)) {
        CompareValues(member_path(key), &value, actual_members.Find(key));
      }
    }
    if (comparator_.AllowsExtras(expected)) return;
    for (const auto& [key, value] : actual.members()) {
      if (expected_members.Find(key) == nullptr) CompareValues(member_path(key), nullptr, &value);
    }
  }

  void CompareItems(const std::string& path, const Json& expected, const Json& actual) {
    const auto& expected_items = expected.items();
    const auto& actual_items = actual.items();
    for (size_t i = 0; i < std::max(expected_items.size(), actual_items.size()); ++i) {
      CompareValues(Concat(path, "[", i, "]"),
                    i < expected_items.size() ? &expected_items[i] : nullptr,
                    i < actual_items.size() ? &actual_items[i] : nullptr);
    }
  }

  const JsonComparator& comparator_;
  std::vector<std::string> descriptions_;
};

Difference Diff(const JsonComparator& comparator, const Json& expected, const Json& actual) {
  return {Highlighter(comparator, true).Highlight(expected, actual),
          Highlighter(comparator, false).Highlight(actual, expected),
          FieldDiffLister(comparator).ListDifferences(expected, actual)};
}

HighlightedText HighlightFrom(std::string_view text, size_t begin) {
  HighlightedText highlighted{std::string(text), {}};
  if (begin < text.size()) highlighted.ranges.emplace_back(begin, text.size());
  return highlighted;
}

}  // namespace

Difference DiffJson(const Json& expected, const Json& actual) {
  return Diff(JsonComparator(true), expected, actual);
}

Difference DiffJsonLiterally(const Json& before, const Json& after) {
  return Diff(JsonComparator(false), before, after);
}

Difference DiffBytes(std::string_view expected, std::string_view actual) {
  const auto first_difference = std::ranges::mismatch(expected, actual);
  const size_t begin = static_cast<size_t>(first_difference.in1 - expected.begin());
  return {HighlightFrom(expected, begin),
          HighlightFrom(actual, begin),
          {Concat("the texts differ from byte ", begin + 1, " on")}};
}

}  // namespace tidemark::transcript
