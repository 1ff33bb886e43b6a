// The HTML, CSS and JavaScript of the report page. The build embeds them as constants, so the
// harness needs no other files.
#ifndef TIDEMARK_HARNESS_REPORT_PAGE_FILES_H_
#define TIDEMARK_HARNESS_REPORT_PAGE_FILES_H_

#include <string_view>

namespace tidemark::report {

extern const std::string_view kPageHtml;
extern const std::string_view kPageCss;
extern const std::string_view kPageJs;  // all scripts, concatenated

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_PAGE_FILES_H_
