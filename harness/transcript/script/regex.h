// Extended regular expressions, as `grep -E` has them. (std::regex needs stack for each character
// of a text, and a value may have a megabyte.)
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REGEX_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REGEX_H_

#include <regex.h>

#include <string>
#include <string_view>

namespace tidemark::transcript {

class Regex {
 public:
  explicit Regex(std::string_view pattern);
  Regex(const Regex&) = delete;
  Regex& operator=(const Regex&) = delete;
  ~Regex();

  // What is wrong with the pattern; empty if nothing is.
  const std::string& error() const { return error_; }
  // Returns whether the whole text matches. False if there is an error.
  bool Matches(std::string_view text) const;

 private:
  regex_t compiled_ = {};
  bool in_group_ = false;  // the whole pattern, in addition to its own groups
  std::string error_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REGEX_H_
