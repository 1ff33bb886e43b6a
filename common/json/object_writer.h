// Appends one JSON object to a text, field by field.
#ifndef TIDEMARK_COMMON_JSON_OBJECT_WRITER_H_
#define TIDEMARK_COMMON_JSON_OBJECT_WRITER_H_

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/integer.h"
#include "common/json/text_end.h"

namespace tidemark::json {

// The constructor opens the object, and Close ends it. Nothing else may use the output string in
// between. Field names must be literals that need no escapes.
class ObjectWriter {
 public:
  explicit ObjectWriter(std::string* out) : end_(out) { end_.Put("{"); }

  [[gnu::always_inline]] void String(std::string_view name, std::string_view text) {
    Key(name);
    end_.PutQuoted(text);
  }
  // Writes a string that is known to need no escapes, such as an enum's name.
  [[gnu::always_inline]] void CaseLabel(std::string_view name, std::string_view word) {
    end_.Extend(Copy("\"", Key(name, 1)));
    end_.Put(word);
    end_.Put("\"");
  }
  void StringOrNull(std::string_view name, std::string_view text) {
    text.empty() ? Text(name, "null") : String(name, text);
  }
  template <std::integral T>
  [[gnu::always_inline]] void Integer(std::string_view name, T number) {
    end_.Extend(WriteInteger(number, Key(name, kMaxDigits)));
  }
  [[gnu::always_inline]] void Bool(std::string_view name, bool value) {
    Text(name, value ? "true" : "false");
  }
  // Writes a string of hexadecimal digits.
  [[gnu::always_inline]] void Hex(std::string_view name, uint64_t number, int digits) {
    char* const at = Key(name, static_cast<size_t>(digits) + 2);
    end_.Extend(Copy("\"", WriteHex(number, digits, Copy("\"", at))));
  }
  void HexOrNull(std::string_view name, uint64_t number, int digits) {
    number == 0 ? Text(name, "null") : Hex(name, number, digits);
  }
  // Writes a value that is given as canonical JSON text, adding spaces after colons and commas.
  [[gnu::always_inline]] void Value(std::string_view name, std::string_view canonical) {
    Key(name);
    end_.PutAsMessageText(canonical);
  }
  // Writes a JSON text as it is.
  [[gnu::always_inline]] void Verbatim(std::string_view name, std::string_view text) {
    Key(name);
    end_.Put(text);
  }
  void Strings(std::string_view name, const std::vector<std::string>& texts) {
    Key(name);
    std::string_view separator = "[";
    for (const std::string& text : texts) {
      end_.Put(std::exchange(separator, ", "));
      end_.PutQuoted(text);
    }
    end_.Put(texts.empty() ? "[]" : "]");
  }
  // Writes only the name. The caller must append the value to the returned text.
  [[gnu::always_inline]] std::string* Begin(std::string_view name) {
    Key(name);
    return end_.Settle();
  }
  // Begins a nested object. The following fields belong to it until Close is called.
  [[gnu::always_inline]] void Open(std::string_view name) {
    Key(name);
    end_.Put("{");
    empty_ = true;
    ++depth_;
  }
  void Close() {
    TM_ASSERT(depth_ > 0);
    end_.Put("}");
    empty_ = false;
    if (--depth_ == 0) end_.Settle();
  }

 private:
  // Writes a field's name. Returns where to write the value, with at least `room` bytes of space.
  [[gnu::always_inline]] char* Key(std::string_view name, size_t room = 0) {
    TM_ASSERT(!name.empty());
    char* at = end_.Room(name.size() + 6 + room);
    at = Copy(", ", at) - (empty_ ? 2 : 0);
    at = Copy("\": ", Copy(name, Copy("\"", at)));
    end_.Extend(at);
    empty_ = false;
    return at;
  }
  static char* Copy(std::string_view piece, char* at) {
    std::memcpy(at, piece.data(), piece.size());
    return at + piece.size();
  }
  [[gnu::always_inline]] void Text(std::string_view name, std::string_view text) {
    end_.Extend(Copy(text, Key(name, text.size())));
  }

  TextEnd end_;
  int depth_ = 1;  // the number of open objects
  bool empty_ = true;
};

// Appends a message's envelope, up to `"body": `. The caller must append the body and the closing
// brace.
inline void AppendEnvelope(std::string_view src, std::string_view dest, std::string* out) {
  ObjectWriter message(out);
  message.String("src", src);
  message.String("dest", dest);
  message.Begin("body");
}

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_OBJECT_WRITER_H_
