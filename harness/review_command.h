// The commands `harness review` and `harness diff`, which handle the changes to expected replies
// that a replay proposed.
#ifndef TIDEMARK_HARNESS_REVIEW_COMMAND_H_
#define TIDEMARK_HARNESS_REVIEW_COMMAND_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Adds the subcommands to `app`. If one is chosen, `*exit_status` is set to the program's exit
// status when it has run.
void AddReviewCommands(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_REVIEW_COMMAND_H_
