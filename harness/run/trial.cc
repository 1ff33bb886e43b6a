#include "harness/run/trial.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/check/report.h"
#include "harness/run/signals.h"

namespace tidemark::run {
namespace {

constexpr char kEraseLine[] = "\r\033[K";
constexpr Duration kMaxSilence = Duration::Millis(2000);

bool CanEraseLines() {
  const char* const kind = std::getenv("TERM");
  return isatty(STDERR_FILENO) != 0 && kind != nullptr && std::string_view(kind) != "dumb";
}

}  // namespace

std::string_view NameOf(Workload workload) {
  switch (workload) {
    case Workload::kRyw:
      return "ryw";
    case Workload::kLinKv:
      return "lin-kv";
  }
  return "";
}

std::string Seconds(Duration span) {
  const int64_t hundredths = span.ToMillis() / 10;
  return Concat(hundredths / 100, ".", hundredths / 10 % 10, hundredths % 10, " s");
}

Trial::Trial(const Options& options, Workload workload, const Place& place)
    : options_(options),
      workload_(workload),
      bed_(options, place),
      clients_(&bed_),
      on_terminal_(CanEraseLines()) {}

Trial::~Trial() = default;

bool Trial::over() const {
  return !violations_.empty() || !bed_.trouble().empty() || CaughtSignal() != 0;
}

bool Trial::Until(const std::function<bool()>& done, Duration limit) {
  const Time end = bed_.Now() + limit;
  while (!over()) {
    if (done()) return true;
    if (bed_.Now() >= end) break;
    if (judged_ != served_ && bed_.Now() >= next_check_) Judge();
    for (const Reply& reply : bed_.Pass(std::min(end, clients_.NextDeadline()))) Hear(reply);
    clients_.Expire();
    ShowProgress();
  }
  return false;
}

void Trial::Pass(Duration span) {
  Until([] { return false; }, span);
}

void Trial::Hear(const Reply& reply) {
  const json::Json* const request = reply.body.Find("in_reply_to");
  if (request == nullptr || !request->is_number()) {
    bed_.Fail(Concat(reply.node, " sent ", reply.client, " ", OneLine(reply.body.Spaced(), 300),
                     "\nA reply needs the msg_id of its request as in_reply_to."));
  }
  const Call* const call = clients_.Hear(reply);
  if (call != nullptr && call->served) ++served_;
}

bool Trial::Begin(const std::string& step) {
  if (judged_ != served_) Judge();
  if (over()) return false;
  std::fprintf(stderr, "%s%-6s %7s  %s\n", on_terminal_ ? kEraseLine : "",
               std::string(NameOf(workload_)).c_str(), Seconds(bed_.Now() - Time()).c_str(),
               step.c_str());
  next_progress_ = bed_.Now() + (on_terminal_ ? Duration() : kMaxSilence);
  return true;
}

void Trial::ShowProgress() {
  if (bed_.Now() < next_progress_) return;
  next_progress_ = bed_.Now() + (on_terminal_ ? Duration::Millis(100) : kMaxSilence);
  std::fprintf(stderr, "%s%14s    %zu requests, %zu served%s", on_terminal_ ? kEraseLine : "",
               Seconds(bed_.Now() - Time()).c_str(), clients_.calls().size(), served_,
               on_terminal_ ? "" : "\n");
}

// No message moves during a check, so checks get at most a tenth of the time.
void Trial::Judge() {
  const Time began = bed_.Now();
  Check(200'000);
  next_check_ = bed_.Now() + std::max(Duration::Millis(10), (bed_.Now() - began) * 10);
}

void Trial::Finish() {
  if (on_terminal_) std::fputs(kEraseLine, stderr);
  clients_.GiveUp();
  if (violations_.empty()) Check(check::CheckOptions().steps);
}

void Trial::Check(uint64_t steps) {
  judged_ = served_;
  check::CheckOptions options;
  options.search = workload_ == Workload::kLinKv;
  options.steps = steps;
  violations_.clear();
  unjudged_.clear();
  for (check::Violation& violation : check::CheckHistory(clients_.history(), options)) {
    if (violation.check == "unknown") {
      unjudged_ = std::move(violation.text);
    } else {
      violations_.push_back(std::move(violation));
    }
  }
}

}  // namespace tidemark::run
