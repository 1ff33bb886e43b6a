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
  StopSignals() : fd_(BlockAndOpenSignalFd(SignalSet({SIGINT, SIGTERM, SIGHUP}), 0, &old_mask_)) {}
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;
  ~StopSignals() {
    close(fd_);
    Unblock();
  }
  int fd() const { return fd_; }
  // Consumes the pending signal, which would otherwise kill this process once unblocked.
  void ConsumeSignal() const {
    signalfd_siginfo info;
    if (read(fd_, &info, sizeof info) != sizeof info) return;
    NoteEndingSignal(static_cast<int>(info.ssi_signo), info.ssi_code);
  }
  void Unblock() const { sigprocmask(SIG_SETMASK, &old_mask_, nullptr); }

 private:
  sigset_t old_mask_;
  int fd_;
};

// A child process that replays transcripts. It receives file indexes, and answers each with a
// JobResultHeader followed by the report text.
struct Worker {
  pid_t pid = -1;  // -1 if the worker has not started or has died
  int fd = -1;
  std::optional<size_t> file_index;  // nullopt while the worker is idle
  Clock::time_point started_at;
  std::string received_bytes;
};

struct JobResultHeader {
  ReplayVerdict verdict = ReplayVerdict::kPassed;
  size_t warning_count = 0;
  size_t text_bytes = 0;
};

template <typename T>
std::string BytesOf(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

ReplayResult ReplayInDirectory(const std::string& dir, const std::string& file,
                               ReplayOptions options) {
  mkdir(dir.c_str(), 0700);
  options.play_options.scratch_dir = dir;
  ReplayResult result = ReplayFile(file, options);
  std::error_code ignored;
  std::filesystem::remove_all(dir, ignored);
  return result;
}

ReplayResult WorkerCrashResult(int wait_status) {
  return {ReplayVerdict::kCannotRun,
          Concat("the process that replayed this transcript failed (wait status ", wait_status,
                 "). This is a bug in the harness\n")};
}

// Kills the process group of each of the worker's nodes. When the worker dies, the kernel kills the
// nodes, but not their child processes.
void KillNodesOf(pid_t worker) {
  kill(worker, SIGSTOP);  // keep the worker from starting more nodes
  std::ifstream nodes(Concat("/proc/", worker, "/task/", worker, "/children"));
  for (pid_t node = 0; nodes >> node;) kill(-node, SIGKILL);
}

class WorkerPool {
 public:
  WorkerPool(const std::vector<std::string>& files, const ReplayOptions& options, std::string dir,
             size_t jobs)
      : files_(files), options_(options), dir_(std::move(dir)), workers_(jobs) {}
  ~WorkerPool() {
    for (Worker& worker : workers_) {
      if (worker.pid < 0) continue;
      KillNodesOf(worker.pid);
      kill(worker.pid, SIGKILL);
      Reap(&worker);
    }
  }

  absl::Status Run(const std::function<void(const FinishedJob&)>& on_finished) {
    while (reported_count_ < files_.size()) {
      for (size_t slot = 0; slot < workers_.size() && next_file_index_ < files_.size(); ++slot) {
        if (workers_[slot].file_index) continue;
        if (absl::Status status = AssignNextFile(slot); !status.ok()) return status;
      }
      if (!PollWorkers()) return absl::CancelledError("stopped by a signal");
      ReportInOrder(on_finished);
    }
    return absl::OkStatus();
  }

 private:
  absl::Status AssignNextFile(size_t slot) {
    Worker& worker = workers_[slot];
    if (worker.pid < 0) {
      if (absl::Status start_status = StartWorker(slot); !start_status.ok()) return start_status;
    }
    worker.file_index = next_file_index_++;
    worker.started_at = Clock::now();
    // Ignore a send error, because PollWorkers detects a dead worker.
    (void)send(worker.fd, &*worker.file_index, sizeof *worker.file_index, MSG_NOSIGNAL);
    return absl::OkStatus();
  }

  absl::Status StartWorker(size_t slot) {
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
      if (!options_.play_options.uses_real_clock) StayOnOneProcessor(first_cpu_ + slot);
      RunWorkerLoop(fds[1]);
    }
    close(fds[1]);
    workers_[slot] = {.pid = pid, .fd = fds[0]};
    return absl::OkStatus();
  }

  // Runs in the worker, until the pool kills it.
  [[noreturn]] void RunWorkerLoop(int fd) const {
    size_t file_index = 0;
    while (read(fd, &file_index, sizeof file_index) == sizeof file_index) {
      const ReplayResult result =
          ReplayInDirectory(Concat(dir_, "/", file_index), files_[file_index], options_);
      WriteAll(fd, BytesOf(JobResultHeader{result.verdict, result.warning_count,
                                           result.report_text.size()}) +
                       result.report_text);
    }
    _exit(1);
  }

  // Waits until some worker writes something or ends. Returns false on a signal to stop, or if poll
  // fails.
  bool PollWorkers() {
    std::vector<pollfd> fds = {{signals_.fd(), POLLIN, 0}};
    for (const Worker& worker : workers_) fds.push_back({worker.fd, POLLIN, 0});
    if (poll(fds.data(), fds.size(), -1) < 0) return errno == EINTR;
    if (fds[0].revents != 0) {
      signals_.ConsumeSignal();
      return false;
    }
    for (size_t i = 0; i < workers_.size(); ++i) {
      if (fds[i + 1].revents != 0) ReadFromWorker(&workers_[i]);
    }
    return true;
  }

  void ReadFromWorker(Worker* worker) {
    char bytes[4096];
    const ssize_t bytes_read = read(worker->fd, bytes, sizeof bytes);
    if (bytes_read < 0 && errno == EINTR) return;
    if (bytes_read <= 0) return OnWorkerDied(worker);
    worker->received_bytes.append(bytes, static_cast<size_t>(bytes_read));
    JobResultHeader header;
    if (worker->received_bytes.size() < sizeof header) return;
    std::memcpy(&header, worker->received_bytes.data(), sizeof header);
    if (worker->received_bytes.size() < sizeof header + header.text_bytes) return;
    FinishJob(worker,
              {header.verdict, worker->received_bytes.substr(sizeof header), header.warning_count});
  }

  void OnWorkerDied(Worker* worker) {
    const int status = Reap(worker);
    if (worker->file_index) FinishJob(worker, WorkerCrashResult(status));
  }

  // Waits for the worker to exit, and returns its waitpid status.
  static int Reap(Worker* worker) {
    close(worker->fd);
    int status = 0;
    waitpid(worker->pid, &status, 0);
    worker->fd = worker->pid = -1;
    return status;
  }

  void FinishJob(Worker* worker, ReplayResult result) {
    const std::chrono::duration<double, std::milli> elapsed = Clock::now() - worker->started_at;
    unreported_jobs_[*worker->file_index] = {*worker->file_index, std::move(result),
                                             elapsed.count()};
    worker->file_index.reset();
    worker->received_bytes.clear();
  }

  void ReportInOrder(const std::function<void(const FinishedJob&)>& on_finished) {
    while (!unreported_jobs_.empty() && unreported_jobs_.begin()->first == reported_count_) {
      on_finished(unreported_jobs_.begin()->second);
      unreported_jobs_.erase(unreported_jobs_.begin());
      ++reported_count_;
    }
  }

  const std::vector<std::string>& files_;
  const ReplayOptions& options_;
  const std::string dir_;
  StopSignals signals_;
  // With the virtual clock, workers are pinned to CPUs starting at the current CPU, so that
  // concurrent harnesses do not all use CPU 0.
  const size_t first_cpu_ = static_cast<size_t>(std::max(0, sched_getcpu()));
  size_t next_file_index_ = 0;
  size_t reported_count_ = 0;
  std::vector<Worker> workers_;
  std::map<size_t, FinishedJob> unreported_jobs_;
};

}  // namespace

absl::Status ReplayAll(const std::vector<std::string>& files, const ReplayOptions& options,
                       int jobs, const std::function<void(const FinishedJob&)>& on_finished) {
  absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  return WorkerPool(files, options, dir->path(), static_cast<size_t>(std::max(jobs, 1)))
      .Run(on_finished);
}

}  // namespace tidemark::transcript
