#include "harness/transcript/script/regex.h"

#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

// Returns whether the pattern refers to one of its groups by number.
bool HasBackReference(std::string_view pattern) {
  for (size_t at = pattern.find('\\'); at < pattern.size(); at = pattern.find('\\', at + 2)) {
    const char escaped = at + 1 < pattern.size() ? pattern[at + 1] : '\0';
    if (escaped >= '1' && escaped <= '9') return true;
  }
  return false;
}

}  // namespace

// With anchors, a long text that does not match is not searched from each of its characters. But
// they need a group around alternatives, and that would change the numbers of the others.
Regex::Regex(std::string_view pattern) : in_group_(!HasBackReference(pattern)) {
  const std::string whole = in_group_ ? Concat("^(", pattern, ")$") : std::string(pattern);
  const int code = regcomp(&compiled_, whole.c_str(), REG_EXTENDED);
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
  // The match that was found begins first, and is the longest of those.
  return range.rm_so == 0 && range.rm_eo == static_cast<regoff_t>(text.size());
}

}  // namespace tidemark::transcript
