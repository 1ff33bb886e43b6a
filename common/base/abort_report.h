// Calls a function that prints a report if an assertion ends the program.
#ifndef TIDEMARK_COMMON_BASE_ABORT_REPORT_H_
#define TIDEMARK_COMMON_BASE_ABORT_REPORT_H_

#include <functional>

namespace tidemark {

// While an object exists, an abort in the thread that made it calls `report` first, unless
// that thread has a newer object. Aborts come
// from assertions, which fail between two statements and not within malloc, so `report` may call
// any function.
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
