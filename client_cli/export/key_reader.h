// Splits a streamed import into JSON objects, for ParseKeyLine. Objects may be one per line, span
// several lines, or be items of an array.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_KEY_READER_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_KEY_READER_H_

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace tidemark::cli {

struct ImportObjectText {
  std::string_view text;      // an object, or the start of whatever was found instead
  size_t line = 0;            // the line on which the text begins, from 1
  size_t array_position = 0;  // the position in the enclosing array, from 1; 0 if there is none
  std::string_view problem;   // if not empty, an error to report instead of parsing `text`
};

class KeyReader {
 public:
  // Receives each object. The text is valid only during the call. After a text that is not JSON,
  // later calls are meaningless.
  using Handler = std::function<void(const ImportObjectText&)>;

  explicit KeyReader(size_t max_object_bytes) : max_object_bytes_(max_object_bytes) {}

  void Feed(std::string_view bytes, const Handler& handler);
  // To be called after the last byte.
  void Finish(const Handler& handler);

 private:
  enum class ParseState {
    kBetweenObjects,
    kInObject,
    kInString,
    kAfterBackslash,
    kInOtherFormat,  // not an object; collect enough of it to identify its format
  };

  void ConsumeBetweenObjects(char c);
  // Appends `c` to the current text, and returns whether that text is complete.
  bool ConsumeWithinObject(char c);
  void EmitObject(const Handler& handler, std::string_view problem = "");

  const size_t max_object_bytes_;
  ParseState state_ = ParseState::kBetweenObjects;
  std::string object_text_;
  size_t nesting_depth_ = 0;
  char last_token_ = 0;  // the last byte of the object outside strings and white space
  char last_byte_ = 0;
  size_t line_number_ = 1;
  size_t object_start_line_ = 1;  // the line on which `object_text_` begins
  bool in_array_ = false;
  size_t array_item_count_ = 0;  // items seen so far in the current array
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_KEY_READER_H_
