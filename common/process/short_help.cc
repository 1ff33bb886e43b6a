#include "common/process/short_help.h"

#include <algorithm>
#include <cstdio>
#include <string>

#include "absl/strings/str_replace.h"

namespace tidemark {

bool PrintShortHelpIfAsked(int argc, const char* const* argv, Program program,
                           std::string_view text) {
  const auto has = [&](std::string_view flag) { return std::count(argv, argv + argc, flag) > 0; };
  if (!has("-h") || has("--help")) return false;
  std::fputs(absl::StrReplaceAll(std::string(text), {{"$0", NameOf(program)}}).c_str(), stdout);
  return true;
}

}  // namespace tidemark
