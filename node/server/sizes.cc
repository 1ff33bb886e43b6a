#include "node/server/sizes.h"

#include <variant>
#include <vector>

#include "common/base/overloaded.h"
#include "node/kv/writers/outcome_table.h"
#include "node/server/watches/change_history.h"

namespace tidemark::server {

using protocol::BackupOk;
using protocol::BackupRequest;
using protocol::CasOk;
using protocol::ChangeMemberOk;
using protocol::ChangesOk;
using protocol::ChangesRequest;
using protocol::ClientRequest;
using protocol::DeleteOk;
using protocol::EchoOk;
using protocol::EchoRequest;
using protocol::Error;
using protocol::FateOk;
using protocol::MembersOk;
using protocol::MembersRequest;
using protocol::OpenOk;
using protocol::ReadOk;
using protocol::ReadRequest;
using protocol::ReplyBody;
using protocol::RywReadOk;
using protocol::RywReadRequest;
using protocol::ScanOk;
using protocol::ScanRequest;
using protocol::SetLimitOk;
using protocol::StatusOk;
using protocol::StatusRequest;
using protocol::TransferOk;
using protocol::TransferRequest;
using protocol::TxnOk;
using protocol::WriteOk;
using protocol::WriteRequest;

namespace {

// The assumed size in bytes of a reply without a value.
constexpr size_t kPlain = 64;

size_t OpsBytes(const std::vector<protocol::TxnOp>& ops) {
  size_t sum = ops.capacity() * sizeof(protocol::TxnOp);
  for (const protocol::TxnOp& op : ops) sum += op.key.size() + op.value.size();
  return sum;
}

size_t PageBytes(const protocol::Page& page) {
  size_t sum = page.items.size() * sizeof(protocol::PageItem) + page.next.size();
  for (const protocol::PageItem& item : page.items) sum += item.key.size() + item.value.size();
  return sum;
}

size_t PageBytes(const protocol::ChangePage& page) {
  size_t sum = 0;
  for (const protocol::Change& change : page.changes) {
    sum += ChangeBytes(change.key.size(), change.value.size(), change.since.has_value());
  }
  return sum;
}

size_t PageBytes(const protocol::FeedOk& page) {
  size_t sum = page.ticks.size() * sizeof(protocol::FeedTick);
  if (page.header) sum += page.header->terms.size() * sizeof(protocol::Session);
  for (const auto* const list : {&page.changes, &page.keys}) {
    for (const protocol::FeedChange& change : *list) {
      sum += ChangeBytes(change.key.size(), change.value.size(), /*meta=*/false);
    }
  }
  return sum;
}

}  // namespace

size_t HeldBytes(const protocol::Selection& selection) {
  return std::visit(Overloaded{[](const protocol::Scan& scan) {
                                 return scan.prefix.size() + scan.start.size() + scan.end.size() +
                                        scan.after.size();
                               },
                               [](const protocol::BatchRead& batch) {
                                 size_t sum = 0;
                                 for (const std::string& key : batch.keys)
                                   sum += sizeof(std::string) + key.size();
                                 return sum;
                               }},
                    selection);
}

size_t HeldBytes(const protocol::Operation& operation) {
  return std::visit(
      Overloaded{
          [](const protocol::Write& op) { return op.key.size() + op.value.size(); },
          [](const protocol::Cas& op) { return op.key.size() + op.from.size() + op.to.size(); },
          [](const protocol::Delete& op) { return op.key.size(); },
          [](const protocol::Txn& op) { return OpsBytes(op.ops); },
          [](const protocol::OpenWriter& op) { return op.node.size(); },
          [](const protocol::OpenClient&) { return size_t{0}; },
          [](const protocol::Fate&) { return size_t{0}; },
          [](const protocol::Tick&) { return size_t{0}; },
          [](const protocol::SetLimit&) { return size_t{0}; },
          [](const protocol::LimitKeptReads&) { return size_t{0}; },
          [](const protocol::ChangeMember& op) { return op.node.size() + op.by.size(); }},
      operation);
}

size_t HeldBytes(const ClientRequest& request) {
  const size_t body = std::visit(
      Overloaded{
          [](const ReadRequest& one) { return one.key.size(); },
          [](const WriteRequest& one) { return HeldBytes(one.operation); },
          [](const RywReadRequest& one) { return one.key.size(); },
          [](const StatusRequest&) { return size_t{0}; },
          [](const EchoRequest& one) { return one.echo.size(); },
          [](const TransferRequest& one) { return one.to.size(); },
          [](const MembersRequest&) { return size_t{0}; },
          [](const ScanRequest& one) { return HeldBytes(one.scan); },
          [](const ChangesRequest& one) { return one.watch.key.size() + one.watch.prefix.size(); },
          [](const protocol::FeedRequest& one) { return one.prefix.size() + one.after.size(); },
          [](const BackupRequest&) { return size_t{0}; }},
      request.body);
  return body + request.from.client.size();
}

size_t AnswerBytes(const ReplyBody& body) {
  return kPlain +
         std::visit(Overloaded{[](const EchoOk& one) { return one.echo.size(); },
                               [](const ReadOk& one) { return one.value.size(); },
                               [](const WriteOk&) { return size_t{0}; },
                               [](const CasOk&) { return size_t{0}; },
                               [](const DeleteOk&) { return size_t{0}; },
                               [](const TxnOk& one) { return OpsBytes(one.ops); },
                               [](const OpenOk&) { return size_t{0}; },
                               [](const FateOk&) { return size_t{0}; },
                               [](const RywReadOk& one) { return one.value.size(); },
                               [](const StatusOk&) { return size_t{0}; },
                               [](const ChangeMemberOk&) { return size_t{0}; },
                               [](const SetLimitOk&) { return size_t{0}; },
                               [](const TransferOk&) { return size_t{0}; },
                               [](const MembersOk&) { return size_t{0}; },
                               [](const ScanOk& one) { return PageBytes(one.page); },
                               [](const ChangesOk& one) { return PageBytes(one.page); },
                               [](const BackupOk& one) { return one.data.size(); },
                               [](const protocol::FeedOk& one) { return PageBytes(one); },
                               [](const protocol::FreshnessOk& one) {
                                 return one.replicas.size() * sizeof(protocol::ReplicaReport);
                               },
                               [](const Error& one) { return one.text.size(); }},
                    body);
}

size_t AnswerBytes(const protocol::ApplyResult& result) { return kv::OutcomeBytes(result.outcome); }
size_t AnswerBytes(const ReadServed& result) {
  return kPlain + (result.value ? result.value->size() : 0) +
         (result.page ? PageBytes(*result.page) : 0) +
         (result.changes ? PageBytes(*result.changes) : 0);
}
size_t AnswerBytes(const ReadRefused&) { return kPlain; }
size_t AnswerBytes(const ReadIndexReply&) { return kPlain; }
size_t AnswerBytes(const CatchUpReply&) { return kPlain; }
size_t AnswerBytes(const NotLeader&) { return kPlain; }
size_t AnswerBytes(const CannotAppend&) { return kPlain; }
size_t AnswerBytes(const TransferRefused&) { return kPlain; }

}  // namespace tidemark::server
