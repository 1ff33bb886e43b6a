#include "client_cli/parse/words.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/json/skip.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

constexpr std::string_view kBlanks = " \t\r\n\v\f";

bool IsBlank(char c) { return kBlanks.contains(c); }
bool IsMeantAsJson(const Word& word) {
  return !word.is_single_quoted && !word.text.empty() &&
         std::string_view("{[\"").contains(word.text[0]);
}

// Fast path for plain words such as most keys, for which a failing JSON parse would be slow.
bool IsCertainlyAString(std::string_view text) {
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  return !text.empty() && absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::ranges::all_of(text, is_visible) && text != "true" && text != "false" &&
         text != "null";
}

// Returns where the quotes or brackets of the word at `offset` open, or npos if it has none. They
// may enclose the value of an option, as in --prefix='a b'.
size_t FindOpeningDelimiter(std::string_view line, size_t offset) {
  if (line.substr(offset).starts_with("--")) {
    offset = line.find_first_not_of("-abcdefghijklmnopqrstuvwxyz", offset);
    if (offset >= line.size() - 1 || line[offset++] != '=') return std::string_view::npos;
  }
  return !std::string_view("{[\"'").contains(line[offset]) ? std::string_view::npos : offset;
}

// Returns the position after the word that begins at `offset`, including its quotes or brackets;
// npos if it is not closed.
size_t FindEndOfWord(std::string_view line, size_t offset) {
  if (const size_t opening = FindOpeningDelimiter(line, offset);
      opening != std::string_view::npos) {
    offset = opening;
  }
  switch (line[offset]) {
    case '"':
    case '{':
      return json::SkipValue(line, offset);
    case '[': {
      const size_t end = json::SkipValue(line, offset);
      const bool has_port = end < line.size() && line[end] == ':';  // as in [::1]:7412
      return has_port ? std::min(line.find_first_not_of("0123456789", end + 1), line.size()) : end;
    }
    case '\'': {
      const size_t close = line.find('\'', offset + 1);
      return close == std::string_view::npos ? close : close + 1;
    }
    default:
      return std::min(line.find_first_of(kBlanks, offset), line.size());
  }
}

Word MakeWord(std::string_view text) {
  if (text[0] == '\'') return {std::string(text.substr(1, text.size() - 2)), true};
  return {std::string(text), false};
}

}  // namespace

absl::StatusOr<std::vector<Word>> SplitWords(std::string_view line) {
  std::vector<Word> words;
  size_t offset = 0;
  while ((offset = line.find_first_not_of(kBlanks, offset)) != std::string_view::npos) {
    if (words.empty() && line[offset] == '#') break;
    const size_t end = FindEndOfWord(line, offset);
    if (end == std::string_view::npos) {
      return absl::InvalidArgumentError(
          Concat("the ", line.substr(FindOpeningDelimiter(line, offset), 1), " of ",
                 OneLine(line.substr(offset), 20), " is never closed"));
    }
    if (end < line.size() && !IsBlank(line[end])) {
      return absl::InvalidArgumentError(
          Concat("there must be a blank after ", line.substr(offset, end - offset)));
    }
    Word word = MakeWord(line.substr(offset, end - offset));
    if (word == Word{"#"}) break;
    words.push_back(std::move(word));
    offset = end;
  }
  return words;
}

std::vector<std::string> SplitCommands(std::string_view text) {
  std::vector<std::string> lines;
  size_t begin = 0;
  size_t offset = 0;
  bool is_command_start = true;  // whether the next word starts a command
  while (offset < text.size()) {
    if (text[offset] == ';' || text[offset] == '\n') {
      lines.emplace_back(text.substr(begin, offset - begin));
      begin = ++offset;
      is_command_start = true;
    } else if (IsBlank(text[offset])) {
      ++offset;
    } else if (FindOpeningDelimiter(text, offset) != std::string_view::npos) {
      offset = FindEndOfWord(text, offset);
      is_command_start = false;
    } else if (text[offset] == '#' &&
               (is_command_start || offset + 1 == text.size() || IsBlank(text[offset + 1]))) {
      offset = text.find('\n', offset);  // a comment
    } else {
      while (offset < text.size() && text[offset] != ';' && !IsBlank(text[offset])) ++offset;
      is_command_start = false;
    }
  }
  lines.emplace_back(text.substr(begin));
  return lines;
}

std::string TypedFormOfJson(std::string_view json, WordSource source) {
  if (source == WordSource::kLine) return std::string(json);
  return Concat("'", absl::StrReplaceAll(std::string(json), {{"'", R"('\'')"}}), "'");
}

std::string TypedFormOfString(std::string_view text, WordSource source) {
  std::string quoted;
  json::AppendQuoted(text, &quoted);
  return TypedFormOfJson(quoted, source);
}

absl::StatusOr<json::Json> ToJson(const Word& word, WordSource source) {
  if (IsCertainlyAString(word.text)) return json::Json::String(word.text);
  json::ParseError error;
  absl::StatusOr<json::Json> json = json::ParseJson(word.text, {}, &error);
  if (json.ok()) return json;
  if (IsMeantAsJson(word)) {
    return absl::InvalidArgumentError(Concat(word.text, " is not JSON: ", error.what,
                                             " (to use it as a string, write ",
                                             TypedFormOfString(word.text, source), ")"));
  }
  std::string quoted;
  json::AppendQuoted(word.text, &quoted);
  if (!json::ParseJson(quoted, {}, &error).ok()) {
    return absl::InvalidArgumentError(Concat("a word is not UTF-8: ", error.what));
  }
  return json::Json::String(word.text);
}

}  // namespace tidemark::cli
