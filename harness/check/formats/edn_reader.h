// Reads EDN, the notation of Clojure's data, as far as histories need it.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_EDN_READER_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_EDN_READER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace tidemark::check {

struct Edn {
  enum class Kind { kNil, kBool, kNumber, kString, kKeyword, kSymbol, kList, kSet, kMap };

  Kind kind = Kind::kNil;
  // The characters of a string; a keyword without its colon; otherwise the text as it is spelled.
  std::string text;
  std::vector<Edn> items;  // the elements; a map alternates keys and values
  size_t line = 1;         // where the form begins; line and column count from 1
  size_t column = 1;
  std::vector<std::string> tags = {};  // without "#", the outermost first; ":a" for #:a{...}
  bool from_json = false;

  bool is_nil() const { return kind == Kind::kNil && tags.empty(); }
  bool is_list() const { return kind == Kind::kList; }  // a list or a vector
  // Returns whether this value is the keyword `name`, or the string `name` (JSON has no keywords).
  bool is_name(std::string_view name) const {
    return (kind == Kind::kKeyword || kind == Kind::kString) && text == name;
  }
  // Returns the value of a keyword in a map; nullptr if there is none, or if this is no map.
  const Edn* Find(std::string_view keyword) const;
  // Returns the value as JSON, for messages. Keywords become strings with their colon, symbols and
  // characters become strings as they are spelled, and the keys of maps become the text of their
  // JSON. A key that has elements is not quoted, although JSON would require that.
  std::string ToJsonText() const;
  // Returns, for example, "line 3, column 7".
  std::string LocationText() const;
};

// Reads one form after another. Comments and `#_` forms are skipped.
class EdnReader {
 public:
  explicit EdnReader(std::string_view text) : text_(text) {}

  // Returns the next form at the top level; nullopt at the end. Top-level lists and vectors are
  // replaced by their elements, since a file may be one vector of maps or just the maps. Errors:
  // InvalidArgument, with line and column.
  absl::StatusOr<std::optional<Edn>> Next();

 private:
  static constexpr int kMaxDepth = 100;

  absl::Status SkipToForm(int depth);
  absl::StatusOr<Edn> ReadForm(int depth);
  absl::Status ReadItems(char closer, int depth, Edn* edn);
  absl::Status ReadTag();
  absl::Status ReadString(Edn* edn);
  void ReadEscape(std::string* out);
  void ReadAtom(Edn* edn);

  bool AtEnd() const { return offset_ == text_.size(); }
  char Peek() const { return text_[offset_]; }
  void SkipChar();
  absl::Status Error(std::string_view message) const;

  const std::string_view text_;
  size_t offset_ = 0;
  size_t line_ = 1;
  size_t column_ = 1;
  std::vector<std::string> pending_tags_;  // the tags read so far for the next form
  char closing_bracket_ = 0;  // the bracket that closes the current top-level list; 0: none
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_EDN_READER_H_
