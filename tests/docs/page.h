// Compares a page of documentation with the files that its examples show.
#ifndef TIDEMARK_DOCS_TESTS_PAGE_H_
#define TIDEMARK_DOCS_TESTS_PAGE_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::docs {

// Texts of files by their names.
using Files = std::map<std::string, std::string>;

// A fenced block whose info string is "jsonl FILE".
struct Example {
  std::string file;
  std::string text;  // including the last line's newline
};

class Page {
 public:
  // `text`: markdown.
  explicit Page(std::string_view text);

  const std::vector<Example>& examples() const { return examples_; }

  // Returns a sentence for each example that differs from its file.
  std::vector<std::string> Differences(const Files& files) const;
  // Returns those of `words` that the prose does not name, neither as `word` nor at the beginning
  // of `word {fields}`.
  std::vector<std::string> Unlisted(const std::vector<std::string>& words) const;
  // Returns those of `words` that no example has as the value of `key`.
  std::vector<std::string> Unshown(std::string_view key,
                                   const std::vector<std::string>& words) const;

 private:
  std::string prose_;  // everything outside of fenced blocks
  std::vector<Example> examples_;
};

}  // namespace tidemark::docs

#endif  // TIDEMARK_DOCS_TESTS_PAGE_H_
