#include "client_cli/export/key_reader.h"

#include "common/text/packed_format.h"

namespace tidemark::cli {
namespace {

bool IsLineEnd(char c) { return c == '\n' || c == '\r'; }
bool IsPlainInString(char c) { return c != '"' && c != '\\' && !IsLineEnd(c); }
bool IsJsonSpace(char c) { return c == ' ' || c == '\t' || IsLineEnd(c); }

}  // namespace

void KeyReader::Take(std::string_view bytes, const Handler& handler) {
  for (size_t at = 0; at < bytes.size(); ++at) {
    if (state_ == State::kString) {  // fast path: copy ordinary string bytes in bulk
      const size_t begin = at;
      while (at + 1 < bytes.size() && IsPlainInString(bytes[at])) ++at;
      text_.append(bytes, begin, at - begin);
    }
    const char c = bytes[at];
    if (state_ == State::kBetween) {
      TakeBetween(c);
    } else if (TakeWithin(c)) {
      Emit(handler);
    } else if (text_.size() > max_object_bytes_) {
      Emit(handler, "the object is longer than any key and value can be");
    }
    if (c == '\r' || (c == '\n' && last_byte_ != '\r')) ++line_;
    last_byte_ = c;
  }
}

void KeyReader::End(const Handler& handler) {
  if (state_ != State::kBetween) return Emit(handler);
  if (in_array_) handler({"", line_, items_ + 1, "the file is cut short: its array has no ]"});
}

void KeyReader::TakeBetween(char c) {
  constexpr char kRecordSeparator = '\x1E';  // written by `jq --seq`
  if (IsJsonSpace(c) || c == ',' || c == kRecordSeparator) return;
  if (c == (in_array_ ? ']' : '[')) {
    in_array_ = !in_array_;
    items_ = 0;
    return;
  }
  state_ = c == '{' ? State::kObject : State::kOther;
  text_ = c;
  depth_ = 1;
  last_token_ = c;
  first_line_ = line_;
}

// Ends a malformed object as early as possible, so that it does not consume the rest of the file.
bool KeyReader::TakeWithin(char c) {
  text_ += c;
  switch (state_) {
    case State::kBetween:
    case State::kObject:
      break;
    case State::kString:
      if (c == '"') state_ = State::kObject;
      if (c == '\\') state_ = State::kEscape;
      return IsLineEnd(c);
    case State::kEscape:
      state_ = State::kString;
      return IsLineEnd(c);
    case State::kOther:
      // Skip a BOM, even mid-file after `cat a b`.
      if (text_ == "\xEF\xBB\xBF") state_ = State::kBetween;
      return text_.size() >= kFormatBytes || (c == '\n' && text_.find('\0') == std::string::npos);
  }
  if (IsJsonSpace(c)) return false;
  const bool expects_value = last_token_ == ':' || last_token_ == ',' || last_token_ == '[';
  last_token_ = c;
  if (c == '"') state_ = State::kString;
  if (c == '{' || c == '[') {
    ++depth_;
    return !expects_value;
  }
  return (c == '}' || c == ']') && --depth_ == 0;
}

void KeyReader::Emit(const Handler& handler, std::string_view problem) {
  if (in_array_ && text_.find_first_of("\"[-0123456789tfn") == 0) {
    problem = R"(not an object (import reads objects like {"key": …, "value": …}))";
  }
  state_ = State::kBetween;
  handler({text_, first_line_, in_array_ ? ++items_ : 0, problem});
}

}  // namespace tidemark::cli
