#include "client/prefix_deletion.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::client {
namespace {

// To delete a prefix, the client lists its keys page by page and deletes them in transactions. Each
// page and each transaction costs a round trip to the node and another to a majority, so large
// batches save time. But a node does nothing else while it applies a transaction, and one deletion
// takes up to 20 µs in a store with millions of keys. So transactions are smaller than pages.
constexpr size_t kKeysPerPage = 10'000;
constexpr size_t kKeysPerTxn = 2'000;

// Returns a request that deletes `items`. A single key gets a plain Delete, because a transaction's
// reply includes the old value, which may be too large.
WriteRequest MakeDeleteRequest(std::span<const Item> items) {
  if (items.size() == 1) return Delete{items.front().key};
  Txn txn;
  for (const Item& item : items) txn.operations.push_back({"delete", item.key});
  return txn;
}

uint64_t CountDeletedKeys(const WriteOk& ok) {
  if (ok.operations.empty()) return 1;
  return static_cast<uint64_t>(std::ranges::count_if(
      ok.operations, [](const Operation& operation) { return !operation.value.is_missing(); }));
}

DeletePrefixResult ToPartialFailure(uint64_t deleted_count, Failure failure) {
  if (deleted_count == 0) return failure;
  return PartlyDeleted{deleted_count,
                       Concat("only ", deleted_count, " keys were deleted: ", failure.text)};
}

}  // namespace

DeletePrefixResult DeleteByPages(
    const std::string& prefix, const std::function<ScanResult(const Scan&)>& send_scan,
    const std::function<WriteResult(const WriteRequest&)>& send_write) {
  if (prefix.empty()) {
    return Failure{Failure::Kind::kInvalid, "the prefix is empty, which would delete all keys"};
  }
  // A max_staleness of zero makes each page include all acknowledged writes.
  Scan request{.prefix = prefix,
               .limit = kKeysPerPage,
               .keys_only = true,
               .max_staleness = std::chrono::milliseconds(0)};
  uint64_t deleted_count = 0;
  size_t batch_size = kKeysPerTxn;
  bool reply_holds_deleted_values = false;
  do {
    ScanResult scan_result = send_scan(request);
    if (auto* failure = std::get_if<Failure>(&scan_result)) {
      return ToPartialFailure(deleted_count, *failure);
    }
    const auto& page = std::get<ScanOk>(scan_result);
    for (std::span<const Item> remaining = page.items; !remaining.empty();) {
      const size_t key_count = std::min(batch_size, remaining.size());
      const WriteResult write_result = send_write(MakeDeleteRequest(remaining.first(key_count)));
      if (const auto* unsettled = std::get_if<Unsettled>(&write_result)) {
        return PartlyDeleted{deleted_count,
                             Concat(deleted_count, " keys were deleted, and perhaps ", key_count,
                                    " more: ", unsettled->text)};
      }
      const auto* const failure = std::get_if<Failure>(&write_result);
      if (failure == nullptr) {
        deleted_count += CountDeletedKeys(std::get<WriteOk>(write_result));
        reply_holds_deleted_values = key_count > 1;
      } else if (failure->reason == "too_large" && key_count > 1) {
        batch_size = key_count / 2;  // the old values made the reply too large
        continue;
      } else if (failure->kind != Failure::Kind::kNoSuchKey) {
        return ToPartialFailure(deleted_count, *failure);
      }
      remaining = remaining.subspan(key_count);
      batch_size = std::min(kKeysPerTxn, batch_size + batch_size / 8 + 1);
    }
    request.after = page.next;
  } while (request.after);
  // The cluster keeps a client's last reply, which here contains the deleted values. An empty write
  // lets the cluster drop that reply. If this write fails, no harm is done.
  if (reply_holds_deleted_values) send_write(Txn{});
  return DeletePrefixOk{deleted_count};
}

}  // namespace tidemark::client
