// The files of the live page. A rule in BUILD makes their source.
#ifndef TIDEMARK_NODE_MONITORING_PAGE_FILES_H_
#define TIDEMARK_NODE_MONITORING_PAGE_FILES_H_

#include <string_view>

namespace tidemark::monitoring {

extern const std::string_view kLiveHtml;
extern const std::string_view kLiveCss;
extern const std::string_view kLiveJs;

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_PAGE_FILES_H_
