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

constexpr size_t kReadBytes = size_t{1} << 16;
// Reading pauses while the unconsumed output exceeds this size, so that an endless line cannot fill
// the memory.
constexpr size_t kMaxLine = size_t{64} << 20;
// How long to wait for more output after the process has exited. A wrapper script may pipe the
// output through another process, such as `tee`.
constexpr Duration kLastLines = Duration::Millis(500);

// Measures how much of a span of real time is left for poll(). Rounds up, so that the caller does
// not spin.
class Countdown {
 public:
  explicit Countdown(Duration span)
      : end_(std::chrono::steady_clock::now() + std::chrono::microseconds(span.us)) {}
  int LeftMs() const {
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
  int got;
  do {
    got = poll(&readable, 1, countdown.LeftMs());
  } while (got < 0 && errno == EINTR);
  return got > 0;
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
    : child_(child), end_fd_(static_cast<int>(syscall(SYS_pidfd_open, child.pid, 0))) {}

Process::~Process() {
  Kill();
  CloseStdinNow();
  close(child_.stdout_fd);
  if (end_fd_ >= 0) close(end_fd_);
}

void Process::Write(std::string_view bytes) {
  if (child_.stdin_fd < 0 || close_when_written_) return;
  unwritten_.append(bytes);
  Flush();
}

void Process::CloseStdin() {
  close_when_written_ = true;
  Flush();
}

void Process::Flush() {
  while (WritesPending()) {
    ssize_t wrote =
        write(child_.stdin_fd, unwritten_.data() + written_, unwritten_.size() - written_);
    if (wrote >= 0) {
      written_ += static_cast<size_t>(wrote);
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != EINTR) {  // EPIPE: the process no longer reads
      CloseStdinNow();
      return;
    }
  }
  unwritten_.clear();
  written_ = 0;
  if (close_when_written_) CloseStdinNow();
}

void Process::CloseStdinNow() {
  unwritten_.clear();
  written_ = 0;
  if (child_.stdin_fd >= 0) close(child_.stdin_fd);
  child_.stdin_fd = -1;
}

void Process::ReadSome() {
  if (ended_ || TryToRead()) return;
  const bool is_over = end_fd_ >= 0 && AwaitReadable(end_fd_, Duration{0});
  if (!is_over || TryToRead() || ended_) return;
  // The process has exited, but its children keep its stdout open. Wait briefly, because they may
  // still forward its last lines.
  if (AwaitReadable(ReadableFd(), kLastLines)) {
    TryToRead();
  } else {
    ended_ = true;
  }
}

// Reads the child's available output into `read_`. Returns false if there is nothing to read now.
bool Process::TryToRead() {
  if (ReadableFd() < 0) return false;
  char bytes[kReadBytes];
  const ssize_t got = read(child_.stdout_fd, bytes, sizeof bytes);
  ended_ |= got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
  if (got <= 0) return false;
  const std::string_view news(bytes, static_cast<size_t>(got));
  if (const size_t last = news.rfind('\n'); last != news.npos) whole_ = read_.size() + last + 1;
  whole_ -= taken_;
  read_.erase(0, std::exchange(taken_, 0)).append(news);
  return true;
}

int Process::ReadableFd() const {
  return UnfinishedLine().size() > kMaxLine ? -1 : child_.stdout_fd;
}

std::optional<std::string_view> Process::NextLine() {
  if (taken_ >= (ended_ ? read_.size() : whole_)) return std::nullopt;
  const std::string_view line = UnfinishedLine().substr(0, UnfinishedLine().find('\n'));
  taken_ = std::min(taken_ + line.size() + 1, read_.size());
  return line;
}

bool Process::Await(Duration timeout) {
  if (ended_) return true;
  Countdown countdown(timeout);
  while (true) {
    pollfd fds[3] = {{ReadableFd(), POLLIN, 0},
                     {end_fd_, POLLIN, 0},
                     {WritesPending() ? child_.stdin_fd : -1, POLLOUT, 0}};
    int got = poll(fds, 3, countdown.LeftMs());
    if (got == 0) return false;
    if (fds[2].revents != 0) Flush();
    if (fds[0].revents != 0 || fds[1].revents != 0) {
      ReadSome();
      return true;
    }
  }
}

void Process::AddTo(std::vector<pollfd>* fds) const {
  if (!ended_) fds->insert(fds->end(), {{ReadableFd(), POLLIN, 0}, {end_fd_, POLLIN, 0}});
  if (WritesPending()) fds->push_back({child_.stdin_fd, POLLOUT, 0});
}

void Process::DoIo() {
  if (WritesPending()) Flush();
  ReadSome();
}

ExitStatus Process::Reap(Duration timeout) {
  if (exit_) return *exit_;
  // Without a pidfd (on old kernels), this waits with no timeout.
  if (end_fd_ >= 0 && !AwaitReadable(end_fd_, timeout)) return Kill();
  return WaitForEnd();
}

ExitStatus Process::Kill() {
  if (exit_) return *exit_;
  kill(child_.pid, SIGKILL);
  return WaitForEnd();
}

ExitStatus Process::WaitForEnd() {
  siginfo_t info = {};
  while (waitid(P_PID, static_cast<id_t>(child_.pid), &info, WEXITED | WNOWAIT) < 0) {
    TM_ASSERT(errno == EINTR);
  }
  // Kill the rest of the process group before reaping, while the zombie still keeps its pid (the
  // group's id) from being reused.
  kill(-child_.pid, SIGKILL);
  int status = 0;
  while (waitpid(child_.pid, &status, 0) < 0) TM_ASSERT(errno == EINTR);
  exit_ =
      WIFSIGNALED(status) ? ExitStatus{0, WTERMSIG(status)} : ExitStatus{WEXITSTATUS(status), 0};
  return *exit_;
}

void Process::Pause() {
  if (!exit_) kill(-child_.pid, SIGSTOP);
}

void Process::Resume() {
  if (!exit_) kill(-child_.pid, SIGCONT);
}

}  // namespace tidemark::cluster
