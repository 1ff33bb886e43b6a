// Finds out whether the tokens of a session belong to one history, by showing them to nodes one at
// a time. If they do, the newest one stands for all (docs/internals/sessions.md, Several tokens).
#ifndef TIDEMARK_CLIENT_TOKEN_VALIDATION_H_
#define TIDEMARK_CLIENT_TOKEN_VALIDATION_H_

#include <optional>
#include <string>
#include <vector>

#include "client/token.h"

namespace tidemark::client {

class TokenValidation {
 public:
  // REQUIRES: there are several tokens, ordered as those of Seen.
  explicit TokenValidation(std::vector<Token> tokens);

  const std::vector<Token>& tokens() const { return tokens_; }
  bool is_done() const { return unjudged_.empty(); }
  // The body of the next request, without its session, and the token to send with it. REQUIRES:
  // !is_done().
  std::string NextBody() const;
  const Token& NextToken() const { return unjudged_.at(0); }
  // A node has accepted NextToken(), and has answered with `witness`.
  void Accepted(const Token& witness);

 private:
  std::vector<Token> tokens_;
  std::optional<Token> witness_;  // of the last reply
  std::vector<Token> unjudged_;   // not known to be in the log of witness_'s term
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_TOKEN_VALIDATION_H_
