// The client's exit statuses, which `client_cli --help` explains.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_EXIT_STATUS_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_EXIT_STATUS_H_

namespace tidemark::cli {

// After several commands, the client exits with the highest status.
enum ExitStatus : int {
  kOk = 0,
  kFailed = 1,          // a command failed
  kUsageError = 2,      // wrong flags, or a single command that is malformed
  kUnreachable = 3,     // the cluster does not start, or no node can be reached
  kOutcomeUnknown = 4,  // a command may have taken effect or may still do so, or its result is lost
  kForeignBackups = 5,  // only with `backup --fail-on-foreign`
  kFailedAfterBackup = 6,  // `backup --keep` has added its backup, so it should not be retried
  kSignalExitBase = 128,   // after a signal, the status is this plus the signal's number
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_EXIT_STATUS_H_
