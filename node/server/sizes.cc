#include "node/server/sizes.h"

#include <variant>
#include <vector>

#include "common/base/overloaded.h"
#include "node/kv/outcomes.h"
#include "node/server/reads/change_history.h"

namespace tidemark::server {
namespace {

// The size of an answer without a value.
constexpr size_t kPlain = 64;

size_t OpsBytes(const std::vector<kv::TxnOp>& ops) {
  size_t sum = ops.capacity() * sizeof(kv::TxnOp);
  for (const kv::TxnOp& op : ops) sum += op.key.size() + op.value.size();
  return sum;
}

size_t PageBytes(const kv::Page& page) {
  size_t sum = page.items.size() * sizeof(kv::PageItem) + page.next.size();
  for (const kv::PageItem& item : page.items) sum += item.key.size() + item.value.size();
  return sum;
}

size_t PageBytes(const kv::ChangePage& page) {
  size_t sum = 0;
  for (const kv::Change& change : page.changes) {
    sum += ChangeBytes(change.key.size(), change.value.size(), change.since.has_value());
  }
  return sum;
}

size_t ScanBytes(const kv::Scan& scan) {
  return scan.prefix.size() + scan.start.size() + scan.end.size() + scan.after.size();
}

}  // namespace

size_t HeldBytes(const kv::Operation& operation) {
  return std::visit(
      Overloaded{[](const kv::Write& op) { return op.key.size() + op.value.size(); },
                 [](const kv::Cas& op) { return op.key.size() + op.from.size() + op.to.size(); },
                 [](const kv::Delete& op) { return op.key.size(); },
                 [](const kv::Txn& op) { return OpsBytes(op.ops); },
                 [](const kv::OpenWriter& op) { return op.node.size(); },
                 [](const kv::OpenClient&) { return size_t{0}; },
                 [](const kv::Fate&) { return size_t{0}; },
                 [](const kv::Tick&) { return size_t{0}; },
                 [](const kv::SetLimit&) { return size_t{0}; },
                 [](const kv::ChangeMember& op) { return op.node.size() + op.by.size(); }},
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
          [](const ScanRequest& one) { return ScanBytes(one.scan); },
          [](const ChangesRequest& one) { return one.watch.key.size() + one.watch.prefix.size(); },
          [](const BackupRequest&) { return size_t{0}; }},
      request.body);
  return body + request.from.client.size();
}

size_t AnswerBytes(const ReplyBody& body) {
  return kPlain + std::visit(Overloaded{[](const EchoOk& one) { return one.echo.size(); },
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
                                        [](const Error& one) { return one.text.size(); }},
                             body);
}

size_t AnswerBytes(const kv::ApplyResult& result) { return kv::OutcomeBytes(result.outcome); }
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
