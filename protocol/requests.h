// The requests of clients and the replies to them.
//
// Keys and values are canonical JSON texts: without white space, with sorted object keys, and with
// numbers as they were written. The request parser (request_codec.h) produces them.
#ifndef TIDEMARK_PROTOCOL_REQUESTS_H_
#define TIDEMARK_PROTOCOL_REQUESTS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "protocol/command.h"
#include "protocol/feed.h"
#include "protocol/ids.h"
#include "protocol/query.h"
#include "protocol/version.h"

namespace tidemark::protocol {

// Identifies a client and its request. The reply repeats it, so that it reaches that client.
struct ClientRef {
  std::string client;
  int64_t msg_id = 0;
  // The request had a `session` field, perhaps empty, so the reply may carry a session token too.
  bool has_session = false;
  auto operator<=>(const ClientRef&) const = default;
};

// --- Requests -----------------------------------------------------------------------------------

struct ReadRequest {  // a linearizable read
  std::string key;
  bool meta = false;
  bool operator==(const ReadRequest&) const = default;
};

// A request that goes through the log: write, cas, delete, txn, open, fate, set_limit, a membership
// change, or a node's own LimitKeptReads. Never a RegisterWriter or a Tick.
struct WriteRequest {
  Operation operation;
  // The id under which a client's write is deduplicated, including the client's secret key. Never
  // set for RegisterClient or Fate.
  std::optional<WriteId> client_write_id;
  // Only for membership changes: reply when the change is complete.
  bool wait_for_completion = false;
  bool operator==(const WriteRequest&) const = default;
};

// What a follower does if it has not yet applied the entries that a read needs.
enum class IfBehind { kWait, kRedirect, kFail };

// A value for stale_if_error that accepts data of any age, even an unknown age.
inline constexpr Duration kAnyAge{INT64_MAX};

// Marks an answer that may be older than the read's max_staleness.
struct Staleness {
  std::optional<Duration> age;  // an upper bound; nullopt if unknown
  bool operator==(const Staleness&) const = default;
};

// Limits on how stale a read's answer may be. The reply echoes them, so that a client can detect an
// earlier release that ignores them.
struct ReadBounds {
  // The answer includes all writes that were acknowledged longer ago than this. Zero makes the read
  // linearizable.
  std::optional<Duration> max_staleness;
  std::optional<IfBehind> if_behind;  // nullopt: whatever is expected to be faster
  // A looser staleness limit. It replaces a non-zero max_staleness if the node cannot confirm that
  // its data is fresh enough, as in an outage.
  std::optional<Duration> stale_if_error;
  // Set only in a reply whose data was accepted under stale_if_error. That reply has no
  // max_staleness.
  std::optional<Staleness> stale;
  bool operator==(const ReadBounds&) const = default;
};

struct RywReadRequest {
  std::string key;
  Index last_write_index;
  bool prefer_follower = false;
  std::optional<Duration> max_wait;  // default: the node's --follower-wait-ms
  bool explain = false;
  bool meta = false;
  ReadBounds bounds;
  bool operator==(const RywReadRequest&) const = default;
};

// A scan or a batch read. It waits or is redirected like a RywReadRequest, but is never served from
// unapplied log entries.
struct ScanRequest {
  KeySelection selection;
  Index last_write_index;
  bool prefer_follower = true;
  std::optional<Duration> max_wait;
  bool explain = false;
  ReadBounds bounds;
  bool operator==(const ScanRequest&) const = default;
};

struct ChangesRequest {
  Watch watch;
  Index last_write_index;
  Duration max_wait;  // how long to wait for the first change
  ReadBounds bounds;
  bool operator==(const ChangesRequest&) const = default;
};

// Requests a chunk of a snapshot file. Without `checksum`, requests the first chunk of a snapshot
// that includes all writes acknowledged so far.
struct BackupRequest {
  std::optional<uint64_t> checksum;  // identifies the snapshot; taken from the first chunk's reply
  uint64_t offset = 0;
  bool operator==(const BackupRequest&) const = default;
};

// Transfers the leadership to `to` or, if that is empty, to any other voter.
struct TransferRequest {
  NodeId to;
  bool operator==(const TransferRequest&) const = default;
};

struct MembersRequest {
  bool operator==(const MembersRequest&) const = default;
};

struct StatusRequest {
  // Asks for extra status fields. They are opt-in, so that the default reply still matches those
  // recorded with earlier releases.
  bool meta = false;
  bool operator==(const StatusRequest&) const = default;
};

struct EchoRequest {
  std::string echo;
  bool operator==(const EchoRequest&) const = default;
};

using RequestBody = std::variant<ReadRequest, WriteRequest, RywReadRequest, StatusRequest,
                                 EchoRequest, TransferRequest, MembersRequest, ScanRequest,
                                 ChangesRequest, BackupRequest, FeedRequest>;

struct ClientRequest {
  ClientRef from;
  RequestBody body;
  // The client's session token; nullopt if the client has seen nothing yet (`"session": {}`) or has
  // no session.
  std::optional<Session> session;
  // Whether the client's session may continue in a cluster that was restored from a backup of the
  // session's cluster.
  bool accept_restored = false;
  // A log index that the session has seen, which may exceed its token's index. The client sends it
  // in the token's text (INDEX-UP_TO) or as `last_write_index`.
  std::optional<Index> seen_index;
  // How many read replicas have forwarded the request.
  uint64_t replica_hops = 0;
  // A forwarded write's timeout, a little shorter than the forwarding replica's own. Zero if not
  // given.
  Duration replica_timeout;
};

// --- Replies ------------------------------------------------------------------------------------

// Maelstrom's error codes. All except kIndefinite (13) are definite: this attempt was not executed
// and never will be. An earlier attempt with the same write id may have been executed.
enum class ErrorCode : int {
  kNotSupported = 10,
  kUnavailable = 11,
  kMalformed = 12,
  kIndefinite = 13,
  kAborted = 14,
  kKeyMissing = 20,
  kPreconditionFailed = 22,
};

// All values of the `reason` field, in replies and errors. reply_names.h has their names.
// Recordings store the numbers, so add new values at the end.
enum class Reason {
  // Reasons that say how a read was served:
  kFollowerBehind,   // "follower_behind_redirected_to_leader"
  kLeaderPreferred,  // "leader_preferred"
  kServedByLeader,   // "served_by_leader"
  kProvedByToken,    // "proved_by_token"
  // Reasons in an error:
  kTokenOtherCluster,   // "token_other_cluster"
  kTokenLostHistory,    // "token_lost_history"
  kTokenFromFuture,     // "token_from_future"
  kNoLeader,            // "no_leader": no leader is known or reachable
  kNotBootstrapped,     // "not_bootstrapped": there is no cluster yet
  kTimedOut,            // "timed_out": the text says what the request was waiting for
  kOverloaded,          // "overloaded": too many pending requests or connections, for example
  kNotInitialized,      // "not_initialized"
  kAlreadyInitialized,  // "already_initialized"
  kOutcomeForgotten,    // "outcome_forgotten"
  kSeqReused,           // "seq_reused"
  kCancelled,           // "cancelled"
  kNoRoom,              // "no_room": a disk is too full for a write or a backup
  kStateDiverged,  // "state_diverged": this node's state differs, or may differ, from the others'
  kNotAList,       // "not_a_list"
  kTooLarge,       // "too_large": the request or its reply exceeds a size limit
  kMembershipRefused,  // "membership_refused": the members cannot be changed like this
  kNoQuorum,           // "no_quorum": too few voters would answer after this change
  kRemoved,            // "removed": this node is no member of the cluster any more
  kAccessDenied,       // "access_denied": the client's access token or certificate is not enough
  kIndexMismatch,      // "index_mismatch": a condition on a key's version does not hold
  kCompacted,          // "compacted": the requested changes or backup file are no longer kept
  kStale,              // "stale": the node cannot confirm that its data is fresh enough
  kBehind,             // "behind": the node lacks entries that the request needs
  kLevelTooLow,        // "level_too_low": not all members know such requests yet
  kDataFull,           // "data_full": the write would let the data grow beyond its limit
  kNotAnInteger,       // "not_an_integer": `add` has found another kind of value
  kOverflow,           // "overflow": the sum of an `add` does not fit into 64 bits
};

// Says which follower or read replica served a read. Both a success and error 20 (missing key)
// carry this.
struct ServedByFollower {
  NodeId served_by;
  Index follower_applied_index;
  int64_t waited_ms = 0;
  // Set if the session token proved that this log index is committed, and the follower read the
  // value as of that index (kProvedByToken).
  std::optional<Index> proved_index;
  bool operator==(const ServedByFollower&) const = default;
};
struct ServedByLeader {
  NodeId served_by;
  Reason reason = Reason::kServedByLeader;
  bool operator==(const ServedByLeader&) const = default;
};
using ServedByNode = std::variant<ServedByFollower, ServedByLeader>;

struct EchoOk {
  std::string echo;
  bool operator==(const EchoOk&) const = default;
};
struct ReadOk {
  std::string value;
  std::optional<KeyMeta> meta;
  bool operator==(const ReadOk&) const = default;
};
struct WriteOk {
  Index commit_index;
  // The request's condition. The reply echoes it and `ttl_ms`, so that a client can detect an
  // earlier release that ignores them.
  Condition condition;
  std::optional<uint64_t> ttl_ms;
  bool operator==(const WriteOk&) const = default;
};
struct CasOk {
  Index commit_index;
  bool operator==(const CasOk&) const = default;
};
struct DeleteOk {
  Index commit_index;
  Condition condition;
  bool operator==(const DeleteOk&) const = default;
};
struct ChangeMemberOk {
  ChangeMember::Kind change = ChangeMember::Kind::kAdd;
  Index commit_index;
  bool is_changing = false;  // the client asked to wait, but completion is not confirmed
  bool operator==(const ChangeMemberOk&) const = default;
};
struct SetLimitOk {
  Index commit_index;
  bool operator==(const SetLimitOk&) const = default;
};
struct TransferOk {
  NodeId leader;
  bool operator==(const TransferOk&) const = default;
};
struct TxnOk {
  std::vector<TxnOp> ops;
  Index commit_index;
  bool operator==(const TxnOk&) const = default;
};
struct OpenOk {
  LogIndex client = 0;
  uint64_t secret = 0;  // the secret without which nobody can use this client id
  bool operator==(const OpenOk&) const = default;
};
struct FateOk {
  WriteFate fate;
  bool operator==(const FateOk&) const = default;
};
struct RywReadOk {
  std::string value;
  ServedByNode served;
  std::optional<KeyMeta> meta;
  ReadBounds bounds;
  bool operator==(const RywReadOk&) const = default;
};
struct ScanOk {
  Page page;
  Session since;  // the log position that the page reflects
  ServedByNode served;
  ReadBounds bounds;
  bool is_batch = false;  // if true, the reply's type is batch_read_ok
  bool operator==(const ScanOk&) const = default;
};
struct ChangesOk {
  ChangePage page;
  ServedByNode served;
  ReadBounds bounds;
  bool operator==(const ChangesOk&) const = default;
};
struct BackupOk {
  Session last_position;    // the last log position in the snapshot
  uint64_t file_bytes = 0;  // the size of the whole file
  uint64_t checksum = 0;    // the XXH3 of the whole file
  uint64_t offset = 0;
  std::string data;  // the chunk's bytes, in Base64
  bool operator==(const BackupOk&) const = default;
};

enum class Role {
  kFollower,
  kCandidate,  // also while the node is in a pre-vote or bootstrap
  kLeader,
  kReplica,  // a read replica, which is not a member of the cluster
};

struct PeerProgress {  // what a leader knows of a peer
  Member peer;
  Index match_index;
  // Whether the peer's acknowledgements count towards commitment. False for a learner, for a peer
  // that is not a member yet, and if the peer's disk was rolled back.
  bool counts_for_commit = false;
  bool rolled_back = false;  // in this term, the peer was found to have lost acknowledged entries
  bool operator==(const PeerProgress&) const = default;
};

// The expiry of a port's certificate or CA. Reported for the one that expires first, and for any
// that need renewal.
struct CertificateStatus {
  std::string port;               // which port: "clients", "peers" or "upstreams"
  int64_t remaining_seconds = 0;  // negative once it has expired
  int64_t lifetime_seconds = 0;
  // Whether the process would fail to restart or rejoin the cluster, because a certificate of this
  // port has expired.
  bool blocks_start = false;
  bool operator==(const CertificateStatus&) const = default;
};

struct StatusOk {
  Member node;
  ClusterId cluster;
  Role role = Role::kFollower;
  // The cluster does not count this node (with its current data) as a member.
  bool is_unlisted = false;
  Term term;
  NodeId leader;  // empty if not known
  Index last_index;
  Index commit_index;
  Index applied_index;
  std::vector<PeerProgress> peers;  // sorted by id; only a leader has them
  int64_t uptime_ms = 0;
  // The number of messages that the node refused, such as those from nodes outside the cluster, and
  // clients' malformed lines.
  uint64_t rejected_messages = 0;
  Index snapshot_index;      // the last entry in this node's snapshot; zero if it has none
  bool is_diverged = false;  // the state may differ from the other nodes', so no data is served
  // If the cluster is not bootstrapped yet: the nodes that have not agreed to the bootstrap.
  std::vector<NodeId> bootstrap_awaited_nodes;
  bool is_learner = false;
  std::string version{kVersion};
  // The cluster's feature level, and the highest level that this node supports. Zero if not
  // reported.
  uint32_t level = 0;
  uint32_t max_supported_level = 0;
  // The data size that counts towards `max_data_bytes`. Set only if there is a limit or `meta` was
  // requested.
  std::optional<uint64_t> data_bytes;
  uint64_t max_data_bytes = 0;
  // The certificate expiries of the ports that use TLS. The I/O layer fills them in.
  std::vector<CertificateStatus> certificates;
  bool disk_full = false;  // the disk has no room for log entries
  bool operator==(const StatusOk&) const = default;
};

// A node that is a member, or is to become one.
struct MemberState {
  NodeId node;
  std::optional<MemberRole> role;         // the current role; nullopt if not a member yet
  std::optional<MemberRole> target_role;  // nullopt if being removed
  std::string peer_address;
  std::string client_address;
  bool operator==(const MemberState&) const = default;
};
struct MembersOk {
  Index changed_at;          // the log index of the last accepted change or the founding
  bool is_changing = false;  // the Raft configuration does not match the target membership yet
  NodeId leader;             // empty if not known
  std::vector<MemberState> members;  // sorted by name
  bool operator==(const MembersOk&) const = default;
};

struct Error {
  ErrorCode code = ErrorCode::kMalformed;
  std::string text;  // a human-readable message: what happened, and what to do
  std::optional<ServedByNode> served;
  std::optional<Reason> reason;
  std::optional<TooLarge> limit;  // only for kTooLarge
  NodeId leader;                  // the leader's name; omitted from the JSON if empty
  std::optional<Index> applied_index;
  std::optional<Index> min_index;
  // The write's id, for use in a `fate` request. Set if the write's outcome, or what it read, is
  // unknown.
  std::optional<TaggedWriteName> write_id;
  std::optional<int64_t> retry_after_ms;  // a suggested pause before a retry
  std::vector<NodeId> awaited_nodes;      // for kNotBootstrapped: the nodes that have not agreed
  // For kIndexMismatch, the key's actual mod_index. Also set to 0 if a read with `meta` finds no
  // key.
  std::optional<LogIndex> mod_index;
  std::string key;    // the offending key, if any; for kIndexMismatch, kAccessDenied or kTooLarge
  ReadBounds bounds;  // only for kKeyMissing
  bool operator==(const Error&) const = default;
};

using ReplyBody = std::variant<EchoOk, ReadOk, WriteOk, CasOk, DeleteOk, TxnOk, OpenOk, FateOk,
                               RywReadOk, StatusOk, ChangeMemberOk, TransferOk, MembersOk, Error,
                               ScanOk, ChangesOk, BackupOk, SetLimitOk, FeedOk, FreshnessOk>;

// Explains how a node decided to handle a ryw_read or scan, with the numbers behind the decision.
struct Explanation {
  enum class Decision {
    kServe,            // "serve": everything that the read needs is applied
    kProve,            // "prove": the session proves that entries in the log are committed
    kWait,             // "wait": the read waits for this node to catch up
    kRedirect,         // "redirect": the read is passed on to the leader or the upstream
    kLeaderPreferred,  // "leader_preferred"
    kLead,             // "lead": this node leads
    kNoLeader,         // "no_leader": the read waits for a leader
  };
  Decision decision = Decision::kServe;
  Index applied_index;
  Index min_index;
  Index last_index;           // the log's last index, committed or not
  bool entry_in_log = false;  // last_index ≥ min_index
  // Measured values; nullopt if there is no measurement yet.
  std::optional<Duration> round_trip;         // the round-trip time to the leader
  std::optional<int64_t> entries_per_second;  // the apply rate while catching up
  // Predicted values; nullopt if they cannot be predicted.
  std::optional<Duration> expected_wait;
  std::optional<Duration> expected_redirect;
  bool operator==(const Explanation&) const = default;
};

struct Reply {
  ClientRef to;
  ReplyBody body;
  std::optional<Session> session;          // only if to.has_session
  std::optional<Explanation> explanation;  // only if the request had `explain`
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REQUESTS_H_
