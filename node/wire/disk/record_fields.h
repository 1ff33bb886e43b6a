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
    auto decoded_entry = std::make_shared<Entry>();
    DescribeEntry(visit, *decoded_entry, nullptr);
    if (!decoded_entry->position.term || !decoded_entry->position.index) {
      visit.Refuse("index", "the place of an entry");
    }
    entry = std::move(decoded_entry);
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

constexpr CaseLabel LabelOf(const WriterRegistrationRecord*) { return {3, "writer_number"}; }
constexpr CaseLabel LabelOf(const QuarantineRecord*) { return {5, "quarantine"}; }
constexpr CaseLabel LabelOf(const CommitHint*) { return {7, "committed_up_to"}; }
constexpr CaseLabel LabelOf(const RollbackRecord*) { return {8, "rolled_back"}; }
constexpr CaseLabel LabelOf(const RemovalRecord*) { return {9, "removal"}; }
inline constexpr Alternatives<Record> kRecords([](const auto* record) { return LabelOf(record); });

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriterRegistrationRecord> registration) {
  auto& [number, secret] = registration;
  visit.Count("writer_number", number, 0, kAnyNumber);
  visit.Bits("bits", secret);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, QuarantineRecord> quarantine) {
  auto& [index] = quarantine;
  visit.Count("index", index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CommitHint> hint) {
  auto& [index] = hint;
  visit.Count("committed_up_to", index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RollbackRecord> rolled_back) {
  auto& [lost_entry] = rolled_back;
  auto& [term, index] = lost_entry;
  visit.Count("lost_term", term);
  visit.Count("lost_index", index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RemovalRecord> removal) {
  auto& [index] = removal;
  visit.Count("index", index);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_WIRE_DISK_RECORD_FIELDS_H_
