// Converts session tokens to and from their text form.
#ifndef TIDEMARK_PROTOCOL_SESSION_TEXT_H_
#define TIDEMARK_PROTOCOL_SESSION_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/json/json.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// Appends CLUSTER:INDEX:TERM:STAMP, for example "9f3a1c20:12:2:5be1c09a". If `seen_index`, the
// highest index that the client has seen, exceeds INDEX, it follows after a dash:
// "9f3a1c20:12-15:2:5be1c09a".
void AppendSessionText(const Session& session, std::string* out, uint64_t seen_index = 0);
// Parses CLUSTER:INDEX:TERM:STAMP. Returns InvalidArgument with a sentence that says what is wrong.
absl::StatusOr<Session> ParseSessionText(std::string_view text);
// This overload also accepts INDEX-UP_TO as the index, and then sets `*seen_index`.
absl::StatusOr<Session> ParseSessionText(std::string_view text, uint64_t* seen_index);
// Returns whether `text` looks like several session tokens joined together: "2+…+…".
inline bool HasSeveralTokens(std::string_view text) { return text.find('+') < text.find(':'); }

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_SESSION_TEXT_H_
