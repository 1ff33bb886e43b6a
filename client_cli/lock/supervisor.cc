#include "client_cli/lock/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>

#include "absl/cleanup/cleanup.h"
#include "client_cli/exit_status.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

constexpr int kForwarded[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
// As in a shell.
constexpr int kCannotExecute = 126;
constexpr int kNotFound = 127;

int OrThrow(int result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

// Returns a descriptor for the signals, and the mask before. Ctrl-Z is among them: it would stop
// this process, but not the command.
int TakeSignals(sigset_t* before) {
  signal(SIGCHLD, SIG_DFL);  // otherwise the command's status would be discarded
  sigset_t taken;
  sigemptyset(&taken);
  for (const int number : {SIGCHLD, SIGTSTP, SIGTTIN, SIGTTOU}) sigaddset(&taken, number);
  for (const int number : kForwarded) {
    struct sigaction action = {};
    sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) sigaddset(&taken, number);
  }
  pthread_sigmask(SIG_BLOCK, &taken, before);
  return OrThrow(signalfd(-1, &taken, SFD_NONBLOCK | SFD_CLOEXEC), "cannot wait for signals");
}

// A process that kills a group when this process has died, which the end of a pipe tells it.
class Guard {
 public:
  Guard() {
    int ends[2];
    OrThrow(pipe2(ends, O_CLOEXEC), "cannot create a pipe");
    pid_ = OrThrow(fork(), "cannot start a process");
    if (pid_ == 0) {
      close(ends[1]);
      pid_t group = 0;
      while (read(ends[0], &group, sizeof group) > 0) {
      }
      if (group > 0) kill(-group, SIGKILL);
      _exit(0);
    }
    setpgid(pid_, pid_);  // so that it survives the end of our own group
    close(ends[0]);
    pipe_ = ends[1];
  }
  ~Guard() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    close(pipe_);
  }
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;

  void Watch(pid_t group) const {
    [[maybe_unused]] const ssize_t written = write(pipe_, &group, sizeof group);
  }

 private:
  pid_t pid_ = 0;
  int pipe_ = -1;
};

// Lends the terminal to a group. That is done only when the command has asked for it, because
// other programs of our pipeline may need it too.
class LentTerminal {
 public:
  explicit LentTerminal(pid_t group) : group_(group), fd_(open("/dev/tty", O_RDWR | O_CLOEXEC)) {}
  ~LentTerminal() {
    if (fd_ < 0) return;
    if (tcgetpgrp(fd_) == group_) tcsetpgrp(fd_, getpgrp());
    close(fd_);
  }
  LentTerminal(const LentTerminal&) = delete;
  LentTerminal& operator=(const LentTerminal&) = delete;

  // Returns false while this process is in the background.
  bool Lend() const {
    return fd_ >= 0 && tcgetpgrp(fd_) == getpgrp() && tcsetpgrp(fd_, group_) == 0;
  }

 private:
  const pid_t group_;
  const int fd_;
};

// Returns an errno, or 0.
int Spawn(const Supervisor::Job& job, const sigset_t& mask, const Guard& guard, pid_t* pid) {
  std::vector<char*> words;
  for (const std::string& word : job.words) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  std::vector<char*> variables;
  for (const std::string& one : job.variables) variables.push_back(const_cast<char*>(one.c_str()));
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view name(*entry, std::strcspn(*entry, "=") + 1);
    const auto replaces = [name](const std::string& one) { return one.starts_with(name); };
    if (std::ranges::none_of(job.variables, replaces)) variables.push_back(*entry);
  }
  variables.push_back(nullptr);
  int errors[2];  // closed by a successful exec
  OrThrow(pipe2(errors, O_CLOEXEC), "cannot create a pipe");
  *pid = OrThrow(fork(), "cannot start a process");
  int error = 0;
  if (*pid == 0) {
    setpgid(0, 0);
    // Before the exec, or the command would go on unguarded if its parent died right now.
    guard.Watch(getpid());
    signal(SIGXFSZ, SIG_DFL);  // which our programs ignore
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    execvpe(words.front(), words.data(), variables.data());
    error = errno;
    [[maybe_unused]] const ssize_t written = write(errors[1], &error, sizeof error);
    _exit(kCannotExecute);
  }
  close(errors[1]);
  if (read(errors[0], &error, sizeof error) > 0) waitpid(*pid, nullptr, 0);
  close(errors[0]);
  return error;
}

void ForwardSignals(int signals, pid_t group) {
  signalfd_siginfo info;
  while (read(signals, &info, sizeof info) == sizeof info) {
    const int number = static_cast<int>(info.ssi_signo);
    if (std::ranges::count(kForwarded, number) == 0) continue;
    kill(-group, number);
    kill(-group, SIGCONT);  // a stopped process would not act on it
  }
}

bool HasChildIn(pid_t group) {
  siginfo_t info;
  return waitid(P_PGID, static_cast<id_t>(group), &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

// Nobody is reaped before the end, so that the number of the group is not given out meanwhile.
void EndGroup(pid_t group, bool has_leader, std::chrono::milliseconds grace) {
  kill(-group, SIGTERM);
  kill(-group, SIGCONT);
  std::this_thread::sleep_for(grace);
  kill(-group, SIGKILL);
  if (!has_leader) return;
  kill(group, SIGKILL);  // it may have left its group
  waitpid(group, nullptr, 0);
}

}  // namespace

Supervisor::Supervisor()
    : wake_fd_(OrThrow(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC), "cannot create an eventfd")) {}

Supervisor::~Supervisor() { close(wake_fd_); }

void Supervisor::Wake() const { eventfd_write(wake_fd_, 1); }

Supervisor::Result Supervisor::Run(const Job& job) const {
  constexpr int kAskForTerminalMs = 200;
  sigset_t mask;
  const int signals = TakeSignals(&mask);
  const absl::Cleanup closes = [signals] { close(signals); };
  const Guard guard;
  if (job.must_end()) return {.was_ended = true};
  // The children of a script may outlive it, and still need the lock. They become ours then.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  pid_t pid = 0;
  if (const int error = Spawn(job, mask, guard, &pid); error != 0) {
    return {.status = error == ENOENT ? kNotFound : kCannotExecute,
            .problem = Concat("cannot start ", job.words.front(), ": ", std::strerror(error))};
  }
  const LentTerminal terminal(pid);
  bool wants_terminal = false;
  std::optional<int> exit_status;
  while (!job.must_end()) {
    int status = 0;
    for (pid_t child = 0; (child = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
      if (child == pid && WIFEXITED(status)) exit_status = WEXITSTATUS(status);
      if (child == pid && WIFSIGNALED(status)) exit_status = kSignalled + WTERMSIG(status);
      if (!WIFSTOPPED(status)) continue;
      wants_terminal = WSTOPSIG(status) == SIGTTIN || WSTOPSIG(status) == SIGTTOU;
      // No shell would notice that Ctrl-Z has stopped it, and take the terminal back.
      if (WSTOPSIG(status) == SIGTSTP) kill(-pid, SIGCONT);
    }
    if (exit_status && !HasChildIn(pid)) return {*exit_status};
    if (wants_terminal && terminal.Lend()) {
      wants_terminal = false;
      kill(-pid, SIGCONT);
    }
    pollfd fds[] = {{signals, POLLIN, 0}, {wake_fd_, POLLIN, 0}};
    poll(fds, 2, wants_terminal ? kAskForTerminalMs : -1);
    ForwardSignals(signals, pid);
    eventfd_t wakes = 0;
    eventfd_read(wake_fd_, &wakes);
  }
  EndGroup(pid, /*has_leader=*/!exit_status, job.grace);
  return {.was_ended = true};
}

}  // namespace tidemark::cli
