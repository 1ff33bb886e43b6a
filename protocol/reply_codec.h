// Writes replies to clients as JSON, without a newline, and reads them. reply_fields.h describes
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

// The `msg_id` of a reply. A reply without one is a bare body, with no envelope.
using ReplyNumber = std::optional<int64_t>;

// With `stock`, omits the fields that Maelstrom's own schemas do not allow, unless the request had
// a session, which only other clients send. If `reply.to.client` is empty, the text has neither
// `src` nor `dest`.
void AppendReply(const NodeId& src, ReplyNumber msg_id, const Reply& reply, bool stock,
                 std::string* out);
void AppendInitOk(const NodeId& src, int64_t msg_id, const ClientRef& to, std::string* out);
// `access` says what the client may do from now on.
void AppendAuthOk(const NodeId& src, ReplyNumber msg_id, const ClientRef& to,
                  std::string_view access, std::string* out);
// Writes the error for a line whose msg_id could not be read, on the client's own connection.
void AppendRefusal(ReplyNumber msg_id, const Error& error, std::string* out);
// `next_ms` is the time of the next deadline; omitted if there is none.
void AppendAdvanceOk(std::string_view src, const ClientRef& to, int64_t now_ms,
                     std::optional<int64_t> next_ms, std::string* out);

// Reads the body of a reply, also of a node of another release, and leaves `to` empty. Fields that
// are missing or wrong are empty or zero, and an error's code may be any number. A reason, a limit,
// an explanation or a session that cannot be read is left out. Returns nullopt if the reply does
// not say what has happened: its type or outcome is unknown, or a value or a secret is missing.
std::optional<Reply> ReadReply(const json::Json& body);

struct ReplyLine {
  std::optional<int64_t> in_reply_to;
  std::optional<Reply> reply;  // as of ReadReply
};

// Reads a whole line, with or without an envelope, and builds no tree. Keys and values are
// canonical, however the line spells them. Both members are empty if the line is not valid JSON.
ReplyLine ReadReplyLine(std::string_view line);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLY_CODEC_H_
