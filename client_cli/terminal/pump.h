// The one place where the client waits. The network between the nodes may run in this process, so
// it must be kept running whenever the client waits for a key, a line or a reply.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_PUMP_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_PUMP_H_

#include <signal.h>

#include <optional>

#include "client_cli/terminal/background.h"
#include "client_cli/terminal/signals.h"
#include "common/base/time.h"

namespace tidemark::cli {

// What a user types while no line is asked for.
class TypeAhead {
 public:
  virtual ~TypeAhead() = default;
  // Reads from stdin what was typed. A terminal holds only 4 KiB, and when it is full, it does not
  // notice Ctrl-C.
  virtual void Take() = 0;
  // Forgets it, because Ctrl-C was typed after it.
  virtual void Drop() = 0;
};

class Pump {
 public:
  enum class Woken { kBackground, kReadable, kInterrupted, kResumed, kEnding, kDeadline };

  // If `interrupt_ends` is true, SIGINT ends the session as SIGTERM and SIGHUP do.
  Pump(Background* background, Signals* signals, bool interrupt_ends)
      : background_(background), signals_(signals), interrupt_ends_(interrupt_ends) {}

  // Keeps the background working until Work has returned true (kBackground), `fd` is readable (-1:
  // none), a signal has come, or `deadline` is reached. kResumed stands for SIGCONT, which follows
  // a Ctrl-Z. After the first kEnding every call returns kEnding.
  Woken Wait(int fd, Time deadline);

  // nullptr: what is typed stays in the terminal until a line is asked for.
  void set_type_ahead(TypeAhead* type_ahead) { type_ahead_ = type_ahead; }

  // To be called when the terminal is gone. SIGHUP reports the same, perhaps a moment later.
  void HangUp() { ending_signal_ = SIGHUP; }
  // The signal that ended the session, if one did.
  std::optional<int> ending_signal() const { return ending_signal_; }

 private:
  std::optional<Woken> TakeSignal();

  Background* const background_;
  Signals* const signals_;
  const bool interrupt_ends_;
  TypeAhead* type_ahead_ = nullptr;
  std::optional<int> ending_signal_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_PUMP_H_
