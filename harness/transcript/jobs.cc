#include "harness/transcript/jobs.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/spawn.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/posix/descriptors.h"
#include "common/posix/signals.h"
#include "common/process/interrupt.h"
#include "common/process/processors.h"

namespace tidemark::transcript {
namespace {

using Clock = std::chrono::steady_clock;

// Receives the signals that mean "stop" through a descriptor that can be polled.
class StopSignals {
 public:
  StopSignals() : fd_(BlockAndOpenSignalFd(SignalSet({SIGINT, SIGTERM, SIGHUP}), 0, &before_)) {}
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;
  ~StopSignals() {
    close(fd_);
    Unblock();
  }
  int fd() const { return fd_; }
  // Consumes the pending signal, which would otherwise kill this process once unblocked.
  void Take() const {
    signalfd_siginfo info;
    if (read(fd_, &info, sizeof info) != sizeof info) return;
    NoteEndingSignal(static_cast<int>(info.ssi_signo), info.ssi_code);
  }
  void Unblock() const { sigprocmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_;
  int fd_;
};

// A child process that replays transcripts. It receives file indexes, and answers each with a
// JobEnd followed by the report text.
struct Worker {
  pid_t pid = -1;  // -1 if the worker has not started or has died
  int fd = -1;
  std::optional<size_t> file;  // nullopt while the worker is idle
  Clock::time_point started;
  std::string said;
};

struct JobEnd {
  Verdict verdict = Verdict::kPassed;
  size_t warnings = 0;
  size_t text_bytes = 0;
};

template <typename T>
std::string BytesOf(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

Replayed ReplayIn(const std::string& dir, const std::string& file, ReplayOptions options) {
  mkdir(dir.c_str(), 0700);
  options.play.dir = dir;
  Replayed replayed = ReplayFile(file, options);
  std::error_code ignored;
  std::filesystem::remove_all(dir, ignored);
  return replayed;
}

Replayed Failure(int status) {
  return {Verdict::kCannotRun,
          Concat("the process that replayed this transcript failed (wait status ", status,
                 "). This is a bug in the harness\n")};
}

// Kills the process group of each of the worker's nodes. When the worker dies, the kernel kills the
// nodes, but not their child processes.
void KillNodesOf(pid_t worker) {
  kill(worker, SIGSTOP);  // keep the worker from starting more nodes
  std::ifstream nodes(Concat("/proc/", worker, "/task/", worker, "/children"));
  for (pid_t node = 0; nodes >> node;) kill(-node, SIGKILL);
}

class Pool {
 public:
  Pool(const std::vector<std::string>& files, const ReplayOptions& options, std::string dir,
       size_t jobs)
      : files_(files), options_(options), dir_(std::move(dir)), workers_(jobs) {}
  ~Pool() {
    for (Worker& worker : workers_) {
      if (worker.pid < 0) continue;
      KillNodesOf(worker.pid);
      kill(worker.pid, SIGKILL);
      Reap(&worker);
    }
  }

  absl::Status Run(const std::function<void(const Finished&)>& report) {
    while (reported_ < files_.size()) {
      for (size_t slot = 0; slot < workers_.size() && next_ < files_.size(); ++slot) {
        if (workers_[slot].file) continue;
        if (absl::Status given = GiveNextTo(slot); !given.ok()) return given;
      }
      if (!Wait()) return absl::CancelledError("stopped by a signal");
      ReportInOrder(report);
    }
    return absl::OkStatus();
  }

 private:
  absl::Status GiveNextTo(size_t slot) {
    Worker& worker = workers_[slot];
    if (worker.pid < 0) {
      if (absl::Status started = Start(slot); !started.ok()) return started;
    }
    worker.file = next_++;
    worker.started = Clock::now();
    // Ignore a send error, because Wait detects a dead worker.
    (void)send(worker.fd, &*worker.file, sizeof *worker.file, MSG_NOSIGNAL);
    return absl::OkStatus();
  }

  absl::Status Start(size_t slot) {
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) {
      return absl::ErrnoToStatus(errno, "cannot make a socket");
    }
    const pid_t parent = getpid();
    const pid_t pid = fork();
    if (pid < 0) return absl::ErrnoToStatus(errno, "cannot fork");
    if (pid == 0) {
      cluster::DieWithParent(parent);
      signals_.Unblock();
      if (!options_.play.real_clock) StayOnOneProcessor(first_processor_ + slot);
      Work(fds[1]);
    }
    close(fds[1]);
    workers_[slot] = {.pid = pid, .fd = fds[0]};
    return absl::OkStatus();
  }

  // Runs in the worker, until the pool kills it.
  [[noreturn]] void Work(int fd) const {
    size_t file = 0;
    while (read(fd, &file, sizeof file) == sizeof file) {
      const Replayed replayed = ReplayIn(Concat(dir_, "/", file), files_[file], options_);
      WriteAll(fd, BytesOf(JobEnd{replayed.verdict, replayed.warnings, replayed.text.size()}) +
                       replayed.text);
    }
    _exit(1);
  }

  // Waits until some worker writes something or ends. Returns false on a signal to stop, or if poll
  // fails.
  bool Wait() {
    std::vector<pollfd> fds = {{signals_.fd(), POLLIN, 0}};
    for (const Worker& worker : workers_) fds.push_back({worker.fd, POLLIN, 0});
    if (poll(fds.data(), fds.size(), -1) < 0) return errno == EINTR;
    if (fds[0].revents != 0) {
      signals_.Take();
      return false;
    }
    for (size_t i = 0; i < workers_.size(); ++i) {
      if (fds[i + 1].revents != 0) Read(&workers_[i]);
    }
    return true;
  }

  void Read(Worker* worker) {
    char bytes[4096];
    const ssize_t got = read(worker->fd, bytes, sizeof bytes);
    if (got < 0 && errno == EINTR) return;
    if (got <= 0) return TakeDeath(worker);
    worker->said.append(bytes, static_cast<size_t>(got));
    JobEnd result;
    if (worker->said.size() < sizeof result) return;
    std::memcpy(&result, worker->said.data(), sizeof result);
    if (worker->said.size() < sizeof result + result.text_bytes) return;
    Finish(worker, {result.verdict, worker->said.substr(sizeof result), result.warnings});
  }

  void TakeDeath(Worker* worker) {
    const int status = Reap(worker);
    if (worker->file) Finish(worker, Failure(status));
  }

  // Waits for the worker to exit, and returns its waitpid status.
  static int Reap(Worker* worker) {
    close(worker->fd);
    int status = 0;
    waitpid(worker->pid, &status, 0);
    worker->fd = worker->pid = -1;
    return status;
  }

  void Finish(Worker* worker, Replayed replayed) {
    const std::chrono::duration<double, std::milli> took = Clock::now() - worker->started;
    finished_[*worker->file] = {*worker->file, std::move(replayed), took.count()};
    worker->file.reset();
    worker->said.clear();
  }

  void ReportInOrder(const std::function<void(const Finished&)>& report) {
    while (!finished_.empty() && finished_.begin()->first == reported_) {
      report(finished_.begin()->second);
      finished_.erase(finished_.begin());
      ++reported_;
    }
  }

  const std::vector<std::string>& files_;
  const ReplayOptions& options_;
  const std::string dir_;
  StopSignals signals_;
  // With the virtual clock, workers are pinned to CPUs starting at the current CPU, so that
  // concurrent harnesses do not all use CPU 0.
  const size_t first_processor_ = static_cast<size_t>(std::max(0, sched_getcpu()));
  size_t next_ = 0;
  size_t reported_ = 0;
  std::vector<Worker> workers_;
  std::map<size_t, Finished> finished_;
};

}  // namespace

absl::Status ReplayAll(const std::vector<std::string>& files, const ReplayOptions& options,
                       int jobs, const std::function<void(const Finished&)>& report) {
  absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  return Pool(files, options, dir->path(), static_cast<size_t>(std::max(jobs, 1))).Run(report);
}

}  // namespace tidemark::transcript
