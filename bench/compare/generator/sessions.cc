#include "bench/compare/generator/sessions.h"

#include "bench/compare/generator/dialect.h"

namespace tidemark::generator {
namespace {

constexpr std::string_view kBeforeText = R"({"csrf":")";
constexpr std::string_view kBeforeItems = R"(","items":[)";
constexpr std::string_view kItem = R"({"count":0,"sku":"item-00000"},)";
constexpr size_t kCountAt = kItem.find('0');
constexpr size_t kSkuAt = kItem.find('-') + 1;
constexpr size_t kSkuDigits = 5;
constexpr size_t kLeastTextBytes = 32;

// The finalizer of SplitMix64, which maps different inputs to different outputs.
uint64_t Mix(uint64_t bits) {
  bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
  return bits ^ bits >> 31;
}

}  // namespace

void SetSessionKey(uint32_t number, std::string& key) {
  key = "session:";
  for (const uint64_t half : {Mix(number), Mix(~uint64_t{number})}) {
    AppendHex(half >> 32, key);
    AppendHex(half, key);
  }
}

void SessionValues::Set(uint32_t number, uint32_t version, std::string& value) const {
  const size_t bytes = least_bytes_ + version % (most_bytes_ - least_bytes_ + 1);
  // `free_space` is the number of bytes left for the text and the items. The final 1 is for the
  // closing brace. The closing bracket takes no extra byte, because it replaces the last item's
  // comma.
  const size_t free_space = bytes - kBeforeText.size() - kBeforeItems.size() - 1;
  const size_t items = (free_space - kLeastTextBytes) / kItem.size();
  const size_t text_end = kBeforeText.size() + free_space - items * kItem.size();
  uint64_t random = uint64_t{number} << 32 | version;
  value = kBeforeText;
  AppendHex(version, value);
  while (value.size() < text_end) AppendHex(random = Mix(random + 1), value);
  value.resize(text_end);
  value += kBeforeItems;
  for (size_t i = 0; i < items; ++i) {
    const size_t at = value.size();
    value += kItem;
    uint64_t digits = random = Mix(random + 1);
    for (size_t j = 0; j < kSkuDigits; ++j, digits /= 10)
      value[at + kSkuAt + j] = static_cast<char>('0' + digits % 10);
    value[at + kCountAt] = static_cast<char>('1' + digits % 4);
  }
  value.back() = ']';
  value += '}';
}

std::optional<uint32_t> SessionValues::VersionOf(uint32_t number, std::string_view value) {
  const std::string_view text = After(After(value, ":"), "\"");
  const auto version = static_cast<uint32_t>(Integer(text.substr(0, 8), 16));
  Set(number, version, expected_);
  if (value == expected_) return version;
  size_t at = 0;
  for (const char one : value) {
    if (one != ' ' && (at == expected_.size() || one != expected_[at++])) return std::nullopt;
  }
  return at == expected_.size() ? std::optional(version) : std::nullopt;
}

}  // namespace tidemark::generator
