#include "client_cli/parse/words.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/json/skip.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

constexpr std::string_view kBlanks = " \t\r\n\v\f";

bool IsBlank(char c) { return kBlanks.find(c) != std::string_view::npos; }
bool MeantAsJson(const Word& word) {
  return !word.single && !word.text.empty() &&
         std::string_view("{[\"").find(word.text[0]) != std::string_view::npos;
}

// Fast path for plain words such as most keys, for which a failing JSON parse would be slow.
bool IsCertainlyAString(std::string_view text) {
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  return !text.empty() && absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::ranges::all_of(text, is_visible) && text != "true" && text != "false" &&
         text != "null";
}

// Returns where the quotes or brackets of the word at `at` open, or npos if it has none. They may
// enclose the value of an option, as in --prefix='a b'.
size_t OpeningOf(std::string_view line, size_t at) {
  if (line.substr(at).starts_with("--")) {
    at = line.find_first_not_of("-abcdefghijklmnopqrstuvwxyz", at);
    if (at >= line.size() - 1 || line[at++] != '=') return std::string_view::npos;
  }
  return std::string_view("{[\"'").find(line[at]) == std::string_view::npos ? std::string_view::npos
                                                                            : at;
}

// Returns the position after the word that begins at `at`, including its quotes or brackets; npos
// if it is not closed.
size_t EndOfWord(std::string_view line, size_t at) {
  if (const size_t opening = OpeningOf(line, at); opening != std::string_view::npos) at = opening;
  switch (line[at]) {
    case '"':
    case '{':
      return json::SkipValue(line, at);
    case '[': {
      const size_t end = json::SkipValue(line, at);
      const bool has_port = end < line.size() && line[end] == ':';  // as in [::1]:7412
      return has_port ? std::min(line.find_first_not_of("0123456789", end + 1), line.size()) : end;
    }
    case '\'': {
      const size_t close = line.find('\'', at + 1);
      return close == std::string_view::npos ? close : close + 1;
    }
    default:
      return std::min(line.find_first_of(kBlanks, at), line.size());
  }
}

Word MakeWord(std::string_view text) {
  if (text[0] == '\'') return {std::string(text.substr(1, text.size() - 2)), true};
  return {std::string(text), false};
}

}  // namespace

absl::StatusOr<std::vector<Word>> SplitWords(std::string_view line) {
  std::vector<Word> words;
  size_t at = 0;
  while ((at = line.find_first_not_of(kBlanks, at)) != std::string_view::npos) {
    if (words.empty() && line[at] == '#') break;
    const size_t end = EndOfWord(line, at);
    if (end == std::string_view::npos) {
      return absl::InvalidArgumentError(Concat("the ", line.substr(OpeningOf(line, at), 1), " of ",
                                               OneLine(line.substr(at), 20), " is never closed"));
    }
    if (end < line.size() && !IsBlank(line[end])) {
      return absl::InvalidArgumentError(
          Concat("there must be a blank after ", line.substr(at, end - at)));
    }
    Word word = MakeWord(line.substr(at, end - at));
    if (word == Word{"#"}) break;
    words.push_back(std::move(word));
    at = end;
  }
  return words;
}

std::vector<std::string> SplitCommands(std::string_view text) {
  std::vector<std::string> lines;
  size_t begin = 0;
  size_t at = 0;
  bool is_first = true;  // whether the next word starts a command
  while (at < text.size()) {
    if (text[at] == ';' || text[at] == '\n') {
      lines.emplace_back(text.substr(begin, at - begin));
      begin = ++at;
      is_first = true;
    } else if (IsBlank(text[at])) {
      ++at;
    } else if (OpeningOf(text, at) != std::string_view::npos) {
      at = EndOfWord(text, at);
      is_first = false;
    } else if (text[at] == '#' && (is_first || at + 1 == text.size() || IsBlank(text[at + 1]))) {
      at = text.find('\n', at);  // a comment
    } else {
      while (at < text.size() && text[at] != ';' && !IsBlank(text[at])) ++at;
      is_first = false;
    }
  }
  lines.emplace_back(text.substr(begin));
  return lines;
}

absl::StatusOr<json::Json> ToJson(const Word& word) {
  if (IsCertainlyAString(word.text)) return json::Json::String(word.text);
  json::ParseError error;
  absl::StatusOr<json::Json> json = json::ParseJson(word.text, {}, &error);
  if (json.ok()) return json;
  std::string quoted;
  json::AppendQuoted(word.text, &quoted);
  if (MeantAsJson(word)) {
    return absl::InvalidArgumentError(Concat(word.text, " is not JSON: ", error.what,
                                             " (to use it as a string, write ", quoted, ")"));
  }
  if (!json::ParseJson(quoted, {}, &error).ok()) {
    return absl::InvalidArgumentError(Concat("a word is not UTF-8: ", error.what));
  }
  return json::Json::String(word.text);
}

}  // namespace tidemark::cli
