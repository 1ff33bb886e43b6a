// Draws a run as an SVG image, which looks like the page that page.h makes.
#ifndef TIDEMARK_HARNESS_REPORT_SVG_H_
#define TIDEMARK_HARNESS_REPORT_SVG_H_

#include <string>

#include "harness/report/run.h"

namespace tidemark::report {

std::string RenderSvg(const Run& run);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_SVG_H_
