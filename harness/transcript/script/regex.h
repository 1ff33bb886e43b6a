// POSIX extended regular expressions, as in `grep -E`. std::regex is unsuitable: its stack use
// grows with the text, which may be a megabyte long.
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
  bool is_anchored_ = false;  // whether the pattern is wrapped in "^(...)$"
  std::string error_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REGEX_H_
