// Guesses what a user has meant by a word that is no command or option.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_SUGGESTION_H_
#define TIDEMARK_CLIENT_CLI_PARSE_SUGGESTION_H_

#include <string>
#include <vector>

#include "client_cli/parse/help.h"
#include "client_cli/parse/words.h"

namespace tidemark::cli {

// `words` are a command that was refused. Returns "did you mean get?", or nothing if no guess is
// good.
std::string SuggestionFor(const std::vector<Word>& words, Mode mode);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_SUGGESTION_H_
