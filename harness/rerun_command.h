// The command `harness rerun`.
#ifndef TIDEMARK_HARNESS_RERUN_COMMAND_H_
#define TIDEMARK_HARNESS_RERUN_COMMAND_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Adds the subcommand to `app`. After it runs, `*exit_status` is 0 if every step produced the
// recorded output, 1 if one differed, or 2 if a recording is unreadable.
void AddRerunCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_RERUN_COMMAND_H_
