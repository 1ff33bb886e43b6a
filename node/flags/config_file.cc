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
constexpr std::string_view kWrapped = "\xF4\x8F";

std::string WrapBytes(std::string_view text) {
  std::string out;
  for (const unsigned char c : text) {
    const bool plain = c == '\t' || c == '\n' || (c >= ' ' && c < 0x7F);
    if (!plain) out.append(kWrapped).push_back(static_cast<char>(0xBC | c >> 6));
    out += static_cast<char>(plain ? c : 0x80 | (c & 0x3F));
  }
  return out;
}

std::string UnwrapBytes(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Character one = TakeCharacter(&text);
    out += one.code >= 0x10FF00 ? std::string(1, static_cast<char>(one.code)) : one.bytes;
  }
  return out;
}

// Builds the messages about the lines of a text.
class LineMessages {
 public:
  explicit LineMessages(std::string_view text) {
    for (const TextLine& line : TextLines(text)) {
      const std::string_view pasted = PastedCharacterIn(line.text);
      if (!pasted.empty()) pasted_[line.number] = pasted;
    }
  }

  // Returns `what`, prefixed with the line number. If that line has a hard-to-see character that
  // typically comes from pasting, the text names it.
  std::string About(size_t number, std::string_view what) const {
    const auto pasted = pasted_.find(number);
    return Concat("line ", number, ": ", OneLine(what, 500),
                  pasted == pasted_.end() ? "" : Concat(" (the line has ", pasted->second, ")"));
  }

 private:
  std::map<size_t, std::string_view> pasted_;  // by line number
};

// Returns the length of the quoted string at the start of `text`, or 0 if it is not terminated.
size_t LengthOfString(std::string_view text) {
  const char quote = text.front();
  const std::string_view fence = text.substr(0, text.starts_with(std::string(3, quote)) ? 3 : 1);
  for (size_t at = fence.size(); at < text.size(); ++at) {
    if (text.substr(at).starts_with(fence)) {
      return fence.size() == 1 ? at + 1 : text.find_first_not_of(quote, at);
    }
    if (text[at] == '\n' && fence.size() == 1) break;
    if (text[at] == '\\' && quote == '"') ++at;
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
absl::StatusOr<std::string> WithQuotes(std::string_view text, std::vector<std::string>* warnings) {
  const LineMessages messages(text);
  std::string out;
  std::map<std::string_view, size_t> lines;  // the line number of each name
  bool value_follows = false;
  bool in_list = false;
  size_t line = 1;
  size_t last_named_line = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const char c = rest.front();
    std::string_view chunk = rest.substr(0, 1);
    bool bare = false;
    // The "[" of an IPv6 address such as [::1] does not start a list.
    const size_t address = LengthOfBracketedAddress(rest);
    std::string wrong;
    if (c == '#') {
      chunk = rest.substr(0, rest.find('\n'));
    } else if (c == '"' || c == '\'') {
      chunk = rest.substr(0, LengthOfString(rest));
      if (chunk.empty()) wrong = "a quote is missing at the end of a value";
      value_follows = false;
    } else if (c == '\n' && !in_list && value_follows) {
      wrong = "a value is missing";
    } else if (in_list ? c == ',' || c == ']' : c == '[' && value_follows && address == 0) {
      in_list = value_follows = c != ']';
    } else if (value_follows && c != ' ' && c != '\t' && c != '\n') {
      chunk = Trimmed(rest.substr(0, rest.find_first_of(in_list ? ",]#\n" : "#\n", address)));
      bare = std::exchange(value_follows, false);
    } else if (c == '=' && !in_list) {
      if (std::exchange(last_named_line, line) != line) {
        const std::string_view before = text.substr(0, text.size() - rest.size());
        const auto [first, is_new] =
            lines.emplace(Trimmed(before.substr(before.rfind('\n') + 1)), line);
        if (!is_new) {
          wrong = Concat(first->first, " is given again, after line ", first->second,
                         ": leave one out");
        }
      }
      value_follows = true;
    }
    if (!wrong.empty()) return absl::InvalidArgumentError(messages.About(line, wrong));
    if (bare && warnings != nullptr && NeedsQuotes(chunk)) {
      warnings->push_back(messages.About(
          line, Concat("this value needs quotes; it is read as ", QuotedForConfig(chunk))));
    }
    out += bare ? QuotedForConfig(chunk) : chunk;
    line += static_cast<size_t>(std::count(chunk.begin(), chunk.end(), '\n'));
    rest.remove_prefix(chunk.size());
  }
  return out;
}

// Converts a TOML value to a ConfigEntry. Throws toml::parse_error for a table or a nested list.
ConfigEntry EntryOf(const toml::key& name, const toml::node& node) {
  ConfigEntry entry{.name = UnwrapBytes(name.str())};
  const auto take = [&](const toml::node& value) {
    if (!value.is_string()) {
      throw toml::parse_error("expected NAME = VALUE; the file has no tables", name.source());
    }
    entry.values.push_back(UnwrapBytes(value.as_string()->get()));
  };
  if (const toml::array* list = node.as_array()) {
    std::for_each(list->begin(), list->end(), take);
  } else {
    take(node);
  }
  return entry;
}

}  // namespace

absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(std::string_view text,
                                                     std::vector<std::string>* warnings) {
  const absl::StatusOr<std::string> clean = CleanText(text);
  if (!clean.ok()) {
    return absl::InvalidArgumentError(Concat("line ", std::string(clean.status().message())));
  }
  const absl::StatusOr<std::string> quoted = WithQuotes(*clean, warnings);
  if (!quoted.ok()) return quoted.status();
  try {
    const toml::table table = toml::parse(WrapBytes(*quoted));
    std::vector<ConfigEntry> entries;
    for (const auto& [name, node] : table) entries.push_back(EntryOf(name, node));
    return entries;
  } catch (const toml::parse_error& error) {
    std::string_view what = error.description();
    if (what.starts_with("Error while parsing")) what.remove_prefix(what.find(':') + 1);
    return absl::InvalidArgumentError(
        LineMessages(*clean).About(error.source().begin.line, UnwrapBytes(Trimmed(what))));
  }
}

std::string QuotedForConfig(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    const Character one = TakeCharacter(&text);
    if (one.plain && one.code < 0x10FF00) {
      ConcatTo(&quoted, one.code == '"' || one.code == '\\' ? "\\" : "", one.bytes);
    } else if (one.code < 0xFFFD) {
      AppendHex(one.code, 4, &quoted.append("\\u"));
    } else {
      for (const unsigned char byte : one.bytes) AppendHex(byte, 2, &quoted.append("\\U0010ff"));
    }
  }
  return quoted + "\"";
}

}  // namespace tidemark::flags
