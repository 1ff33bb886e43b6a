// The commands `harness record` and `harness merge`.
#ifndef TIDEMARK_HARNESS_RECORDING_COMMANDS_H_
#define TIDEMARK_HARNESS_RECORDING_COMMANDS_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Add the subcommands to `app`. If one is chosen, `*exit_status` is set when it has run: 0, 2 if
// it cannot do its work, or 3 if the nodes give no transcript. `harness record` becomes another
// program and does not return then.
void AddRecordCommand(CLI::App* app, int* exit_status);
void AddMergeCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_RECORDING_COMMANDS_H_
