#include "node/kv/writers/write_fate.h"

#include <variant>

#include "common/base/assert.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::DataFull;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Outcome;
using protocol::ReadsForgotten;
using protocol::Registered;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::Verdict;
using protocol::WriteFate;

namespace {

using Kind = WriteFate::Kind;
using Refusal = WriteFate::Refusal;

WriteFate RefusedFate(Refusal reason) { return WriteFate{Kind::kRefused, 0, reason}; }

struct FateVisitor {
  LogIndex index;

  WriteFate operator()(const Done& /*result*/) const { return WriteFate{Kind::kCommitted, index}; }
  WriteFate operator()(const TxnDone& /*result*/) const {
    return WriteFate{Kind::kCommitted, index};
  }
  WriteFate operator()(const ReadsForgotten& /*result*/) const {
    return WriteFate{Kind::kCommitted, index};
  }
  WriteFate operator()(const Registered& /*result*/) const {
    return WriteFate{Kind::kCommitted, index};
  }
  // A `fate` request asks whether an earlier command took effect. If that command was itself a
  // `fate` request, it counts as committed.
  WriteFate operator()(const WriteFate& /*result*/) const {
    return WriteFate{Kind::kCommitted, index};
  }
  WriteFate operator()(const KeyMissing& /*result*/) const {
    return RefusedFate(Refusal::kKeyMissing);
  }
  WriteFate operator()(const CasMismatch& /*result*/) const {
    return RefusedFate(Refusal::kCasMismatch);
  }
  WriteFate operator()(const IndexMismatch& /*result*/) const {
    return RefusedFate(Refusal::kIndexMismatch);
  }
  WriteFate operator()(const NotAList& /*result*/) const { return RefusedFate(Refusal::kNotAList); }
  WriteFate operator()(const protocol::AddRefused& result) const {
    return RefusedFate(result.overflows ? Refusal::kOverflow : Refusal::kNotAnInteger);
  }
  WriteFate operator()(const TooLarge& /*result*/) const { return RefusedFate(Refusal::kTooLarge); }
  WriteFate operator()(const DataFull& /*result*/) const { return RefusedFate(Refusal::kDataFull); }
  WriteFate operator()(const MemberRefused& /*result*/) const {
    return RefusedFate(Refusal::kMembership);
  }
  WriteFate operator()(const Cancelled& /*result*/) const { return WriteFate{Kind::kCancelled}; }
  WriteFate operator()(const SessionRefused& result) const {
    switch (result.verdict) {
      case Verdict::kValid:
        break;
      case Verdict::kOtherCluster:
        return RefusedFate(Refusal::kOtherCluster);
      case Verdict::kLostHistory:
        return RefusedFate(Refusal::kLostHistory);
      case Verdict::kFromFuture:
        return RefusedFate(Refusal::kFromFuture);
    }
    TM_ASSERT(false && "a session that holds is not refused");
    return WriteFate{};
  }
  template <typename NeverStored>
  WriteFate operator()(const NeverStored& /*result*/) const {
    TM_ASSERT(false && "nothing was executed, so nothing is kept");
    return WriteFate{};
  }
};

}  // namespace

WriteFate FateFromOutcome(const Outcome& outcome) {
  return std::visit(FateVisitor{outcome.index}, outcome.result);
}

}  // namespace tidemark::kv
