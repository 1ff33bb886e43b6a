// What can be asked of a state besides one key's value: versions, scans and changes.
//
// Keys and values are canonical JSON texts. No such text is empty, so an empty one is absent.
#ifndef TIDEMARK_PROTOCOL_QUERY_H_
#define TIDEMARK_PROTOCOL_QUERY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/session.h"

namespace tidemark::protocol {

// The `limit` of a scan or of a request for changes.
inline constexpr uint64_t kDefaultPageLimit = 1'000;
inline constexpr uint64_t kMaxPageLimit = 100'000;
inline constexpr uint64_t kMaxBatchKeys = 1'000;

struct KeyMeta {
  LogIndex mod_index = 0;          // the entry that changed the key last
  uint32_t mod_stamp = 0;          // of that entry's term
  std::optional<uint64_t> ttl_ms;  // what remains of its lifetime, if it expires
  bool operator==(const KeyMeta&) const = default;
};

// Selects keys by `prefix` or by `start` and `end`, in the order of key_order.h.
struct Scan {
  std::string prefix;  // a string
  std::string start;   // inclusive
  std::string end;     // exclusive
  std::string after;   // exclusive, in the direction of the scan
  uint64_t limit = kDefaultPageLimit;
  bool reverse = false;
  bool keys_only = false;
  bool count_only = false;  // no items, and `limit` does not apply
  bool meta = false;
  bool operator==(const Scan&) const = default;
};

// Selects from 1 to kMaxBatchKeys keys by name.
struct BatchRead {
  std::vector<std::string> keys;
  bool meta = false;
  bool operator==(const BatchRead&) const = default;
};

// The keys of a page.
using Selection = std::variant<Scan, BatchRead>;

struct PageItem {
  std::string key;
  std::string value;  // absent for keys_only, and for a missing key of a batch read
  std::optional<KeyMeta> meta;
  bool operator==(const PageItem&) const = default;
};

// Returns what the JSON of a reply adds to an item's key and value, at most.
constexpr uint64_t BytesAroundItem(bool meta) { return meta ? 104 : 24; }

// That of a batch read has an item for each of its keys. If these exceed the limit for an answer,
// it has none, and `next` is the first key that does not fit.
struct Page {
  std::vector<PageItem> items;
  uint64_t count = 0;  // the keys that this page covers
  std::string next;    // the `after` of the next page; absent if this is the last
  bool operator==(const Page&) const = default;
};

// Selects the changes of `key`, of the keys with `prefix`, or of all keys.
struct Watch {
  std::string key;
  std::string prefix;            // a string
  std::optional<Session> since;  // nullopt: from now on, or `from_start`
  bool from_start = false;       // `"since": {}`, the position of who has seen nothing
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
  std::string value;             // of kWrite; absent for keys_only, or if the entry is too large
  std::optional<Session> since;  // for `meta`: the position of its entry
  bool operator==(const Change&) const = default;
};

// All selected changes up to `since`, as whole entries in the order of the log.
struct ChangePage {
  std::vector<Change> changes;
  Session since;
  bool complete = false;  // `since` is the state of the node that answers
  bool operator==(const ChangePage&) const = default;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_QUERY_H_
