// Renders the `explain` member of a ryw_read's reply: what the node based its decision on.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_EXPLANATION_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_EXPLANATION_H_

#include <string>

#include "common/json/json.h"

namespace tidemark::cli {

// Returns indented lines for the user, without a newline at the end.
std::string RenderExplanation(const wire::Json& explain);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_EXPLANATION_H_
