// Replaces the indexes, session tokens and client ids in a recorded session with variables
// ("captures"). The transcript then still replays if the user inserts a write, which changes those
// values.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_SESSION_CAPTURES_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_SESSION_CAPTURES_H_

#include <string>
#include <string_view>

namespace tidemark::cli {

// Creates variables only for values that a later request uses, because a replay warns about unused
// ones. Each line of `transcript` ends with a newline.
std::string InsertCaptures(std::string_view transcript);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_SESSION_CAPTURES_H_
