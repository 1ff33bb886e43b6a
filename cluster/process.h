// A child process with line-based stdin and stdout. It never outlives the thread that started it
// (PR_SET_PDEATHSIG), however that thread ends.
#ifndef TIDEMARK_CLUSTER_PROCESS_H_
#define TIDEMARK_CLUSTER_PROCESS_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/spawn.h"
#include "common/base/time.h"

struct pollfd;

namespace tidemark::cluster {

// How a process ended: killed by `signal` or, if that is 0, exited with `code`.
struct ExitStatus {
  int code = 0;
  int signal = 0;
  std::string ToString() const;  // "exited with status 3", "was killed by signal 6 (Aborted)"
  bool operator==(const ExitStatus&) const = default;
};

// A child process with non-blocking pipes, so that writing to it cannot deadlock while it is
// blocked on its own output. AwaitOutput and Reap take a timeout.
class Process {
 public:
  // Starts the process. The calling process ignores SIGPIPE from then on, so a child's death shows
  // only as the end of its output. Errors: as SpawnChild.
  static absl::StatusOr<std::unique_ptr<Process>> Spawn(const SpawnOptions& options);
  // Kills the process and its process group if it is still running, and reaps it.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  pid_t pid() const { return child_.pid; }

  // Writes as much as the pipe accepts, and buffers the rest. If the process has closed its stdin
  // or died, the bytes are dropped.
  void Write(std::string_view bytes);
  // Closes the process's stdin as soon as everything is written.
  void CloseStdin();

  // Returns the next line that was read, without its newline; valid until the next call that reads.
  // At the end of the output, the rest after the last newline counts as a line too.
  std::optional<std::string_view> NextLine();
  // Returns the buffered output that NextLine has not returned, such as a partial line. Valid until
  // the next call that reads.
  std::string_view UnfinishedLine() const {
    return std::string_view(read_buffer_).substr(consumed_bytes_);
  }
  // Returns true if everything was read and nothing more will come: the process has closed its
  // stdout or has ended.
  bool output_ended() const { return output_ended_ && consumed_bytes_ == read_buffer_.size(); }

  // Waits until there is something new to read (returns true) or `timeout` of real time has passed
  // (returns false). Writes pending bytes meanwhile.
  bool AwaitOutput(Duration timeout);

  // For callers with their own poll(): AddPollFds adds this process's descriptors, and DoIo, called
  // after poll(), reads and writes. DoIo blocks only briefly, if the process has exited but its
  // stdout is still open.
  void AddPollFds(std::vector<pollfd>* fds) const;
  void DoIo();

  // Waits until the process has ended, and kills it after `timeout` of real time.
  ExitStatus Reap(Duration timeout);
  ExitStatus Kill();

  // Pause and Resume send SIGSTOP and SIGCONT to the process group.
  void Pause();
  void Resume();

 private:
  explicit Process(Child child);

  bool HasPendingWrites() const { return written_bytes_ < write_buffer_.size(); }
  void Flush();
  void ReadSome();
  bool TryToRead();
  // Returns the descriptor of the child's stdout, or -1 while too much unconsumed output is
  // buffered.
  int ReadableFd() const;
  void CloseStdinNow();
  ExitStatus WaitForExit();

  Child child_;
  int pidfd_;  // a pidfd, readable once the process ends; -1 if the kernel is too old
  std::string read_buffer_;
  size_t consumed_bytes_ = 0;  // how much of `read_buffer_` NextLine has returned
  // How much of `read_buffer_` consists of complete lines; avoids rescanning.
  size_t complete_line_bytes_ = 0;
  std::string write_buffer_;
  size_t written_bytes_ = 0;  // how much of `write_buffer_` has been written by now
  bool close_when_written_ = false;
  bool output_ended_ = false;
  std::optional<ExitStatus> exit_status_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_PROCESS_H_
