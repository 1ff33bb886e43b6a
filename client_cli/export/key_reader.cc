#include "client_cli/export/key_reader.h"

#include "common/text/packed_format.h"

namespace tidemark::cli {
namespace {

bool IsLineEnd(char c) { return c == '\n' || c == '\r'; }
bool IsOrdinaryStringByte(char c) { return c != '"' && c != '\\' && !IsLineEnd(c); }
bool IsJsonSpace(char c) { return c == ' ' || c == '\t' || IsLineEnd(c); }

}  // namespace

void KeyReader::Feed(std::string_view bytes, const Handler& handler) {
  for (size_t offset = 0; offset < bytes.size(); ++offset) {
    if (state_ == ParseState::kInString) {  // fast path: copy ordinary string bytes in bulk
      const size_t begin = offset;
      while (offset + 1 < bytes.size() && IsOrdinaryStringByte(bytes[offset])) ++offset;
      object_text_.append(bytes, begin, offset - begin);
    }
    const char c = bytes[offset];
    if (state_ == ParseState::kBetweenObjects) {
      ConsumeBetweenObjects(c);
    } else if (ConsumeWithinObject(c)) {
      EmitObject(handler);
    } else if (object_text_.size() > max_object_bytes_) {
      EmitObject(handler, "the object is longer than any key and value can be");
    }
    if (c == '\r' || (c == '\n' && last_byte_ != '\r')) ++line_number_;
    last_byte_ = c;
  }
}

void KeyReader::Finish(const Handler& handler) {
  if (state_ != ParseState::kBetweenObjects) return EmitObject(handler);
  if (in_array_) {
    handler({"", line_number_, array_item_count_ + 1, "the file is cut short: its array has no ]"});
  }
}

void KeyReader::ConsumeBetweenObjects(char c) {
  constexpr char kRecordSeparator = '\x1E';  // written by `jq --seq`
  if (IsJsonSpace(c) || c == ',' || c == kRecordSeparator) return;
  if (c == (in_array_ ? ']' : '[')) {
    in_array_ = !in_array_;
    array_item_count_ = 0;
    return;
  }
  state_ = c == '{' ? ParseState::kInObject : ParseState::kInOtherFormat;
  object_text_ = c;
  nesting_depth_ = 1;
  last_token_ = c;
  object_start_line_ = line_number_;
}

// Ends a malformed object as early as possible, so that it does not consume the rest of the file.
bool KeyReader::ConsumeWithinObject(char c) {
  object_text_ += c;
  switch (state_) {
    case ParseState::kBetweenObjects:
    case ParseState::kInObject:
      break;
    case ParseState::kInString:
      if (c == '"') state_ = ParseState::kInObject;
      if (c == '\\') state_ = ParseState::kAfterBackslash;
      return IsLineEnd(c);
    case ParseState::kAfterBackslash:
      state_ = ParseState::kInString;
      return IsLineEnd(c);
    case ParseState::kInOtherFormat:
      // Skip a BOM, even mid-file after `cat a b`.
      if (object_text_ == "\xEF\xBB\xBF") state_ = ParseState::kBetweenObjects;
      return object_text_.size() >= kFormatBytes || (c == '\n' && !object_text_.contains('\0'));
  }
  if (IsJsonSpace(c)) return false;
  const bool expects_value = last_token_ == ':' || last_token_ == ',' || last_token_ == '[';
  last_token_ = c;
  if (c == '"') state_ = ParseState::kInString;
  if (c == '{' || c == '[') {
    ++nesting_depth_;
    return !expects_value;
  }
  return (c == '}' || c == ']') && --nesting_depth_ == 0;
}

void KeyReader::EmitObject(const Handler& handler, std::string_view problem) {
  if (in_array_ && object_text_.find_first_of("\"[-0123456789tfn") == 0) {
    problem = R"(not an object (import reads objects like {"key": …, "value": …}))";
  }
  state_ = ParseState::kBetweenObjects;
  handler({object_text_, object_start_line_, in_array_ ? ++array_item_count_ : 0, problem});
}

}  // namespace tidemark::cli
