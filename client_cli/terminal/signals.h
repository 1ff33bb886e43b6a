// Receives SIGINT, SIGTERM, SIGHUP and SIGCONT through a file descriptor.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_SIGNALS_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_SIGNALS_H_

#include <optional>

namespace tidemark::cli {

// While an object lives, these signals do not interrupt the process; they are fetched one at a time
// with TakeNext. A signal that the process ignores, for example because of `nohup`, stays ignored.
// There may be only one object in a process. Child processes get the signals as usual.
class Signals {
 public:
  Signals();
  // A pending Ctrl-C that was not consumed still terminates the client
  // (common/process/interrupt.h).
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

  int fd() const { return fd_; }  // readable when a signal has come
  // Returns the next signal that has come, or nullopt.
  std::optional<int> TakeNext();
  // Records that the signal last returned by TakeNext is terminating the client.
  void RecordAsEndingSignal() const;

 private:
  int fd_;
  int last_signal_number_ = 0;
  int last_signal_code_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_SIGNALS_H_
