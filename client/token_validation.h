// Checks whether a session's tokens belong to one history, by sending them to nodes one at a time.
// If they do, the newest token replaces the others (docs/internals/sessions.md, Several tokens).
#ifndef TIDEMARK_CLIENT_TOKEN_VALIDATION_H_
#define TIDEMARK_CLIENT_TOKEN_VALIDATION_H_

#include <optional>
#include <string>
#include <vector>

#include "client/token.h"

namespace tidemark::client {

class TokenValidation {
 public:
  // REQUIRES: `tokens` has at least two elements, ordered by index.
  explicit TokenValidation(std::vector<Token> tokens);

  const std::vector<Token>& tokens() const { return tokens_; }
  bool is_done() const { return unvalidated_tokens_.empty(); }
  // The body of the next request, without its session, and the token to send with it. REQUIRES:
  // !is_done().
  std::string NextRequestBody() const;
  const Token& NextToken() const { return unvalidated_tokens_.at(0); }
  // Reports that a node has accepted NextToken(). `reply_token` is the token in the node's reply.
  void OnTokenAccepted(const Token& reply_token);

 private:
  std::vector<Token> tokens_;
  std::optional<Token> last_reply_token_;  // the session token in the last reply
  // The tokens that still need validation. Reset to all tokens if the term changes between two
  // replies.
  std::vector<Token> unvalidated_tokens_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_TOKEN_VALIDATION_H_
