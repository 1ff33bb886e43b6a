// Finds the objects of an import in bytes that arrive in parts. They may stand one on each line, be
// indented over several lines, or be the items of an array. ParseKeyLine judges each of them.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_KEY_READER_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_KEY_READER_H_

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace tidemark::cli {

struct KeyText {
  std::string_view text;     // an object, or the beginning of what stands in its place
  size_t line = 0;           // in which it begins, from 1
  size_t item = 0;           // in its array, from 1; 0 if it is in none
  std::string_view problem;  // if not empty, the message to show instead
};

class KeyReader {
 public:
  // The text is valid during the call. What follows a text that is not JSON has no meaning.
  using Handler = std::function<void(const KeyText&)>;

  explicit KeyReader(size_t max_object_bytes) : max_object_bytes_(max_object_bytes) {}

  void Take(std::string_view bytes, const Handler& handler);
  // To be called after the last byte.
  void End(const Handler& handler);

 private:
  enum class State {
    kBetween,
    kObject,
    kString,
    kEscape,
    kOther,  // no object: enough of it is collected to tell what it is
  };

  void TakeBetween(char c);
  // Returns whether the text ends with `c`.
  bool TakeWithin(char c);
  void Emit(const Handler& handler, std::string_view problem = "");

  const size_t max_object_bytes_;
  State state_ = State::kBetween;
  std::string text_;
  size_t depth_ = 0;
  char last_token_ = 0;  // the last byte of the object outside strings and white space
  char last_byte_ = 0;
  size_t line_ = 1;
  size_t first_line_ = 1;  // of `text_`
  bool in_array_ = false;
  size_t items_ = 0;  // of that array so far
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_KEY_READER_H_
