#include "node/flags/config_file.h"

// Disable the assertions of toml++ 3.3, which fire on some malformed table names that it also
// reports as errors.
#define TOML_ASSERT(condition) static_cast<void>(0)
#define TOML_ENABLE_FORMATTERS 0
#include <toml++/toml.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/process/typed_values.h"
#include "common/text/character.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"
#include "common/text/trimmed.h"
#include "node/flags/typed_lists.h"

namespace tidemark::flags {
namespace {

// TOML allows only UTF-8 without control characters. So any byte NN that is not plain ASCII is
// passed through toml++ as the private-use character U+10FFNN, whose UTF-8 begins with these bytes.
constexpr std::string_view kWrappedBytePrefix = "\xF4\x8F";
constexpr uint32_t kFirstWrappedCode = 0x10FF00;

std::string WrapBytes(std::string_view text) {
  std::string out;
  for (const unsigned char c : text) {
    const bool is_plain_ascii = c == '\t' || c == '\n' || (c >= ' ' && c < 0x7F);
    if (is_plain_ascii) {
      out += static_cast<char>(c);
      continue;
    }
    // The last two bytes of the UTF-8 hold the byte's upper two bits and its lower six.
    out += kWrappedBytePrefix;
    out += static_cast<char>(0xBC | (c >> 6));
    out += static_cast<char>(0x80 | (c & 0x3F));
  }
  return out;
}

std::string UnwrapBytes(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Character character = TakeCharacter(&text);
    if (character.code >= kFirstWrappedCode) {
      out += static_cast<char>(character.code - kFirstWrappedCode);
    } else {
      out += character.bytes;
    }
  }
  return out;
}

// Builds the messages about the lines of a text.
class LineMessageFormatter {
 public:
  explicit LineMessageFormatter(std::string_view text) {
    for (const TextLine& line : TextLines(text)) {
      const std::string_view pasted = PastedCharacterIn(line.text);
      if (!pasted.empty()) pasted_characters_by_line_[line.number] = pasted;
    }
  }

  // Returns `message`, prefixed with the line number. If that line has a hard-to-see character that
  // typically comes from pasting, the text names it.
  std::string FormatMessage(size_t line_number, std::string_view message) const {
    std::string text = Concat("line ", line_number, ": ", OneLine(message, 500));
    const auto pasted = pasted_characters_by_line_.find(line_number);
    if (pasted != pasted_characters_by_line_.end()) {
      ConcatTo(&text, " (the line has ", pasted->second, ")");
    }
    return text;
  }

 private:
  std::map<size_t, std::string_view> pasted_characters_by_line_;
};

// Returns the length of the quoted string at the start of `text`, or 0 if it is not terminated.
size_t QuotedStringLength(std::string_view text) {
  const char quote = text.front();
  const bool is_multiline = text.starts_with(std::string(3, quote));
  const bool has_escapes = quote == '"';
  const std::string_view delimiter = text.substr(0, is_multiline ? 3 : 1);
  for (size_t offset = delimiter.size(); offset < text.size(); ++offset) {
    if (text.substr(offset).starts_with(delimiter)) {
      // A multi-line string may end with quotes of its own, right before the closing three.
      return is_multiline ? text.find_first_not_of(quote, offset) : offset + 1;
    }
    if (text[offset] == '\n' && !is_multiline) break;
    if (text[offset] == '\\' && has_escapes) ++offset;
  }
  return 0;
}

// Whether TOML would reject the unquoted `value`, or take it for a table.
bool NeedsQuotes(std::string_view value) {
  try {
    return toml::parse(WrapBytes(Concat("x = ", value)))["x"].is_table();
  } catch (const toml::parse_error&) {
    return true;
  }
}

// Copies a text, and puts quotes around each unquoted value, so that TOML reads every value as a
// string. Line numbers are unchanged.
class BareValueQuoter {
 public:
  // `warnings` may be null.
  BareValueQuoter(std::string_view text, std::vector<std::string>* warnings)
      : text_(text), formatter_(text), warnings_(warnings), rest_(text) {}

  absl::StatusOr<std::string> Run() && {
    while (!rest_.empty()) {
      if (absl::Status status = CopyNextToken(); !status.ok()) return status;
    }
    return std::move(out_);
  }

 private:
  enum class State {
    kOutsideValue,  // in a name, or after a complete value
    kBeforeValue,   // after "="
    kBeforeItem,    // in a list, after "[" or ","
    kAfterItem,     // in a list, before "," or "]"
  };

  bool is_in_list() const { return state_ == State::kBeforeItem || state_ == State::kAfterItem; }

  absl::Status CopyNextToken() {
    const char c = rest_.front();
    if (c == '"' || c == '\'') return CopyQuotedString();
    if (c == '=' && state_ == State::kOutsideValue) return CopyEqualsSign();
    if (c == '\n' && state_ == State::kBeforeValue) return Error("a value is missing");

    const bool is_blank = c == ' ' || c == '\t' || c == '\n';
    if (c == '#') {
      Copy(rest_.find('\n'));  // a comment
    } else if (is_blank || state_ == State::kOutsideValue) {
      Copy(1);
    } else if (is_in_list()) {
      CopyTokenOfList();
    } else {
      BeginValue();
    }
    return absl::OkStatus();
  }

  absl::Status CopyEqualsSign() {
    const bool is_first_in_line = last_assignment_line_ != line_number_;
    if (is_first_in_line) {
      const std::string_view before = text_.substr(0, text_.size() - rest_.size());
      const std::string_view name = Trimmed(before.substr(before.rfind('\n') + 1));
      if (const auto earlier = lines_by_name_.find(name); earlier != lines_by_name_.end()) {
        return Error(
            Concat(name, " is given again, after line ", earlier->second, ": leave one out"));
      }
      lines_by_name_[name] = line_number_;
      last_assignment_line_ = line_number_;
    }
    Copy(1);
    state_ = State::kBeforeValue;
    return absl::OkStatus();
  }

  absl::Status CopyQuotedString() {
    const size_t length = QuotedStringLength(rest_);
    if (length == 0) return Error("a quote is missing at the end of a value");
    Copy(length);
    state_ = is_in_list() ? State::kAfterItem : State::kOutsideValue;
    return absl::OkStatus();
  }

  void BeginValue() {
    // The "[" of an IPv6 address such as [::1] does not start a list.
    const bool starts_list = rest_.front() == '[' && LengthOfBracketedAddress(rest_) == 0;
    if (starts_list) {
      Copy(1);
      state_ = State::kBeforeItem;
    } else {
      QuoteBareValue(/*terminators=*/"#\n");
      state_ = State::kOutsideValue;
    }
  }

  void CopyTokenOfList() {
    if (rest_.front() == ',') {
      Copy(1);
      state_ = State::kBeforeItem;
    } else if (rest_.front() == ']') {
      Copy(1);
      state_ = State::kOutsideValue;
    } else if (state_ == State::kBeforeItem) {
      QuoteBareValue(/*terminators=*/",]#\n");
      state_ = State::kAfterItem;
    } else {
      Copy(1);  // a syntax error, which toml++ will report
    }
  }

  void QuoteBareValue(std::string_view terminators) {
    // The "]" of an IPv6 address does not end the value.
    const size_t end = rest_.find_first_of(terminators, LengthOfBracketedAddress(rest_));
    const std::string_view value = Trimmed(rest_.substr(0, end));
    const std::string quoted = QuotedForConfig(value);
    if (warnings_ != nullptr && NeedsQuotes(value)) {
      warnings_->push_back(formatter_.FormatMessage(
          line_number_, Concat("this value needs quotes; it is read as ", quoted)));
    }
    out_ += quoted;
    rest_.remove_prefix(value.size());
  }

  // Copies the next `length` bytes unchanged, or all that are left.
  void Copy(size_t length) {
    const std::string_view copied = rest_.substr(0, length);
    out_ += copied;
    line_number_ += static_cast<size_t>(std::ranges::count(copied, '\n'));
    rest_.remove_prefix(copied.size());
  }

  absl::Status Error(std::string_view problem) const {
    return absl::InvalidArgumentError(formatter_.FormatMessage(line_number_, problem));
  }

  const std::string_view text_;
  const LineMessageFormatter formatter_;
  std::vector<std::string>* const warnings_;

  std::string_view rest_;  // the part of `text_` that is not copied yet
  std::string out_;
  State state_ = State::kOutsideValue;
  size_t line_number_ = 1;
  size_t last_assignment_line_ = 0;
  std::map<std::string_view, size_t> lines_by_name_;
};

// Converts a TOML value to a ConfigEntry. Throws toml::parse_error for a table or a nested list.
ConfigEntry ToConfigEntry(const toml::key& name, const toml::node& node) {
  ConfigEntry entry{.name = UnwrapBytes(name.str())};
  const auto add_value = [&](const toml::node& value) {
    if (!value.is_string()) {
      throw toml::parse_error("expected NAME = VALUE; the file has no tables", name.source());
    }
    entry.values.push_back(UnwrapBytes(value.as_string()->get()));
  };
  if (const toml::array* list = node.as_array()) {
    std::ranges::for_each(*list, add_value);
  } else {
    add_value(node);
  }
  return entry;
}

}  // namespace

absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(std::string_view text,
                                                     std::vector<std::string>* warnings) {
  const absl::StatusOr<std::string> clean_text = CleanText(text);
  if (!clean_text.ok()) {
    return absl::InvalidArgumentError(Concat("line ", std::string(clean_text.status().message())));
  }
  const absl::StatusOr<std::string> quoted_text = BareValueQuoter(*clean_text, warnings).Run();
  if (!quoted_text.ok()) return quoted_text.status();
  try {
    const toml::table table = toml::parse(WrapBytes(*quoted_text));
    std::vector<ConfigEntry> entries;
    for (const auto& [name, node] : table) entries.push_back(ToConfigEntry(name, node));
    return entries;
  } catch (const toml::parse_error& error) {
    std::string_view message = error.description();
    if (message.starts_with("Error while parsing")) message.remove_prefix(message.find(':') + 1);
    return absl::InvalidArgumentError(
        LineMessageFormatter(*clean_text)
            .FormatMessage(error.source().begin.line, UnwrapBytes(Trimmed(message))));
  }
}

std::string QuotedForConfig(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    const Character character = TakeCharacter(&text);
    if (character.plain && character.code < kFirstWrappedCode) {
      if (character.code == '"' || character.code == '\\') quoted += '\\';
      quoted += character.bytes;
    } else if (character.code < 0xFFFD) {
      quoted += "\\u";
      AppendHex(character.code, 4, &quoted);
    } else {
      // Not UTF-8, or a character that would be taken for a wrapped byte. So wrap its bytes.
      for (const unsigned char byte : character.bytes) {
        quoted += "\\U0010ff";
        AppendHex(byte, 2, &quoted);
      }
    }
  }
  return quoted + "\"";
}

}  // namespace tidemark::flags
