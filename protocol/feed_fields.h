// The Describe functions (common/base/described.h) that serialize the structs of feed.h.
#ifndef TIDEMARK_PROTOCOL_FEED_FIELDS_H_
#define TIDEMARK_PROTOCOL_FEED_FIELDS_H_

#include <cstdint>

#include "common/base/described.h"
#include "protocol/client_fields.h"
#include "protocol/feed.h"
#include "protocol/limits_fields.h"
#include "protocol/query_fields.h"

namespace tidemark::protocol {

constexpr CaseLabel LabelOf(FeedRequest::Kind kind) {
  switch (kind) {
    case FeedRequest::Kind::kSubscribe:
      return {1, "subscribe"};
    case FeedRequest::Kind::kCredit:
      return {2, "credit"};
    case FeedRequest::Kind::kFreshness:
      return {3, "freshness"};
    case FeedRequest::Kind::kReplicas:
      return {4, "replicas"};
  }
  return {};
}
inline constexpr Cases<FeedRequest::Kind> kFeedRequestKinds(LabelOf);

// Serializes a number that the client JSON omits if it is zero.
void DescribeUnlessZero(auto& visit, std::string_view name, auto& number,
                        uint64_t high = kMaxCount) {
  if (IncludesField(visit, name, number != 0)) visit.Count(name, number, 0, high);
}

// Serializes a list that the client JSON omits if it is empty.
void DescribeUnlessEmpty(auto& visit, std::string_view name, auto& parts) {
  if (IncludesField(visit, name, !parts.empty())) visit.List(name, parts, 0, SIZE_MAX);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReplicaReport> report) {
  auto& [name, incarnation, upstream, upstream_incarnation, prefix, uptime_ms, applied_index, lag,
         age_ms, is_loading, reads_per_second, forwarded_per_second, unlisted_count,
         unlisted_reads_per_second, unlisted_forwarded_per_second, reported_ms_ago, is_silent] =
      report;
  visit.Name("name", name);
  visit.Identity("incarnation", incarnation);
  visit.OptionalText("upstream", upstream);
  visit.IdentityIfKnown("upstream_incarnation", upstream_incarnation);
  DescribePrefix(visit, prefix);
  visit.Count("uptime_ms", uptime_ms);
  visit.Count("applied_index", applied_index);
  visit.Count("lag", lag);
  DescribeOptional(visit, "age_ms", age_ms, AsCount{});
  DescribeFlag(visit, "loading", is_loading);
  visit.Count("reads_per_second", reads_per_second);
  visit.Count("forwarded_per_second", forwarded_per_second);
  DescribeUnlessZero(visit, "unlisted", unlisted_count);
  DescribeUnlessZero(visit, "unlisted_reads_per_second", unlisted_reads_per_second);
  DescribeUnlessZero(visit, "unlisted_forwarded_per_second", unlisted_forwarded_per_second);
  visit.Count("reported_ms_ago", reported_ms_ago);
  DescribeFlag(visit, "silent", is_silent);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedRequest> request) {
  auto& [kind, prefix, since, is_resuming, is_loading, after_key, received_pages, max_age,
         accepts_deltas, window_bytes, wants_confirmation, reports, accepts_zstd] = request;
  DescribeCase(visit, "kind", kind, kFeedRequestKinds);
  DescribePrefix(visit, prefix);
  DescribeAdded(visit, "since", since, AsObject{});
  DescribeFlag(visit, "resumes", is_resuming);
  if (is_resuming && !since) visit.Refuse("since", "a position if the feed resumes");
  DescribeFlag(visit, "loads", is_loading);
  DescribeAddedValue(visit, "after", after_key);
  DescribeUnlessZero(visit, "received", received_pages);
  if (IncludesField(visit, "max_age_us", max_age.us != 0)) {
    AsSigned{0, AsMillis().high * 1000}(visit, "max_age_us", max_age.us);
  }
  DescribeAddedFlag(visit, "deltas", accepts_deltas);
  if (visit.Has("window", window_bytes != 0)) visit.Count("window", window_bytes, 1);
  DescribeAddedFlag(visit, "confirm", wants_confirmation);
  if (visit.Has("reports", !reports.empty())) {
    visit.List("reports", reports, 1, kMaxReportsPerRequest);
  }
  DescribeAddedFlag(visit, "zstd", accepts_zstd);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedChange> change) {
  auto& [index, kind, key, value, ttl_ms, deadline_ms, base_mod_index] = change;
  visit.Count("index", index, 1);
  if (IncludesField(visit, "kind", kind != Change::Kind::kWrite)) {
    DescribeCase(visit, "kind", kind, kChangeKinds);
  }
  visit.Value("key", key);
  DescribeAddedValue(visit, "value", value);
  DescribeUnlessZero(visit, "ttl_ms", ttl_ms);
  DescribeUnlessZero(visit, "deadline_ms", deadline_ms);
  if (visit.Has("base", base_mod_index != 0)) visit.Count("base", base_mod_index, 1);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedTick> tick) {
  auto& [index, clock_ms, first_unassigned_index, first_unassigned_key] = tick;
  visit.Count("index", index, 1);
  visit.Count("clock_ms", clock_ms);
  visit.Count("unfixed_index", first_unassigned_index);
  DescribeAddedValue(visit, "unfixed_key", first_unassigned_key);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedParent> parent) {
  auto& [cluster, last_index] = parent;
  visit.Identity("cluster", cluster);
  visit.Count("last", last_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedHeader> header) {
  auto& [terms, parents, limits, clock_ms] = header;
  DescribeUnlessEmpty(visit, "terms", terms);
  DescribeUnlessEmpty(visit, "parents", parents);
  visit.Object("limits", limits);
  visit.Count("clock_ms", clock_ms);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedOk> ok) {
  auto& [after_index, position, is_caught_up, changes, ticks, keys, ends_load, header] = ok;
  visit.Count("after", after_index);
  visit.Object("position", position);
  DescribeFlag(visit, "complete", is_caught_up);
  DescribeUnlessEmpty(visit, "changes", changes);
  DescribeUnlessEmpty(visit, "ticks", ticks);
  DescribeUnlessEmpty(visit, "keys", keys);
  DescribeFlag(visit, "loaded", ends_load);
  DescribeOptional(visit, "header", header, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FreshnessOk> ok) {
  auto& [position, age, waited, level, leader, replica_chain, is_confirmed, replicas] = ok;
  visit.Object("position", position);
  DescribeOptional(visit, "age_us", age, AsMicros{});
  AsMicros{}(visit, "waited_us", waited);
  visit.Count("level", level, 0, UINT32_MAX);
  visit.OptionalText("leader", leader);
  visit.Names("chain", replica_chain);
  DescribeAddedFlag(visit, "confirmed", is_confirmed);
  if (visit.Has("replicas", !replicas.empty())) visit.List("replicas", replicas, 1, SIZE_MAX);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_FEED_FIELDS_H_
