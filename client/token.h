// Session tokens as text. A token says what a session has seen, in a form that any
// node can check.
#ifndef TIDEMARK_CLIENT_TOKEN_H_
#define TIDEMARK_CLIENT_TOKEN_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/json/json.h"
#include "protocol/session_text.h"

namespace tidemark::client {

// The largest index that nodes accept. JSON readers that use doubles could not keep larger ones
// exactly.
inline constexpr uint64_t kMaxIndex = (uint64_t{1} << 53) - 1;

using Token = protocol::Session;

// Whether both name entries that one leader has appended in one term. Its log is a single line, so
// the token with the larger index then proves the other one, too.
bool AreOfOneTerm(const Token& a, const Token& b);

// Whether a session that goes on can have given up `earlier` for `later`: that is a newer token of
// the same cluster, or may be of one that was restored from it.
bool MaySucceed(const Token& later, const Token& earlier);

// What a session has seen, for another one that continues it.
struct Seen {
  Seen(const Token& proof, uint64_t up_to = 0)
      : tokens({proof}), index(std::max(proof.index, up_to)) {}
  // Keeps the newest proof of each term. REQUIRES: there is one.
  explicit Seen(std::vector<Token> proofs, uint64_t up_to = 0);

  // Ordered by index. There are several until a node has judged that they belong to one history.
  std::vector<Token> tokens;
  uint64_t index = 0;  // the session has seen everything up to here; the tokens may prove less
  bool operator==(const Seen&) const = default;
};

// Returns, for example, "9f3a1c20:12:2:5be1c09a": cluster, index, term and stamp. If the session
// has seen more than its token proves, the text is "9f3a1c20:12-15:2:5be1c09a". Several tokens
// follow their number: "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:00c0ffee".
std::string ToText(const Seen& seen);
// Parses exactly what ToText writes. Errors: InvalidArgument, which says what is wrong.
absl::StatusOr<Seen> ParseToken(std::string_view text);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_TOKEN_H_
