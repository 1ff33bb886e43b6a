// Says how a read was served: by whom, after what wait, and why it was redirected.
#ifndef TIDEMARK_HARNESS_REPORT_SERVICE_H_
#define TIDEMARK_HARNESS_REPORT_SERVICE_H_

#include <string>

#include "common/json/json.h"
#include "harness/report/run.h"

namespace tidemark::report {

// Describes what the reply of `node` says about its service. `latency_text` is the time until the
// reply, such as "100 ms", or empty if that is unknown. It stands in for the wait of a redirected
// read, which the reply does not state.
ReadServiceText DescribeReadService(const json::Json& reply, const std::string& node,
                                    const std::string& latency_text);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_SERVICE_H_
