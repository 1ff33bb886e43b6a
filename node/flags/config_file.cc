#include "node/flags/config_file.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"

namespace tidemark::flags {
namespace {

struct Escape {
  char letter;
  char meaning;
};
constexpr Escape kEscapes[] = {{'"', '"'}, {'\\', '\\'}, {'n', '\n'}, {'r', '\r'}, {'t', '\t'}};

// After a problem, the functions that read something return what they have.
class ConfigParser {
 public:
  explicit ConfigParser(std::string_view text) : rest_(text) {}

  std::vector<ConfigEntry> TakeAll();
  // The first problem, or an empty string.
  const std::string& problem() const { return problem_; }

 private:
  bool Begins(char c) const { return !rest_.empty() && rest_.front() == c; }
  char Take() {
    const char c = rest_.front();
    if (c == '\n') ++line_;
    rest_.remove_prefix(1);
    return c;
  }
  // Takes the text before the first of these characters.
  std::string_view TakeUntil(std::string_view ends);
  void SkipBlanks() { SkipAnyOf(" \t\r"); }
  void SkipAnyOf(std::string_view blanks);
  // Skips blanks, comments and the ends of lines.
  void SkipLines();
  void Complain(std::string_view what);

  ConfigEntry TakeEntry();
  void TakeList(std::vector<std::string>* values);
  // `ends` are the characters that end a value without quotes.
  std::string TakeValue(std::string_view ends);
  std::string TakeQuoted();

  std::string_view rest_;
  int line_ = 1;
  std::string problem_;
  std::map<std::string, int> lines_;  // in which each name stands
};

void ConfigParser::Complain(std::string_view what) {
  if (problem_.empty()) problem_ = Concat("line ", line_, ": ", what);
}

std::string_view ConfigParser::TakeUntil(std::string_view ends) {
  const std::string_view text = rest_.substr(0, rest_.find_first_of(ends));
  rest_.remove_prefix(text.size());
  return text;
}

void ConfigParser::SkipAnyOf(std::string_view blanks) {
  while (!rest_.empty() && blanks.find(rest_.front()) != std::string_view::npos) Take();
}

void ConfigParser::SkipLines() {
  SkipAnyOf(" \t\r\n");
  while (Begins('#')) {
    TakeUntil("\n");
    SkipAnyOf(" \t\r\n");
  }
}

std::vector<ConfigEntry> ConfigParser::TakeAll() {
  std::vector<ConfigEntry> entries;
  SkipLines();
  while (!rest_.empty() && problem_.empty()) {
    entries.push_back(TakeEntry());
    SkipLines();
  }
  return entries;
}

ConfigEntry ConfigParser::TakeEntry() {
  ConfigEntry entry;
  entry.name = Trimmed(TakeUntil("=#\n"));
  if (entry.name.empty() || !Begins('=')) {
    Complain("expected NAME = VALUE");
    return entry;
  }
  const auto [first, is_new] = lines_.emplace(entry.name, line_);
  if (!is_new) {
    Complain(Concat(OneLine(entry.name, 100), " is given again, after line ", first->second,
                    ": leave one out"));
  }
  Take();
  SkipBlanks();
  if (Begins('[')) {
    TakeList(&entry.values);
  } else {
    entry.values.push_back(TakeValue("#\n"));
  }
  SkipBlanks();
  if (!rest_.empty() && !Begins('#') && !Begins('\n')) {
    Complain(Concat("expected nothing behind the value of ", OneLine(entry.name, 100)));
  }
  return entry;
}

void ConfigParser::TakeList(std::vector<std::string>* values) {
  do {
    Take();  // the bracket or a comma
    SkipLines();
    if (Begins(']')) break;
    values->push_back(TakeValue(",]#\n"));
    SkipLines();
  } while (Begins(',') && problem_.empty());
  if (!Begins(']')) return Complain("expected ',' or ']' in a list");
  Take();
}

std::string ConfigParser::TakeValue(std::string_view ends) {
  if (Begins('"')) return TakeQuoted();
  if (Begins('\'')) {
    Take();
    std::string value(TakeUntil("'\n"));
    if (!Begins('\'')) {
      Complain("a quote is missing at the end of a value");
      return value;
    }
    Take();
    return value;
  }
  std::string value(Trimmed(TakeUntil(ends)));
  if (value.empty()) Complain("a value is missing");
  return value;
}

std::string ConfigParser::TakeQuoted() {
  std::string value;
  Take();
  for (;;) {
    value += TakeUntil("\"\\\n");
    if (rest_.empty() || Begins('\n')) {
      Complain("a quote is missing at the end of a value");
      return value;
    }
    if (Take() == '"') return value;
    const auto* const escape =
        std::find_if(std::begin(kEscapes), std::end(kEscapes),
                     [this](const Escape& one) { return Begins(one.letter); });
    if (escape == std::end(kEscapes)) {
      Complain("a backslash must stand before one of \"\\nrt: write \\\\ for a backslash");
      return value;
    }
    Take();
    value += escape->meaning;
  }
}

}  // namespace

absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(std::string_view text) {
  ConfigParser parser(text);
  std::vector<ConfigEntry> entries = parser.TakeAll();
  if (!parser.problem().empty()) return absl::InvalidArgumentError(parser.problem());
  return entries;
}

std::string QuotedForConfig(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    const auto* const escape = std::find_if(std::begin(kEscapes), std::end(kEscapes),
                                            [c](const Escape& one) { return one.meaning == c; });
    if (escape == std::end(kEscapes)) {
      quoted += c;
    } else {
      quoted += '\\';
      quoted += escape->letter;
    }
  }
  return quoted + "\"";
}

}  // namespace tidemark::flags
