// Converts a workload's result into a report::Run for drawing.
#ifndef TIDEMARK_HARNESS_RUN_REPORT_RUN_H_
#define TIDEMARK_HARNESS_RUN_REPORT_RUN_H_

#include "harness/report/run.h"
#include "harness/run/verdict.h"

namespace tidemark::run {

report::Run ToReportRun(const workload::TrialResult& result, const WorkloadVerdict& verdict);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_REPORT_RUN_H_
