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
WriteRequest DeletionOf(std::span<const Item> items) {
  if (items.size() == 1) return Delete{items.front().key};
  Txn txn;
  for (const Item& item : items) txn.operations.push_back({"delete", item.key});
  return txn;
}

uint64_t DeletedBy(const WriteOk& ok) {
  if (ok.operations.empty()) return 1;
  return static_cast<uint64_t>(std::ranges::count_if(
      ok.operations, [](const Operation& one) { return !one.value.is_missing(); }));
}

DeletePrefixResult FailAfter(uint64_t deleted, Failure failure) {
  if (deleted == 0) return failure;
  return PartlyDeleted{deleted, Concat("only ", deleted, " keys were deleted: ", failure.text)};
}

}  // namespace

DeletePrefixResult DeleteByPages(const std::string& prefix,
                                 const std::function<ScanResult(const Scan&)>& scan,
                                 const std::function<WriteResult(const WriteRequest&)>& write) {
  if (prefix.empty()) {
    return Failure{Failure::Kind::kInvalid, "the prefix is empty, which would delete all keys"};
  }
  // A max_staleness of zero makes each page include all acknowledged writes.
  Scan request{.prefix = prefix,
               .limit = kKeysPerPage,
               .keys_only = true,
               .max_staleness = std::chrono::milliseconds(0)};
  uint64_t deleted = 0;
  size_t batch = kKeysPerTxn;
  bool values_are_remembered = false;
  do {
    ScanResult scanned = scan(request);
    if (auto* failure = std::get_if<Failure>(&scanned)) return FailAfter(deleted, *failure);
    const auto& page = std::get<ScanOk>(scanned);
    for (std::span<const Item> left = page.items; !left.empty();) {
      const size_t count = std::min(batch, left.size());
      const WriteResult written = write(DeletionOf(left.first(count)));
      if (const auto* open = std::get_if<Unsettled>(&written)) {
        return PartlyDeleted{deleted, Concat(deleted, " keys were deleted, and perhaps ", count,
                                             " more: ", open->text)};
      }
      const auto* const failure = std::get_if<Failure>(&written);
      if (failure == nullptr) {
        deleted += DeletedBy(std::get<WriteOk>(written));
        values_are_remembered = count > 1;
      } else if (failure->reason == "too_large" && count > 1) {
        batch = count / 2;  // the old values made the reply too large
        continue;
      } else if (failure->kind != Failure::Kind::kNoSuchKey) {
        return FailAfter(deleted, *failure);
      }
      left = left.subspan(count);
      batch = std::min(kKeysPerTxn, batch + batch / 8 + 1);
    }
    request.after = page.next;
  } while (request.after);
  // The cluster keeps a client's last reply, which here contains the deleted values. An empty write
  // lets the cluster drop that reply. If this write fails, no harm is done.
  if (values_are_remembered) write(Txn{});
  return DeletePrefixOk{deleted};
}

}  // namespace tidemark::client
