// Where the client's input lines come from.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_

#include <sys/types.h>

#include <cstddef>
#include <string>
#include <vector>

#include "client_cli/terminal/pump.h"
#include "cluster/line_buffer.h"

namespace tidemark::cli {

struct Input {
  enum class Kind { kLine, kDropped, kEnd };  // dropped: by Ctrl-C
  Kind kind = Kind::kEnd;
  std::string line;
};

// What an input needs from the shell while it waits for a line.
class Host {
 public:
  virtual ~Host() = default;
  virtual std::string Prompt() const = 0;
  // Returns the events since the last call that the user should see, one line each.
  virtual std::vector<std::string> TakeNews() = 0;
  virtual const std::vector<std::string>& nodes() const = 0;
};

class LineSource {
 public:
  virtual ~LineSource() = default;
  // Waits for the next line, and runs the network between the nodes meanwhile. Returns kEnd also
  // when a signal ends the session.
  virtual Input Next(Host* host) = 0;
  // The reason why reading stopped before the end of the input; empty if it did not.
  virtual std::string failure() const { return ""; }
};

// Like read() on stdin, but fails with EAGAIN instead of waiting. What poll() has seen in a
// terminal may be gone, because Ctrl-C discards it, and a read that waited would not notice the
// signal.
ssize_t ReadStdinNow(char* bytes, size_t size);

// Reads lines from a pipe or a file on stdin, without a prompt.
class PlainInput final : public LineSource {
 public:
  explicit PlainInput(Pump* pump) : pump_(pump) {}
  Input Next(Host* host) override;
  std::string failure() const override { return failure_; }

 private:
  void Read();

  Pump* const pump_;
  cluster::LineBuffer lines_;
  bool ended_ = false;
  std::string failure_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_
