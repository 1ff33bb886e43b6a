#include "node/kv/writers/write_fate.h"

#include <variant>

#include "common/base/assert.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::DataFull;
using protocol::Done;
using protocol::Fated;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Opened;
using protocol::Outcome;
using protocol::ReadsForgotten;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::Verdict;

namespace {

using Kind = Fated::Kind;
using Refusal = Fated::Refusal;

Fated Refused(Refusal why) { return Fated{Kind::kRefused, 0, why}; }

struct FateVisitor {
  LogIndex index;

  Fated operator()(const Done& /*result*/) const { return Fated{Kind::kCommitted, index}; }
  Fated operator()(const TxnDone& /*result*/) const { return Fated{Kind::kCommitted, index}; }
  Fated operator()(const ReadsForgotten& /*result*/) const {
    return Fated{Kind::kCommitted, index};
  }
  Fated operator()(const Opened& /*result*/) const { return Fated{Kind::kCommitted, index}; }
  // A `fate` request asks whether an earlier command took effect. If that command was itself a
  // `fate` request, it counts as committed.
  Fated operator()(const Fated& /*result*/) const { return Fated{Kind::kCommitted, index}; }
  Fated operator()(const KeyMissing& /*result*/) const { return Refused(Refusal::kKeyMissing); }
  Fated operator()(const CasMismatch& /*result*/) const { return Refused(Refusal::kCasMismatch); }
  Fated operator()(const IndexMismatch& /*result*/) const {
    return Refused(Refusal::kIndexMismatch);
  }
  Fated operator()(const NotAList& /*result*/) const { return Refused(Refusal::kNotAList); }
  Fated operator()(const protocol::AddRefused& result) const {
    return Refused(result.overflows ? Refusal::kOverflow : Refusal::kNotAnInteger);
  }
  Fated operator()(const TooLarge& /*result*/) const { return Refused(Refusal::kTooLarge); }
  Fated operator()(const DataFull& /*result*/) const { return Refused(Refusal::kDataFull); }
  Fated operator()(const MemberRefused& /*result*/) const { return Refused(Refusal::kMembership); }
  Fated operator()(const Cancelled& /*result*/) const { return Fated{Kind::kCancelled}; }
  Fated operator()(const SessionRefused& result) const {
    switch (result.verdict) {
      case Verdict::kHolds:
        break;
      case Verdict::kOtherCluster:
        return Refused(Refusal::kOtherCluster);
      case Verdict::kLostHistory:
        return Refused(Refusal::kLostHistory);
      case Verdict::kFromFuture:
        return Refused(Refusal::kFromFuture);
    }
    TM_ASSERT(false && "a session that holds is not refused");
    return Fated{};
  }
  template <typename NeverKept>
  Fated operator()(const NeverKept& /*result*/) const {
    TM_ASSERT(false && "nothing was executed, so nothing is kept");
    return Fated{};
  }
};

}  // namespace

Fated FateOf(const Outcome& outcome) {
  return std::visit(FateVisitor{outcome.index}, outcome.result);
}

}  // namespace tidemark::kv
