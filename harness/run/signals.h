// Lets a run shut down cleanly after Ctrl-C, so that it can kill the processes that its nodes
// started.
#ifndef TIDEMARK_HARNESS_RUN_SIGNALS_H_
#define TIDEMARK_HARNESS_RUN_SIGNALS_H_

namespace tidemark::run {

// From now on SIGINT, SIGTERM, SIGHUP and SIGQUIT do not end the process.
void CatchSignals();
// Returns the number of the last signal caught; 0 if there was none.
int CaughtSignal();

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SIGNALS_H_
