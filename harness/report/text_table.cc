#include "harness/report/text_table.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"

namespace tidemark::report {
namespace {

// Words of at least this length are stored once and referred to, because they are often repeated.
constexpr size_t kMinInternedWordLength = 8;

bool IsInWord(char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-'; }

}  // namespace

size_t TextTable::Intern(std::string_view text) {
  const auto [entry, is_new] = index_by_string_.try_emplace(std::string(text), strings_.size());
  if (is_new) strings_.emplace_back(text);
  return entry->second;
}

TextTable::EncodedText TextTable::Encode(std::string_view text) {
  std::string template_text;
  EncodedText encoded;
  while (!text.empty()) {
    const auto end = std::ranges::find_if_not(text, IsInWord);
    const std::string_view word = text.substr(0, static_cast<size_t>(end - text.begin()));
    if (word.empty()) {
      template_text.push_back(text.front() == kPlaceholder ? ' ' : text.front());
      text.remove_prefix(1);
      continue;
    }
    text.remove_prefix(word.size());
    if (std::ranges::none_of(word, absl::ascii_isdigit)) {
      template_text.append(word);
      continue;
    }
    template_text.push_back(kPlaceholder);
    if (!encoded.words.empty()) encoded.words.push_back(' ');
    if (word.size() < kMinInternedWordLength) {
      encoded.words.append(word);
    } else {
      ConcatTo(&encoded.words, "~", Intern(word));
    }
  }
  encoded.template_index = Intern(template_text);
  return encoded;
}

}  // namespace tidemark::report
