// JSON values and their strict parser. Numbers keep all digits of their text. Duplicate keys,
// invalid UTF-8, a byte-order mark, too deep nesting and anything after the value are errors.
#ifndef TIDEMARK_COMMON_JSON_JSON_H_
#define TIDEMARK_COMMON_JSON_JSON_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::json {

// The largest integer that all JSON parsers read exactly (RFC 8259, section 6).
inline constexpr int64_t kMaxSafeInteger = (int64_t{1} << 53) - 1;

class Json {
 public:
  enum class Type { kNull, kBool, kNumber, kString, kArray, kObject };
  using Member = std::pair<std::string, Json>;

  Json() = default;  // the JSON value null
  static Json Bool(bool value);
  static Json Number(int64_t value);
  static Json Number(uint64_t value);
  static Json NumberText(std::string spelled);  // `spelled` must be a valid JSON number
  static Json String(std::string value);
  static Json Array(std::vector<Json> items = {});
  static Json Object(std::vector<Member> members = {});  // the keys must be distinct

  Type type() const { return static_cast<Type>(value_.index()); }
  bool is_null() const { return type() == Type::kNull; }
  bool is_bool() const { return type() == Type::kBool; }
  bool is_number() const { return type() == Type::kNumber; }
  bool is_string() const { return type() == Type::kString; }
  bool is_array() const { return type() == Type::kArray; }
  bool is_object() const { return type() == Type::kObject; }

  // Each of these accessors asserts that the value has the matching type.
  bool bool_value() const;
  const std::string& number_text() const;
  const std::string& string_value() const;
  const std::vector<Json>& items() const;
  const std::vector<Member>& members() const;  // in their original order
  std::vector<Json>& mutable_items();
  std::vector<Member>& mutable_members();

  // Returns the member with this key, or nullptr. Also returns nullptr if this is not an object.
  const Json* Find(std::string_view key) const;

  // Returns the value of a number that is written as a plain integer (without '.' or exponent) and
  // fits into 64 bits; otherwise nullopt.
  std::optional<int64_t> AsInt64() const;
  std::optional<uint64_t> AsUint64() const;

  // Returns the canonical text: without white space, with object keys sorted by their bytes,
  // numbers as they were written, and strings in UTF-8 with the shortest escapes.
  std::string Canonical() const;
  // Returns the JSON text in the style of messages: members in their original order, with ": " and
  // ", " as separators.
  std::string ToMessageText() const;
  void AppendCanonical(std::string* out) const;
  void AppendMessageText(std::string* out) const;

  // The order of object keys does not matter. Numbers are equal only if their texts are.
  bool operator==(const Json& other) const;

 private:
  // The text of a number. It has a type of its own, so that the variant can tell 1 from "1".
  struct Spelling {
    std::string text;
  };
  // The alternatives are in the order of Type. A variant keeps Json small, which matters because a
  // message is a tree of Json values.
  using Value = std::variant<std::monostate, bool, Spelling, std::string, std::vector<Json>,
                             std::vector<Member>>;

  Value value_;
};

struct ParseLimits {
  int max_depth = 128;  // the maximum nesting of arrays and objects
};

// What is wrong with a text, and where.
struct ParseError {
  std::string what;   // A human-readable description, such as "expected a value, got '}'".
  std::string path;   // the error's location, such as "body.value[3]"; empty at the top level
  size_t offset = 0;  // the error's byte offset; at most the text's length
  // The part that was parsed before the error, with incomplete objects and arrays. It lets a node
  // address an error reply to the sender.
  Json partial;
};

// Parses `text`, which must be exactly one JSON value. Otherwise returns InvalidArgument, whose
// message has the cause, path and offset, and fills in `*error` unless that is null.
absl::StatusOr<Json> ParseJson(std::string_view text, const ParseLimits& limits = {},
                               ParseError* error = nullptr);

// Appends `canonical`, a valid JSON text without white space, adding a space after each ':' and ','
// separator.
void AppendAsMessageText(std::string_view canonical, std::string* out);
// Appends `text` (UTF-8) as a quoted JSON string.
void AppendQuoted(std::string_view text, std::string* out);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_JSON_H_
