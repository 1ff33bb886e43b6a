// Lets a signal stop the client while nobody reads the client's output.
//
// The client reads its signals from a descriptor, which a thread that is blocked in write() or
// open() cannot do. The watchdog makes such a call fail with EINTR. The command then ends like any
// other that fails, so its destructors clean up, and a prompt survives Ctrl-C.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_OUTPUT_WATCHDOG_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_OUTPUT_WATCHDOG_H_

#include <string_view>

#include "absl/status/status.h"
#include "common/text/atomic_file.h"

namespace tidemark::cli {

// Starts a thread that runs until the process ends. Once the descriptor `signal_fd` has been
// readable for a second, that thread interrupts the system calls of the calling thread. Does
// nothing if the system refuses a thread.
void StartOutputWatchdog(int signal_fd);
// The same for a pending SIGINT, SIGTERM or SIGHUP.
void StartOutputWatchdog();
// Tells the watchdog of a signal that was read, but that has yet to end the process.
void AlertOutputWatchdog();

// Like AtomicFile::Write, which the watchdog cannot interrupt. Returns the file's status, or
// Cancelled. After an error, do not complete the file.
absl::Status WriteInterruptibly(AtomicFile* file, std::string_view bytes);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_OUTPUT_WATCHDOG_H_
