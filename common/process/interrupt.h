// Lets a program clean up after Ctrl-C, and still die of the signal. A shell stops its script only
// then: any exit status, even 130, tells the shell that the program has dealt with Ctrl-C.
#ifndef TIDEMARK_COMMON_PROCESS_INTERRUPT_H_
#define TIDEMARK_COMMON_PROCESS_INTERRUPT_H_

namespace tidemark {

// To be called for a signal that the program has caught and that ends its work. `code` is the
// signal's si_code. May be called in a signal handler.
void NoteEndingSignal(int number, int code);

// To be called last in main. Dies of SIGINT if one was noted that came from the terminal. Otherwise
// returns `status`, which a program that has sent the signal with kill expects. Process 1 of a
// container cannot die of its own signal, and gets 130 returned instead.
int DieIfInterrupted(int status);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_INTERRUPT_H_
