#include "client/token_validation.h"

#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::client {

TokenValidation::TokenValidation(std::vector<Token> tokens)
    : tokens_(std::move(tokens)), unjudged_(tokens_) {
  TM_ASSERT(tokens_.size() > 1);
}

// Returns a ryw_read that validates the next token without needing a quorum. Its last_write_index
// is the highest index among the tokens of the same cluster, so that a lagging node catches up
// first. Tokens of other clusters are left out, because a restored cluster would misinterpret their
// indexes.
std::string TokenValidation::NextBody() const {
  uint64_t index = 0;
  for (const Token& one : tokens_) {
    if (one.cluster == NextToken().cluster) index = one.index;
  }
  return Concat(R"({"type": "ryw_read", "key": "", "last_write_index": )", index, "}");
}

void TokenValidation::Accepted(const Token& witness) {
  const Token accepted = NextToken();
  // If the term has changed, validate all tokens again, because the cluster may have been restored
  // from a backup in between.
  if (witness_ && !AreOfOneTerm(*witness_, witness)) unjudged_ = tokens_;
  witness_ = witness;
  std::erase_if(unjudged_,
                [&](const Token& one) { return one == accepted || AreOfOneTerm(one, witness); });
}

}  // namespace tidemark::client
