#include "node/net/clients/request_counts.h"

#include <variant>

namespace tidemark::net {
namespace {

static_assert(kRequestTypeNames.size() == static_cast<size_t>(RequestType::kProbe) + 1);
static_assert(kRequestOutcomeNames.size() == static_cast<size_t>(RequestOutcome::kIndefinite) + 1);

struct TypeOfPart {
  using enum RequestType;

  RequestType operator()(const server::ReadRequest& read) const {
    return read.key == kProbedKey ? kProbe : kRead;
  }
  RequestType operator()(const server::RywReadRequest& read) const {
    return read.key == kProbedKey ? kProbe : kRywRead;
  }
  RequestType operator()(const server::ScanRequest&) const { return kScan; }
  RequestType operator()(const server::ChangesRequest&) const { return kChanges; }
  RequestType operator()(const server::TransferRequest&) const { return kTransfer; }
  RequestType operator()(const server::MembersRequest&) const { return kMembers; }
  RequestType operator()(const server::StatusRequest&) const { return kStatus; }
  RequestType operator()(const server::EchoRequest&) const { return kEcho; }
  RequestType operator()(const server::BackupRequest&) const { return kBackup; }
  RequestType operator()(const server::WriteRequest& write) const {
    return std::visit(*this, write.operation);
  }
  RequestType operator()(const kv::Write&) const { return kWrite; }
  RequestType operator()(const kv::Cas&) const { return kCas; }
  RequestType operator()(const kv::Delete&) const { return kDelete; }
  RequestType operator()(const kv::Txn&) const { return kTxn; }
  RequestType operator()(const kv::OpenClient&) const { return kOpen; }
  RequestType operator()(const kv::Fate&) const { return kFate; }
  RequestType operator()(const kv::ChangeMember&) const { return kChangeMember; }
  RequestType operator()(const kv::SetLimit&) const { return kSetLimit; }
  // No client can ask for these.
  RequestType operator()(const kv::OpenWriter&) const { return kOpen; }
  RequestType operator()(const kv::Tick&) const { return kWrite; }
};

RequestOutcome CountedOutcomeOf(const server::ReplyBody& reply) {
  const auto* const error = std::get_if<server::Error>(&reply);
  if (error == nullptr) return RequestOutcome::kOk;
  switch (error->code) {
    case server::ErrorCode::kKeyMissing:
      return RequestOutcome::kKeyMissing;
    case server::ErrorCode::kPreconditionFailed:
    case server::ErrorCode::kAborted:
      return RequestOutcome::kConflict;
    case server::ErrorCode::kNotSupported:
    case server::ErrorCode::kMalformed:
      return RequestOutcome::kInvalid;
    case server::ErrorCode::kUnavailable:
      return RequestOutcome::kUnavailable;
    case server::ErrorCode::kIndefinite:
      break;
  }
  return RequestOutcome::kIndefinite;
}

}  // namespace

RequestType CountedTypeOf(const server::RequestBody& request) {
  return std::visit(TypeOfPart(), request);
}

void RequestCounts::Add(RequestType type, const server::ReplyBody& reply) {
  std::atomic<uint64_t>& count =
      counts_[static_cast<size_t>(type)][static_cast<size_t>(CountedOutcomeOf(reply))];
  count.store(count.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
}

}  // namespace tidemark::net
