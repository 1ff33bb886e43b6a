#include "node/net/clients/request_counts.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::net {
namespace {

static_assert(kRequestTypeNames.size() == static_cast<size_t>(RequestType::kProbe) + 1);
static_assert(kRequestOutcomeNames.size() == static_cast<size_t>(RequestOutcome::kIndefinite) + 1);

struct RequestTypeVisitor {
  using enum RequestType;

  RequestType operator()(const protocol::ReadRequest& read) const {
    return read.key == kProbedKey ? kProbe : kRead;
  }
  RequestType operator()(const protocol::RywReadRequest& read) const {
    return read.key == kProbedKey ? kProbe : kRywRead;
  }
  RequestType operator()(const protocol::ScanRequest& request) const {
    return std::visit(Overloaded{[](const protocol::Scan&) { return kScan; },
                                 [](const protocol::BatchRead&) { return kBatchRead; }},
                      request.selection);
  }
  RequestType operator()(const protocol::ChangesRequest&) const { return kChanges; }
  RequestType operator()(const protocol::TransferRequest&) const { return kTransfer; }
  RequestType operator()(const protocol::MembersRequest&) const { return kMembers; }
  RequestType operator()(const protocol::StatusRequest&) const { return kStatus; }
  RequestType operator()(const protocol::EchoRequest&) const { return kEcho; }
  RequestType operator()(const protocol::BackupRequest&) const { return kBackup; }
  RequestType operator()(const protocol::FeedRequest&) const { return kFeed; }
  RequestType operator()(const protocol::WriteRequest& write) const {
    return std::visit(*this, write.operation);
  }
  RequestType operator()(const protocol::Write&) const { return kWrite; }
  RequestType operator()(const protocol::Cas&) const { return kCas; }
  RequestType operator()(const protocol::Delete&) const { return kDelete; }
  RequestType operator()(const protocol::Txn&) const { return kTxn; }
  RequestType operator()(const protocol::RegisterClient&) const { return kOpen; }
  RequestType operator()(const protocol::Fate&) const { return kFate; }
  RequestType operator()(const protocol::ChangeMember&) const { return kChangeMember; }
  RequestType operator()(const protocol::SetLimit&) const { return kSetLimit; }
  // Clients cannot send these three internal operations.
  RequestType operator()(const protocol::RegisterWriter&) const { return kOpen; }
  RequestType operator()(const protocol::Tick&) const { return kWrite; }
  RequestType operator()(const protocol::LimitKeptReads&) const { return kSetLimit; }
};

RequestOutcome RequestOutcomeOf(const protocol::ReplyBody& reply) {
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (error == nullptr) return RequestOutcome::kOk;
  switch (error->code) {
    case protocol::ErrorCode::kKeyMissing:
      return RequestOutcome::kKeyMissing;
    case protocol::ErrorCode::kPreconditionFailed:
    case protocol::ErrorCode::kAborted:
      return RequestOutcome::kConflict;
    case protocol::ErrorCode::kNotSupported:
    case protocol::ErrorCode::kMalformed:
      return RequestOutcome::kInvalid;
    case protocol::ErrorCode::kUnavailable:
      return RequestOutcome::kUnavailable;
    case protocol::ErrorCode::kIndefinite:
      break;
  }
  return RequestOutcome::kIndefinite;
}

}  // namespace

RequestType RequestTypeOf(const protocol::RequestBody& request) {
  return std::visit(RequestTypeVisitor(), request);
}

void RequestCounts::Add(RequestType type, const protocol::ReplyBody& reply) {
  std::atomic<uint64_t>& count =
      counts_[static_cast<size_t>(type)][static_cast<size_t>(RequestOutcomeOf(reply))];
  count.store(count.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (error != nullptr && error->reason == protocol::Reason::kDataFull) ++data_full_count_;
}

}  // namespace tidemark::net
