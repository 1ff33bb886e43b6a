#include "harness/transcript/script/regex.h"

#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

// Returns whether the pattern refers to one of its groups by number.
bool HasBackReference(std::string_view pattern) {
  for (size_t offset = pattern.find('\\'); offset < pattern.size();
       offset = pattern.find('\\', offset + 2)) {
    const char escaped = offset + 1 < pattern.size() ? pattern[offset + 1] : '\0';
    if (escaped >= '1' && escaped <= '9') return true;
  }
  return false;
}

}  // namespace

// Wraps the pattern in "^(...)$", so that a failed match is not retried at every offset. A pattern
// with back-references is not wrapped, because the extra group would renumber its groups.
Regex::Regex(std::string_view pattern) : is_anchored_(!HasBackReference(pattern)) {
  const std::string source = is_anchored_ ? Concat("^(", pattern, ")$") : std::string(pattern);
  const int code = regcomp(&compiled_, source.c_str(), REG_EXTENDED);
  if (code == 0) return;
  char text[200];
  regerror(code, &compiled_, text, sizeof text);
  error_ = text;
}

Regex::~Regex() {
  if (error_.empty()) regfree(&compiled_);
}

bool Regex::Matches(std::string_view text) const {
  if (!error_.empty()) return false;
  regmatch_t range = {};
  range.rm_eo = static_cast<regoff_t>(text.size());
  if (regexec(&compiled_, text.data(), 1, &range, REG_STARTEND) != 0) return false;
  // regexec returns the leftmost longest match, so check that this match spans the whole text.
  return range.rm_so == 0 && range.rm_eo == static_cast<regoff_t>(text.size());
}

}  // namespace tidemark::transcript
