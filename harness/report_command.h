// The command `harness report`, and a function with which other commands write an HTML report.
#ifndef TIDEMARK_HARNESS_REPORT_COMMAND_H_
#define TIDEMARK_HARNESS_REPORT_COMMAND_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/status.h"
#include "harness/report/run.h"

namespace tidemark {

// Adds the subcommand to `app`. If it is chosen, `*exit_status` is set when it has run: 0 if the
// picture was written, 2 for an unreadable file or conflicting arguments, 3 if the picture cannot
// be written.
void AddReportCommand(CLI::App* app, int* exit_status);

// Writes the run as an HTML page to `path`, and prints the path unless the page goes to stdout.
// Returns any write error.
absl::Status WritePage(const report::Run& run, const std::string& path);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_REPORT_COMMAND_H_
