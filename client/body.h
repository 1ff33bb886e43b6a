// Parses the body of a reply, for tests.
#ifndef TIDEMARK_CLIENT_BODY_H_
#define TIDEMARK_CLIENT_BODY_H_

#include <string_view>

#include "common/json/json.h"
#include "protocol/reply_codec.h"

namespace tidemark::client {

inline json::Json Body(std::string_view text) { return *json::ParseJson(text); }
inline protocol::Reply Typed(std::string_view text) {
  return protocol::ReadReply(Body(text)).value();
}

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_BODY_H_
