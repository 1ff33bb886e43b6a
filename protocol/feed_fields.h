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
         age_ms, loading, reads, forwarded, unlisted, unlisted_reads, unlisted_forwarded,
         reported_ms_ago, silent] = report;
  visit.Name("name", name);
  visit.Identity("incarnation", incarnation);
  visit.OptionalText("upstream", upstream);
  visit.IdentityIfKnown("upstream_incarnation", upstream_incarnation);
  DescribePrefix(visit, prefix);
  visit.Count("uptime_ms", uptime_ms);
  visit.Count("applied_index", applied_index);
  visit.Count("lag", lag);
  DescribeOptional(visit, "age_ms", age_ms, AsCount{});
  DescribeFlag(visit, "loading", loading);
  visit.Count("reads_per_second", reads);
  visit.Count("forwarded_per_second", forwarded);
  DescribeUnlessZero(visit, "unlisted", unlisted);
  DescribeUnlessZero(visit, "unlisted_reads_per_second", unlisted_reads);
  DescribeUnlessZero(visit, "unlisted_forwarded_per_second", unlisted_forwarded);
  visit.Count("reported_ms_ago", reported_ms_ago);
  DescribeFlag(visit, "silent", silent);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedRequest> request) {
  auto& [kind, prefix, since, resumes, loads, after, received, max_age, deltas, window, confirm,
         reports, zstd] = request;
  DescribeCase(visit, "kind", kind, kFeedRequestKinds);
  DescribePrefix(visit, prefix);
  DescribeAdded(visit, "since", since, AsObject{});
  DescribeFlag(visit, "resumes", resumes);
  if (resumes && !since) visit.Refuse("since", "a position if the feed resumes");
  DescribeFlag(visit, "loads", loads);
  DescribeAddedValue(visit, "after", after);
  DescribeUnlessZero(visit, "received", received);
  if (IncludesField(visit, "max_age_us", max_age.us != 0)) {
    AsSigned{0, AsMillis().high * 1000}(visit, "max_age_us", max_age.us);
  }
  DescribeAddedFlag(visit, "deltas", deltas);
  if (visit.Has("window", window != 0)) visit.Count("window", window, 1);
  DescribeAddedFlag(visit, "confirm", confirm);
  if (visit.Has("reports", !reports.empty())) visit.List("reports", reports, 1, kMaxSentReports);
  DescribeAddedFlag(visit, "zstd", zstd);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedChange> change) {
  auto& [index, kind, key, value, ttl_ms, deadline_ms, base] = change;
  visit.Count("index", index, 1);
  if (IncludesField(visit, "kind", kind != Change::Kind::kWrite)) {
    DescribeCase(visit, "kind", kind, kChangeKinds);
  }
  visit.Value("key", key);
  DescribeAddedValue(visit, "value", value);
  DescribeUnlessZero(visit, "ttl_ms", ttl_ms);
  DescribeUnlessZero(visit, "deadline_ms", deadline_ms);
  if (visit.Has("base", base != 0)) visit.Count("base", base, 1);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedTick> tick) {
  auto& [index, clock_ms, unfixed_index, unfixed_key] = tick;
  visit.Count("index", index, 1);
  visit.Count("clock_ms", clock_ms);
  visit.Count("unfixed_index", unfixed_index);
  DescribeAddedValue(visit, "unfixed_key", unfixed_key);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FeedParent> parent) {
  auto& [cluster, last] = parent;
  visit.Identity("cluster", cluster);
  visit.Count("last", last);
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
  auto& [after, position, complete, changes, ticks, keys, loaded, header] = ok;
  visit.Count("after", after);
  visit.Object("position", position);
  DescribeFlag(visit, "complete", complete);
  DescribeUnlessEmpty(visit, "changes", changes);
  DescribeUnlessEmpty(visit, "ticks", ticks);
  DescribeUnlessEmpty(visit, "keys", keys);
  DescribeFlag(visit, "loaded", loaded);
  DescribeOptional(visit, "header", header, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FreshnessOk> ok) {
  auto& [position, age, waited, level, leader, chain, confirmed, replicas] = ok;
  visit.Object("position", position);
  DescribeOptional(visit, "age_us", age, AsMicros{});
  AsMicros{}(visit, "waited_us", waited);
  visit.Count("level", level, 0, UINT32_MAX);
  visit.OptionalText("leader", leader);
  visit.Names("chain", chain);
  DescribeAddedFlag(visit, "confirmed", confirmed);
  if (visit.Has("replicas", !replicas.empty())) visit.List("replicas", replicas, 1, SIZE_MAX);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_FEED_FIELDS_H_
