// Receives SIGINT, SIGTERM, SIGHUP and SIGCONT through a file descriptor.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_SIGNALS_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_SIGNALS_H_

#include <optional>

namespace tidemark::cli {

// While an object lives, these signals do not interrupt the process; they are fetched one at a time
// with Take. A signal that the process ignores, for example because of `nohup`, stays ignored.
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
  std::optional<int> Take();
  // Records that the signal last returned by Take is terminating the client.
  void NoteEnd() const;

 private:
  int fd_;
  int last_number_ = 0;
  int last_code_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_SIGNALS_H_
