#include "common/json/view.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/short_text.h"
#include "common/json/json.h"
#include "common/json/member_sort.h"
#include "common/json/text_end.h"

namespace tidemark::json {
namespace {

void PutString(const JsonView& string, TextEnd* out) {
  const std::string_view written = string.AsWritten();
  written.empty() ? out->PutQuoted(string.string_value()) : out->Put(written);
}

void PutValue(const JsonView& view, TextEnd* out);

void PutItems(std::span<const JsonView> items, TextEnd* out) {
  out->Put("[");
  for (const JsonView& item : items) {
    if (&item != items.data()) out->Put(",");
    PutValue(item, out);
  }
  out->Put("]");
}

// The indices of an object's members, sorted by key.
class SortedMembers {
 public:
  explicit SortedMembers(const JsonView& object) {
    if (object.member_count() > JsonView::kFewMembers) return;
    few_ = true;
    for (uint8_t i = 0; i < object.member_count(); ++i) {
      const std::string_view key = object.key(i).string_value();
      size_t at = i;
      for (; at > 0 && key < object.key(order_[at - 1]).string_value(); --at) {
        order_[at] = order_[at - 1];
      }
      order_[at] = i;
    }
  }
  size_t operator[](size_t i) const { return few_ ? order_[i] : i; }

 private:
  bool few_ = false;
  uint8_t order_[JsonView::kFewMembers];
};

void PutMembers(const JsonView& object, TextEnd* out) {
  const SortedMembers sorted(object);
  out->Put("{");
  for (size_t i = 0; i < object.member_count(); ++i) {
    if (i > 0) out->Put(",");
    PutString(object.key(sorted[i]), out);
    out->Put(":");
    PutValue(object.member(sorted[i]), out);
  }
  out->Put("}");
}

void PutValue(const JsonView& view, TextEnd* out) {
  switch (view.type()) {
    case Json::Type::kNull:
      return out->Put("null");
    case Json::Type::kBool:
      return out->Put(view.bool_value() ? "true" : "false");
    case Json::Type::kNumber:
      return out->Put(view.number_text());
    case Json::Type::kString:
      return PutString(view, out);
    case Json::Type::kArray:
      return PutItems(view.items(), out);
    case Json::Type::kObject:
      return PutMembers(view, out);
  }
  TM_ASSERT(!"no such type");
}

size_t CountValues(const Json& tree) {
  size_t count = 1;
  if (tree.is_array()) {
    for (const Json& item : tree.items()) count += CountValues(item);
  } else if (tree.is_object()) {
    for (const Json::Member& member : tree.members()) count += 1 + CountValues(member.second);
  }
  return count;
}

JsonView ViewOfAtom(const Json& atom) {
  switch (atom.type()) {
    case Json::Type::kBool:
      return JsonView::Bool(atom.bool_value());
    case Json::Type::kNumber:
      return JsonView::Number(atom.number_text());
    case Json::Type::kString:
      return JsonView::String(atom.string_value(), JsonView::Spelling::kWithEscapes);
    case Json::Type::kNull:
    case Json::Type::kArray:
    case Json::Type::kObject:
      break;
  }
  TM_ASSERT(atom.is_null());
  return JsonView::Null();
}

void AddViews(const Json& tree, JsonViews* views) {
  JsonView* const begin = views->end();
  if (tree.is_array()) {
    for (const Json& item : tree.items()) AddViews(item, views);
    views->CloseArray(begin);
  } else if (tree.is_object()) {
    for (const auto& [key, value] : tree.members()) {
      views->Add(JsonView::String(key, JsonView::Spelling::kWithEscapes));
      AddViews(value, views);
    }
    const bool distinct = views->CloseObject(begin);
    TM_ASSERT(distinct);
  } else {
    views->Add(ViewOfAtom(tree));
  }
}

}  // namespace

const JsonView* JsonView::FindAmongMany(std::string_view key) const {
  size_t low = 0;
  for (size_t high = size_; high - low > 1;) {
    const size_t middle = low + (high - low) / 2;
    (parts()[2 * middle].text() <= key ? low : high) = middle;
  }
  return parts()[2 * low].text() == key ? &parts()[2 * low + 1] : nullptr;
}

std::string JsonView::Rewritten() const {
  std::string out;
  TextEnd end(&out);
  PutValue(*this, &end);
  end.Settle();
  return out;
}

Json JsonView::Tree() const {
  switch (type()) {
    case Type::kNull:
      return Json();
    case Type::kBool:
      return Json::Bool(bool_value());
    case Type::kNumber:
      return Json::NumberText(std::string(text()));
    case Type::kString:
      return Json::String(std::string(text()));
    case Type::kArray:
      return ArrayTree();
    case Type::kObject:
      return ObjectTree();
  }
  return Json();
}

Json JsonView::ArrayTree() const {
  std::vector<Json> trees;
  trees.reserve(size_);
  for (const JsonView& item : items()) trees.push_back(item.Tree());
  return Json::Array(std::move(trees));
}

Json JsonView::ObjectTree() const {
  std::vector<size_t> in_text(size_);
  for (size_t i = 0; i < size_; ++i) {
    const size_t order = size_ > kFewMembers ? key(i).order_ : i;
    TM_ASSERT(order < size_);
    in_text[order] = i;
  }
  std::vector<Json::Member> trees;
  trees.reserve(size_);
  for (size_t i : in_text) trees.emplace_back(key(i).string_value(), member(i).Tree());
  return Json::Object(std::move(trees));
}

void JsonViews::Close(Json::Type type, JsonView* begin, const JsonView* parts, size_t size) {
  const auto count = static_cast<size_t>(end_ - begin);
  TM_ASSERT(count <= static_cast<size_t>(closed_ - begin));
  closed_ -= count;
  // Use memmove, because the source and destination may overlap if the buffer is nearly full.
  std::memmove(closed_, parts, count * sizeof(JsonView));
  end_ = begin;
  Add(JsonView(type, closed_, size));
}

void JsonViews::CloseArray(JsonView* begin) {
  TM_ASSERT(begin <= end_);
  Close(Json::Type::kArray, begin, begin, static_cast<size_t>(end_ - begin));
}

bool JsonViews::OccursBefore(const JsonView* key, const JsonView* begin) {
  for (const JsonView* other = begin; other != key; other += 2) {
    if (SameText(other->text(), key->text())) return true;
  }
  return false;
}

bool JsonViews::CloseObject(JsonView* begin) {
  TM_ASSERT(begin <= end_ && (end_ - begin) % 2 == 0);
  const size_t count = static_cast<size_t>(end_ - begin) / 2;
  if (count > JsonView::kFewMembers) return CloseLarge(begin, count);
  uint32_t sizes = 0;
  for (const JsonView* key = begin; key != end_; key += 2) {
    const uint32_t size = JsonView::SizeBit(key->size_);
    if ((sizes & size) != 0 && OccursBefore(key, begin)) return false;
    sizes |= size;
  }
  Close(Json::Type::kObject, begin, begin, count);
  end_[-1].order_ = sizes;
  return true;
}

bool JsonViews::CloseLarge(JsonView* begin, size_t count) {
  for (size_t i = 0; i < count; ++i) begin[2 * i].order_ = static_cast<uint32_t>(i);
  if (sort_ == nullptr) sort_ = std::make_unique<MemberSort>();
  const JsonView* const sorted = sort_->Sort(begin, count);
  for (size_t i = 1; i < count; ++i) {
    if (sorted[2 * i].text() == sorted[2 * i - 2].text()) return false;
  }
  Close(Json::Type::kObject, begin, sorted, count);
  return true;
}

// Closes an invalid object. If it has a duplicate key, only the first kFewMembers members are kept.
// Find then searches linearly, and so returns the key's first value.
void JsonViews::CloseBrokenObject(JsonView* begin) {
  if ((end_ - begin) % 2 != 0) Add(JsonView::Null());
  if (CloseObject(begin)) return;
  const size_t kept = std::min(static_cast<size_t>(end_ - begin) / 2, JsonView::kFewMembers);
  end_ = begin + 2 * kept;
  Close(Json::Type::kObject, begin, begin, kept);
  end_[-1].order_ = (uint32_t{1} << 16) - 1;  // match keys of any length
}

JsonViews ViewsOf(const Json& tree) {
  JsonViews views(CountValues(tree));
  AddViews(tree, &views);
  return views;
}

}  // namespace tidemark::json
