// Serialization by visitors. One Describe function per struct defines all its formats: JSON,
// binary, and random values for tests.
//
// Describe passes each field of a struct to a visitor, with the field's name and valid range. Each
// format is a visitor. So no format can forget a field, and serializing a struct that has no
// Describe function does not compile:
//
//   template <typename Visitor>
//   void Describe(Visitor& visit, FieldRef<Visitor, Vote> vote) {
//     auto& [term, granted] = vote;  // does not compile if a field is missing
//     visit.Count("term", term);
//     visit.Bool("granted", granted);
//     if (term > kLast) visit.Refuse("term", Concat("at most ", kLast.value()), term.value());
//   }
//
// JsonFieldWriter (common/json/fields.h) documents the visitor's methods. A reading visitor sets
// the fields in order, so a field's valid range can depend on earlier fields. Describe must be in
// the struct's namespace, where visitors find it.
#ifndef TIDEMARK_COMMON_BASE_DESCRIBED_H_
#define TIDEMARK_COMMON_BASE_DESCRIBED_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <variant>

#include "common/base/assert.h"
#include "common/base/strong.h"

namespace tidemark {

// A reference to a struct or field. It is mutable for a deserializing visitor (kFills), and const
// otherwise.
template <typename Visitor, typename Part>
using FieldRef = std::conditional_t<Visitor::kFills, Part, const Part>&;

// The highest term, index or round that is accepted from outside. Adding to it does not overflow.
inline constexpr uint64_t kMaxCount = (uint64_t{1} << 63) - 1;
// Pass this as the upper bound of a visitor's Count method to accept any 64-bit number.
inline constexpr uint64_t kAnyNumber = std::numeric_limits<uint64_t>::max();

constexpr uint64_t PlainNumber(uint64_t number) { return number; }
template <typename Tag, typename Rep>
constexpr uint64_t PlainNumber(Strong<Tag, Rep> number) {
  return number.value();
}

inline void SetNumber(uint64_t value, uint64_t* number) { *number = value; }
inline void SetNumber(uint64_t value, uint32_t* number) { *number = static_cast<uint32_t>(value); }
template <typename Tag, typename Rep>
void SetNumber(uint64_t value, Strong<Tag, Rep>* number) {
  *number = Strong<Tag, Rep>(static_cast<Rep>(value));
}

// The JSON name and binary tag of an enum value or variant alternative. Tags are permanent: never
// reuse the tag of a removed case.
struct CaseLabel {
  uint8_t number = 0;
  std::string_view name;  // empty if the case is never serialized
};

// The JSON names and binary tags of all values that a field may have.
struct CaseLabels {
  std::span<const std::string_view> names;
  std::span<const uint8_t> numbers;
};

// The values of an enum that may be serialized, in the enum's order.
template <typename Enum>
class Cases {
 public:
  // `label_of` returns the name and tag of an enum value. It must be a switch over all values,
  // without a default.
  explicit constexpr Cases(CaseLabel (*label_of)(Enum), std::optional<Enum> left_out = {}) {
    for (size_t i = 0; i < kMax; ++i) {
      const auto value = static_cast<Enum>(i);
      const CaseLabel word = label_of(value);
      if (word.name.empty() || value == left_out) continue;
      values_[size_] = value;
      names_[size_] = word.name;
      numbers_[size_++] = word.number;
    }
  }

  constexpr CaseLabels words() const { return {{names_.data(), size_}, {numbers_.data(), size_}}; }
  constexpr Enum operator[](size_t at) const { return values_[at]; }
  // Returns the index of `value`. REQUIRES: `value` is one of these cases.
  constexpr size_t Find(Enum value) const {
    size_t at = 0;
    while (at < size_ && values_[at] != value) ++at;
    TM_ASSERT(at < size_);
    return at;
  }

 private:
  static constexpr size_t kMax = 16;

  std::array<Enum, kMax> values_{};
  std::array<std::string_view, kMax> names_{};
  std::array<uint8_t, kMax> numbers_{};
  size_t size_ = 0;
};

// The JSON names and binary tags of a variant's alternatives.
template <typename Variant>
class Alternatives;
template <typename... Parts>
class Alternatives<std::variant<Parts...>> {
 public:
  // `label_of` is called with a null pointer of each alternative's type, and returns its CaseLabel.
  template <typename LabelOf>
  explicit constexpr Alternatives(const LabelOf& label_of)
      : names_{label_of(static_cast<const Parts*>(nullptr)).name...},
        numbers_{label_of(static_cast<const Parts*>(nullptr)).number...} {}

  constexpr CaseLabels words() const { return {names_, numbers_}; }
  // Sets `variant` to a default value of alternative `at`.
  static void Emplace(size_t at, std::variant<Parts...>* variant) {
    TM_ASSERT(at < sizeof...(Parts));
    size_t next = 0;
    (void)((next++ == at && (variant->template emplace<Parts>(), true)) || ...);
  }

 private:
  std::array<std::string_view, sizeof...(Parts)> names_;
  std::array<uint8_t, sizeof...(Parts)> numbers_;
};

// Serializes an enum field.
template <typename Visitor, typename Enum>
void DescribeCase(Visitor& visit, std::string_view name, Enum& value,
                  const Cases<std::remove_const_t<Enum>>& cases) {
  size_t at = Visitor::kFills ? 0 : cases.Find(value);
  visit.Choice(name, at, cases.words());
  if constexpr (Visitor::kFills) value = cases[at];
}

// Serializes a variant field: first the alternative's tag, then the alternative's fields.
template <typename Visitor, typename Variant>
void DescribeAlternative(Visitor& visit, std::string_view name, Variant& variant,
                         const Alternatives<std::remove_const_t<Variant>>& alternatives) {
  size_t at = variant.index();
  visit.Choice(name, at, alternatives.words());
  if constexpr (Visitor::kFills) alternatives.Emplace(at, &variant);
  std::visit([&visit](auto& part) { Describe(visit, part); }, variant);
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_DESCRIBED_H_
