// A session as JSON: {"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"}.
#ifndef TIDEMARK_PROTOCOL_SESSION_CODEC_H_
#define TIDEMARK_PROTOCOL_SESSION_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>

#include "common/json/checked.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// Reads a session, which must have all four keys. Index and term must be from 1 to `max_count`.
Session DecodeSession(const json::Checked& session, uint64_t max_count);
// Like DecodeSession, but returns nullopt if the field is absent.
std::optional<Session> DecodeOptionalSession(const json::Checked& session, uint64_t max_count);
// Parses the session of a client's request. Returns nullopt for `{}` or an absent field: the client
// has seen nothing.
std::optional<Session> DecodeClientSession(const json::Checked& session);

void AppendSession(const Session& session, std::string* out);
void AppendClientSession(const std::optional<Session>& session, std::string* out);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_SESSION_CODEC_H_
