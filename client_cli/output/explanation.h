// Renders the `explain` member of a ryw_read's reply: what the node based its decision on.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_EXPLANATION_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_EXPLANATION_H_

#include <string>

#include "client_cli/output/request_context.h"
#include "protocol/requests.h"

namespace tidemark::cli {

// Returns indented lines for the user, without a newline at the end.
std::string RenderExplanation(const protocol::Explanation& explanation,
                              const RequestContext& context = {});
// Like RenderExplanation, but for a read replica, which has no log or leader.
std::string RenderReplicaExplanation(const protocol::Explanation& explanation);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_EXPLANATION_H_
