#include "client/token_validation.h"

#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::client {

TokenValidation::TokenValidation(std::vector<Token> tokens)
    : tokens_(std::move(tokens)), unvalidated_tokens_(tokens_) {
  TM_ASSERT(tokens_.size() > 1);
}

// Returns a ryw_read that validates the next token without needing a quorum. Its last_write_index
// is the highest index among the tokens of the same cluster, so that a lagging node catches up
// first. Tokens of other clusters are left out, because a restored cluster would misinterpret their
// indexes.
std::string TokenValidation::NextRequestBody() const {
  uint64_t index = 0;
  for (const Token& token : tokens_) {
    if (token.cluster == NextToken().cluster) index = token.index;
  }
  return Concat(R"({"type": "ryw_read", "key": "", "last_write_index": )", index, "}");
}

void TokenValidation::OnTokenAccepted(const Token& reply_token) {
  const Token accepted_token = NextToken();
  // If the term has changed, validate all tokens again, because the cluster may have been restored
  // from a backup in between.
  if (last_reply_token_ && !AreFromSameTerm(*last_reply_token_, reply_token)) {
    unvalidated_tokens_ = tokens_;
  }
  last_reply_token_ = reply_token;
  std::erase_if(unvalidated_tokens_, [&](const Token& token) {
    return token == accepted_token || AreFromSameTerm(token, reply_token);
  });
}

}  // namespace tidemark::client
