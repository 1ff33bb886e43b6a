// Describe() functions (common/base/described.h) for the records in a node's log. They define each
// record's type number and field order.
#ifndef TIDEMARK_NODE_WIRE_DISK_RECORD_FIELDS_H_
#define TIDEMARK_NODE_WIRE_DISK_RECORD_FIELDS_H_

#include <memory>
#include <utility>

#include "common/base/assert.h"
#include "common/base/described.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/wire/peer/consensus_fields.h"

namespace tidemark::raft {

constexpr CaseLabel LabelOf(const HardState*) { return {1, "hard_state"}; }
constexpr CaseLabel LabelOf(const EntryRef*) { return {2, "entry"}; }
constexpr CaseLabel LabelOf(const LogBase*) { return {4, "log_base"}; }
constexpr CaseLabel LabelOf(const NewIncarnation*) { return {6, "new_incarnation"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, HardState> hard_state) {
  auto& [term, voted_for] = hard_state;
  visit.Count("term", term);
  visit.MemberOrNull("voted_for", voted_for);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, EntryRef> entry) {
  if constexpr (Visitor::kFills) {
    auto filled = std::make_shared<Entry>();
    DescribeEntry(visit, *filled, nullptr);
    if (!filled->at.term || !filled->at.index) visit.Refuse("index", "the place of an entry");
    entry = std::move(filled);
  } else {
    DescribeEntry(visit, *entry, nullptr);
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, LogBase> base) {
  auto& [position, cluster] = base;
  auto& [term, index] = position;
  visit.Count("term", term);
  visit.Count("index", index);
  visit.IdentityOrNull("cluster", cluster);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, NewIncarnation> new_incarnation) {
  auto& [incarnation] = new_incarnation;
  visit.Bits("incarnation", incarnation);
}

}  // namespace tidemark::raft

namespace tidemark::server {

constexpr CaseLabel LabelOf(const WriterNumber*) { return {3, "writer_number"}; }
constexpr CaseLabel LabelOf(const Quarantine*) { return {5, "quarantine"}; }
constexpr CaseLabel LabelOf(const CommitHint*) { return {7, "committed_up_to"}; }
constexpr CaseLabel LabelOf(const RolledBack*) { return {8, "rolled_back"}; }
constexpr CaseLabel LabelOf(const Removal*) { return {9, "removal"}; }
inline constexpr Alternatives<Record> kRecords([](const auto* record) { return LabelOf(record); });

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriterNumber> writer_number) {
  auto& [number, bits] = writer_number;
  visit.Count("writer_number", number, 0, kAnyNumber);
  visit.Bits("bits", bits);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Quarantine> quarantine) {
  auto& [index] = quarantine;
  visit.Count("index", index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CommitHint> hint) {
  auto& [index] = hint;
  visit.Count("committed_up_to", index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RolledBack> rolled_back) {
  auto& [lost] = rolled_back;
  auto& [term, index] = lost;
  visit.Count("lost_term", term);
  visit.Count("lost_index", index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Removal> removal) {
  auto& [index] = removal;
  visit.Count("index", index);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_WIRE_DISK_RECORD_FIELDS_H_
