// JSON values that point into the text from which they were parsed. All values of a text share one
// allocation, whereas a Json tree needs one or two allocations per value.
#ifndef TIDEMARK_COMMON_JSON_VIEW_H_
#define TIDEMARK_COMMON_JSON_VIEW_H_

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/assert.h"
#include "common/json/integer.h"
#include "common/json/json.h"
#include "common/json/member_sort.h"

namespace tidemark::json {

// A non-owning JSON value, with accessors like those of Json.
class JsonView {
 public:
  // An object with up to this many members keeps their original order. Larger objects are sorted by
  // key.
  static constexpr size_t kFewMembers = 10;

  using Type = Json::Type;
  // kPlain means that the string appears in the source text in canonical form, between quotes.
  enum class Spelling { kPlain, kWithEscapes };

  // Leaves the view uninitialized, because views are allocated in bulk and written before use.
  JsonView() = default;
  static JsonView Null() { return JsonView(Type::kNull, nullptr, 0); }
  static JsonView Bool(bool value) { return JsonView(Type::kBool, nullptr, value ? 1 : 0); }
  static JsonView Number(std::string_view spelled) {
    return JsonView(Type::kNumber, spelled.data(), spelled.size());
  }
  // Wraps the canonical text of an array or object without parsing it. Only Canonical() may be
  // called on the result. It is stored as a number, because numbers are also kept as plain text.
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

  // Each of these accessors asserts that the value has the matching type.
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
  std::span<const JsonView> items() const {
    TM_ASSERT(is_array());
    return {parts(), size_};
  }
  size_t member_count() const {
    TM_ASSERT(is_object());
    return size_;
  }
  // key() and member() return the key and the value of an object's member. Each asserts that the
  // index is valid.
  const JsonView& key(size_t index) const {
    TM_ASSERT(index < member_count());
    return parts()[2 * index];
  }
  const JsonView& member(size_t index) const {
    TM_ASSERT(index < member_count());
    return parts()[2 * index + 1];
  }
  // Returns the source text of a number, or of a string without escapes (with its quotes). That
  // text is canonical. Otherwise returns an empty view.
  std::string_view AsWritten() const {
    if (is_number()) return text();
    return plain_ ? std::string_view(static_cast<const char*>(at_) - 1, size_ + 2) : "";
  }

  // Returns the value for `key`, or null. Inlined, because most keys have a size known at compile
  // time.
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

  // Hashes a key's length to one bit. Keys with different bits cannot be equal.
  static constexpr uint32_t SizeBit(size_t size) { return 1U << size % 16; }
  const JsonView* FindAmongMany(std::string_view key) const;
  std::string_view text() const { return {static_cast<const char*>(at_), size_}; }
  // Returns an array's items, or an object's alternating keys and values.
  const JsonView* parts() const { return static_cast<const JsonView*>(at_); }
  // Builds the canonical text of a value whose source text cannot be reused.
  std::string Rewritten() const;
  Json ArrayTree() const;
  Json ObjectTree() const;

  const void* at_;
  uint32_t size_;  // the number of bytes, items or members; for a bool its value
  uint32_t type_ : 3;
  uint32_t plain_ : 1;
  // In a key of a large (sorted) object, the key's original position. In a small object, a bit mask
  // of its keys' lengths (SizeBit).
  uint32_t order_ : 28;
};

// Stores the values of one JSON text in a single buffer. New values are added at the front, where
// they are "pending" until their array or object is closed. Its contents then move to the back as
// one contiguous block, and the array or object itself becomes a pending value.
class JsonViews {
 public:
  // `max` is the highest possible number of values, including keys. If they fit into `storage`, it
  // saves an allocation, and must outlive this object.
  explicit JsonViews(size_t max, std::span<JsonView> storage = {})
      : allocated_(max > storage.size() ? std::make_unique_for_overwrite<JsonView[]>(max)
                                        : nullptr),
        values_(allocated_ != nullptr ? allocated_.get() : storage.data()),
        end_(values_),
        closed_(end_ + max) {}

  void Add(JsonView value) {
    TM_ASSERT(end_ != closed_);
    *end_++ = value;
  }
  // Returns the end of the pending values, which is where the contents of a newly opened array or
  // object start.
  JsonView* end() const { return end_; }
  void CloseArray(JsonView* begin);
  // Closes an object, whose keys and values were added alternately. Returns false if a key occurs
  // twice.
  bool CloseObject(JsonView* begin);
  // Closes an object that an error has interrupted. It may have a duplicate key, or a last key
  // without a value.
  void CloseBrokenObject(JsonView* begin);
  // Discards the pending values from `begin` on.
  void Drop(JsonView* begin) { end_ = begin; }

  // Returns the top-level value. REQUIRES: all arrays and objects are closed.
  const JsonView& root() const {
    TM_ASSERT(end_ == values_ + 1);
    return values_[0];
  }

 private:
  // Returns whether a key in [begin, key) equals `*key`.
  static bool OccursBefore(const JsonView* key, const JsonView* begin);
  bool CloseLarge(JsonView* begin, size_t count);
  // Replaces the pending values from `begin` on with one array or object. `parts` is those values,
  // or a sorted copy of them.
  void Close(Json::Type type, JsonView* begin, const JsonView* parts, size_t size);

  std::unique_ptr<JsonView[]> allocated_;
  JsonView* values_;
  JsonView* end_;     // the end of the pending values
  JsonView* closed_;  // the start of the closed containers' contents
  std::unique_ptr<MemberSort> sort_;
};

// Returns a view of a tree, which must outlive it.
JsonViews ViewsOf(const Json& tree);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_VIEW_H_
