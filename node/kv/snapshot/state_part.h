// The parts of a state, in the form in which it is written to a file or sent to another node. The
// order is fixed, so equal states give equal parts: a StateHead; then the nodes' writers and then
// the clients', each by index and followed by its outcomes by seq; then the keys by hash.
#ifndef TIDEMARK_NODE_KV_SNAPSHOT_STATE_PART_H_
#define TIDEMARK_NODE_KV_SNAPSHOT_STATE_PART_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "protocol/command.h"
#include "protocol/session.h"

namespace tidemark::kv {

struct TermRun {  // consecutive entries of one term
  protocol::LogIndex first = 0;
  uint64_t term = 0;
  uint32_t stamp = 0;
  bool operator==(const TermRun&) const = default;
};

// The level from which keys have versions and can expire (docs/internals/consensus.md, levels).
inline constexpr uint32_t kLevelOfVersions = 2;
// The clock of a state stops here, so that nothing overflows. No correct leader gets that far.
inline constexpr uint64_t kMaxClockMs = uint64_t{1} << 60;

// What a state has from kLevelOfVersions on.
struct Versions {
  protocol::LogIndex from = 0;       // the entry that has reached that level
  uint64_t clock_ms = 0;             // the sum of all ticks
  uint64_t max_data_bytes = 0;       // of the last SetLimit
  uint64_t max_kept_read_bytes = 0;  // of the last LimitKeptReads
  bool operator==(const Versions&) const = default;
};

// A cluster from whose backup this one descends. The backup ended at `last`.
struct Parent {
  uint32_t cluster = 0;
  protocol::LogIndex last = 0;
  bool operator==(const Parent&) const = default;
};

struct StateHead {
  protocol::LogIndex last_applied = 0;
  uint32_t cluster = 0;
  Limits limits;
  Membership membership;
  std::vector<TermRun> terms;
  uint64_t writers = 0;  // the number of parts of each kind that follow
  uint64_t outcomes = 0;
  uint64_t keys = 0;
  uint64_t hash = 0;  // StateMachine::Hash of the whole state
  std::optional<Versions> versions;
  std::vector<Parent> parents;
  bool operator==(const StateHead&) const = default;
};

struct WriterPart {
  bool client = false;  // opened by a client, not by a node
  protocol::LogIndex index = 0;
  protocol::OpenWriter opened_as;  // for a client's writer: only `bits` is set
  bool closed = false;
  std::optional<uint64_t> last_dropped;  // all outcomes up to this seq have been dropped
  bool operator==(const WriterPart&) const = default;
};

// An outcome of the writer that precedes it.
struct OutcomePart {
  uint64_t seq = 0;
  std::optional<uint64_t> operation_hash;
  protocol::Outcome outcome;
  bool operator==(const OutcomePart&) const = default;
};

struct KeyVersion {
  protocol::LogIndex mod_index = 0;  // 0: it has not changed since Versions::from
  // A key that expires has the first until a tick fixes its deadline, and then the second.
  uint64_t ttl_ms = 0;
  uint64_t deadline_ms = 0;
  bool expires() const { return ttl_ms != 0 || deadline_ms != 0; }
  bool operator==(const KeyVersion&) const = default;
};

struct KeyPart {
  std::string_view key;
  std::string_view value;
  KeyVersion version;
  bool operator==(const KeyPart&) const = default;
};

using StatePart = std::variant<StateHead, WriterPart, OutcomePart, KeyPart>;

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_STATE_PART_H_
