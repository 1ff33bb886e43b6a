// The requests of clients and the replies to them.
//
// Keys and values are canonical JSON texts: without white space, with sorted object keys, and with
// numbers as they were written. The gateway (node/wire) produces them.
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

// Identifies a client and its request. The reply repeats it; the node does not interpret it.
struct ClientRef {
  std::string client;
  int64_t request = 0;
  // The request had a `session`, perhaps an empty one, so the reply gets one too if it may.
  bool in_session = false;
  auto operator<=>(const ClientRef&) const = default;
};

// --- Requests -----------------------------------------------------------------------------------

struct ReadRequest {  // linearizable
  std::string key;
  bool meta = false;
  bool operator==(const ReadRequest&) const = default;
};

// A write, cas, delete, txn, open (OpenClient; the node draws its bits), fate, set_limit or change
// of the members. Never an OpenWriter or a Tick, which only nodes use.
struct WriteRequest {
  Operation operation;
  // The id that the client has chosen, with the secret of its writer. Never for OpenClient and
  // Fate.
  std::optional<WriteId> once;
  // Of a change of the members: the client waits until it is carried out.
  bool wait = false;
  bool operator==(const WriteRequest&) const = default;
};

// What a follower does that has not applied what a read needs.
enum class IfBehind { kWait, kRedirect, kFail };

// As stale_if_error: any age will do, also an unknown one.
inline constexpr Duration kAnyAge{INT64_MAX};

// Marks an answer that may be older than the read's max_staleness.
struct Staleness {
  std::optional<Duration> age;  // at most; nullopt if it is not known
  bool operator==(const Staleness&) const = default;
};

// How old an answer may be. A reply repeats this, because earlier releases ignore it.
struct ReadBounds {
  // The answer includes all writes that were acknowledged longer ago. Zero: it is linearizable.
  std::optional<Duration> max_staleness;
  std::optional<IfBehind> if_behind;  // nullopt: whatever is expected to be faster
  // Takes the place of a max_staleness above zero during an outage.
  std::optional<Duration> stale_if_error;
  std::optional<Staleness>
      stale;  // only in a reply that has relied on it, and has no max_staleness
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

// A scan or a batch read. It is decided as a RywReadRequest is, but never proved.
struct ScanRequest {
  Selection scan;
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
  Duration max_wait;  // for the first change
  ReadBounds bounds;
  bool operator==(const ChangesRequest&) const = default;
};

// Asks for a piece of a snapshot's file. Without `checksum` it is the first piece of one that
// includes all writes that were acknowledged before.
struct BackupRequest {
  std::optional<uint64_t> checksum;  // from the reply with the first piece
  uint64_t offset = 0;
  bool operator==(const BackupRequest&) const = default;
};

// The leadership is to go to `to`, or, if that is empty, to any other voter.
struct TransferRequest {
  NodeId to;
  bool operator==(const TransferRequest&) const = default;
};

struct MembersRequest {
  bool operator==(const MembersRequest&) const = default;
};

struct StatusRequest {
  bool meta = false;  // asks for the fields that golden transcripts of earlier releases lack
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
  // What the client has seen; nullopt if it has seen nothing yet (`"session": {}`) or has no
  // session.
  std::optional<Session> session;
  // The client can go on with a token of a cluster that was restored from that of its tokens.
  bool accept_restored = false;
  // An index that the session has seen, and that its token may not prove: the second index of a
  // token's text, or a `last_write_index` beside the token.
  std::optional<Index> seen_index;
  // How many read replicas have forwarded the request.
  uint64_t hops = 0;
  // The last of them needs the answer to a write within this time. Zero: it has not said.
  Duration time_left;
};

// --- Replies ------------------------------------------------------------------------------------

// Maelstrom's error codes. All except kIndefinite (13) and kTimeout (0) are definite: the request
// was not executed and never will be.
enum class ErrorCode : int {
  kNotSupported = 10,
  kUnavailable = 11,
  kMalformed = 12,
  kIndefinite = 13,
  kAborted = 14,
  kKeyMissing = 20,
  kPreconditionFailed = 22,
};

// All values of `reason`, in replies and in errors. reply_names.h has their texts.
// Recordings contain their numbers, so a new one goes at the end.
enum class Reason {
  // Of a ryw_read_ok:
  kFollowerBehind,   // "follower_behind_redirected_to_leader"
  kLeaderPreferred,  // "leader_preferred"
  kServedByLeader,   // "served_by_leader"
  kProvedByToken,    // "proved_by_token"
  // Of an error:
  kTokenOtherCluster,   // "token_other_cluster"
  kTokenLostHistory,    // "token_lost_history"
  kTokenFromFuture,     // "token_from_future"
  kNoLeader,            // "no_leader": nobody led within the time the request had
  kNotBootstrapped,     // "not_bootstrapped": there is no cluster yet
  kTimedOut,            // "timed_out": the text says what the request was waiting for
  kOverloaded,          // "overloaded": this node has too many open requests
  kNotInitialized,      // "not_initialized"
  kAlreadyInitialized,  // "already_initialized"
  kOutcomeForgotten,    // "outcome_forgotten"
  kSeqReused,           // "seq_reused"
  kCancelled,           // "cancelled"
  kNoRoom,              // "no_room": the leader's disk is full
  kStateDiverged,       // "state_diverged": this node's state is not the others', or may not be
  kNotAList,            // "not_a_list"
  kTooLarge,            // "too_large": exceeds one of the cluster's limits, which `limit` names
  kMembershipRefused,   // "membership_refused": the members cannot be changed like this
  kNoQuorum,            // "no_quorum": too few voters would answer after this change
  kRemoved,             // "removed": this node is no member of the cluster any more
  kAccessDenied,        // "access_denied": the client's access token or certificate is not enough
  kIndexMismatch,       // "index_mismatch": a condition on a key's version does not hold
  kCompacted,           // "compacted": the changes since that position are no longer known
  kStale,               // "stale": the node cannot show that it is as fresh as the read demands
  kBehind,              // "behind": the node lacks entries, and `if_behind` forbids a redirect
  kLevelTooLow,         // "level_too_low": not all members know such requests yet
  kDataFull,            // "data_full": the write would let the data grow beyond its limit
  kNotAnInteger,        // "not_an_integer": `add` has found another kind of value
  kOverflow,            // "overflow": the sum of an `add` does not fit into 64 bits
};

// How a ryw_read was served. Its value and its error 20 both carry this.
struct ServedByFollower {
  NodeId served_by;
  Index follower_applied_index;
  int64_t waited_ms = 0;
  // The value was read after this entry, which the session proves to be committed (kProvedByToken).
  std::optional<Index> proved_index;
  bool operator==(const ServedByFollower&) const = default;
};
struct ServedByLeader {
  NodeId served_by;
  Reason reason = Reason::kServedByLeader;
  bool operator==(const ServedByLeader&) const = default;
};
using Served = std::variant<ServedByFollower, ServedByLeader>;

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
  Condition condition;  // repeated from the request, because earlier releases ignore them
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
  bool changing = false;  // the client has waited, and the change is not carried out yet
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
  uint64_t key = 0;  // the secret without which nobody can use this client id
  bool operator==(const OpenOk&) const = default;
};
struct FateOk {
  Fated fate;
  bool operator==(const FateOk&) const = default;
};
struct RywReadOk {
  std::string value;
  Served served;
  std::optional<KeyMeta> meta;
  ReadBounds bounds;
  bool operator==(const RywReadOk&) const = default;
};
struct ScanOk {
  Page page;
  Session since;  // the state that the page shows
  Served served;
  ReadBounds bounds;
  bool is_batch = false;  // clients get it as a batch_read_ok
  bool operator==(const ScanOk&) const = default;
};
struct ChangesOk {
  ChangePage page;
  Served served;
  ReadBounds bounds;
  bool operator==(const ChangesOk&) const = default;
};
struct BackupOk {
  Session covers;         // the state in the snapshot
  uint64_t bytes = 0;     // of the whole file
  uint64_t checksum = 0;  // the same; XXH3
  uint64_t offset = 0;
  std::string data;  // in Base64
  bool operator==(const BackupOk&) const = default;
};

enum class Role {
  kFollower,
  kCandidate,  // also in a pre-vote or a bootstrap
  kLeader,
  kReplica,  // a read replica, which is no member
};

struct PeerProgress {  // what a leader knows of a peer
  Member peer;
  Index match_index;
  // Whether its acknowledgements count: not if it is unlisted, or if its disk was rolled back.
  bool counts = false;
  bool rolled_back = false;  // its disk was rolled back in this term
  bool operator==(const PeerProgress&) const = default;
};

// A certificate or CA of a port that expires first, or needs renewal.
struct CertificateStatus {
  std::string port;               // "clients", "peers" or "upstreams"
  int64_t remaining_seconds = 0;  // negative once it has expired
  int64_t lifetime_seconds = 0;
  // An expired certificate of this port would keep the process from returning after a stop.
  bool blocks_start = false;
  bool operator==(const CertificateStatus&) const = default;
};

struct StatusOk {
  Member node;
  ClusterId cluster;
  Role role = Role::kFollower;
  bool unlisted = false;  // the cluster does not count this incarnation, or not yet
  Term term;
  NodeId leader;  // empty if not known
  Index last_index;
  Index commit_index;
  Index applied_index;
  std::vector<PeerProgress> peers;  // sorted by id; only a leader has them
  int64_t uptime_ms = 0;
  // Messages of nodes that do not belong to the cluster. The front end adds those that it refused.
  uint64_t rejected_messages = 0;
  Index snapshot_index;   // the last entry in this node's snapshot; zero if it has none
  bool diverged = false;  // its state may differ from the others', so it serves nothing
  // If the cluster is not bootstrapped yet: the nodes that have not agreed to the bootstrap.
  std::vector<NodeId> bootstrap_awaits;
  bool learner = false;  // it has no vote
  std::string version{kVersion};
  // The level of the cluster, and the highest that this program knows. Zero: it has not said.
  uint32_t level = 0;
  uint32_t knows_level = 0;
  // What the data counts towards its limit, if there is one or `meta` was asked for; and that
  // limit.
  std::optional<uint64_t> data_bytes;
  uint64_t max_data_bytes = 0;
  std::vector<CertificateStatus> certificates;  // the front end adds those of the ports with TLS
  bool operator==(const StatusOk&) const = default;
};

// A node that is a member, or is to become one.
struct MemberState {
  NodeId node;
  std::optional<MemberRole> role;    // in the configuration; nullopt: it is no member yet
  std::optional<MemberRole> wanted;  // nullopt: it is to leave
  std::string peer_address;
  std::string client_address;
  bool operator==(const MemberState&) const = default;
};
struct MembersOk {
  Index changed_at;                  // the last change that was asked for
  bool changing = false;             // the configuration does not agree yet with what was asked for
  NodeId leader;                     // empty if not known
  std::vector<MemberState> members;  // sorted by name
  bool operator==(const MembersOk&) const = default;
};

struct Error {
  ErrorCode code = ErrorCode::kMalformed;
  std::string text;  // for a person: what happened, to what, and what to do
  std::optional<Served> served;
  std::optional<Reason> reason;
  std::optional<TooLarge> limit;  // of kTooLarge
  NodeId leader;                  // left out if empty
  std::optional<Index> applied_index;
  std::optional<Index> need;
  std::optional<TaggedWriteName>
      write_id;  // of a write with an open outcome: its fate can be asked for
  std::optional<int64_t> retry_after_ms;  // of kOverloaded
  std::vector<NodeId> awaits;             // of kNotBootstrapped: the nodes that have not agreed
  std::optional<LogIndex> mod_index;      // of kIndexMismatch, or 0 for a missing key with `meta`
  std::string key;                        // of kIndexMismatch
  ReadBounds bounds;                      // of kKeyMissing
  bool operator==(const Error&) const = default;
};

using ReplyBody = std::variant<EchoOk, ReadOk, WriteOk, CasOk, DeleteOk, TxnOk, OpenOk, FateOk,
                               RywReadOk, StatusOk, ChangeMemberOk, TransferOk, MembersOk, Error,
                               ScanOk, ChangesOk, BackupOk, SetLimitOk, FeedOk, FreshnessOk>;

// Explains the decision about a ryw_read with the numbers that led to it.
struct Explanation {
  enum class Decision {
    kServe,            // "serve": everything that the read needs is applied
    kProve,            // "prove": the session proves that entries in the log are committed
    kWait,             // "wait": the missing entries are expected before a leader's answer
    kRedirect,         // "redirect": the leader's answer is expected first
    kLeaderPreferred,  // "leader_preferred"
    kLead,             // "lead": this node leads
    kNoLeader,         // "no_leader": the read waits for a leader
  };
  Decision decision = Decision::kServe;
  Index applied_index;
  Index need;
  Index last_index;           // of the log, committed or not
  bool entry_in_log = false;  // last_index ≥ need
  // Measured values; nullopt if there is no measurement yet.
  std::optional<Duration> round_trip;         // to the leader
  std::optional<int64_t> entries_per_second;  // applied, while catching up
  // Predicted values; nullopt if they cannot be predicted.
  std::optional<Duration> expected_wait;
  std::optional<Duration> expected_redirect;
  bool operator==(const Explanation&) const = default;
};

struct Reply {
  ClientRef to;
  ReplyBody body;
  std::optional<Session> session;          // only if to.in_session
  std::optional<Explanation> explanation;  // only if the request had `explain`
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REQUESTS_H_
