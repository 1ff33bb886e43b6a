// The harness's short help (-h), and the grouping of options in --help.
#ifndef TIDEMARK_HARNESS_HELP_H_
#define TIDEMARK_HARNESS_HELP_H_

#include "common/process/cli_app.h"

namespace tidemark {

// Moves the rarer options of `run` and `replay` into groups below the common ones.
void GroupOptions(CLI::App* app);

// Prints the help that the parsed command line has asked for.
void PrintHelp(const CLI::App& app, int argc, const char* const* argv);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_HELP_H_
