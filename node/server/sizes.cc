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
constexpr size_t kBaseReplyBytes = 64;

size_t OpsBytes(const std::vector<protocol::TxnOp>& ops) {
  size_t total_bytes = ops.capacity() * sizeof(protocol::TxnOp);
  for (const protocol::TxnOp& op : ops) total_bytes += op.key.size() + op.value.size();
  return total_bytes;
}

size_t PageBytes(const protocol::Page& page) {
  size_t total_bytes = page.items.size() * sizeof(protocol::PageItem) + page.next_key.size();
  for (const protocol::PageItem& item : page.items) {
    total_bytes += item.key.size() + item.value.size();
  }
  return total_bytes;
}

size_t PageBytes(const protocol::ChangePage& page) {
  size_t total_bytes = 0;
  for (const protocol::Change& change : page.changes) {
    total_bytes += ChangeBytes(change.key.size(), change.value.size(), change.since.has_value());
  }
  return total_bytes;
}

size_t PageBytes(const protocol::FeedOk& page) {
  size_t total_bytes = page.ticks.size() * sizeof(protocol::FeedTick);
  if (page.header) total_bytes += page.header->terms.size() * sizeof(protocol::Session);
  for (const auto* const list : {&page.changes, &page.keys}) {
    for (const protocol::FeedChange& change : *list) {
      total_bytes += ChangeBytes(change.key.size(), change.value.size(), /*meta=*/false);
    }
  }
  return total_bytes;
}

}  // namespace

size_t MemoryBytes(const protocol::KeySelection& selection) {
  return std::visit(Overloaded{[](const protocol::Scan& scan) {
                                 return scan.prefix.size() + scan.start.size() + scan.end.size() +
                                        scan.after.size();
                               },
                               [](const protocol::BatchRead& batch) {
                                 size_t total_bytes = 0;
                                 for (const std::string& key : batch.keys) {
                                   total_bytes += sizeof(std::string) + key.size();
                                 }
                                 return total_bytes;
                               }},
                    selection);
}

size_t MemoryBytes(const protocol::Operation& operation) {
  return std::visit(
      Overloaded{
          [](const protocol::Write& op) { return op.key.size() + op.value.size(); },
          [](const protocol::Cas& op) { return op.key.size() + op.from.size() + op.to.size(); },
          [](const protocol::Delete& op) { return op.key.size(); },
          [](const protocol::Txn& op) { return OpsBytes(op.ops); },
          [](const protocol::RegisterWriter& op) { return op.node.size(); },
          [](const protocol::RegisterClient&) { return size_t{0}; },
          [](const protocol::Fate&) { return size_t{0}; },
          [](const protocol::Tick&) { return size_t{0}; },
          [](const protocol::SetLimit&) { return size_t{0}; },
          [](const protocol::LimitKeptReads&) { return size_t{0}; },
          [](const protocol::ChangeMember& op) { return op.node.size() + op.replacement.size(); }},
      operation);
}

size_t MemoryBytes(const ClientRequest& request) {
  const size_t body_bytes =
      std::visit(Overloaded{[](const ReadRequest& body) { return body.key.size(); },
                            [](const WriteRequest& body) { return MemoryBytes(body.operation); },
                            [](const RywReadRequest& body) { return body.key.size(); },
                            [](const StatusRequest&) { return size_t{0}; },
                            [](const EchoRequest& body) { return body.echo.size(); },
                            [](const TransferRequest& body) { return body.to.size(); },
                            [](const MembersRequest&) { return size_t{0}; },
                            [](const ScanRequest& body) { return MemoryBytes(body.selection); },
                            [](const ChangesRequest& body) {
                              return body.watch.key.size() + body.watch.prefix.size();
                            },
                            [](const protocol::FeedRequest& body) {
                              return body.prefix.size() + body.after_key.size();
                            },
                            [](const BackupRequest&) { return size_t{0}; }},
                 request.body);
  return body_bytes + request.from.client.size();
}

size_t ReplyBytes(const ReplyBody& body) {
  return kBaseReplyBytes +
         std::visit(Overloaded{[](const EchoOk& reply) { return reply.echo.size(); },
                               [](const ReadOk& reply) { return reply.value.size(); },
                               [](const WriteOk&) { return size_t{0}; },
                               [](const CasOk&) { return size_t{0}; },
                               [](const DeleteOk&) { return size_t{0}; },
                               [](const TxnOk& reply) { return OpsBytes(reply.ops); },
                               [](const OpenOk&) { return size_t{0}; },
                               [](const FateOk&) { return size_t{0}; },
                               [](const RywReadOk& reply) { return reply.value.size(); },
                               [](const StatusOk&) { return size_t{0}; },
                               [](const ChangeMemberOk&) { return size_t{0}; },
                               [](const SetLimitOk&) { return size_t{0}; },
                               [](const TransferOk&) { return size_t{0}; },
                               [](const MembersOk&) { return size_t{0}; },
                               [](const ScanOk& reply) { return PageBytes(reply.page); },
                               [](const ChangesOk& reply) { return PageBytes(reply.page); },
                               [](const BackupOk& reply) { return reply.data.size(); },
                               [](const protocol::FeedOk& reply) { return PageBytes(reply); },
                               [](const protocol::FreshnessOk& reply) {
                                 return reply.replicas.size() * sizeof(protocol::ReplicaReport);
                               },
                               [](const Error& reply) { return reply.text.size(); }},
                    body);
}

size_t ReplyBytes(const protocol::ApplyResult& result) { return kv::OutcomeBytes(result.outcome); }
size_t ReplyBytes(const ReadAnswer& result) {
  return kBaseReplyBytes + (result.value ? result.value->size() : 0) +
         (result.page ? PageBytes(*result.page) : 0) +
         (result.changes ? PageBytes(*result.changes) : 0);
}
size_t ReplyBytes(const ReadRefusal&) { return kBaseReplyBytes; }
size_t ReplyBytes(const ReadIndexReply&) { return kBaseReplyBytes; }
size_t ReplyBytes(const CatchUpReply&) { return kBaseReplyBytes; }
size_t ReplyBytes(const NotLeader&) { return kBaseReplyBytes; }
size_t ReplyBytes(const CannotAppend&) { return kBaseReplyBytes; }
size_t ReplyBytes(const TransferRefused&) { return kBaseReplyBytes; }

}  // namespace tidemark::server
