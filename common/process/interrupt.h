// Lets a program clean up after Ctrl-C, and then die from SIGINT. A shell aborts its script only if
// the program dies from the signal, and not if it exits, even with status 130.
#ifndef TIDEMARK_COMMON_PROCESS_INTERRUPT_H_
#define TIDEMARK_COMMON_PROCESS_INTERRUPT_H_

namespace tidemark {

// Records a caught signal that makes the program shut down. `code` is the signal's si_code. Safe to
// call in a signal handler.
void NoteEndingSignal(int number, int code);

// Call this last in main. If the user pressed Ctrl-C, kills the process with SIGINT. PID 1 in a
// container cannot kill itself that way, so it returns 130 instead. In all other cases, including a
// SIGINT sent with kill, returns `status`.
int DieIfInterrupted(int status);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_INTERRUPT_H_
