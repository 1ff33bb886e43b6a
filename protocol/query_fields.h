// The Describe functions (common/base/described.h) that serialize the structs of query.h, for
// clients and between nodes.
#ifndef TIDEMARK_PROTOCOL_QUERY_FIELDS_H_
#define TIDEMARK_PROTOCOL_QUERY_FIELDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/described.h"
#include "common/base/overloaded.h"
#include "protocol/client_fields.h"
#include "protocol/command_fields.h"
#include "protocol/key_order.h"
#include "protocol/query.h"

namespace tidemark::protocol {

// Serializes an optional KeyMeta. In JSON, its fields are inlined into the enclosing object.
void DescribeMeta(auto& visit, auto& optional_meta) {
  DescribeAdded(visit, "mod_index", optional_meta,
                [](auto& fields, std::string_view name, auto& meta) {
                  auto& [mod_index, mod_stamp, ttl_ms] = meta;
                  fields.Count(name, mod_index, 1);
                  fields.Bits("mod_stamp", mod_stamp);
                  DescribeAdded(fields, "ttl_ms", ttl_ms, AsCount{});
                });
}

void DescribePrefix(auto& visit, auto& prefix) {
  DescribeAddedValue(visit, "prefix", prefix);
  if (!prefix.empty() && !IsStringKey(prefix)) visit.Refuse("prefix", "a string");
}

void DescribePageLimit(auto& visit, auto& limit) {
  if (IncludesField(visit, "limit", limit != kDefaultPageLimit)) {
    visit.Count("limit", limit, 1, kMaxPageLimit);
  }
}

// Wraps a key in a struct, because formats other than the client JSON support only lists of
// structs.
struct BatchKey {
  std::string key;
};

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, BatchKey> batch_key) {
  auto& [key] = batch_key;
  visit.Value("key", key);
}

template <typename Visitor>
void DescribeBatchKeys(Visitor& visit, FieldRef<Visitor, std::vector<std::string>> keys) {
  if constexpr (IsClientJson<Visitor>) {
    visit.Values("keys", keys, kMaxBatchKeys);
  } else if (visit.Has("keys", !keys.empty())) {
    std::vector<BatchKey> batch_keys;
    batch_keys.reserve(keys.size());
    for (const std::string& key : keys) batch_keys.push_back({key});
    visit.List("keys", batch_keys, 1, kMaxBatchKeys);
    if constexpr (Visitor::kFills) {
      for (BatchKey& batch_key : batch_keys) keys.push_back(std::move(batch_key.key));
    }
  }
}

template <typename Visitor>
void DescribeScan(Visitor& visit, FieldRef<Visitor, Scan> scan) {
  auto& [prefix, start, end, after, limit, reverse, keys_only, count_only, meta] = scan;
  DescribePrefix(visit, prefix);
  DescribeAddedValue(visit, "start", start);
  DescribeAddedValue(visit, "end", end);
  if (!prefix.empty() && !(start.empty() && end.empty())) {
    visit.Refuse("prefix", "none in a scan that has a start or an end");
  }
  if (!start.empty() && !end.empty() && KeyLess(end, start)) {
    visit.Refuse("end", "a key that is not before start, also in a reverse scan");
  }
  DescribeAddedValue(visit, "after", after);
  // Reject `"after": null` in a prefix scan. null sorts after all strings, so the scan would
  // silently find nothing.
  if (IsClientJson<Visitor> && !prefix.empty() && after == "null") {
    visit.Refuse("after", "a string in a scan that has a prefix, or none for the first page");
  }
  DescribePageLimit(visit, limit);
  DescribeFlag(visit, "reverse", reverse);
  DescribeFlag(visit, "keys_only", keys_only);
  DescribeFlag(visit, "count_only", count_only);
  DescribeFlag(visit, "meta", meta);
}

// Serializes a scan or batch read. In the client JSON, the request's `type` says which. The other
// formats have no tag: they write a scan's fields, followed by keys for a batch read.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, KeySelection> selection) {
  if constexpr (IsClientJson<Visitor>) {
    std::visit(Overloaded{[&](FieldRef<Visitor, Scan> scan) { DescribeScan(visit, scan); },
                          [&](FieldRef<Visitor, BatchRead> batch) {
                            auto& [keys, meta] = batch;
                            DescribeBatchKeys(visit, keys);
                            DescribeFlag(visit, "meta", meta);
                          }},
               selection);
  } else if constexpr (Visitor::kFills) {
    Scan& scan = selection.template emplace<Scan>();
    std::vector<std::string> keys;
    DescribeScan(visit, scan);
    DescribeBatchKeys(visit, keys);
    if (keys.empty()) return;
    if (scan != Scan{.meta = scan.meta}) visit.Refuse("keys", "none beside the options of a scan");
    selection = BatchRead{std::move(keys), scan.meta};
  } else {
    std::visit(Overloaded{[&](const Scan& scan) {
                            DescribeScan(visit, scan);
                            DescribeBatchKeys(visit, std::vector<std::string>());
                          },
                          [&](const BatchRead& batch) {
                            const auto& [keys, meta] = batch;
                            // An empty batch would parse as a scan of all keys.
                            TM_ASSERT(!keys.empty());
                            DescribeScan(visit, Scan{.meta = meta});
                            DescribeBatchKeys(visit, keys);
                          }},
               selection);
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, PageItem> item) {
  auto& [key, value, meta] = item;
  visit.Value("key", key);
  DescribeAddedValue(visit, "value", value);
  DescribeMeta(visit, meta);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Page> page) {
  auto& [items, count, next_key] = page;
  visit.List("items", items, 0, kMaxPageLimit);
  visit.Count("count", count);
  if constexpr (IsClientJson<Visitor> && !Visitor::kFills) visit.Bool("more", !next_key.empty());
  DescribeAddedValue(visit, "next", next_key);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Watch> watch) {
  auto& [key, prefix, since, from_start, limit, keys_only, meta] = watch;
  DescribeAddedValue(visit, "key", key);
  DescribePrefix(visit, prefix);
  if (!key.empty() && !prefix.empty()) visit.Refuse("prefix", "none in a request that has a key");
  if constexpr (IsClientJson<Visitor>) {
    if (visit.Has("since", since || from_start)) {
      visit.Token("since", since);
      if constexpr (Visitor::kFills) from_start = !since;
    }
  } else {
    DescribeAdded(visit, "since", since, AsObject{});
    if (!since) visit.Bool("from_start", from_start);
  }
  DescribePageLimit(visit, limit);
  DescribeFlag(visit, "keys_only", keys_only);
  DescribeFlag(visit, "meta", meta);
}

constexpr CaseLabel LabelOf(Change::Kind kind) {
  switch (kind) {
    case Change::Kind::kWrite:
      return {1, "write"};
    case Change::Kind::kDelete:
      return {2, "delete"};
    case Change::Kind::kExpire:
      return {3, "expire"};
  }
  return {};
}
inline constexpr Cases<Change::Kind> kChangeKinds(LabelOf);

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Change> change) {
  auto& [index, kind, key, value, since] = change;
  visit.Count("index", index, 1);
  DescribeCase(visit, "kind", kind, kChangeKinds);
  visit.Value("key", key);
  DescribeAddedValue(visit, "value", value);
  DescribeAdded(visit, "since", since, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ChangePage> page) {
  auto& [changes, since, complete] = page;
  // A page may exceed the limit, because a log entry's changes are never split.
  visit.List("changes", changes, 0, 2 * kMaxPageLimit);
  visit.Object("since", since);
  visit.Bool("complete", complete);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_QUERY_FIELDS_H_
