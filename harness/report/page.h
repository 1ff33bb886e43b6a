// Writes a run as one HTML file that needs neither a network nor other files.
#ifndef TIDEMARK_HARNESS_REPORT_PAGE_H_
#define TIDEMARK_HARNESS_REPORT_PAGE_H_

#include <cstddef>
#include <string>

#include "harness/report/run.h"

namespace tidemark::report {

constexpr size_t kMaxPageBytes = 10'000'000;

// Returns an HTML page. To fit in `max_bytes` if possible, a large run is cut to the part around
// its first violation (or its end), and the page says what is omitted.
std::string RenderPage(const Run& run, size_t max_bytes = kMaxPageBytes);

// Returns the run as the JSON text that run.js reads. It contains no '<'.
std::string EncodePageData(const Run& run);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_PAGE_H_
