// Parses the body of a reply, for tests.
#ifndef TIDEMARK_CLIENT_BODY_H_
#define TIDEMARK_CLIENT_BODY_H_

#include <string_view>

#include "common/json/json.h"
#include "protocol/reply_codec.h"

namespace tidemark::client {

inline json::Json ParseBody(std::string_view text) { return *json::ParseJson(text); }
inline protocol::Reply DecodeReply(std::string_view text) {
  return protocol::ParseReply(ParseBody(text)).value();
}

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_BODY_H_
