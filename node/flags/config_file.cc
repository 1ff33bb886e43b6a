#include "node/flags/config_file.h"

// Disable the assertions of toml++ 3.3, which fire on some malformed table names that it also
// reports as errors.
#define TOML_ASSERT(condition) static_cast<void>(0)
#define TOML_ENABLE_FORMATTERS 0
#include <toml++/toml.h>

#include <algorithm>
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

std::string WrapBytes(std::string_view text) {
  std::string out;
  for (const unsigned char c : text) {
    const bool is_printable_ascii = c == '\t' || c == '\n' || (c >= ' ' && c < 0x7F);
    if (!is_printable_ascii) {
      out.append(kWrappedBytePrefix).push_back(static_cast<char>(0xBC | c >> 6));
    }
    out += static_cast<char>(is_printable_ascii ? c : 0x80 | (c & 0x3F));
  }
  return out;
}

std::string UnwrapBytes(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Character character = TakeCharacter(&text);
    out += character.code >= 0x10FF00 ? std::string(1, static_cast<char>(character.code))
                                      : character.bytes;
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
    const auto pasted = pasted_characters_by_line_.find(line_number);
    return Concat("line ", line_number, ": ", OneLine(message, 500),
                  pasted == pasted_characters_by_line_.end()
                      ? ""
                      : Concat(" (the line has ", pasted->second, ")"));
  }

 private:
  std::map<size_t, std::string_view> pasted_characters_by_line_;
};

// Returns the length of the quoted string at the start of `text`, or 0 if it is not terminated.
size_t QuotedStringLength(std::string_view text) {
  const char quote = text.front();
  const std::string_view delimiter =
      text.substr(0, text.starts_with(std::string(3, quote)) ? 3 : 1);
  for (size_t offset = delimiter.size(); offset < text.size(); ++offset) {
    if (text.substr(offset).starts_with(delimiter)) {
      return delimiter.size() == 1 ? offset + 1 : text.find_first_not_of(quote, offset);
    }
    if (text[offset] == '\n' && delimiter.size() == 1) break;
    if (text[offset] == '\\' && quote == '"') ++offset;
  }
  return 0;
}

bool NeedsQuotes(std::string_view value) {
  try {
    return toml::parse(WrapBytes(Concat("x = ", value)))["x"].is_table();
  } catch (const toml::parse_error&) {
    return true;
  }
}

// Returns `text` with quotes around each unquoted value. Line numbers are unchanged.
absl::StatusOr<std::string> QuoteBareValues(std::string_view text,
                                            std::vector<std::string>* warnings) {
  const LineMessageFormatter formatter(text);
  std::string out;
  std::map<std::string_view, size_t> lines_by_name;
  bool expects_value = false;
  bool in_list = false;
  size_t line_number = 1;
  size_t last_assignment_line = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const char c = rest.front();
    std::string_view chunk = rest.substr(0, 1);
    bool is_bare_value = false;
    // The "[" of an IPv6 address such as [::1] does not start a list.
    const size_t address_length = LengthOfBracketedAddress(rest);
    std::string problem;
    if (c == '#') {
      chunk = rest.substr(0, rest.find('\n'));
    } else if (c == '"' || c == '\'') {
      chunk = rest.substr(0, QuotedStringLength(rest));
      if (chunk.empty()) problem = "a quote is missing at the end of a value";
      expects_value = false;
    } else if (c == '\n' && !in_list && expects_value) {
      problem = "a value is missing";
    } else if (in_list ? c == ',' || c == ']' : c == '[' && expects_value && address_length == 0) {
      in_list = expects_value = c != ']';
    } else if (expects_value && c != ' ' && c != '\t' && c != '\n') {
      chunk =
          Trimmed(rest.substr(0, rest.find_first_of(in_list ? ",]#\n" : "#\n", address_length)));
      is_bare_value = std::exchange(expects_value, false);
    } else if (c == '=' && !in_list) {
      if (std::exchange(last_assignment_line, line_number) != line_number) {
        const std::string_view before = text.substr(0, text.size() - rest.size());
        const auto [first, is_new] =
            lines_by_name.emplace(Trimmed(before.substr(before.rfind('\n') + 1)), line_number);
        if (!is_new) {
          problem = Concat(first->first, " is given again, after line ", first->second,
                           ": leave one out");
        }
      }
      expects_value = true;
    }
    if (!problem.empty()) {
      return absl::InvalidArgumentError(formatter.FormatMessage(line_number, problem));
    }
    if (is_bare_value && warnings != nullptr && NeedsQuotes(chunk)) {
      warnings->push_back(formatter.FormatMessage(
          line_number, Concat("this value needs quotes; it is read as ", QuotedForConfig(chunk))));
    }
    out += is_bare_value ? QuotedForConfig(chunk) : chunk;
    line_number += static_cast<size_t>(std::count(chunk.begin(), chunk.end(), '\n'));
    rest.remove_prefix(chunk.size());
  }
  return out;
}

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
    std::for_each(list->begin(), list->end(), add_value);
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
  const absl::StatusOr<std::string> quoted_text = QuoteBareValues(*clean_text, warnings);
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
    if (character.plain && character.code < 0x10FF00) {
      ConcatTo(&quoted, character.code == '"' || character.code == '\\' ? "\\" : "",
               character.bytes);
    } else if (character.code < 0xFFFD) {
      AppendHex(character.code, 4, &quoted.append("\\u"));
    } else {
      for (const unsigned char byte : character.bytes) {
        AppendHex(byte, 2, &quoted.append("\\U0010ff"));
      }
    }
  }
  return quoted + "\"";
}

}  // namespace tidemark::flags
