#include "node/commands/network/dev/node_processes.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <map>
#include <string_view>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/posix/descriptors.h"
#include "common/posix/signals.h"
#include "node/host/exit_status.h"
#include "node/monitoring/service_manager.h"

namespace tidemark::net {
namespace {

// Blocks the signals and returns a signalfd. Children inherit the mask, so a signal stays pending
// until their node reads it.
int OpenSignalDescriptor() {
  std::signal(SIGCHLD, SIG_DFL);  // if SIGCHLD is ignored, waitpid gets no exit statuses
  return BlockAndOpenSignalFd(SignalSet({SIGTERM, SIGINT, SIGHUP, SIGCHLD}), SFD_NONBLOCK);
}

// Opens the socket on which the nodes report readiness, as they do to systemd. Sets `*name` to the
// value for NOTIFY_SOCKET.
int OpenNotifySocket(std::string* name) {
  constexpr char kProblem[] = "no socket for the nodes' reports";
  const int fd = OrThrow(socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), kProblem);
  sockaddr_un address = {.sun_family = AF_UNIX};
  socklen_t size = sizeof address;
  // Without a path, the system chooses an abstract name.
  OrThrow(bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address.sun_family), kProblem);
  OrThrow(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), kProblem);
  name->assign(address.sun_path, size - offsetof(sockaddr_un, sun_path));
  name->front() = '@';
  return fd;
}

class Supervisor {
 public:
  Supervisor() : signal_fd_(OpenSignalDescriptor()), notify_fd_(OpenNotifySocket(&notify_name_)) {}
  ~Supervisor() { CloseDescriptors(); }
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  pid_t Start(const NodeProcess& node) {
    const pid_t parent = getpid();
    const pid_t pid = OrThrow(fork(), "no process for a node");
    if (pid == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      if (getppid() != parent) _exit(EXIT_FAILURE);
      CloseDescriptors();
      setenv("NOTIFY_SOCKET", notify_name_.c_str(), /*replace=*/1);
      _exit(node.run());
    }
    running_nodes_[pid] = node.name;
    ++starting_count_;
    return pid;
  }

  int Supervise(logging::Log* log, const std::function<void()>& on_ready) {
    while (!running_nodes_.empty()) {
      pollfd events[] = {{signal_fd_, POLLIN, 0}, {notify_fd_, POLLIN, 0}};
      poll(events, 2, -1);
      ForwardSignals();
      ReapChildren(log);
      char report[32];
      for (ssize_t size = 0; (size = recv(notify_fd_, report, sizeof report, 0)) >= 0;) {
        const bool is_ready = std::string_view(report, static_cast<size_t>(size)) == "READY=1";
        if (is_ready && starting_count_ > 0 && !is_stopping_ && --starting_count_ == 0) on_ready();
      }
    }
    return exit_status_;
  }

 private:
  void CloseDescriptors() const {
    close(signal_fd_);
    close(notify_fd_);
  }

  void SignalAllNodes(int signal) const {
    for (const auto& [pid, name] : running_nodes_) kill(pid, signal);
  }

  void Stop() {
    is_stopping_ = true;
    SignalAllNodes(SIGTERM);
    SignalAllNodes(SIGCONT);  // the user may have suspended a node
  }

  void ForwardSignals() {
    for (signalfd_siginfo signal; read(signal_fd_, &signal, sizeof signal) == sizeof signal;) {
      if (signal.ssi_signo == SIGHUP) SignalAllNodes(SIGHUP);
      if (signal.ssi_signo == SIGINT || signal.ssi_signo == SIGTERM) Stop();
    }
  }

  void ReapChildren(logging::Log* log) {
    constexpr int kSignalExitBase = 128;  // shells report 128 + the signal number
    int wait_status = 0;
    for (pid_t pid = 0; (pid = waitpid(-1, &wait_status, WNOHANG)) > 0;) {
      const auto ended_node = running_nodes_.extract(pid);
      if (ended_node.empty()) continue;  // a child inherited from a shell that exec'd this program
      const bool exited_normally = WIFEXITED(wait_status);
      const int status =
          exited_normally ? WEXITSTATUS(wait_status) : kSignalExitBase + WTERMSIG(wait_status);
      const bool others_keep_running =
          !is_stopping_ && starting_count_ == 0 && !running_nodes_.empty();
      if (!others_keep_running && exit_status_ == host::kExitOk) exit_status_ = status;
      if (!others_keep_running && !is_stopping_) Stop();
      if (!others_keep_running && exited_normally) {
        continue;  // the node has logged the reason itself
      }
      log->Emit(
          Now(),
          {logging::Level::kWarning,
           Concat(ended_node.mapped(),
                  exited_normally ? " has ended with status " : " was killed by signal ",
                  exited_normally ? status : WTERMSIG(wait_status),
                  others_keep_running ? ". The other nodes go on: to bring it back, restart --dev"
                                      : "")});
    }
  }

  std::string notify_name_;
  const int signal_fd_;
  const int notify_fd_;
  std::map<pid_t, std::string> running_nodes_;
  size_t starting_count_ = 0;
  bool is_stopping_ = false;
  int exit_status_ = host::kExitOk;
};

}  // namespace

int RunNodeProcesses(const std::vector<NodeProcess>& nodes, const logging::Options& log_options,
                     const std::function<void(const std::vector<pid_t>&)>& on_ready) {
  std::signal(SIGPIPE, SIG_IGN);
  Supervisor supervisor;
  std::vector<pid_t> pids;
  pids.reserve(nodes.size());
  for (const NodeProcess& node : nodes) pids.push_back(supervisor.Start(node));
  // The log is created after the forks, because it starts a thread.
  logging::Log log(STDERR_FILENO, log_options);
  const int status = supervisor.Supervise(&log, [&] {
    on_ready(pids);
    const absl::Status notify_status = monitoring::NotifyServiceManager("READY=1");
    if (!notify_status.ok()) {
      log.Emit(Now(), {logging::Level::kWarning, std::string(notify_status.message())});
    }
  });
  log.Finish(Now());
  return status;
}

}  // namespace tidemark::net
