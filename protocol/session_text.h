// Converts sessions to a text that can be copied, and back.
#ifndef TIDEMARK_PROTOCOL_SESSION_TEXT_H_
#define TIDEMARK_PROTOCOL_SESSION_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/json/json.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// Appends CLUSTER:INDEX:TERM:STAMP, for example "9f3a1c20:12:2:5be1c09a". If its holder has seen
// more than the session proves, `up_to` follows the index: "9f3a1c20:12-15:2:5be1c09a".
void AppendSessionText(const Session& session, std::string* out, uint64_t up_to = 0);
// Parses a text with one index. Returns InvalidArgument with a sentence that says what is wrong.
absl::StatusOr<Session> ParseSessionText(std::string_view text);
// Also takes a second index, and then sets `up_to`.
absl::StatusOr<Session> ParseSessionText(std::string_view text, uint64_t* up_to);
// Returns whether the text is meant to be several of these, as clients join them: "2+…+…".
inline bool HasSeveralTokens(std::string_view text) { return text.find('+') < text.find(':'); }

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_SESSION_TEXT_H_
