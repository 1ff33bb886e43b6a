// JSON values that refer to the text from which they were read. All values of a text are in one
// block of memory, whereas a tree of Json needs one or two allocations for each value.
#ifndef TIDEMARK_COMMON_JSON_VIEW_H_
#define TIDEMARK_COMMON_JSON_VIEW_H_

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "common/base/assert.h"
#include "common/json/integer.h"
#include "common/json/json.h"
#include "common/json/member_sort.h"

namespace tidemark::json {

// Has the same functions as Json.
class JsonView {
 public:
  // Up to this many members of an object are in the order of the text; more are sorted by key.
  static constexpr size_t kFewMembers = 10;

  using Type = Json::Type;
  // Whether a string is canonical in the text from which it was read, where quotes surround it.
  enum class Spelling { kPlain, kWithEscapes };

  // Leaves the value uninitialized: there are many, and each is written before it is read.
  JsonView() = default;
  static JsonView Null() { return JsonView(Type::kNull, nullptr, 0); }
  static JsonView Bool(bool value) { return JsonView(Type::kBool, nullptr, value ? 1 : 0); }
  static JsonView Number(std::string_view spelled) {
    return JsonView(Type::kNumber, spelled.data(), spelled.size());
  }
  // An array or object in canonical form, of which only Canonical() is wanted. It is kept as a
  // number is, which is also nothing but its text.
  static JsonView Verbatim(std::string_view canonical) { return Number(canonical); }
  static JsonView String(std::string_view value, Spelling canonical) {
    JsonView view(Type::kString, value.data(), value.size());
    view.plain_ = canonical == Spelling::kPlain;
    return view;
  }

  Type type() const { return static_cast<Type>(type_); }
  bool is_null() const { return type() == Type::kNull; }
  bool is_bool() const { return type() == Type::kBool; }
  bool is_number() const { return type() == Type::kNumber; }
  bool is_string() const { return type() == Type::kString; }
  bool is_array() const { return type() == Type::kArray; }
  bool is_object() const { return type() == Type::kObject; }

  // Each of these asserts the type.
  bool bool_value() const {
    TM_ASSERT(is_bool());
    return size_ != 0;
  }
  std::string_view number_text() const {
    TM_ASSERT(is_number());
    return text();
  }
  std::string_view string_value() const {
    TM_ASSERT(is_string());
    return text();
  }
  absl::Span<const JsonView> items() const {
    TM_ASSERT(is_array());
    return {parts(), size_};
  }
  size_t member_count() const {
    TM_ASSERT(is_object());
    return size_;
  }
  // The key or value of a member. Each asserts that the index is valid.
  const JsonView& key(size_t index) const {
    TM_ASSERT(index < member_count());
    return parts()[2 * index];
  }
  const JsonView& member(size_t index) const {
    TM_ASSERT(index < member_count());
    return parts()[2 * index + 1];
  }
  // Returns a number or string as the text has it, with its quotes, if that is canonical. Otherwise
  // returns an empty text.
  std::string_view AsWritten() const {
    if (is_number()) return text();
    return plain_ ? std::string_view(static_cast<const char*>(at_) - 1, size_ + 2) : "";
  }

  // Inlined because the sizes of most keys are known there.
  [[gnu::always_inline]] const JsonView* Find(std::string_view key) const {
    if (!is_object()) return nullptr;
    if (size_ > kFewMembers) return FindAmongMany(key);
    if ((order_ & SizeBit(key.size())) == 0) return nullptr;
    for (const JsonView *at = parts(), *end = at + 2 * size_; at != end; at += 2) {
      if (at->size_ == key.size() && std::memcmp(at->at_, key.data(), key.size()) == 0) {
        return at + 1;
      }
    }
    return nullptr;
  }
  std::optional<int64_t> AsInt64() const {
    return is_number() ? ParseInteger<int64_t>(text()) : std::nullopt;
  }
  std::optional<uint64_t> AsUint64() const {
    return is_number() ? ParseInteger<uint64_t>(text()) : std::nullopt;
  }
  std::string Canonical() const {
    const std::string_view written = AsWritten();
    return written.empty() ? Rewritten() : std::string(written);
  }
  // Returns a copy that owns its data, with members in the order of the text.
  Json Tree() const;

 private:
  friend class JsonViews;

  JsonView(Type type, const void* at, size_t size)
      : at_(at),
        size_(static_cast<uint32_t>(size)),
        type_(static_cast<uint32_t>(type)),
        plain_(0),
        order_(0) {}

  // Keys of which this differs need not be compared.
  static constexpr uint32_t SizeBit(size_t size) { return 1U << size % 16; }
  const JsonView* FindAmongMany(std::string_view key) const;
  std::string_view text() const { return {static_cast<const char*>(at_), size_}; }
  // The items, or keys and values alternately.
  const JsonView* parts() const { return static_cast<const JsonView*>(at_); }
  // The canonical text of a value that was not written like that.
  std::string Rewritten() const;
  Json ArrayTree() const;
  Json ObjectTree() const;

  const void* at_;
  uint32_t size_;  // the number of bytes, items or members; for a bool its value
  uint32_t type_ : 3;
  uint32_t plain_ : 1;
  // Of a key among many: its place in the text. Of an object with few members: the SizeBits of its
  // keys.
  uint32_t order_ : 28;
};

// Builds the values of one text. The scanner adds them in the order of the text, and an array or
// object after its contents. Values wait at the front of the memory until their array or object is
// closed. Then they are moved to the back, where the contents of each array or object are
// contiguous. The back grows towards the front.
class JsonViews {
 public:
  // `max` is the highest possible number of values, including keys.
  explicit JsonViews(size_t max)
      : values_(std::make_unique_for_overwrite<JsonView[]>(max)),
        end_(values_.get()),
        closed_(end_ + max) {}

  void Add(JsonView value) {
    TM_ASSERT(end_ != closed_);
    *end_++ = value;
  }
  // Returns the end of the values that wait. The contents of an array or object that begins now
  // start there.
  JsonView* end() const { return end_; }
  void CloseArray(JsonView* begin);
  // Closes an object, whose keys and values were added alternately. Returns false if a key occurs
  // twice.
  bool CloseObject(JsonView* begin);
  // For a text that is not valid: closes an object that CloseObject refuses or whose last key has
  // no value.
  void CloseBrokenObject(JsonView* begin);
  // Forgets the values that wait from `begin` on.
  void Drop(JsonView* begin) { end_ = begin; }

  // Returns the value of the whole text. REQUIRES: it is the only one that waits.
  const JsonView& root() const {
    TM_ASSERT(end_ == values_.get() + 1);
    return values_[0];
  }

 private:
  // Returns whether one of the keys from `begin` up to `key` is the same.
  static bool OccursBefore(const JsonView* key, const JsonView* begin);
  bool CloseLarge(JsonView* begin, size_t count);
  // `parts` are the sorted members of an object, or the values that wait from `begin` on.
  void Close(Json::Type type, JsonView* begin, const JsonView* parts, size_t size);

  std::unique_ptr<JsonView[]> values_;
  JsonView* end_;     // of those that wait
  JsonView* closed_;  // the first that does not
  std::unique_ptr<MemberSort> sort_;
};

// Returns a view of a tree, which must outlive it.
JsonViews ViewsOf(const Json& tree);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_VIEW_H_
