// The parts of a snapshot of the state machine. Their order is fixed, so equal states give equal
// parts:
// - the StateHeader
// - the writer ids of nodes and then of clients, by log index, each followed by its stored write
//   results by sequence number
// - the keys, by hash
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
  protocol::LogIndex first_index = 0;
  uint64_t term = 0;
  uint32_t stamp = 0;
  bool operator==(const TermRun&) const = default;
};

// The cluster feature level from which keys have versions and can expire
// (docs/internals/consensus.md, levels).
inline constexpr uint32_t kKeyVersionsLevel = 2;
// The replicated clock stops at this value, to prevent overflow. No correct leader reaches it.
inline constexpr uint64_t kMaxClockMs = uint64_t{1} << 60;

// The state that exists only once the cluster has enabled key versions (kKeyVersionsLevel).
struct VersioningState {
  protocol::LogIndex enabled_at_index = 0;  // the log entry that enabled versions
  uint64_t clock_ms = 0;                    // replicated time, advanced by tick entries
  uint64_t max_data_bytes = 0;              // set by SetLimit; 0 means no limit
  uint64_t max_kept_read_bytes = 0;         // set by LimitKeptReads; 0 means no limit
  bool operator==(const VersioningState&) const = default;
};

// A cluster from whose backup this cluster was restored, directly or indirectly. The backup ended
// at log index `last_index`.
struct ParentCluster {
  uint32_t cluster = 0;
  protocol::LogIndex last_index = 0;
  bool operator==(const ParentCluster&) const = default;
};

struct StateHeader {
  protocol::LogIndex last_applied = 0;
  uint32_t cluster = 0;
  Limits limits;
  Membership membership;
  std::vector<TermRun> terms;
  uint64_t writer_count = 0;  // the counts of writer, outcome and key parts that follow
  uint64_t outcome_count = 0;
  uint64_t key_count = 0;
  // The StateMachine::Hash of the whole state, checked after loading.
  uint64_t hash = 0;
  std::optional<VersioningState> versioning;
  std::vector<ParentCluster> parents;
  bool operator==(const StateHeader&) const = default;
};

struct WriterPart {
  bool is_client = false;  // whether a client, not a node, registered this writer id
  protocol::LogIndex index = 0;
  // The command that registered this node or client for deduplicated writes. For a client, only
  // `secret` is set.
  protocol::RegisterWriter registration;
  bool is_closed = false;
  std::optional<uint64_t> last_dropped_seq;  // results up to this sequence number were discarded
  bool operator==(const WriterPart&) const = default;
};

// The stored result of one write. It belongs to the preceding WriterPart in the snapshot.
struct OutcomePart {
  uint64_t seq = 0;
  std::optional<uint64_t> operation_hash;
  protocol::Outcome outcome;
  bool operator==(const OutcomePart&) const = default;
};

struct KeyVersion {
  protocol::LogIndex mod_index = 0;  // 0 if the key was last written before versions were enabled
  // The key's TTL, until a clock tick converts it into `deadline_ms`. Zero afterwards, or if the
  // key does not expire.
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

using StatePart = std::variant<StateHeader, WriterPart, OutcomePart, KeyPart>;

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_SNAPSHOT_STATE_PART_H_
