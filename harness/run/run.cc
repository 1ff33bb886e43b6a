#include "harness/run/run.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/one_line.h"
#include "harness/check/formats/jsonl.h"
#include "harness/report/page.h"
#include "harness/run/like_maelstrom.h"
#include "harness/run/picture.h"
#include "harness/run/schedule.h"
#include "harness/run/signals.h"
#include "harness/run/verdict.h"
#include "harness/transcript/terminal.h"

namespace tidemark::run {
namespace {

namespace fs = std::filesystem;

const char* LabelOf(Status status) {
  switch (status) {
    case Status::kKept:
      return "PASSED";
    case Status::kBroken:
      return "FAILED";
    case Status::kWrongUsage:
    case Status::kNoVerdict:
      return "NOT TESTED";
  }
  return "";
}

// Looks where execvp does. Returns an empty text if the program is there.
std::string WhyNoProgram(const std::string& program) {
  constexpr char kMissing[] = "there is no such file, and no such program in PATH";
  std::error_code error;
  if (program.find('/') != std::string::npos) {
    const fs::file_status status = fs::status(program, error);
    if (!fs::status_known(status)) return error.message();
    return fs::is_regular_file(status) ? "" : kMissing;
  }
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path != nullptr ? path : "/bin:/usr/bin");
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (fs::is_regular_file(fs::path(folder) / program, error)) return "";
  }
  return kMissing;
}

class Runner {
 public:
  Runner(const Options& options, std::string scratch)
      : options_(options), scratch_(std::move(scratch)) {}

  Status Run() {
    if (options_.like_maelstrom) {
      return RunLikeMaelstrom(options_, NewPlace("")) ? Status::kKept : Status::kBroken;
    }
    for (const Workload workload : {Workload::kRyw, Workload::kLinKv}) RemoveOldFiles(workload);
    if (options_.workloads.empty()) return RunBoth();
    for (const Workload workload : options_.workloads) {
      dialect_.strings = workload == Workload::kRyw;
      if (const Status status = Test(workload); status != Status::kKept) return status;
    }
    return Status::kKept;
  }

 private:
  Status RunBoth() {
    const Status ryw = Test(Workload::kRyw);
    const bool only_lacks = reached_ == Reached::kNotOffered && !crashed_;
    if ((ryw != Status::kKept && !only_lacks) || CaughtSignal() != 0) return ryw;
    const Status lin_kv = Test(Workload::kLinKv);
    return lin_kv == Status::kKept ? ryw : lin_kv;
  }

  Status Test(Workload workload) {
    const std::string name(NameOf(workload));
    std::optional<Trial> trial;
    do {
      trial.reset();
      RemoveOldFiles(workload);
      trial.emplace(options_, workload, NewPlace(name + "-"));
      reached_ = RunSchedule(&*trial, dialect_);
      trial->Finish();
      crashed_ = trial->bed().some_node_ended();
    } while (CaughtSignal() == 0 && trial->violations().empty() && MakeAllowance());
    trial->bed().Stop();

    const bool optional = workload == Workload::kLinKv && options_.workloads.empty();
    const bool lacks = reached_ != Reached::kTested && trial->violations().empty();
    if (optional && lacks && CaughtSignal() == 0) {
      std::printf("SKIPPED  lin-kv: The node did not serve write, read and cas. It need not.\n");
      return Status::kKept;
    }
    const Verdict verdict = VerdictOn(*trial);
    std::printf("%s  %s: %s\n%s", LabelOf(verdict.status), name.c_str(), verdict.headline.c_str(),
                verdict.details.c_str());
    std::fflush(stdout);
    Save(*trial, verdict);
    return verdict.status;
  }

  // Returns true if the trial is worth another try, under conditions that the node may expect.
  bool MakeAllowance() {
    if (reached_ == Reached::kBadToken && std::exchange(dialect_.try_tokens, false)) {
      std::fputs("trouble during a request with `session`: again without, in case that is why\n",
                 stderr);
      return true;
    }
    if (reached_ == Reached::kNotStarted && crashed_ && std::exchange(own_folder_, false)) {
      std::fputs("the node ends in an empty folder: again in this one\n", stderr);
      return true;
    }
    return false;
  }

  Place NewPlace(const std::string& log_prefix) {
    const std::string folder = Concat(scratch_, "/", ++places_);
    std::error_code error;
    fs::create_directory(folder, error);
    return {folder, fs::absolute(options_.store, error) / log_prefix, own_folder_};
  }

  std::string PathOf(Workload workload, std::string_view ending) const {
    return fs::path(options_.store) / Concat(NameOf(workload), ending);
  }

  // They would be taken for this run's.
  void RemoveOldFiles(Workload workload) const {
    std::error_code error;
    fs::remove(PathOf(workload, ".history"), error);
    fs::remove(PathOf(workload, ".html"), error);
    int node = 1;
    while (fs::remove(PathOf(workload, Concat("-n", node, ".log")), error)) ++node;
  }

  void Save(const Trial& trial, const Verdict& verdict) const {
    const auto save = [&](const char* what, std::string_view ending, const std::string& text) {
      const std::string path = PathOf(trial.workload(), ending);
      const absl::Status written = WriteFileAtomically(path, text);
      if (!written.ok()) return transcript::ReportError("run", MessageOf(written));
      std::printf("  %s %s\n", what, OneLine(path).c_str());
    };
    if (trial.clients().calls().empty()) return;
    std::printf("  the seed:       %s\n", Concat(options_.seed).c_str());
    std::string history;
    check::AppendJsonl(trial.clients().history(), &history);
    save("the history:   ", ".history", history);
    save("the page:      ", ".html", report::Page(PictureOf(trial, verdict)));
    std::printf("  nodes' stderr:  %s\n", OneLine(PathOf(trial.workload(), "-n*.log")).c_str());
    std::fflush(stdout);
  }

  const Options& options_;
  const std::string scratch_;
  int places_ = 0;
  bool own_folder_ = true;
  Dialect dialect_;
  // Of the last trial.
  Reached reached_ = Reached::kNotStarted;
  bool crashed_ = false;
};

}  // namespace

int RunWorkloads(Options options) {
  if (const std::string why = options.like_maelstrom ? "" : WhyNoProgram(options.command[0]);
      !why.empty()) {
    transcript::ReportError("run", Concat("cannot run ", options.command[0], ": ", why));
    return static_cast<int>(Status::kWrongUsage);
  }
  CatchSignals();
  const absl::StatusOr<cluster::TempDir> scratch = cluster::TempDir::Create();
  if (!scratch.ok()) {
    transcript::ReportError("run", MessageOf(scratch.status()));
    return static_cast<int>(Status::kNoVerdict);
  }
  if (options.store.empty())
    options.store = options.like_maelstrom ? scratch->path() : "harness-run";
  std::error_code error;
  fs::create_directories(options.store, error);
  if (error || access(options.store.c_str(), W_OK) != 0) {
    transcript::ReportError(
        "run", Concat("cannot write to the folder ", options.store, ": name another with --store"));
    return static_cast<int>(Status::kWrongUsage);
  }
  const Status status = Runner(options, scratch->path()).Run();
  return CaughtSignal() != 0 ? 128 + CaughtSignal() : static_cast<int>(status);
}

}  // namespace tidemark::run
