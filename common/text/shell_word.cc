#include "common/text/shell_word.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark {
namespace {

bool MeansItself(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("_-+./:,@").find(c) != std::string_view::npos;
}

// Lets printf make the bytes, because dash does not know $'...'.
std::string Printed(std::string_view text) {
  const size_t end = text.find_last_not_of('\n') + 1;
  std::string word = "\"$(printf '";
  for (const char c : text.substr(0, end)) {
    if (MeansItself(c) && c != '-') {  // which could begin an option of printf
      word += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      ConcatTo(&word, "\\", byte / 64, byte / 8 % 8, byte % 8);
    }
  }
  word += "')";
  // $(...) drops newlines at the end. Every shell starts with a blank, a tab and a newline in IFS.
  for (size_t i = end; i < text.size(); ++i) word += "${IFS#?\?}";
  return word + "\"";
}

}  // namespace

std::string ShellWord(std::string_view text) {
  // Outside of a flag, "=" could make an assignment.
  const auto bare = [&](char c) { return MeansItself(c) || (c == '=' && text[0] == '-'); };
  if (!text.empty() && std::all_of(text.begin(), text.end(), bare)) return std::string(text);
  if (OneLine(text) != text) return Printed(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

std::string ShellPath(std::string_view path) {
  return ShellWord(Concat(path.starts_with('-') ? "./" : "", path));
}

}  // namespace tidemark
