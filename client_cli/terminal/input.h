// Where the client's input lines come from.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_

#include <sys/types.h>
#include <unistd.h>

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client_cli/terminal/completion.h"
#include "client_cli/terminal/input_reader.h"
#include "client_cli/terminal/prompt_loop.h"
#include "common/text/text_file.h"
#include "protocol/limits.h"

namespace tidemark::cli {

struct Input {
  enum class Kind { kLine, kDropped, kEnd };  // kDropped: discarded, as by Ctrl-C
  Kind kind = Kind::kEnd;
  std::string line;
  bool is_cut = false;  // see IsCutByTerminal
};

// What a LineSource needs from the shell while it waits for a line.
class Host {
 public:
  virtual ~Host() = default;
  virtual std::string Prompt() const = 0;
  // Returns the events since the last call that the user should see, one line each.
  virtual std::vector<std::string> TakeNodeEvents() = 0;
  virtual const std::vector<std::string>& nodes() const = 0;
  virtual Mode mode() const { return Mode::kAny; }
  // Asks the cluster for keys with this prefix. Returns nullopt if no answer comes quickly.
  virtual std::optional<KeyPage> KeysWith(const std::string& /*prefix*/) { return std::nullopt; }
};

class LineSource {
 public:
  virtual ~LineSource() = default;
  // Waits for the next line, and runs the network between the nodes meanwhile. Returns kEnd also
  // when a signal ends the session.
  virtual Input Next(Host* host) = 0;
  // Returns an upcoming line without consuming it (`others` is 0 for the next line), or nullptr if
  // it has not arrived. Does not wait.
  virtual const std::string* Peek(size_t /*others*/) const { return nullptr; }
  // The reason why reading stopped before the end of the input; empty if it did not.
  virtual std::string failure() const { return ""; }
};

// Whether a file that the user has named is stdin. An empty name means stdin too.
bool IsStdin(const std::string& file);

// Like read(), but fails with EAGAIN instead of blocking. Ctrl-C can discard input that poll() has
// reported, and a blocked read would miss the signal.
ssize_t ReadNow(int fd, char* bytes, size_t size);

// Linux's limit for a terminal's line, with the newline. The rest of a line is silently dropped.
inline constexpr size_t kTerminalLineBytes = 4096;
inline constexpr char kLineIsCut[] =
    "the terminal cuts a line of this length: use a file or a pipe";
// Whether a read from `fd`, with the result `got`, has returned a line that reaches this limit.
bool IsCutByTerminal(int fd, const char* bytes, ssize_t got);

// Reads lines from a pipe or a file on stdin, without a prompt.
class PlainInput final : public LineSource {
 public:
  explicit PlainInput(PromptLoop* prompt_loop)
      : prompt_loop_(prompt_loop), reader_(std::in_place, STDIN_FILENO) {}
  // Returns the given lines instead of reading stdin.
  explicit PlainInput(const std::vector<std::string>& lines)
      : prompt_loop_(nullptr), lines_(lines.begin(), lines.end()), ended_(true) {}
  Input Next(Host* host) override;
  const std::string* Peek(size_t others) const override {
    return others < lines_.size() ? &lines_[others] : nullptr;
  }
  std::string failure() const override { return lines_.empty() ? failure_ : ""; }

 private:
  // Leaves room for blanks and escapes in the longest request that any cluster takes.
  static constexpr size_t kMaxLineBytes = 2 * kMaxLimits.line;

  void Read();
  void Add(const TextLine& line);

  PromptLoop* const prompt_loop_;
  std::optional<InputReader> reader_;
  TextStream stream_{kMaxLineBytes};
  size_t line_bytes_ = 0;          // the length of the unfinished line
  std::deque<std::string> lines_;  // includes empty lines, so that line numbers stay correct
  size_t count_ = 0;               // how many lines were ever added to `lines_`
  bool ended_ = false;             // nothing follows `lines_`
  bool is_cut_ = false;            // a terminal has cut the newest line
  std::string failure_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_
