// Replaces the indexes, session tokens and client ids in a recorded session with captures. A
// request then still sends what an earlier reply has given, after the user has inserted a write
// above both.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_SESSION_CAPTURES_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_SESSION_CAPTURES_H_

#include <string>
#include <string_view>

namespace tidemark::cli {

// Captures only the values that a later request uses, because a replay warns of an unused capture.
// The lines of `transcript` end with a newline.
std::string WithCaptures(std::string_view transcript);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_SESSION_CAPTURES_H_
