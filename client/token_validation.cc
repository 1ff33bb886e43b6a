#include "client/token_validation.h"

#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::client {

TokenValidation::TokenValidation(std::vector<Token> tokens)
    : tokens_(std::move(tokens)), unjudged_(tokens_) {
  TM_ASSERT(tokens_.size() > 1);
}

// A ryw_read needs no quorum. Its index keeps a node that lags from answering with a state that
// says nothing about the newer tokens. The index of another cluster's token is left out: a restored
// cluster would take it for something that the session has seen of its parent.
std::string TokenValidation::NextBody() const {
  uint64_t index = 0;
  for (const Token& one : tokens_) {
    if (one.cluster == NextToken().cluster) index = one.index;
  }
  return Concat(R"({"type": "ryw_read", "key": "", "last_write_index": )", index, "}");
}

void TokenValidation::Accepted(const Token& witness) {
  const Token accepted = NextToken();
  // A restore may lie between two terms, so what was accepted in another one counts no more.
  if (witness_ && !AreOfOneTerm(*witness_, witness)) unjudged_ = tokens_;
  witness_ = witness;
  std::erase_if(unjudged_,
                [&](const Token& one) { return one == accepted || AreOfOneTerm(one, witness); });
}

}  // namespace tidemark::client
