// The exit statuses of the subcommands that read a data directory or a backup.
#ifndef TIDEMARK_NODE_COMMANDS_EXIT_STATUS_H_
#define TIDEMARK_NODE_COMMANDS_EXIT_STATUS_H_

namespace tidemark::inspect {

enum ExitStatus : int {
  kExitOk = 0,
  kExitStdoutFailed = 1,
  kExitDamaged = 3,  // the data is damaged or unreadable
  kExitInUse = 5,    // a node is running in the directory
};

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_COMMANDS_EXIT_STATUS_H_
