// The binary serialization of structs that have a Describe function (described.h). Numbers are
// little-endian and fixed-width. Strings and lists are length-prefixed.
#ifndef TIDEMARK_COMMON_BASE_BYTE_FIELDS_H_
#define TIDEMARK_COMMON_BASE_BYTE_FIELDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "common/base/concat.h"
#include "common/base/described.h"

namespace tidemark {

// Precedes the name and value of an optional field that is present. An absent field uses no bytes.
// So the next field must start with a count, length, tag or bool, which cannot be mistaken for this
// marker.
inline constexpr uint64_t kPresenceMark = UINT64_MAX;

// Writes fields to a `Sink` (byte_writer.h), such as a string, a byte counter or a hash.
// JsonFieldWriter documents the methods.
template <typename Sink>
class ByteFieldWriter {
 public:
  static constexpr bool kFills = false;

  explicit ByteFieldWriter(BasicByteWriter<Sink>* out) : out_(out) {}

  bool Has(std::string_view name, bool present) {
    if (!present) return false;
    out_->U64(kPresenceMark);
    out_->String(name);
    return true;
  }
  template <typename Number>
  void Count(std::string_view /*name*/, const Number& number, uint64_t /*low*/ = 0,
             uint64_t /*high*/ = kMaxCount) {
    Put(number);
  }
  template <typename Number>
  void Bits(std::string_view /*name*/, const Number& bits) {
    Put(bits);
  }
  template <typename Number>
  void BitsIf(bool /*present*/, std::string_view /*name*/, const Number& bits) {
    Put(bits);
  }
  template <typename Number>
  void Identity(std::string_view /*name*/, const Number& identity) {
    Put(identity);
  }
  template <typename Number>
  void IdentityIfKnown(std::string_view /*name*/, const Number& identity) {
    Put(identity);
  }
  template <typename Number>
  void IdentityOrNull(std::string_view /*name*/, const Number& identity) {
    Put(identity);
  }
  void Bool(std::string_view /*name*/, bool value) { out_->Bool(value); }
  void Choice(std::string_view /*name*/, size_t chosen, const CaseLabels& words) {
    out_->Tag(words.numbers[chosen]);
  }
  void Name(std::string_view /*name*/, std::string_view node) { out_->String(node); }
  void NameOrNull(std::string_view /*name*/, std::string_view node) { out_->String(node); }
  void OptionalText(std::string_view /*name*/, std::string_view text) { out_->String(text); }
  void Names(std::string_view /*name*/, const std::vector<std::string>& nodes) {
    out_->Size(nodes.size());
    for (const std::string& node : nodes) out_->String(node);
  }
  void Value(std::string_view /*name*/, std::string_view canonical) { out_->String(canonical); }
  void OptionalValue(std::string_view /*name*/, const std::optional<std::string>& canonical) {
    out_->Bool(canonical.has_value());
    if (canonical) out_->String(*canonical);
  }
  void Bytes(std::string_view /*name*/, std::string_view bytes, uint64_t /*max*/) {
    out_->String(bytes);
  }
  template <typename Part>
  void Object(std::string_view /*name*/, const Part& part) {
    Describe(*this, part);
  }
  template <typename Part>
  void OptionalObject(std::string_view /*name*/, const std::optional<Part>& part) {
    out_->Bool(part.has_value());
    if (part) Describe(*this, *part);
  }
  template <typename Part>
  void List(std::string_view /*name*/, const std::vector<Part>& parts, size_t /*low*/,
            size_t /*high*/) {
    Rows("", parts);
  }
  template <typename Part>
  void Rows(std::string_view /*name*/, const std::vector<Part>& parts) {
    out_->Size(parts.size());
    for (const Part& part : parts) Describe(*this, part);
  }
  template <typename Plain, typename Named>
  void Either(std::string_view /*plain*/, std::string_view /*named*/,
              const std::variant<Plain, Named>& either) {
    out_->Bool(either.index() == 1);
    std::visit([this](const auto& part) { Describe(*this, part); }, either);
  }
  void Refuse(std::string_view /*name*/, std::string_view /*expected*/, uint64_t /*got*/ = 0) {}

 protected:
  BasicByteWriter<Sink>* out() { return out_; }

 private:
  template <typename Number>
  void Put(const Number& number) {
    static_assert(sizeof number == 8 || sizeof number == 4);
    if constexpr (sizeof number == 8) {
      out_->U64(PlainNumber(number));
    } else {
      out_->U32(static_cast<uint32_t>(PlainNumber(number)));
    }
  }

  BasicByteWriter<Sink>* out_;
};

// Reads and validates a struct's fields from bytes. The ByteReader keeps the first error.
class ByteFieldReader {
 public:
  static constexpr bool kFills = true;

  explicit ByteFieldReader(ByteReader* in) : in_(in) {}

  bool Has(std::string_view name, bool /*present*/);
  template <typename Number>
  void Count(std::string_view name, Number& number, uint64_t low = 0, uint64_t high = kMaxCount) {
    const uint64_t got = Take(name, &number);
    if (got >= low && got <= high) return;
    SetNumber(low, &number);
    RefuseNumber(name, low, high, got);
  }
  template <typename Number>
  void Bits(std::string_view name, Number& bits) {
    Take(name, &bits);
  }
  template <typename Number>
  void BitsIf(bool /*present*/, std::string_view name, Number& bits) {
    Take(name, &bits);
  }
  template <typename Number>
  void Identity(std::string_view name, Number& identity) {
    if (Take(name, &identity) == 0) Refuse(name, "an identity that is not zero", 0);
  }
  template <typename Number>
  void IdentityIfKnown(std::string_view name, Number& identity) {
    Take(name, &identity);
  }
  template <typename Number>
  void IdentityOrNull(std::string_view name, Number& identity) {
    Take(name, &identity);
  }
  void Bool(std::string_view name, bool& value) { value = in_->Bool(name); }
  void Choice(std::string_view name, size_t& chosen, const CaseLabels& words);
  void Name(std::string_view name, std::string& node);
  void NameOrNull(std::string_view name, std::string& node) { node = in_->String(name); }
  void OptionalText(std::string_view name, std::string& text) { text = in_->String(name); }
  void Names(std::string_view name, std::vector<std::string>& nodes);
  void Value(std::string_view name, std::string& canonical) {
    canonical.clear();
    canonical.append(in_->View(name));
  }
  void OptionalValue(std::string_view name, std::optional<std::string>& canonical) {
    if (in_->Bool(name)) Value(name, canonical.emplace());
  }
  void Bytes(std::string_view name, std::string& bytes, uint64_t max);
  template <typename Part>
  void Object(std::string_view name, Part& part) {
    Within(name, [&] { Describe(*this, part); });
  }
  template <typename Part>
  void OptionalObject(std::string_view name, std::optional<Part>& part) {
    if (in_->Bool(name)) Object(name, part.emplace());
  }
  template <typename Part>
  void List(std::string_view name, std::vector<Part>& parts, size_t low, size_t high) {
    const size_t size = Size(name, low, high);
    for (size_t i = 0; i < size && in_->ok(); ++i) Object(name, parts.emplace_back());
  }
  template <typename Part>
  void Rows(std::string_view name, std::vector<Part>& parts) {
    List(name, parts, 0, SIZE_MAX);
  }
  template <typename Plain, typename Named>
  void Either(std::string_view /*plain*/, std::string_view named,
              std::variant<Plain, Named>& either) {
    if (in_->Bool(named)) either.template emplace<Named>();
    std::visit([this](auto& part) { Describe(*this, part); }, either);
  }
  [[gnu::cold]] void Refuse(std::string_view name, std::string_view expected);
  [[gnu::cold]] void Refuse(std::string_view name, std::string_view expected, uint64_t got);

 protected:
  ByteReader* in() { return in_; }
  // Calls `read`. If it fails, prefixes the error's field path with `name`.
  template <typename Read>
  void Within(std::string_view name, const Read& read) {
    const bool ok = in_->ok();
    read();
    if (ok && !in_->ok()) in_->PlaceProblemIn(name);
  }
  // Reads a list's length, which must be from `low` to `high`. Assumes at least one byte per
  // element.
  size_t Size(std::string_view name, size_t low, size_t high);

 private:
  void RefuseNumber(std::string_view name, uint64_t low, uint64_t high, uint64_t got);
  template <typename Number>
  uint64_t Take(std::string_view name, Number* number) {
    static_assert(sizeof *number == 8 || sizeof *number == 4);
    const uint64_t value = sizeof *number == 8 ? in_->U64(name) : in_->U32(name);
    SetNumber(value, number);
    return value;
  }

  ByteReader* in_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_BYTE_FIELDS_H_
