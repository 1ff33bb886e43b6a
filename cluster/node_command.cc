#include "cluster/node_command.h"

#include <unistd.h>

#include <array>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/str_replace.h"
#include "cluster/node_program.h"
#include "common/base/concat.h"
#include "common/process/workspace_path.h"

namespace tidemark {
namespace {

bool IsFile(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_regular_file(path, error);
}

// Makes `path` absolute without resolving symbolic links, which would break a Python virtual
// environment.
std::string AbsolutePath(const std::string& path) {
  std::error_code error;
  return std::filesystem::absolute(path, error);
}

// Splits at white space outside of quotes.
std::vector<std::string> SplitCommandLine(std::string_view text) {
  std::vector<std::string> words;
  char quote = 0;
  bool in_word = false;
  for (const char c : text) {
    if (quote == 0 && std::isspace(static_cast<unsigned char>(c)) != 0) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true)) words.emplace_back();
    if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else {
      words.back().push_back(c);
    }
  }
  return words;
}

// Returns the interpreter command for `file`, based on its #! line or extension; empty if none is
// needed or known.
std::vector<std::string> InterpreterCommand(const std::string& file) {
  std::array<char, 256> bytes = {};
  std::ifstream(file, std::ios::binary).read(bytes.data(), bytes.size() - 1);
  std::string_view line(bytes.data());
  line = line.substr(0, line.find('\n'));
  if (line.starts_with("#!")) {
    const bool is_executable = access(file.c_str(), X_OK) == 0 && !line.ends_with('\r');
    return is_executable ? std::vector<std::string>() : SplitCommandLine(line.substr(2));
  }
  if (line.starts_with("\177ELF")) return {};
  constexpr std::pair<std::string_view, std::string_view> kInterpreters[] = {
      {".py", "python3"}, {".js", "node"},       {".mjs", "node"},  {".cjs", "node"},
      {".rb", "ruby"},    {".pl", "perl"},       {".php", "php"},   {".lua", "lua"},
      {".sh", "bash"},    {".jar", "java -jar"}, {".java", "java"}, {".exs", "elixir"}};
  for (const auto& [extension, interpreter] : kInterpreters) {
    if (file.ends_with(extension)) return SplitCommandLine(interpreter);
  }
  return {};
}

bool IsCommandLine(const std::string& text) {
  return SplitCommandLine(text).size() > 1 && !IsFile(WorkspacePath(text));
}

}  // namespace

std::vector<std::string> ResolveNodeCommand(std::vector<std::string> words) {
  if (IsCommandLine(words[0])) {
    const std::vector<std::string> command_words = SplitCommandLine(words[0]);
    words.erase(words.begin());
    words.insert(words.begin(), command_words.begin(), command_words.end());
  }
  for (size_t i = 1; i < words.size(); ++i) {
    if (IsFile(words[i])) words[i] = AbsolutePath(words[i]);
  }
  const std::string file = WorkspacePath(words[0]);
  if (!IsFile(file)) return words;
  words[0] = AbsolutePath(file);
  const std::vector<std::string> interpreter = InterpreterCommand(words[0]);
  words.insert(words.begin(), interpreter.begin(), interpreter.end());
  return words;
}

absl::StatusOr<std::vector<std::string>> FindNodeCommand(const std::string& node_flag) {
  if (!node_flag.empty()) return ResolveNodeCommand({node_flag});
  const absl::StatusOr<std::string> own_program = FindNodeProgram("");
  if (!own_program.ok()) return own_program.status();
  return std::vector{*own_program};
}

std::string JoinCommandLine(const std::vector<std::string>& command) {
  if (command.size() == 1) return command[0];
  std::string text;
  for (const std::string& word : command) {
    const char* const quote = SplitCommandLine(word) == std::vector{word} ? "" : "\"";
    ConcatTo(&text, text.empty() ? "" : " ", quote, absl::StrReplaceAll(word, {{"\"", R"("'"'")"}}),
             quote);
  }
  return text;
}

}  // namespace tidemark
