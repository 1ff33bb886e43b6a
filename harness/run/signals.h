// Lets a run end in good order after Ctrl-C, so that it kills what its nodes have started.
#ifndef TIDEMARK_HARNESS_RUN_SIGNALS_H_
#define TIDEMARK_HARNESS_RUN_SIGNALS_H_

namespace tidemark::run {

// From now on SIGINT, SIGTERM, SIGHUP and SIGQUIT do not end the process.
void CatchSignals();
// Returns the last of them that came; 0 if none did.
int CaughtSignal();

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SIGNALS_H_
