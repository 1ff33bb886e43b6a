// What client_cli calls for its commands `record` and `diagram`. These are not for users, so --help
// leaves them out. Both read a session from stdin: the lines of a transcript, except that each
// string in a message stands for itself.
//
//   harness quote-session             prints it as a transcript, each line as soon as it has come
//   harness draw-session NODE PAGE    plays it with the program NODE, and draws what happens
#ifndef TIDEMARK_HARNESS_SESSION_COMMANDS_H_
#define TIDEMARK_HARNESS_SESSION_COMMANDS_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Adds the subcommands to `app`. If one is chosen and fails, `*exit_status` is set.
void AddSessionCommands(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_SESSION_COMMANDS_H_
