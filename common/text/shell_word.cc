#include "common/text/shell_word.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark {
namespace {

bool MeansItself(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("_-+./:,@").contains(c);
}

// Quotes unprintable text as "$(printf ...)", because dash does not support $'...'.
std::string Printed(std::string_view text) {
  const size_t end = text.find_last_not_of('\n') + 1;
  std::string word = "\"$(printf '";
  for (const char c : text.substr(0, end)) {
    if (MeansItself(c) && c != '-') {  // printf could take '-' for an option
      word += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      ConcatTo(&word, "\\", byte / 64, byte / 8 % 8, byte % 8);
    }
  }
  word += "')";
  // Append the trailing newlines separately, because $(...) drops them. ${IFS#??} expands to a
  // newline, the third character of the default IFS.
  for (size_t i = end; i < text.size(); ++i) word += "${IFS#?\?}";
  return word + "\"";
}

}  // namespace

std::string ShellWord(std::string_view text) {
  // Leave "=" unquoted only in a flag, because elsewhere it could form a variable assignment.
  const auto bare = [&](char c) { return MeansItself(c) || (c == '=' && text[0] == '-'); };
  if (!text.empty() && std::ranges::all_of(text, bare)) return std::string(text);
  if (OneLine(text) != text) return Printed(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

std::string ShellPath(std::string_view path) {
  return ShellWord(Concat(path.starts_with('-') ? "./" : "", path));
}

}  // namespace tidemark
