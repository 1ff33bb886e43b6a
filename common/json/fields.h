// The JSON serialization of structs that have a Describe function (common/base/described.h). Each
// field is a member of an object.
#ifndef TIDEMARK_COMMON_JSON_FIELDS_H_
#define TIDEMARK_COMMON_JSON_FIELDS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/described.h"
#include "common/json/checked.h"
#include "common/json/object_writer.h"

namespace tidemark::json {

// Writes a struct's fields as JSON. In each method, `name` is the JSON key. Parameters such as
// `low` and `high` are ignored here; the matching reader enforces them.
class JsonFieldWriter {
 public:
  static constexpr bool kFills = false;

  explicit JsonFieldWriter(ObjectWriter* object) : object_(object) {}

  // Returns whether an optional field is present, in which case the caller must serialize it. An
  // absent field uses no space.
  bool Has(std::string_view /*name*/, bool present) const { return present; }
  // Writes an integer. Readers require it to be from `low` to `high`.
  template <typename Number>
  void Count(std::string_view name, const Number& number, uint64_t /*low*/ = 0,
             uint64_t /*high*/ = kMaxCount) {
    object_->Integer(name, PlainNumber(number));
  }
  // Writes a number, such as a random id, as a fixed-width hexadecimal string.
  template <typename Number>
  void Bits(std::string_view name, const Number& bits) {
    object_->Hex(name, PlainNumber(bits), 2 * sizeof bits);
  }
  // Like Bits, but the JSON has the field only if `present`.
  template <typename Number>
  void BitsIf(bool present, std::string_view name, const Number& bits) {
    if (present) Bits(name, bits);
  }
  // The Identity methods write a random id, where zero means unknown. Identity does not allow zero,
  // IdentityIfKnown omits a zero, and IdentityOrNull writes it as null.
  template <typename Number>
  void Identity(std::string_view name, const Number& identity) {
    Bits(name, identity);
  }
  template <typename Number>
  void IdentityIfKnown(std::string_view name, const Number& identity) {
    if (PlainNumber(identity) != 0) Bits(name, identity);
  }
  template <typename Number>
  void IdentityOrNull(std::string_view name, const Number& identity) {
    object_->HexOrNull(name, PlainNumber(identity), 2 * sizeof identity);
  }
  void Bool(std::string_view name, bool value) { object_->Bool(name, value); }
  // Writes the name of an enum value or variant alternative. `chosen` is its index in `words`.
  void Choice(std::string_view name, size_t chosen, const CaseLabels& words) {
    TM_ASSERT(chosen < words.names.size());
    object_->CaseLabel(name, words.names[chosen]);
  }
  // These write a string, such as a node's name. Name does not allow an empty string; NameOrNull
  // writes it as null.
  void Name(std::string_view name, std::string_view node) { object_->String(name, node); }
  void NameOrNull(std::string_view name, std::string_view node) {
    object_->StringOrNull(name, node);
  }
  // Writes a string, or omits the field if the string is empty.
  void OptionalText(std::string_view name, std::string_view text) {
    if (!text.empty()) object_->String(name, text);
  }
  // Writes a list of node names, which must be sorted and distinct.
  void Names(std::string_view name, const std::vector<std::string>& nodes) {
    object_->Strings(name, nodes);
  }
  // Writes a key or value of the store, given as canonical JSON text.
  void Value(std::string_view name, std::string_view canonical) { object_->Value(name, canonical); }
  void OptionalValue(std::string_view name, const std::optional<std::string>& canonical) {
    if (canonical) Value(name, *canonical);
  }
  // Writes bytes as base64. Readers accept at most `max` bytes.
  void Bytes(std::string_view name, std::string_view bytes, uint64_t /*max*/) {
    object_->String(name, absl::Base64Escape({bytes.data(), bytes.size()}));
  }
  // Writes a nested struct that has a Describe function.
  template <typename Part>
  void Object(std::string_view name, const Part& part) {
    object_->Open(name);
    JsonFieldWriter fields(object_);
    Describe(fields, part);
    object_->Close();
  }
  template <typename Part>
  void OptionalObject(std::string_view name, const std::optional<Part>& part) {
    if (part) Object(name, *part);
  }
  // Writes a list of structs. Readers require from `low` to `high` elements.
  template <typename Part>
  void List(std::string_view name, const std::vector<Part>& parts, size_t /*low*/,
            size_t /*high*/) {
    std::string* out = object_->Begin(name);
    std::string_view separator = "[";
    for (const Part& part : parts) {
      out->append(std::exchange(separator, ", "));
      AppendObject(part, out);
    }
    out->append(parts.empty() ? "[]" : "]");
  }
  // Writes a variant of two structs. The fields of a `Plain` go directly into this object, and
  // include the key `plain`. A `Named` becomes a nested object under the key `named`.
  template <typename Plain, typename Named>
  void Either(std::string_view /*plain*/, std::string_view named,
              const std::variant<Plain, Named>& either) {
    if (const auto* plain_part = std::get_if<Plain>(&either)) {
      Describe(*this, *plain_part);
    } else {
      Object(named, std::get<Named>(either));
    }
  }
  // Does nothing when writing. In a reader, reports that the field `name` is `got` but must be
  // `expected`.
  void Refuse(std::string_view /*name*/, std::string_view /*expected*/, uint64_t /*got*/ = 0) {}

 protected:
  ObjectWriter* object() { return object_; }

 private:
  template <typename Part>
  static void AppendObject(const Part& part, std::string* out) {
    ObjectWriter object(out);
    JsonFieldWriter fields(&object);
    Describe(fields, part);
    object.Close();
  }

  ObjectWriter* object_;
};

// Reads and validates a struct's fields from JSON. The first error is stored in the Problem of
// `object`.
class JsonFieldReader {
 public:
  static constexpr bool kFills = true;

  // `object` must outlive this. `max` is the default upper bound of Count.
  explicit JsonFieldReader(const Checked& object, uint64_t max = kMaxCount)
      : object_(object), max_(max) {}

  [[gnu::always_inline]] bool Has(std::string_view name, bool /*present*/) const {
    return object_.Field(name).present();
  }
  template <typename Number>
  void Count(std::string_view name, Number& number, uint64_t low = 0, uint64_t high = kMaxCount) {
    SetNumber(object_.Field(name).Uint(low, high == kMaxCount ? max_ : high), &number);
  }
  template <typename Number>
  void Bits(std::string_view name, Number& bits) {
    SetNumber(object_.Field(name).Hex(kDigits<Number>), &bits);
  }
  template <typename Number>
  void BitsIf(bool present, std::string_view name, Number& bits) {
    if (present) Bits(name, bits);
  }
  template <typename Number>
  void Identity(std::string_view name, Number& identity) {
    SetNumber(object_.Field(name).Identity(kDigits<Number>), &identity);
  }
  template <typename Number>
  void IdentityIfKnown(std::string_view name, Number& identity) {
    if (object_.Field(name).present()) Identity(name, identity);
  }
  template <typename Number>
  void IdentityOrNull(std::string_view name, Number& identity) {
    if (!IsNull(name)) Identity(name, identity);
  }
  void Bool(std::string_view name, bool& value) { value = object_.Field(name).Bool(); }
  void Choice(std::string_view name, size_t& chosen, const CaseLabels& words) {
    chosen = object_.Field(name).OneOf(words.names);
  }
  void Name(std::string_view name, std::string& node) { node = object_.Field(name).Name(); }
  void NameOrNull(std::string_view name, std::string& node) {
    if (!IsNull(name)) Name(name, node);
  }
  void OptionalText(std::string_view name, std::string& text) {
    if (object_.Field(name).present()) Name(name, text);
  }
  void Names(std::string_view name, std::vector<std::string>& nodes) {
    nodes = object_.Field(name).SortedNames();
  }
  void Value(std::string_view name, std::string& canonical) {
    canonical = object_.Field(name).Canonical();
  }
  void OptionalValue(std::string_view name, std::optional<std::string>& canonical) {
    if (object_.Field(name).present()) Value(name, canonical.emplace());
  }
  void Bytes(std::string_view name, std::string& bytes, uint64_t max);
  template <typename Part>
  void Object(std::string_view name, Part& part) {
    const Checked object = object_.Field(name);
    ReadObject(object, part);
  }
  template <typename Part>
  void OptionalObject(std::string_view name, std::optional<Part>& part) {
    if (object_.Field(name).present()) Object(name, part.emplace());
  }
  template <typename Part>
  void List(std::string_view name, std::vector<Part>& parts, size_t low, size_t high) {
    const Checked list = object_.Field(name);
    const size_t size = list.Items(low, high);
    for (size_t i = 0; i < size && list.ok(); ++i) ReadObject(list.Item(i), parts.emplace_back());
  }
  template <typename Plain, typename Named>
  void Either(std::string_view plain, std::string_view named, std::variant<Plain, Named>& either) {
    if (!object_.Field(named).present()) {
      Describe(*this, either.template emplace<Plain>());
    } else if (object_.Field(plain).present()) {
      object_.Refuse(Concat("either ", plain, " or ", named));
    } else {
      Object(named, either.template emplace<Named>());
    }
  }
  void Refuse(std::string_view name, std::string_view expected, uint64_t /*got*/ = 0) {
    object_.Field(name).Refuse(expected);
  }

 protected:
  const Checked& object() const { return object_; }
  bool IsNull(std::string_view name) const {
    const Checked field = object_.Field(name);
    return field.present() && field.json()->is_null();
  }

 private:
  template <typename Number>
  static constexpr int kDigits = 2 * sizeof(Number);

  template <typename Part>
  void ReadObject(const Checked& object, Part& part) const {
    JsonFieldReader fields(object, max_);
    Describe(fields, part);
  }

  const Checked& object_;
  uint64_t max_;
};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_FIELDS_H_
