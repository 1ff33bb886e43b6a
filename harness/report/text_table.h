// Compresses many similar strings by storing each template once, and only the varying words per
// string. run.js reassembles them.
#ifndef TIDEMARK_HARNESS_REPORT_TEXT_TABLE_H_
#define TIDEMARK_HARNESS_REPORT_TEXT_TABLE_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace tidemark::report {

class Texts {
 public:
  // Interns `text` unchanged, and returns its index in all().
  size_t Number(std::string_view text);

  struct Parts {
    // The index in all() of the template: the string with kGap in place of each word that contains
    // a digit.
    size_t shape = 0;
    std::string words;  // the replaced words, space-separated; "~7" means string 7 of all()
  };
  Parts Split(std::string_view text);

  const std::vector<std::string>& all() const { return all_; }

  static constexpr char kGap = '\x01';

 private:
  std::unordered_map<std::string, size_t> numbers_;
  std::vector<std::string> all_;
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TEXT_TABLE_H_
