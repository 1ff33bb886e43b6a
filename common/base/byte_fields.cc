#include "common/base/byte_fields.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"

namespace tidemark {
namespace {

constexpr size_t kMaxNames = 100;

std::string AnyOf(const CaseLabels& words) {
  std::string text;
  for (size_t i = 0; i < words.names.size(); ++i) {
    ConcatTo(&text, i == 0 ? "" : " or ", words.numbers[i], " (", words.names[i], ")");
  }
  return text;
}

}  // namespace

bool ByteFieldReader::Has(std::string_view name, bool /*present*/) {
  if (in_->left() < sizeof kPresenceMark) return false;
  ByteReader ahead = *in_;
  if (ahead.U64(name) != kPresenceMark || ahead.View(name) != name) return false;
  *in_ = ahead;
  return true;
}

void ByteFieldReader::Choice(std::string_view name, size_t& chosen, const CaseLabels& words) {
  const uint8_t number = in_->U8(name);
  const auto found = std::ranges::find(words.numbers, number);
  const bool known = found != words.numbers.end();
  chosen = known ? static_cast<size_t>(found - words.numbers.begin()) : 0;
  if (!known) Refuse(name, AnyOf(words), number);
}

void ByteFieldReader::Name(std::string_view name, std::string& node) {
  node = in_->String(name);
  if (node.empty()) Refuse(name, "a name that is not empty");
}

void ByteFieldReader::Names(std::string_view name, std::vector<std::string>& nodes) {
  const size_t size = Size(name, 1, kMaxNames);
  for (size_t i = 0; i < size && in_->ok(); ++i) Name(name, nodes.emplace_back());
  const auto out_of_order = std::ranges::adjacent_find(nodes, std::greater_equal<std::string>());
  if (out_of_order != nodes.end()) Refuse(name, "names in order, each once");
}

void ByteFieldReader::Bytes(std::string_view name, std::string& bytes, uint64_t max) {
  bytes = in_->String(name);
  if (bytes.size() > max) Refuse(name, Concat(max, " bytes at most"), bytes.size());
}

void ByteFieldReader::Refuse(std::string_view name, std::string_view expected) {
  in_->Refuse(name, Concat("expected ", expected));
}

void ByteFieldReader::Refuse(std::string_view name, std::string_view expected, uint64_t got) {
  in_->Refuse(name, Concat("expected ", expected, ", got ", got));
}

void ByteFieldReader::RefuseNumber(std::string_view name, uint64_t low, uint64_t high,
                                   uint64_t got) {
  Refuse(name, Concat("an integer from ", low, " to ", high), got);
}

size_t ByteFieldReader::Size(std::string_view name, size_t low, size_t high) {
  const size_t size = in_->Count(name, 1);
  if (size >= low && size <= high) return size;
  Refuse(name, Concat(low, " to ", high, " items"), size);
  return 0;
}

}  // namespace tidemark
