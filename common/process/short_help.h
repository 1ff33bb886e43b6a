// -h prints one screen, and --help prints everything.
#ifndef TIDEMARK_COMMON_PROCESS_SHORT_HELP_H_
#define TIDEMARK_COMMON_PROCESS_SHORT_HELP_H_

#include <string_view>

#include "common/process/names.h"

namespace tidemark {

// If the command line has -h but not --help, prints `text` with each "$0" replaced by the program's
// name, and returns true.
bool PrintShortHelpIfAsked(int argc, const char* const* argv, Program program,
                           std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_SHORT_HELP_H_
