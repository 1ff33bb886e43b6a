#include "common/base/abort_report.h"

#include <csignal>
#include <utility>

namespace tidemark {
namespace {

thread_local std::function<void()> the_report;

void OnAbort(int) {
  // Clear the callback first, so that an abort inside it does not run it again.
  const std::function<void()> report = std::exchange(the_report, nullptr);
  if (report) report();
}

}  // namespace

AbortReport::AbortReport(std::function<void()> report)
    : outer_(std::exchange(the_report, std::move(report))) {
  // The program still ends, because abort() continues after the handler returns.
  [[maybe_unused]] static const auto before = std::signal(SIGABRT, OnAbort);
}

AbortReport::~AbortReport() { the_report = std::move(outer_); }

}  // namespace tidemark
