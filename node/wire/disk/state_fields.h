// Describe() functions (common/base/described.h) for the state machine's parts in a snapshot. They
// define each part's type number and field order.
#ifndef TIDEMARK_NODE_WIRE_DISK_STATE_FIELDS_H_
#define TIDEMARK_NODE_WIRE_DISK_STATE_FIELDS_H_

#include <cstddef>
#include <cstdint>

#include "common/base/described.h"
#include "node/kv/snapshot/state_part.h"
#include "protocol/command_fields.h"
#include "protocol/limits_fields.h"
#include "protocol/membership_fields.h"

namespace tidemark::kv {

constexpr CaseLabel LabelOf(const StateHeader*) { return {1, "head"}; }
constexpr CaseLabel LabelOf(const WriterPart*) { return {2, "writer"}; }
constexpr CaseLabel LabelOf(const OutcomePart*) { return {3, "outcome"}; }
constexpr CaseLabel LabelOf(const KeyPart*) { return {4, "key"}; }
inline constexpr Alternatives<StatePart> kStateParts([](const auto* part) {
  return LabelOf(part);
});

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TermRun> run) {
  auto& [first_index, term, stamp] = run;
  visit.Count("term", term, 0, kAnyNumber);
  visit.Count("first", first_index, 0, kAnyNumber);
  visit.Bits("stamp", stamp);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ParentCluster> parent) {
  auto& [cluster, last_index] = parent;
  visit.Identity("cluster", cluster);
  visit.Count("last", last_index, 1);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, VersioningState> versioning_state) {
  auto& [enabled_at_index, clock_ms, max_data_bytes, max_kept_read_bytes] = versioning_state;
  visit.Count("from", enabled_at_index, 0, kAnyNumber);
  visit.Count("clock_ms", clock_ms, 0, kAnyNumber);
  if (visit.Has("max_data_bytes", max_data_bytes != 0)) {
    visit.Count("max_data_bytes", max_data_bytes, 1);
  }
  if (visit.Has("max_kept_read_bytes", max_kept_read_bytes != 0)) {
    visit.Count("max_kept_read_bytes", max_kept_read_bytes, 1);
  }
}

// Stored snapshots of feature level 1 lack the later fields, so those exist only from level 2 on.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, StateHeader> header) {
  auto& [last_applied, cluster, limits, membership, terms, writer_count, outcome_count, key_count,
         hash, versioning, parents] = header;
  visit.Count("last_applied", last_applied, 0, kAnyNumber);
  visit.IdentityOrNull("cluster", cluster);
  visit.Object("limits", limits);
  visit.Object("membership", membership);
  visit.List("terms", terms, 0, SIZE_MAX);
  visit.Count("writers", writer_count, 0, kAnyNumber);
  visit.Count("outcomes", outcome_count, 0, kAnyNumber);
  visit.Count("keys", key_count, 0, kAnyNumber);
  visit.Bits("hash", hash);
  DescribeAdded(visit, "versions", versioning, AsObject{});
  if (visit.Has("parents", !parents.empty())) visit.List("parents", parents, 1, SIZE_MAX);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriterPart> writer) {
  auto& [is_client, index, registration, is_closed, last_dropped_seq] = writer;
  visit.Bool("client", is_client);
  visit.Count("index", index, 0, kAnyNumber);
  Describe(visit, registration);
  visit.Bool("closed", is_closed);
  visit.OptionalNumber("last_dropped", last_dropped_seq);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, OutcomePart> part) {
  auto& [seq, operation_hash, outcome] = part;
  auto& [index, result] = outcome;
  visit.Count("seq", seq, 0, kAnyNumber);
  visit.OptionalNumber("operation_hash", operation_hash);
  visit.Count("index", index, 0, kAnyNumber);
  DescribeAlternative(visit, "result", result, protocol::kResults);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, KeyPart> part) {
  auto& [key, value, version] = part;
  auto& [mod_index, ttl_ms, deadline_ms] = version;
  visit.View("key", key);
  visit.View("value", value);
  // There can be millions of keys, so the optional fields have no presence flags: the part's length
  // shows which are present.
  if (!visit.HasMoreFields(version != KeyVersion())) return;
  visit.Count("mod_index", mod_index, 1, kAnyNumber);
  if (!visit.HasMoreFields(version.expires())) return;
  visit.Count("ttl_ms", ttl_ms, 0, kAnyNumber);
  visit.Count("deadline_ms", deadline_ms, ttl_ms == 0 ? 1 : 0, kAnyNumber);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_WIRE_DISK_STATE_FIELDS_H_
