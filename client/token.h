// Converts session tokens to and from text. A token records what a session has seen, in a form that
// any node can check.
#ifndef TIDEMARK_CLIENT_TOKEN_H_
#define TIDEMARK_CLIENT_TOKEN_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/small_vector.h"
#include "common/json/json.h"
#include "protocol/session_text.h"

namespace tidemark::client {

// The largest index that nodes accept. JSON parsers that use doubles cannot represent larger
// integers exactly.
inline constexpr uint64_t kMaxIndex = (uint64_t{1} << 53) - 1;

using Token = protocol::Session;
using Tokens = SmallVector<Token, 2>;

// Returns whether both tokens name entries that one leader appended in one term. If so, the token
// with the larger index covers the other token.
bool AreFromSameTerm(const Token& a, const Token& b);

// Returns whether `later` may have replaced `earlier` in a session: `later` is a newer token of the
// same cluster, or may come from a cluster restored from its backup.
bool MaySupersede(const Token& later, const Token& earlier);

// Adds `token` to `tokens`, which stay ordered by index and keep only the newest of each term.
void AddToken(const Token& token, Tokens* tokens);

// The tokens and highest index that a session has seen, from which another session can continue.
struct SessionPosition {
  SessionPosition(const Token& token, uint64_t seen_index = 0)
      : tokens({token}), index(std::max(token.index, seen_index)) {}
  // Keeps only the newest token of each term. REQUIRES: `seen_tokens` is not empty.
  explicit SessionPosition(const Tokens& seen_tokens, uint64_t seen_index = 0);

  // Ordered by index. A session holds several tokens until a node confirms that they belong to one
  // history.
  Tokens tokens;
  uint64_t index = 0;  // the highest log index seen; may exceed the tokens' indexes
  bool operator==(const SessionPosition&) const = default;
};

// Returns, for example, "9f3a1c20:12:2:5be1c09a": cluster, index, term and the term's random stamp.
// If the session has seen a higher index than its token's, the text is "9f3a1c20:12-15:2:5be1c09a".
// Several tokens are joined by "+", after their count:
// "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:00c0ffee".
std::string ToText(const SessionPosition& position);
// Parses what ToText writes, or a token as JSON: that text as a string, or the object in a reply.
// Errors: InvalidArgument, which says what is wrong.
absl::StatusOr<SessionPosition> ParseToken(std::string_view text);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_TOKEN_H_
