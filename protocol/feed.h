// What a read replica asks of its upstream, which is a node or another replica
// (docs/internals/replicas.md).
#ifndef TIDEMARK_PROTOCOL_FEED_H_
#define TIDEMARK_PROTOCOL_FEED_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "protocol/ids.h"
#include "protocol/limits.h"
#include "protocol/query.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// What a replica has last reported of itself. Its texts are not trustworthy.
struct ReplicaReport {
  std::string name;
  Incarnation incarnation;  // differs for each start, also if names do not
  std::string upstream;     // the name of the node or replica that feeds it
  Incarnation upstream_incarnation;
  std::string prefix;  // a string, or absent for all keys
  uint64_t uptime_ms = 0;
  LogIndex applied_index = 0;      // zero if it has no copy
  uint64_t lag = 0;                // the entries that its upstream had beyond that
  std::optional<uint64_t> age_ms;  // of its copy, at most; nullopt if that is not known
  bool loading = false;
  uint64_t reads_per_second = 0;
  uint64_t forwarded_per_second = 0;  // of those reads
  // The totals of the replicas below it for whose reports there was no room.
  uint64_t unlisted = 0;
  uint64_t unlisted_reads_per_second = 0;
  uint64_t unlisted_forwarded_per_second = 0;
  // These are set by those who keep the report.
  uint64_t reported_ms_ago = 0;
  bool silent = false;  // the next report is overdue
  bool operator==(const ReplicaReport&) const = default;
};

// The upper limits for the reports in a request, and for those that a node or replica keeps.
inline constexpr size_t kMaxSentReports = 256;
inline constexpr size_t kMaxKeptReports = 4'096;

// A subscriber sends requests ahead of time. Each is a credit for one page, which the upstream
// pushes as soon as it has something new. A connection has one subscription.
struct FeedRequest {
  // kReplicas is for operators. It is answered at once, with FreshnessOk::replicas.
  enum class Kind { kSubscribe, kCredit, kFreshness, kReplicas };
  Kind kind = Kind::kSubscribe;
  std::string prefix;  // a string, or absent for all keys; the same in all requests
  // Of kSubscribe. The upstream waits until it has `since`. With `resumes` the changes after that
  // position follow, and otherwise the feed begins wherever the upstream is.
  std::optional<Session> since;
  bool resumes = false;
  bool loads = false;  // the pages also have the keys after `after`, or all if that is absent
  std::string after;
  uint64_t received = 0;  // of kCredit: the number of pages that have arrived
  Duration max_age;       // of kFreshness: the upstream renews its freshness if it is older
  // Release 0.4 ignores the remaining fields.
  bool deltas = false;   // of kSubscribe: the subscriber understands FeedChange::base
  uint64_t window = 0;   // of kCredit: the bytes that may be unacknowledged; zero for kFeedWindow
  bool confirm = false;  // of kFreshness: asks for FreshnessOk::confirmed
  std::vector<ReplicaReport> reports;  // of kFreshness: the sender, and then the replicas below it
  // In a kSubscribe request: whether the subscriber accepts pages of keys compressed with zstd.
  // Only the network layer (node/net) uses this flag.
  bool zstd = false;
  bool operator==(const FeedRequest&) const = default;
};

// The upper limit for the credits that a subscriber may have open.
inline constexpr uint64_t kMaxFeedCredits = 1'024;
// The default and the upper limit of FeedRequest::window.
inline constexpr uint64_t kFeedWindow = uint64_t{1} << 20;
inline constexpr uint64_t kMaxFeedWindow = uint64_t{16} << 20;
// A subscriber must acknowledge its pages when they have this many bytes. No window is smaller.
inline constexpr uint64_t kMinFeedWindow = uint64_t{128} << 10;
// An upstream pushes no more often than this while it has nothing left to send.
inline constexpr Duration kFeedInterval{500};
// After this time an upstream answers with the age that it has, whatever `max_age` is.
inline constexpr Duration kFreshnessTimeout = Duration::Millis(1'000);

struct FeedChange {
  LogIndex index = 0;
  Change::Kind kind = Change::Kind::kWrite;
  std::string key;
  std::string value;  // of kWrite
  // A key that expires has the first until a tick fixes its deadline, and then the second.
  uint64_t ttl_ms = 0;
  uint64_t deadline_ms = 0;
  // If not zero, this is a delta on the version of the key with that mod_index. `value` is then a
  // list of the appended elements, or absent if only the lifetime is new.
  LogIndex base = 0;
  bool operator==(const FeedChange&) const = default;
};

// The entry at `index` has set the state's clock. Then it has fixed the deadlines of the keys that
// come before `unfixed_index` and `unfixed_key`, in the order of mod_index and then of key.
struct FeedTick {
  LogIndex index = 0;
  uint64_t clock_ms = 0;
  LogIndex unfixed_index = 0;
  std::string unfixed_key;  // absent: before all keys
  bool operator==(const FeedTick&) const = default;
};

// A cluster whose backup, which ended at `last`, was restored.
struct FeedParent {
  uint32_t cluster = 0;
  LogIndex last = 0;
  bool operator==(const FeedParent&) const = default;
};

// It is in the first page of a subscription, and in each one for which it has changed.
struct FeedHeader {
  std::vector<Session> terms;  // the first entry of each
  std::vector<FeedParent> parents;
  Limits limits;
  uint64_t clock_ms =
      0;  // at the upstream's own position, where a feed begins that does not resume
  bool operator==(const FeedHeader&) const = default;
};

// Takes a copy from the index `after` to `position`.
struct FeedOk {
  LogIndex after = 0;
  Session position;
  bool complete = false;  // nothing is left to send for now
  std::vector<FeedChange> changes;
  std::vector<FeedTick> ticks;
  std::vector<FeedChange> keys;  // the next ones of the load, as they are at `position`
  bool loaded = false;           // there are no more
  std::optional<FeedHeader> header;
  bool operator==(const FeedOk&) const = default;
};

// The state at `position` includes every write that was acknowledged more than `age` before the
// question arrived. Like each clock, the one that measured this may be a tenth too slow.
struct FreshnessOk {
  Session position;
  std::optional<Duration> age;  // nullopt: it is not known
  Duration waited;              // from the question's arrival to this answer
  uint32_t level = 0;           // of the cluster
  NodeId leader;                // empty if not known
  // The incarnations of the replicas from the one that answers up to a node, sorted.
  std::vector<std::string> chain;
  // `position` covers a read index of the leader that was asked for after the question arrived.
  bool confirmed = false;
  // For kReplicas: the replica that answers, if it is one, and all below. Sorted by name.
  std::vector<ReplicaReport> replicas;
  bool operator==(const FreshnessOk&) const = default;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_FEED_H_
