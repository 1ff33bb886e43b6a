#include "client_cli/terminal/key_bindings.h"

#include <cstdlib>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "client_cli/terminal/escapes.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

constexpr std::pair<const char*, const char*> kEmacsBindings[] = {
    {"^R", "em-inc-search-prev"},
    {"^W", "ed-delete-prev-word"},
    {"^U", "vi-kill-line-prev"},
    {kUpKey, "ed-prev-history"},
    {kDownKey, "ed-next-history"},
    {kLeftKey, "ed-prev-char"},
    {kRightKey, "ed-next-char"},
    {kHomeKey, "ed-move-to-beg"},
    {kEndKey, "ed-move-to-end"},
    {kWordLeftKey, "ed-prev-word"},
    {kWordRightKey, "em-next-word"},
    {kDeleteKey, "ed-delete-next-char"},
    {kDeleteWordKey, "em-delete-next-word"}};

void BindDefaults(EditLine* edit, const char* completion_function, bool is_vi) {
  el_set(edit, EL_BIND, "^I", completion_function, nullptr);
  for (const auto& [key, action] : kEmacsBindings) {
    if (!is_vi) {
      el_set(edit, EL_BIND, key, action, nullptr);
    } else if (key[0] == '\033') {
      // Bind a sequence only in command mode, or Escape would not leave insert mode. From insert
      // mode, the sequence arrives there without its ESC. An unbound one would run as vi commands.
      for (const char* keys : {key, key + 1}) el_set(edit, EL_BIND, "-a", keys, action, nullptr);
    }
  }
}

std::string EditrcPath() {
  if (const char* const path = std::getenv("EDITRC")) return path;
  const char* const home = std::getenv("HOME");
  return home == nullptr ? "" : Concat(home, "/.editrc");
}

}  // namespace

// Parses .editrc here instead of with el_source: `bind -e` and `bind -v` reset all keys, so our
// defaults must be reapplied before the user's later bindings.
void BindKeys(EditLine* edit, const char* completion_function) {
  BindDefaults(edit, completion_function, /*is_vi=*/false);
  std::ifstream file(EditrcPath());
  for (std::string line; std::getline(file, line);) {
    const std::unique_ptr<Tokenizer, decltype(&tok_end)> tokenizer(tok_init(" \t\r"), tok_end);
    int count = 0;
    const char** words = nullptr;
    if (!tokenizer || tok_str(tokenizer.get(), line.c_str(), &count, &words) != 0) continue;
    if (count == 0 || words[0][0] == '#') continue;
    el_parse(edit, count, words);
    const std::string_view command = words[0], option = count > 1 ? words[1] : "";
    if ((command == "bind" || command == "tidemark:bind") && (option == "-e" || option == "-v")) {
      BindDefaults(edit, completion_function, option == "-v");
    }
  }
}

}  // namespace tidemark::cli
