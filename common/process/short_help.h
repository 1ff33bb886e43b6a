// -h prints one screen, and --help prints everything.
#ifndef TIDEMARK_COMMON_PROCESS_SHORT_HELP_H_
#define TIDEMARK_COMMON_PROCESS_SHORT_HELP_H_

#include <string_view>

#include "common/process/names.h"

namespace tidemark {

// For a command line that asks for help. If it does so with -h, prints `text` with the program's
// name in place of each "$0", and returns true.
bool PrintShortHelpIfAsked(int argc, const char* const* argv, Program program,
                           std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_SHORT_HELP_H_
