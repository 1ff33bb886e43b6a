// The client's event loop. It may also run the network between local nodes, so the client must use
// it whenever it waits for input or a reply.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_PROMPT_LOOP_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_PROMPT_LOOP_H_

#include <signal.h>

#include <optional>

#include "client_cli/terminal/background_work.h"
#include "client_cli/terminal/signals.h"
#include "common/base/time.h"

namespace tidemark::cli {

// Buffers what the user types while a command is running.
class TypeAhead {
 public:
  virtual ~TypeAhead() = default;
  // Reads pending input from stdin. A terminal buffers only 4 KiB, and misses Ctrl-C when it is
  // full.
  virtual void BufferInput() = 0;
  // Discards the buffered input, after a Ctrl-C.
  virtual void DiscardInput() = 0;
};

class PromptLoop {
 public:
  enum class WakeReason {
    kBackgroundEvent,
    kReadable,
    kInterrupted,
    kResumed,
    kSessionEnding,
    kDeadline
  };

  // If `interrupt_ends_session` is true, SIGINT ends the session as SIGTERM and SIGHUP do.
  PromptLoop(BackgroundWork* background, Signals* signals, bool interrupt_ends_session)
      : background_(background),
        signals_(signals),
        interrupt_ends_session_(interrupt_ends_session) {}

  // Runs the background work until one of these happens: DoPendingWork returns true
  // (kBackgroundEvent), `fd` is readable, a signal arrives, or `deadline` passes. `fd` may be -1.
  // SIGCONT gives kResumed. After the first kSessionEnding, every call returns kSessionEnding.
  WakeReason Wait(int fd, Time deadline);

  // Takes a signal that has arrived, as Wait does. Returns nullopt if there is none.
  std::optional<WakeReason> TakeSignal();

  // Sets the buffer for what the user types during a command. With nullptr, that input stays in the
  // terminal until the next line is read.
  void set_type_ahead(TypeAhead* type_ahead) { type_ahead_ = type_ahead; }

  // Ends the session as SIGHUP would. Call this when the terminal is gone, because the real signal
  // may arrive later.
  void HangUp() { ending_signal_ = SIGHUP; }
  // The signal that ended the session, if one did.
  std::optional<int> ending_signal() const { return ending_signal_; }

 private:
  BackgroundWork* const background_;
  Signals* const signals_;
  const bool interrupt_ends_session_;
  TypeAhead* type_ahead_ = nullptr;
  std::optional<int> ending_signal_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_PROMPT_LOOP_H_
