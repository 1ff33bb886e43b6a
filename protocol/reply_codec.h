// Serializes replies to clients as JSON, without a newline, and parses them. reply_fields.h defines
// their fields.
#ifndef TIDEMARK_PROTOCOL_REPLY_CODEC_H_
#define TIDEMARK_PROTOCOL_REPLY_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/json.h"
#include "protocol/ids.h"
#include "protocol/reply_names.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

// The `msg_id` of a reply. A reply without one is written as a bare body, without the {"body": ...}
// envelope.
using ReplyMsgId = std::optional<int64_t>;

// Appends `reply` as JSON. With `maelstrom_fields_only`, omits the fields that Maelstrom's schemas
// do not allow, unless the request had a session (Maelstrom's clients send none). If
// `reply.to.client` is empty, omits `src` and `dest`.
void AppendReply(const NodeId& src, ReplyMsgId msg_id, const Reply& reply,
                 bool maelstrom_fields_only, std::string* out);
void AppendInitOk(const NodeId& src, int64_t msg_id, const ClientRef& to, std::string* out);
// Appends the reply to a successful `auth` request. `access` says what the client may do from now
// on.
void AppendAuthOk(const NodeId& src, ReplyMsgId msg_id, const ClientRef& to,
                  std::string_view access, std::string* out);
// Appends an error without `in_reply_to`, as for a line whose msg_id is unreadable or a connection
// that the node is closing.
void AppendConnectionError(ReplyMsgId msg_id, const Error& error, std::string* out);
// Appends the reply to `advance`, which moves the virtual clock. `next_ms` is the time of the
// node's next deadline; omitted if there is none.
void AppendAdvanceOk(std::string_view src, const ClientRef& to, int64_t now_ms,
                     std::optional<int64_t> next_ms, std::string* out);

// Parses the body of a reply leniently, because it may come from another release. Missing or
// invalid fields become empty or zero, and an error's code may be any number. `Reply::to` stays
// empty. Returns nullopt if the reply's type or a write's outcome is unrecognized, or if a required
// value, secret key or log position is missing or invalid.
std::optional<Reply> ParseReply(const json::Json& body);

struct ReplyLine {
  std::optional<int64_t> in_reply_to;
  std::optional<Reply> reply;  // as ParseReply returns it
};

// Parses a whole line, with or without an envelope, without building a JSON tree. Keys and values
// are canonicalized. Both fields of the result are empty if the line is not valid JSON.
ReplyLine ParseReplyLine(std::string_view line);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLY_CODEC_H_
