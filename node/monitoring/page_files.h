// The live page's files. A rule in BUILD generates the source file that defines them.
#ifndef TIDEMARK_NODE_MONITORING_PAGE_FILES_H_
#define TIDEMARK_NODE_MONITORING_PAGE_FILES_H_

#include <string_view>

namespace tidemark::monitoring {

extern const std::string_view kLiveHtml;
extern const std::string_view kLiveCss;
extern const std::string_view kLiveJs;

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_PAGE_FILES_H_
