// Suggests corrections for a mistyped command or option.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_SUGGESTION_H_
#define TIDEMARK_CLIENT_CLI_PARSE_SUGGESTION_H_

#include <string>
#include <vector>

#include "client_cli/parse/help.h"
#include "client_cli/parse/words.h"

namespace tidemark::cli {

// Returns a hint such as "did you mean get?" for the rejected command `words`, or an empty string.
std::string SuggestionFor(const std::vector<Word>& words, ClusterMode mode);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_SUGGESTION_H_
