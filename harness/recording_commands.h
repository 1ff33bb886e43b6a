// The commands `harness record` and `harness merge`.
#ifndef TIDEMARK_HARNESS_RECORDING_COMMANDS_H_
#define TIDEMARK_HARNESS_RECORDING_COMMANDS_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// These add the subcommands to `app`. After one runs, `*exit_status` is 0, 2 if it cannot do its
// work, or 3 if no passing transcript can be made. On success `harness record` execs the node and
// does not return.
void AddRecordCommand(CLI::App* app, int* exit_status);
void AddMergeCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_RECORDING_COMMANDS_H_
