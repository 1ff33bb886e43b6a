#include "cluster/process.h"

#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::cluster {
namespace {

constexpr size_t kReadChunkBytes = size_t{1} << 16;
// Reading pauses while the unconsumed output exceeds this size, so that an endless line cannot fill
// the memory.
constexpr size_t kMaxLineBytes = size_t{64} << 20;
// How long to wait for more output after the process has exited. A wrapper script may pipe the
// output through another process, such as `tee`.
constexpr Duration kFinalOutputTimeout = Duration::Millis(500);

// Measures how much of a span of real time is left for poll(). Rounds up, so that the caller does
// not spin.
class Countdown {
 public:
  explicit Countdown(Duration span)
      : end_(std::chrono::steady_clock::now() + std::chrono::microseconds(span.us)) {}
  int RemainingMs() const {
    auto left =
        std::chrono::ceil<std::chrono::milliseconds>(end_ - std::chrono::steady_clock::now());
    return left.count() < 0 ? 0 : static_cast<int>(left.count());
  }

 private:
  std::chrono::steady_clock::time_point end_;
};

// Waits until `fd` is readable or at EOF. Returns false on timeout.
bool AwaitReadable(int fd, Duration timeout) {
  Countdown countdown(timeout);
  pollfd readable = {fd, POLLIN, 0};
  int ready_count;
  do {
    ready_count = poll(&readable, 1, countdown.RemainingMs());
  } while (ready_count < 0 && errno == EINTR);
  return ready_count > 0;
}

}  // namespace

std::string ExitStatus::ToString() const {
  if (signal == 0) return Concat("exited with status ", code);
  return Concat("was killed by signal ", signal, " (", strsignal(signal), ")");
}

absl::StatusOr<std::unique_ptr<Process>> Process::Spawn(const SpawnOptions& options) {
  ::signal(SIGPIPE, SIG_IGN);
  absl::StatusOr<Child> child = SpawnChild(options);
  if (!child.ok()) return child.status();
  return std::unique_ptr<Process>(new Process(*child));
}

Process::Process(Child child)
    : child_(child), pidfd_(static_cast<int>(syscall(SYS_pidfd_open, child.pid, 0))) {}

Process::~Process() {
  Kill();
  CloseStdinNow();
  close(child_.stdout_fd);
  if (pidfd_ >= 0) close(pidfd_);
}

void Process::Write(std::string_view bytes) {
  if (child_.stdin_fd < 0 || close_when_written_) return;
  write_buffer_.append(bytes);
  Flush();
}

void Process::CloseStdin() {
  close_when_written_ = true;
  Flush();
}

void Process::Flush() {
  while (HasPendingWrites()) {
    ssize_t bytes_written = write(child_.stdin_fd, write_buffer_.data() + written_bytes_,
                                  write_buffer_.size() - written_bytes_);
    if (bytes_written >= 0) {
      written_bytes_ += static_cast<size_t>(bytes_written);
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != EINTR) {  // EPIPE: the process no longer reads
      CloseStdinNow();
      return;
    }
  }
  write_buffer_.clear();
  written_bytes_ = 0;
  if (close_when_written_) CloseStdinNow();
}

void Process::CloseStdinNow() {
  write_buffer_.clear();
  written_bytes_ = 0;
  if (child_.stdin_fd >= 0) close(child_.stdin_fd);
  child_.stdin_fd = -1;
}

void Process::ReadSome() {
  if (output_ended_ || TryToRead()) return;
  const bool has_exited = pidfd_ >= 0 && AwaitReadable(pidfd_, Duration{0});
  if (!has_exited || TryToRead() || output_ended_) return;
  // The process has exited, but its children keep its stdout open. Wait briefly, because they may
  // still forward its last lines.
  if (AwaitReadable(ReadableFd(), kFinalOutputTimeout)) {
    TryToRead();
  } else {
    output_ended_ = true;
  }
}

// Reads the child's available output into `read_buffer_`. Returns false if there is nothing to read
// now.
bool Process::TryToRead() {
  if (ReadableFd() < 0) return false;
  char bytes[kReadChunkBytes];
  const ssize_t bytes_read = read(child_.stdout_fd, bytes, sizeof bytes);
  output_ended_ |= bytes_read == 0 || (bytes_read < 0 && errno != EAGAIN && errno != EINTR);
  if (bytes_read <= 0) return false;
  const std::string_view new_bytes(bytes, static_cast<size_t>(bytes_read));
  if (const size_t last_newline = new_bytes.rfind('\n'); last_newline != new_bytes.npos) {
    complete_line_bytes_ = read_buffer_.size() + last_newline + 1;
  }
  complete_line_bytes_ -= consumed_bytes_;
  read_buffer_.erase(0, std::exchange(consumed_bytes_, 0)).append(new_bytes);
  return true;
}

int Process::ReadableFd() const {
  return UnfinishedLine().size() > kMaxLineBytes ? -1 : child_.stdout_fd;
}

std::optional<std::string_view> Process::NextLine() {
  if (consumed_bytes_ >= (output_ended_ ? read_buffer_.size() : complete_line_bytes_)) {
    return std::nullopt;
  }
  const std::string_view line = UnfinishedLine().substr(0, UnfinishedLine().find('\n'));
  consumed_bytes_ = std::min(consumed_bytes_ + line.size() + 1, read_buffer_.size());
  return line;
}

bool Process::AwaitOutput(Duration timeout) {
  if (output_ended_) return true;
  Countdown countdown(timeout);
  while (true) {
    pollfd fds[3] = {{ReadableFd(), POLLIN, 0},
                     {pidfd_, POLLIN, 0},
                     {HasPendingWrites() ? child_.stdin_fd : -1, POLLOUT, 0}};
    int ready_count = poll(fds, 3, countdown.RemainingMs());
    if (ready_count == 0) return false;
    if (fds[2].revents != 0) Flush();
    if (fds[0].revents != 0 || fds[1].revents != 0) {
      ReadSome();
      return true;
    }
  }
}

void Process::AddPollFds(std::vector<pollfd>* fds) const {
  if (!output_ended_) fds->insert(fds->end(), {{ReadableFd(), POLLIN, 0}, {pidfd_, POLLIN, 0}});
  if (HasPendingWrites()) fds->push_back({child_.stdin_fd, POLLOUT, 0});
}

void Process::DoIo() {
  if (HasPendingWrites()) Flush();
  ReadSome();
}

ExitStatus Process::Reap(Duration timeout) {
  if (exit_status_) return *exit_status_;
  // Without a pidfd (on old kernels), this waits with no timeout.
  if (pidfd_ >= 0 && !AwaitReadable(pidfd_, timeout)) return Kill();
  return WaitForExit();
}

ExitStatus Process::Kill() {
  if (exit_status_) return *exit_status_;
  kill(child_.pid, SIGKILL);
  return WaitForExit();
}

ExitStatus Process::WaitForExit() {
  siginfo_t info = {};
  while (waitid(P_PID, static_cast<id_t>(child_.pid), &info, WEXITED | WNOWAIT) < 0) {
    TM_ASSERT(errno == EINTR);
  }
  // Kill the rest of the process group before reaping, while the zombie still keeps its pid (the
  // group's id) from being reused.
  kill(-child_.pid, SIGKILL);
  int status = 0;
  while (waitpid(child_.pid, &status, 0) < 0) TM_ASSERT(errno == EINTR);
  exit_status_ =
      WIFSIGNALED(status) ? ExitStatus{0, WTERMSIG(status)} : ExitStatus{WEXITSTATUS(status), 0};
  return *exit_status_;
}

void Process::Pause() {
  if (!exit_status_) kill(-child_.pid, SIGSTOP);
}

void Process::Resume() {
  if (!exit_status_) kill(-child_.pid, SIGCONT);
}

}  // namespace tidemark::cluster
