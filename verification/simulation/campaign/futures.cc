#include "verification/simulation/campaign/futures.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <new>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/process/program.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/plan.h"

// From gcov's library, if that is linked.
extern "C" void __gcov_dump() __attribute__((weak));

namespace tidemark::simulation {
namespace {

constexpr size_t kMaxFatalMessageBytes = 2'000;
// How deeply futures branch again. With more levels, most futures would belong to the seed that
// happened to reach a coverage point first.
constexpr int kMaxForkDepth = 2;
// How many futures a seed has on average once every coverage point was reached often. Each coverage
// point has an equal share of them.
constexpr double kForksPerSeed = 1.0;
constexpr uint64_t kMaxReseed = uint64_t{1} << 32;  // a number that people can type

}  // namespace

struct SharedCoverageCounts::Counts {
  std::atomic<uint64_t> seed_count{0};
  std::array<std::atomic<uint64_t>, kMaxCoveragePoints> coverage_points{};
};

SharedCoverageCounts::SharedCoverageCounts() {
  void* const memory =
      mmap(nullptr, sizeof(Counts), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  TM_ASSERT(memory != MAP_FAILED);
  counts_ = new (memory) Counts;
}

SharedCoverageCounts::~SharedCoverageCounts() { munmap(counts_, sizeof(Counts)); }

void SharedCoverageCounts::CountSeed() { ++counts_->seed_count; }

uint64_t SharedCoverageCounts::CountPoint(size_t coverage_point) {
  TM_ASSERT(coverage_point < kMaxCoveragePoints);
  return counts_->coverage_points[coverage_point]++;
}

uint64_t SharedCoverageCounts::seed_count() const { return counts_->seed_count; }

std::optional<uint64_t> FutureForker::MaybeFork(const Settings& settings, int64_t now_us,
                                                const CoveragePointSet& coverage_points) {
  if (!IsWorthForking(coverage_points, settings, now_us) || fork_depth_ >= kMaxForkDepth) {
    return std::nullopt;
  }
  Random random = MakeRandomStream(settings.seed, 13, static_cast<uint64_t>(now_us));
  for (int i = 0; i < forks_per_point_; ++i) {
    const Reseed reseed{now_us, random.Next() % kMaxReseed};
    if (ForkFuture(reseed, settings)) return reseed.number;
  }
  return std::nullopt;
}

// A coverage point is always worth it the first time. After that, the more runs have reached it,
// the less often.
bool FutureForker::IsWorthForking(const CoveragePointSet& coverage_points, const Settings& settings,
                                  int64_t now_us) const {
  Random random = MakeRandomStream(settings.seed, 14, static_cast<uint64_t>(now_us));
  bool is_worth_forking = false;
  for (size_t i = 0; i < coverage_points.size(); ++i) {
    if (!coverage_points[i]) continue;
    const double times_reached = static_cast<double>(coverage_counts_->CountPoint(i));
    const double seed_count = static_cast<double>(coverage_counts_->seed_count());
    const double share_ppm = kForksPerSeed / kMaxCoveragePoints * 1'000'000;
    const bool is_drawn = static_cast<double>(DrawBetween(&random, 0, 999'999)) * times_reached <
                          share_ppm * seed_count;
    is_worth_forking = is_worth_forking || times_reached == 0 || is_drawn;
  }
  return is_worth_forking;
}

// Returns true in the child. In the parent, returns once the child has ended, so that only one
// process runs at a time.
bool FutureForker::ForkFuture(const Reseed& reseed, const Settings& settings) {
  int stderr_pipe[2];
  if (pipe(stderr_pipe) != 0) return false;
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) EndProcess();
    dup2(stderr_pipe[1], STDERR_FILENO);
    for (const int fd : stderr_pipe) close(fd);
    ++fork_depth_;
    return true;
  }
  close(stderr_pipe[1]);
  const std::string fatal_message = child < 0 ? "" : ReadFatalMessage(stderr_pipe[0]);
  close(stderr_pipe[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child || status == 0) return false;
  if (WIFEXITED(status) && WEXITSTATUS(status) == kNoResources) {
    PrintFatalMessage(fatal_message + "\n");
    _exit(kNoResources);
  }
  RunResult result;
  result.reseeds = settings.reseeds;
  result.reseeds.push_back(reseed);
  result.violation = MakeAssertionViolation(fatal_message, status);
  report_crash_(result);
  return false;
}

std::string ReadFatalMessage(int fd) {
  std::string text;
  char buffer[4096];
  for (ssize_t bytes_read; (bytes_read = read(fd, buffer, sizeof buffer)) > 0;) {
    text.append(buffer, static_cast<size_t>(bytes_read));
    if (text.size() > kMaxFatalMessageBytes) text.erase(0, text.size() - kMaxFatalMessageBytes);
  }
  while (!text.empty() && text.back() == '\n') text.pop_back();
  return text;
}

check::Violation MakeAssertionViolation(const std::string& fatal_message, int status) {
  const std::string exit_text = WIFSIGNALED(status) ? Concat("signal ", WTERMSIG(status))
                                                    : Concat("status ", WEXITSTATUS(status));
  return {"assertion", Concat(fatal_message, " (", exit_text, ")")};
}

void EndProcess() {
  if (__gcov_dump != nullptr) __gcov_dump();
  _exit(0);
}

}  // namespace tidemark::simulation
