// Hidden commands that client_cli calls for its `record` and `diagram`. The first two read a
// session from stdin: transcript lines in which every string is literal, not a pattern.
//
//   harness quote-session             escapes each line for a transcript, and prints it at once
//   harness draw-session NODE PAGE    replays the session with the program NODE, and draws it
//   harness drop-idle-faults NODE     prints the transcript at stdin without its idle faults
#ifndef TIDEMARK_HARNESS_SESSION_COMMANDS_H_
#define TIDEMARK_HARNESS_SESSION_COMMANDS_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Adds the subcommands to `app`. If one is chosen and fails, `*exit_status` is set.
void AddSessionCommands(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_SESSION_COMMANDS_H_
