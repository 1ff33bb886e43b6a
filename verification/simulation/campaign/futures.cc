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

constexpr size_t kFatalMessage = 2'000;
// How deeply futures branch again. With more levels, most futures would belong to the seed that
// happened to reach a coverage point first.
constexpr int kDeepest = 2;
// How many futures a seed has on average once every coverage point was reached often. Each coverage
// point has an equal share of them.
constexpr double kForksASeed = 1.0;
constexpr uint64_t kMaxReseed = uint64_t{1} << 32;  // a number that people can type

}  // namespace

struct SharedTally::Counts {
  std::atomic<uint64_t> seeds{0};
  std::array<std::atomic<uint64_t>, kMaxCoveragePoints> coverage_points{};
};

SharedTally::SharedTally() {
  void* const memory =
      mmap(nullptr, sizeof(Counts), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  TM_ASSERT(memory != MAP_FAILED);
  counts_ = new (memory) Counts;
}

SharedTally::~SharedTally() { munmap(counts_, sizeof(Counts)); }

void SharedTally::CountSeed() { ++counts_->seeds; }

uint64_t SharedTally::Count(size_t coverage_point) {
  TM_ASSERT(coverage_point < kMaxCoveragePoints);
  return counts_->coverage_points[coverage_point]++;
}

uint64_t SharedTally::seeds() const { return counts_->seeds; }

std::optional<uint64_t> Futures::At(const Settings& settings, int64_t now_us,
                                    const CoveragePointSet& coverage_points) {
  if (!Worth(coverage_points, settings, now_us) || depth_ >= kDeepest) return std::nullopt;
  Random random = Chance(settings.seed, 13, static_cast<uint64_t>(now_us));
  for (int i = 0; i < each_; ++i) {
    const Reseed reseed{now_us, random.Next() % kMaxReseed};
    if (Enter(reseed, settings)) return reseed.number;
  }
  return std::nullopt;
}

// A coverage point is always worth it the first time. After that, the more runs have reached it,
// the less often.
bool Futures::Worth(const CoveragePointSet& coverage_points, const Settings& settings,
                    int64_t now_us) const {
  Random random = Chance(settings.seed, 14, static_cast<uint64_t>(now_us));
  bool worth = false;
  for (size_t i = 0; i < coverage_points.size(); ++i) {
    if (!coverage_points[i]) continue;
    const double before = static_cast<double>(tally_->Count(i));
    const double seeds = static_cast<double>(tally_->seeds());
    const double share = kForksASeed / kMaxCoveragePoints * 1'000'000;
    const bool drawn = static_cast<double>(Draw(&random, 0, 999'999)) * before < share * seeds;
    worth = worth || before == 0 || drawn;
  }
  return worth;
}

// Returns true in the child. In the parent, returns once the child has ended, so that only one
// process runs at a time.
bool Futures::Enter(const Reseed& reseed, const Settings& settings) {
  int errors[2];
  if (pipe(errors) != 0) return false;
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) EndProcess();
    dup2(errors[1], STDERR_FILENO);
    for (const int fd : errors) close(fd);
    ++depth_;
    return true;
  }
  close(errors[1]);
  const std::string fatal_message = child < 0 ? "" : ReadFatalMessage(errors[0]);
  close(errors[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child || status == 0) return false;
  if (WIFEXITED(status) && WEXITSTATUS(status) == kNoResources) {
    PrintFatalMessage(fatal_message + "\n");
    _exit(kNoResources);
  }
  Result result;
  result.reseeds = settings.reseeds;
  result.reseeds.push_back(reseed);
  result.violation = AssertionIn(fatal_message, status);
  report_(result);
  return false;
}

std::string ReadFatalMessage(int fd) {
  std::string text;
  char buffer[4096];
  for (ssize_t got; (got = read(fd, buffer, sizeof buffer)) > 0;) {
    text.append(buffer, static_cast<size_t>(got));
    if (text.size() > kFatalMessage) text.erase(0, text.size() - kFatalMessage);
  }
  while (!text.empty() && text.back() == '\n') text.pop_back();
  return text;
}

check::Violation AssertionIn(const std::string& fatal_message, int status) {
  const std::string how = WIFSIGNALED(status) ? Concat("signal ", WTERMSIG(status))
                                              : Concat("status ", WEXITSTATUS(status));
  return {"assertion", Concat(fatal_message, " (", how, ")")};
}

void EndProcess() {
  if (__gcov_dump != nullptr) __gcov_dump();
  _exit(0);
}

}  // namespace tidemark::simulation
