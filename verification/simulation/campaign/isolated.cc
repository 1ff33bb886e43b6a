#include "verification/simulation/campaign/isolated.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/process/program.h"
#include "verification/simulation/campaign/futures.h"
#include "verification/simulation/campaign/result_line.h"

namespace tidemark::simulation {
namespace {

absl::Status ErrnoError(const char* action) {
  return absl::InternalError(Concat("cannot ", action, ": ", std::strerror(errno)));
}

// A child process that runs every `jobs`-th seed from `first_seed` on, and what is known about it.
class Worker {
 public:
  // `coverage_counts` is null if there are to be no futures.
  Worker(const SeedBatch* batch, uint64_t first_seed, SharedCoverageCounts* coverage_counts)
      : batch_(batch), coverage_counts_(coverage_counts), next_seed_(first_seed) {}

  // An error if the system had no memory or no thread for the process. That says nothing about the
  // seed.
  const absl::Status& resource_error() const { return resource_error_; }
  bool IsFinished() const { return next_seed_ >= batch_->first_seed + batch_->seed_count; }
  int results_fd() const { return results_fd_; }

  absl::Status Start() {
    int results_pipe[2];
    int stderr_pipe[2];
    if (pipe(results_pipe) != 0 || pipe(stderr_pipe) != 0) return ErrnoError("make a pipe");
    pid_ = fork();
    if (pid_ < 0) return ErrnoError("start a process");
    if (pid_ == 0) {
      dup2(stderr_pipe[1], STDERR_FILENO);
      for (const int fd : {results_pipe[0], stderr_pipe[0], stderr_pipe[1]}) close(fd);
      RunSeeds(results_pipe[1]);
      EndProcess();
    }
    close(results_pipe[1]);
    close(stderr_pipe[1]);
    results_fd_ = results_pipe[0];
    stderr_fd_ = stderr_pipe[0];
    return absl::OkStatus();
  }

  // Reads what has come and hands over the runs that are complete. Returns false if `on_run` wants
  // no more, or if the system has refused something.
  bool ReadResults(const std::function<bool(const SeedRun&)>& on_run) {
    char buffer[1 << 16];
    const ssize_t bytes_read = read(results_fd_, buffer, sizeof buffer);
    if (bytes_read > 0) buffer_.append(buffer, static_cast<size_t>(bytes_read));
    for (size_t end = buffer_.find('\n'); end != std::string::npos; end = buffer_.find('\n')) {
      SeedRun run{next_seed_, false, {}};
      TM_ASSERT(ParseResultLine(buffer_.substr(0, end), &run.result));
      buffer_.erase(0, end + 1);
      run.is_future = run.result.reseeds.size() > batch_->settings.reseeds.size();
      if (!run.is_future) next_seed_ += static_cast<uint64_t>(batch_->jobs);
      if (!on_run(run)) return false;
    }
    if (bytes_read > 0 || (bytes_read < 0 && errno == EINTR)) return true;
    return OnProcessEnded(on_run);
  }

  void Stop() {
    if (pid_ <= 0) return;
    kill(pid_, SIGKILL);
    Reap();
  }

 private:
  void RunSeeds(int out_fd) {
    Settings settings = batch_->settings;
    FutureForker forker(batch_->futures_per_point, coverage_counts_,
                        [&](const RunResult& result) { WriteResult(out_fd, result); });
    for (; !IsFinished(); next_seed_ += static_cast<uint64_t>(batch_->jobs)) {
      settings.seed = next_seed_;
      if (coverage_counts_ != nullptr) coverage_counts_->CountSeed();
      const RunResult result =
          batch_->simulate(settings, coverage_counts_ == nullptr ? nullptr : &forker);
      if (!WriteResult(out_fd, result) || forker.in_future()) return;
    }
  }

  static bool WriteResult(int out_fd, const RunResult& result) {
    const std::string line = FormatResultLine(result) + "\n";
    return write(out_fd, line.data(), line.size()) == static_cast<ssize_t>(line.size());
  }

  // The process has ended. Unless it has finished all its work, the seed that it was running caused
  // that.
  bool OnProcessEnded(const std::function<bool(const SeedRun&)>& on_run) {
    const std::string fatal_message = ReadFatalMessage(stderr_fd_);
    const int status = Reap();
    if (IsFinished()) return true;
    if (WIFEXITED(status) && WEXITSTATUS(status) == kNoResources) {
      resource_error_ = absl::ResourceExhaustedError(fatal_message);
      return false;
    }
    SeedRun run{next_seed_, false, {}};
    run.result.reseeds = batch_->settings.reseeds;
    run.result.violation = MakeAssertionViolation(fatal_message, status);
    next_seed_ += static_cast<uint64_t>(batch_->jobs);
    return on_run(run);
  }

  int Reap() {
    int status = 0;
    waitpid(pid_, &status, 0);
    close(results_fd_);
    close(stderr_fd_);
    pid_ = results_fd_ = stderr_fd_ = -1;
    buffer_.clear();
    return status;
  }

  const SeedBatch* const batch_;
  SharedCoverageCounts* const coverage_counts_;
  uint64_t next_seed_;
  pid_t pid_ = -1;
  int results_fd_ = -1;
  int stderr_fd_ = -1;
  std::string buffer_;
  absl::Status resource_error_;
};

// Starts a process for each worker that has work but no process, and waits until one of them has
// output. Returns false if all work is done.
absl::StatusOr<bool> StartAndPollWorkers(std::vector<Worker>* workers,
                                         std::vector<pollfd>* poll_fds) {
  poll_fds->clear();
  for (Worker& worker : *workers) {
    if (worker.results_fd() < 0 && !worker.IsFinished()) {
      if (absl::Status start_status = worker.Start(); !start_status.ok()) return start_status;
    }
    poll_fds->push_back({worker.results_fd(), POLLIN, 0});
  }
  const bool any_running =
      std::ranges::any_of(*poll_fds, [](const pollfd& p) { return p.fd >= 0; });
  if (any_running && poll(poll_fds->data(), poll_fds->size(), -1) < 0 && errno != EINTR) {
    return ErrnoError("poll");
  }
  return any_running;
}

}  // namespace

int64_t SimulatedUs(const SeedRun& run) {
  const int64_t began_us = run.is_future ? run.result.reseeds.back().at_us : 0;
  return std::max<int64_t>(0, run.result.ended_at_us - began_us);
}

absl::Status RunBatch(const SeedBatch& batch, const std::function<bool(const SeedRun&)>& on_run) {
  TM_ASSERT(batch.jobs > 0);
  std::unique_ptr<SharedCoverageCounts> coverage_counts;
  if (batch.futures_per_point > 0) coverage_counts = std::make_unique<SharedCoverageCounts>();
  std::vector<Worker> workers;
  for (int i = 0; i < batch.jobs; ++i) {
    workers.emplace_back(&batch, batch.first_seed + static_cast<uint64_t>(i),
                         coverage_counts.get());
  }
  std::vector<pollfd> poll_fds;
  absl::StatusOr<bool> has_work = true;
  bool keep_going = true;
  while (keep_going) {
    has_work = StartAndPollWorkers(&workers, &poll_fds);
    if (!has_work.ok() || !*has_work) break;
    for (size_t i = 0; i < workers.size() && keep_going; ++i) {
      if (poll_fds[i].revents != 0) keep_going = workers[i].ReadResults(on_run);
    }
  }
  absl::Status status = has_work.status();
  for (Worker& worker : workers) {
    worker.Stop();
    status.Update(worker.resource_error());
  }
  return status;
}

absl::StatusOr<RunResult> RunIsolated(const Settings& settings) {
  SeedBatch batch;
  batch.settings = settings;
  batch.first_seed = settings.seed;
  RunResult result;
  absl::Status status = RunBatch(batch, [&](const SeedRun& run) {
    result = run.result;
    return true;
  });
  if (!status.ok()) return status;
  return result;
}

}  // namespace tidemark::simulation
