// Calls a function that prints a report if an assertion ends the program.
#ifndef TIDEMARK_COMMON_BASE_ABORT_REPORT_H_
#define TIDEMARK_COMMON_BASE_ABORT_REPORT_H_

#include <functional>

namespace tidemark {

// Calls `report` if the current thread aborts while this object exists. Only the thread's newest
// AbortReport is called. `report` need not be async-signal-safe, because aborts come from
// assertions, which never fail inside malloc.
class AbortReport {
 public:
  explicit AbortReport(std::function<void()> report);
  ~AbortReport();
  AbortReport(const AbortReport&) = delete;
  AbortReport& operator=(const AbortReport&) = delete;

 private:
  std::function<void()> outer_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_ABORT_REPORT_H_
