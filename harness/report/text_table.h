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

class TextTable {
 public:
  // Interns `text` unchanged, and returns its index in strings().
  size_t Intern(std::string_view text);

  struct EncodedText {
    // The index in strings() of the template: the string with kPlaceholder in place of each word
    // that contains a digit.
    size_t template_index = 0;
    std::string words;  // the replaced words, space-separated; "~7" means string 7 of strings()
  };
  EncodedText Encode(std::string_view text);

  const std::vector<std::string>& strings() const { return strings_; }

  static constexpr char kPlaceholder = '\x01';

 private:
  std::unordered_map<std::string, size_t> index_by_string_;
  std::vector<std::string> strings_;
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TEXT_TABLE_H_
