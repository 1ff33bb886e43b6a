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

#include "client_cli/parse/completion.h"
#include "client_cli/terminal/input_reader.h"
#include "client_cli/terminal/prompt_loop.h"
#include "common/text/text_file.h"
#include "protocol/limits.h"

namespace tidemark::cli {

struct InputLine {
  enum class Kind { kLine, kDropped, kEnd };  // kDropped: discarded, as by Ctrl-C
  Kind kind = Kind::kEnd;
  std::string line;
  bool is_truncated = false;  // see IsTruncatedByTerminal
};

// What a LineSource needs from the shell while it waits for a line.
class PromptHost {
 public:
  virtual ~PromptHost() = default;
  virtual std::string Prompt() const = 0;
  // Returns the events since the last call that the user should see, one line each.
  virtual std::vector<std::string> TakeNodeEvents() = 0;
  virtual const std::vector<std::string>& node_names() const = 0;
  virtual ClusterMode mode() const { return ClusterMode::kAny; }
  // Asks the cluster for keys with this prefix. Returns nullopt if no answer comes quickly.
  virtual std::optional<KeyPage> FetchKeysWithPrefix(const std::string& /*prefix*/) {
    return std::nullopt;
  }
};

class LineSource {
 public:
  virtual ~LineSource() = default;
  // Waits for the next line, and runs the network between the nodes meanwhile. Returns kEnd also
  // when a signal ends the session.
  virtual InputLine ReadLine(PromptHost* host) = 0;
  // Returns an upcoming line without consuming it (`lines_ahead` is 0 for the next line), or
  // nullptr if it has not arrived. Does not wait.
  virtual const std::string* Peek(size_t /*lines_ahead*/) const { return nullptr; }
  // The reason why reading stopped before the end of the input; empty if it did not.
  virtual std::string failure() const { return ""; }
};

// Whether a file that the user has named is stdin. An empty name means stdin too.
bool IsStdin(const std::string& file);

// Like read(), but fails with EAGAIN instead of blocking. Ctrl-C can discard input that poll() has
// reported, and a blocked read would miss the signal.
ssize_t ReadNonBlocking(int fd, char* bytes, size_t size);

// Linux's limit for a terminal's line, with the newline. The rest of a line is silently dropped.
inline constexpr size_t kTerminalLineBytes = 4096;
inline constexpr char kLineTruncatedMessage[] =
    "the terminal cuts a line of this length: use a file or a pipe";
// Whether a read from `fd`, with the result `bytes_read`, has returned a line that reaches this
// limit.
bool IsTruncatedByTerminal(int fd, const char* bytes, ssize_t bytes_read);

// Reads lines from a pipe or a file on stdin, without a prompt.
class ScriptInput final : public LineSource {
 public:
  explicit ScriptInput(PromptLoop* prompt_loop)
      : prompt_loop_(prompt_loop), reader_(std::in_place, STDIN_FILENO) {}
  // Returns the given lines instead of reading stdin.
  explicit ScriptInput(const std::vector<std::string>& lines)
      : prompt_loop_(nullptr), lines_(lines.begin(), lines.end()), has_ended_(true) {}
  InputLine ReadLine(PromptHost* host) override;
  const std::string* Peek(size_t lines_ahead) const override {
    return lines_ahead < lines_.size() ? &lines_[lines_ahead] : nullptr;
  }
  std::string failure() const override { return lines_.empty() ? failure_ : ""; }

 private:
  // Leaves room for blanks and escapes in the longest request that any cluster takes.
  static constexpr size_t kMaxLineBytes = 2 * kMaxLimits.line_bytes;

  void ReadMoreLines();
  void AddLine(const TextLine& line);

  PromptLoop* const prompt_loop_;
  std::optional<InputReader> reader_;
  TextStream stream_{kMaxLineBytes};
  size_t partial_line_bytes_ = 0;
  std::deque<std::string> lines_;  // includes empty lines, so that line numbers stay correct
  size_t total_line_count_ = 0;    // how many lines were ever added to `lines_`
  bool has_ended_ = false;         // nothing follows `lines_`
  bool is_last_line_truncated_ = false;
  std::string failure_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_H_
