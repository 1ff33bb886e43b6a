// Parses the body of a reply, for tests.
#ifndef TIDEMARK_CLIENT_BODY_H_
#define TIDEMARK_CLIENT_BODY_H_

#include <string_view>

#include "common/json/json.h"
#include "protocol/reply_codec.h"

namespace tidemark::client {

inline wire::Json Body(std::string_view text) { return *wire::ParseJson(text); }
inline server::Reply Typed(std::string_view text) { return wire::ReadReply(Body(text)).value(); }

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_BODY_H_
