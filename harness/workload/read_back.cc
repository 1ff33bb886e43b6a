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
  bool served = false;
};

// Returns the keys to read back. Includes those of refused writes, to check that they had no
// effect. Skips unanswered writes, and in ryw those acknowledged without a commit_index.
std::vector<WrittenKey> WrittenKeys(Trial* trial, const Probes& probes) {
  const bool by_session = trial->workload() == Workload::kRyw;
  std::vector<WrittenKey> keys;
  std::set<std::pair<std::string, std::string>> known;
  for (const Call& call : trial->clients().calls()) {
    if (call.IsRead() || (!call.ok && (!call.reply || probes.Owns(call.client)))) continue;
    if (call.ok && by_session && !call.Integer("commit_index")) continue;
    if (!known.emplace(by_session ? call.client : "", call.key().Canonical()).second) continue;
    Client* const client = trial->clients().Named(call.client);
    // In lin-kv, read with a new client if this one has a write in flight. Reusing the client would
    // abandon the write, whose late reply may still reveal a bug.
    const bool writes = client->open && !trial->clients().calls()[*client->open].IsRead();
    keys.push_back({writes && !by_session ? trial->clients().Add() : client, call.key()});
  }
  // Read the probes' keys last, because a failure on the user's own requests is easier to
  // understand.
  std::stable_partition(keys.begin(), keys.end(),
                        [&](const WrittenKey& key) { return !probes.Owns(key.client->name); });
  return keys;
}

// Writes until the commit index exceeds every index acknowledged so far. If the cluster lost a
// write, a read that demands that write's index would otherwise wait forever. The last write also
// tells followers that the earlier ones are committed.
void PassAllIndexes(Trial* trial, Probes* probes, const std::string& leader, Time end) {
  // Give up after this many writes without a higher index: some nodes always return the same one.
  constexpr int kMaxStalls = 5;
  std::optional<int64_t> highest, reached;
  for (const Call& call : trial->clients().calls())
    highest = std::max(highest, call.Integer("commit_index"));
  for (int stalls = 0; stalls < kMaxStalls && trial->Now() < end;) {
    const Call& write = probes->Write(leader);
    if (!trial->Await(write, probes->timeout())) return;
    const std::optional<int64_t> index = write.Integer("commit_index");
    if (!index || index > highest) return;
    stalls = index > reached ? 0 : stalls + 1;
    reached = std::max(reached, index);
  }
}

// Reads `keys` at `node` in small batches, to avoid flooding a slow node. Stops if a whole batch
// gets no reply.
void ReadAt(Trial* trial, const std::string& node, Duration timeout,
            std::vector<WrittenKey>* keys) {
  constexpr size_t kAtOnce = 32;
  std::map<Client*, std::deque<WrittenKey*>> queues;  // a client has one request at a time
  for (WrittenKey& key : *keys) queues[key.client].push_back(&key);
  std::set<WrittenKey*> next;  // the first of each queue, in the order of `keys`
  for (const auto& [client, queue] : queues) next.insert(queue.front());
  for (bool answers = true; answers && !next.empty() && !trial->over();) {
    std::map<Client*, WrittenKey*> asked;
    while (asked.size() < kAtOnce && !next.empty()) {
      WrittenKey* const key = next.extract(next.begin()).value();
      asked.emplace(key->client, key);
      key->last_read =
          &trial->clients().Ask(key->client, node, {ReadOf(trial->workload()), key->key}, timeout);
    }
    answers = false;
    for (const auto& [client, key] : asked) {
      key->served |= trial->Await(*key->last_read);
      answers |= key->last_read->reply.has_value();
      std::deque<WrittenKey*>& queue = queues[client];
      queue.pop_front();
      if (!queue.empty()) next.insert(queue.front());
    }
  }
}

}  // namespace

ReadBackResult ReadBack(Trial* trial, Probes* probes, const std::vector<std::string>& group,
                        Duration leader_limit, Duration read_limit) {
  using Kind = ReadBackResult::Kind;
  const cluster::World& world = trial->transport().world();
  std::string leader = probes->AwaitLeader(group, leader_limit);
  const Time end = trial->Now() + read_limit;
  std::vector<WrittenKey> keys = WrittenKeys(trial, *probes);
  for (int64_t round = 1;; ++round) {
    if (!leader.empty()) PassAllIndexes(trial, probes, leader, end);
    for (const std::string& node : group) {
      // A follower may ignore reads, so it gets less time.
      const Duration timeout{probes->timeout().us * round / (node == leader ? 1 : 2)};
      if (world.Running(node) && !world.Paused(node)) ReadAt(trial, node, timeout, &keys);
    }
    trial->Judge();
    if (leader.empty()) {
      return {Kind::kNoLeader,
              Concat("no node acknowledged a write within ", Seconds(leader_limit))};
    }
    std::erase_if(keys, [](const WrittenKey& key) { return key.served; });
    if (keys.empty() || trial->over()) return {Kind::kRead, "", leader};
    const Call* const read = keys.front().last_read;
    const bool replied = read != nullptr && read->reply;
    const std::string why =
        Concat("no node served a read of the key ", OneLine(keys.front().key.Spaced(), 60),
               replied ? Concat(" (", OneLine(read->reply->Spaced(), 300), ")") : "");
    if (replied && read->ErrorCode() == kNotSupported) return {Kind::kUnknownRead, why};
    if (trial->Now() >= end) return {Kind::kUnread, why};
    trial->Pass(Duration::Millis(100 * round));
    leader = probes->AwaitLeader(group, leader_limit);
  }
}

}  // namespace tidemark::workload
