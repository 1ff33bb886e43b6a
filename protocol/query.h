// Types for queries beyond a single key's value: versions, scans and changes.
//
// Keys and values are canonical JSON texts. No such text is empty, so an empty string means
// "absent".
#ifndef TIDEMARK_PROTOCOL_QUERY_H_
#define TIDEMARK_PROTOCOL_QUERY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/session.h"

namespace tidemark::protocol {

// The default and maximum `limit` of a scan or a `changes` request.
inline constexpr uint64_t kDefaultPageLimit = 1'000;
inline constexpr uint64_t kMaxPageLimit = 100'000;
inline constexpr uint64_t kMaxBatchKeys = 1'000;

struct KeyMeta {
  LogIndex mod_index = 0;          // the log index of the key's last change
  uint32_t mod_stamp = 0;          // the random id of the term that contains `mod_index`
  std::optional<uint64_t> ttl_ms;  // the remaining TTL, if the key has one
  bool operator==(const KeyMeta&) const = default;
};

// Selects keys by `prefix` or by `start` and `end`, in the order of key_order.h.
struct Scan {
  std::string prefix;  // a JSON string
  std::string start;   // the first key (inclusive)
  std::string end;     // the end key (exclusive)
  std::string after;   // resume after this key, in the direction of the scan
  uint64_t limit = kDefaultPageLimit;
  bool reverse = false;
  bool keys_only = false;
  bool count_only = false;  // return only each page's count, ignoring `limit`
  bool meta = false;
  bool operator==(const Scan&) const = default;
};

// Selects from 1 to kMaxBatchKeys keys by name.
struct BatchRead {
  std::vector<std::string> keys;
  bool meta = false;
  bool operator==(const BatchRead&) const = default;
};

// Selects the keys that a page returns.
using KeySelection = std::variant<Scan, BatchRead>;

struct PageItem {
  std::string key;
  std::string value;  // empty with keys_only, or for a missing key of a batch read
  std::optional<KeyMeta> meta;
  bool operator==(const PageItem&) const = default;
};

// Returns an upper bound on the bytes that a reply's JSON adds around an item's key and value.
constexpr uint64_t ItemOverheadBytes(bool has_meta) { return has_meta ? 104 : 24; }

// The result of a scan or batch read. A batch read has one item per key. If those items exceed the
// reply size limit, the page is empty and `next_key` is the first key that does not fit.
struct Page {
  std::vector<PageItem> items;
  uint64_t count = 0;    // the number of keys that this page covers
  std::string next_key;  // Scan::after for the next page; empty on the last page
  bool operator==(const Page&) const = default;
};

// Selects the changes of `key`, of the keys with `prefix`, or of all keys.
struct Watch {
  std::string key;
  std::string prefix;  // a JSON string
  // Selects the changes after this position. If nullopt, selects those from now on, unless
  // `from_start` is set.
  std::optional<Session> since;
  bool from_start = false;  // start at the beginning of the log (`"since": {}`)
  uint64_t limit = kDefaultPageLimit;
  bool keys_only = false;
  bool meta = false;
  bool operator==(const Watch&) const = default;
};

struct Change {
  enum class Kind { kWrite, kDelete, kExpire };
  LogIndex index = 0;
  Kind kind = Kind::kWrite;
  std::string key;
  // Only for kWrite. Empty with keys_only, or if the log entry's changes exceed the reply size
  // limit.
  std::string value;
  std::optional<Session> since;  // with `meta`, the log position of this change
  bool operator==(const Change&) const = default;
};

// All selected changes up to the position `since`, in log order. A log entry is never split across
// pages.
struct ChangePage {
  std::vector<Change> changes;
  Session since;
  bool complete = false;  // if true, `since` is the replying node's latest position
  bool operator==(const ChangePage&) const = default;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_QUERY_H_
