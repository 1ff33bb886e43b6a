#include "harness/workload/read_back.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::workload {
namespace {

struct WrittenKey {
  Client* client = nullptr;
  json::Json key;
  const Call* last_read = nullptr;
  bool was_read = false;
};

// Returns the keys to read back. Includes those of refused writes, to check that they had no
// effect. Skips unanswered writes, and in ryw those acknowledged without a commit_index.
std::vector<WrittenKey> CollectWrittenKeys(Trial* trial, const Probes& probes) {
  const bool is_ryw = trial->workload() == Workload::kRyw;
  std::vector<WrittenKey> keys;
  std::set<std::pair<std::string, std::string>> seen_keys;
  for (const Call& call : trial->clients().calls()) {
    if (call.IsRead() || (!call.succeeded && (!call.reply || probes.IsProbeClient(call.client)))) {
      continue;
    }
    if (call.succeeded && is_ryw && !call.ReplyInteger("commit_index")) continue;
    if (!seen_keys.emplace(is_ryw ? call.client : "", call.key().Canonical()).second) continue;
    Client* const client = trial->clients().GetOrCreate(call.client);
    // In lin-kv, read with a new client if this one has a write in flight. Reusing the client would
    // abandon the write, whose late reply may still reveal a bug.
    const bool has_pending_write =
        client->pending_call && !trial->clients().calls()[*client->pending_call].IsRead();
    keys.push_back(
        {has_pending_write && !is_ryw ? trial->clients().AddClient() : client, call.key()});
  }
  // Read the probes' keys last, because a failure on the user's own requests is easier to
  // understand.
  std::ranges::stable_partition(
      keys, [&](const WrittenKey& key) { return !probes.IsProbeClient(key.client->name); });
  return keys;
}

// Writes until the commit index exceeds every index acknowledged so far. If the cluster lost a
// write, a read that demands that write's index would otherwise wait forever. The last write also
// tells followers that the earlier ones are committed.
void WritePastHighestIndex(Trial* trial, Probes* probes, const std::string& leader, Time deadline) {
  // Give up after this many writes without a higher index: some nodes always return the same one.
  constexpr int kMaxStalls = 5;
  std::optional<int64_t> highest_index, reached_index;
  for (const Call& call : trial->clients().calls()) {
    highest_index = std::max(highest_index, call.ReplyInteger("commit_index"));
  }
  for (int stall_count = 0; stall_count < kMaxStalls && trial->Now() < deadline;) {
    const Call& write = probes->SendWrite(leader);
    if (!trial->AwaitCall(write, probes->reply_timeout())) return;
    const std::optional<int64_t> index = write.ReplyInteger("commit_index");
    if (!index || index > highest_index) return;
    stall_count = index > reached_index ? 0 : stall_count + 1;
    reached_index = std::max(reached_index, index);
  }
}

// Reads `keys` at `node` in small batches, to avoid flooding a slow node. Stops if a whole batch
// gets no reply.
void ReadKeysAtNode(Trial* trial, const std::string& node, Duration timeout,
                    std::vector<WrittenKey>* keys) {
  constexpr size_t kBatchSize = 32;
  std::map<Client*, std::deque<WrittenKey*>> queue_by_client;  // a client has one request at a time
  for (WrittenKey& key : *keys) queue_by_client[key.client].push_back(&key);
  std::set<WrittenKey*> ready_keys;  // the first of each queue, in the order of `keys`
  for (const auto& [client, queue] : queue_by_client) ready_keys.insert(queue.front());
  for (bool got_reply = true; got_reply && !ready_keys.empty() && !trial->is_over();) {
    std::map<Client*, WrittenKey*> batch;
    while (batch.size() < kBatchSize && !ready_keys.empty()) {
      WrittenKey* const key = ready_keys.extract(ready_keys.begin()).value();
      batch.emplace(key->client, key);
      key->last_read = &trial->clients().SendRequest(
          key->client, node, {ReadFunctionOf(trial->workload()), key->key}, timeout);
    }
    got_reply = false;
    for (const auto& [client, key] : batch) {
      key->was_read |= trial->AwaitCall(*key->last_read);
      got_reply |= key->last_read->reply.has_value();
      std::deque<WrittenKey*>& queue = queue_by_client[client];
      queue.pop_front();
      if (!queue.empty()) ready_keys.insert(queue.front());
    }
  }
}

}  // namespace

ReadBackResult ReadBack(Trial* trial, Probes* probes, const std::vector<std::string>& group,
                        Duration leader_timeout, Duration read_timeout) {
  using Kind = ReadBackResult::Kind;
  const cluster::World& world = trial->transport().world();
  std::string leader = probes->AwaitLeader(group, leader_timeout);
  const Time deadline = trial->Now() + read_timeout;
  std::vector<WrittenKey> keys = CollectWrittenKeys(trial, *probes);
  for (int64_t round = 1;; ++round) {
    if (!leader.empty()) WritePastHighestIndex(trial, probes, leader, deadline);
    for (const std::string& node : group) {
      // A follower may ignore reads, so it gets less time.
      const Duration timeout{probes->reply_timeout().us * round / (node == leader ? 1 : 2)};
      if (world.IsRunning(node) && !world.IsPaused(node)) {
        ReadKeysAtNode(trial, node, timeout, &keys);
      }
    }
    trial->MaybeCheckHistory();
    if (leader.empty()) {
      return {Kind::kNoLeader,
              Concat("no node acknowledged a write within ", FormatSeconds(leader_timeout))};
    }
    std::erase_if(keys, [](const WrittenKey& key) { return key.was_read; });
    if (keys.empty() || trial->is_over()) return {Kind::kAllRead, "", leader};
    const Call* const read = keys.front().last_read;
    const bool has_reply = read != nullptr && read->reply;
    const std::string reason =
        Concat("no node served a read of the key ", OneLine(keys.front().key.ToMessageText(), 60),
               has_reply ? Concat(" (", OneLine(read->reply->ToMessageText(), 300), ")") : "");
    if (has_reply && read->ErrorCode() == kErrorNotSupported) {
      return {Kind::kReadUnsupported, reason};
    }
    if (trial->Now() >= deadline) return {Kind::kSomeUnread, reason};
    trial->AdvanceTime(Duration::Millis(100 * round));
    leader = probes->AwaitLeader(group, leader_timeout);
  }
}

}  // namespace tidemark::workload
