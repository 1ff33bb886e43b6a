// A table of the requests that wait at a node or a read replica, with sorted queues that index the
// table. Removing a request from the table removes it from all queues.
#ifndef TIDEMARK_NODE_SERVER_READS_WAITING_TABLE_H_
#define TIDEMARK_NODE_SERVER_READS_WAITING_TABLE_H_

#include <limits>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/base/assert.h"
#include "common/base/time.h"
#include "node/server/watches/watched_keys.h"

namespace tidemark::server {

// Each `T` has a unique `number`, and a pointer `poll` that is null except in a request for
// changes. Pointers to a T are valid until it is removed.
template <typename T>
class WaitingTable {
  using Number = decltype(T::number);
  struct QueueBase {
    QueueBase() = default;
    QueueBase(const QueueBase&) = delete;
    virtual ~QueueBase() = default;
    virtual void Erase(const T* read) = 0;
    virtual void CheckInvariants(const WaitingTable& table) const = 0;
  };

 public:
  // A subset of the table's requests, sorted by a key and then by number. A request is in a queue
  // at most once.
  template <typename Key>
  class Queue final : QueueBase {
   public:
    explicit Queue(WaitingTable* table) { table->queues_.push_back(this); }

    void InsertOrUpdate(T* read, const Key& key) {
      Erase(read);
      iterators_by_read_[read] = sorted_reads_.emplace(std::pair(key, read->number), read).first;
    }
    void Erase(const T* read) override {
      if (empty()) return;
      if (const auto entry = iterators_by_read_.extract(read)) sorted_reads_.erase(entry.mapped());
    }
    // Takes the first request out of this queue if `is_due(its key)`. Otherwise returns null.
    T* TakeIf(const auto& is_due) {
      if (empty() || !is_due(sorted_reads_.begin()->first.first)) return nullptr;
      T* const read = sorted_reads_.begin()->second;
      Erase(read);
      return read;
    }
    T* TakeUpTo(const Key& last) {
      return TakeIf([&](const Key& key) { return key <= last; });
    }
    // Returns the first request with this key, or null.
    T* Find(const Key& key) const {
      const auto it = sorted_reads_.lower_bound({key, std::numeric_limits<Number>::min()});
      return it != sorted_reads_.end() && it->first.first == key ? it->second : nullptr;
    }
    // Returns the requests with keys from `first` to `last`, both included.
    std::vector<T*> InRange(const Key& first, const Key& last) const {
      std::vector<T*> reads;
      auto it = sorted_reads_.lower_bound({first, std::numeric_limits<Number>::min()});
      for (; it != sorted_reads_.end() && it->first.first <= last; ++it) {
        reads.push_back(it->second);
      }
      return reads;
    }
    bool Contains(const T* read) const { return iterators_by_read_.contains(read); }
    const Key& KeyOf(const T* read) const { return iterators_by_read_.at(read)->first.first; }
    bool empty() const { return sorted_reads_.empty(); }
    T* last() const { return empty() ? nullptr : sorted_reads_.rbegin()->second; }
    Time deadline() const { return empty() ? Time::Never() : sorted_reads_.begin()->first.first; }

   private:
    using SortedMap = std::map<std::pair<Key, Number>, T*>;
    void CheckInvariants(const WaitingTable& table) const override {
      TM_ASSERT(sorted_reads_.size() == iterators_by_read_.size());
      for (const auto& [key, read] : sorted_reads_) {
        TM_ASSERT(table.Find(key.second) == read && Contains(read));
      }
    }

    SortedMap sorted_reads_;
    absl::flat_hash_map<const T*, typename SortedMap::iterator> iterators_by_read_;
  };
  struct Usage {
    size_t count = 0;
    size_t bytes = 0;
  };

  T* Add(T&& read, size_t bytes) {
    Entry& entry = entries_[read.number];
    TM_ASSERT(entry.read == nullptr);
    entry.usage = read.poll != nullptr ? &poll_usage_ : &non_poll_usage_;
    ++entry.usage->count;
    entry.usage->bytes += entry.bytes = bytes;
    entry.read = std::make_unique<T>(std::move(read));
    return entry.read.get();
  }
  std::unique_ptr<T> Remove(const T* read) {
    RemoveFromQueues(read);
    Entry entry = std::move(entries_.extract(read->number).mapped());
    --entry.usage->count;
    entry.usage->bytes -= entry.bytes;
    return std::move(entry.read);
  }
  void RemoveFromQueues(const T* read) {
    for (QueueBase* const queue : queues_) queue->Erase(read);
    if (read->poll == nullptr) return;
    if (const auto* watch = std::exchange(entries_.at(read->number).watch, nullptr)) {
      watched_keys_.Remove(*watch, read->number);
    }
  }

  // Registers `read` so that WatchersOf finds it. `watch` must point into `read`.
  void AwaitChange(const T* read, const protocol::Watch* watch) {
    entries_.at(read->number).watch = watch;
    watched_keys_.Add(*watch, read->number);
  }
  bool AwaitsChange(const T* read) const { return entries_.at(read->number).watch != nullptr; }
  // Returns the numbers of the requests that wait for a change of `key`.
  std::vector<uint64_t> WatchersOf(std::string_view key) const { return watched_keys_.Find(key); }

  // Find() and first() return null if there is no such request.
  T* Find(Number number) const {
    const auto found = entries_.find(number);
    return found == entries_.end() ? nullptr : found->second.read.get();
  }
  T* first() const { return entries_.empty() ? nullptr : entries_.begin()->second.read.get(); }
  std::vector<T*> All() const {
    std::vector<T*> reads;
    reads.reserve(size());
    for (const auto& [number, entry] : entries_) reads.push_back(entry.read.get());
    return reads;
  }
  size_t size() const { return entries_.size(); }
  size_t bytes() const { return poll_usage_.bytes + non_poll_usage_.bytes; }
  // Polls for changes are counted apart from other requests, because they have their own limits.
  const Usage& poll_usage() const { return poll_usage_; }
  const Usage& non_poll_usage() const { return non_poll_usage_; }

  void CheckInvariants() const {
    size_t total_bytes = 0;
    for (const auto& [number, entry] : entries_) total_bytes += entry.bytes;
    TM_ASSERT(total_bytes == bytes() && poll_usage_.count + non_poll_usage_.count == size());
    for (const QueueBase* const queue : queues_) queue->CheckInvariants(*this);
  }

 private:
  struct Entry {
    std::unique_ptr<T> read;
    Usage* usage = nullptr;
    size_t bytes = 0;
    const protocol::Watch* watch = nullptr;  // set while the request is in watched_keys_
  };

  std::map<Number, Entry> entries_;
  std::vector<QueueBase*> queues_;
  WatchedKeys watched_keys_;
  Usage poll_usage_;
  Usage non_poll_usage_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_WAITING_TABLE_H_
