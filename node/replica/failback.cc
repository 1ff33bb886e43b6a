#include "node/replica/failback.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::replica {
namespace {

constexpr Duration kObservationPeriod = Duration::Millis(9'000);
constexpr Duration kObservationJitter = Duration::Millis(3'000);
constexpr Duration kMaxObservationPeriod = Duration::Millis(36'000);
// Detects flapping upstreams. If an upstream becomes a candidate again within this time after its
// last test, it must stay healthy twice as long before the next test.
constexpr Duration kFlappingWindow = Duration::Millis(30'000);
constexpr Duration kQueryInterval = Duration::Millis(1'000);
constexpr Duration kReplyValidity = Duration::Millis(3'000);
constexpr Duration kTestSubscriptionTimeout = Duration::Millis(10'000);
constexpr Duration kCatchUpBackoff = Duration::Millis(30'000);
constexpr uint32_t kMaxBadRepliesPerConnection = 10;

// Returns a key prefix that should match no key, for a test subscription (see
// BeginTestSubscription). The result begins with `replica_prefix`, so the replica has permission to
// read it. Both are canonical JSON strings.
std::string TestSubscriptionPrefix(const std::string& replica_prefix) {
  return Concat(replica_prefix.empty() ? "\"" : replica_prefix.substr(0, replica_prefix.size() - 1),
                "~trial of a feed~\"");
}

}  // namespace

Failback::Failback(const Options* options, Upstreams* upstreams, Subscription* subscription,
                   const Freshness* freshness, Random* random, OutputPort* port)
    : options_(*options),
      upstreams_(*upstreams),
      subscription_(*subscription),
      freshness_(*freshness),
      random_(*random),
      port_(*port) {}

void Failback::MaybeSwitchUpstream() {
  const LagTracker& lag = subscription_.lag_tracker();
  Candidate* const preferred = FindPreferred();
  bool is_preferred = subscription_.is_following();
  // The number of alternative upstreams that this loop has passed, excluding slow ones. The nth
  // alternative is considered once the replica has lagged for n seconds.
  size_t num_alternatives = 0;
  bool has_test_subscription = false;
  for (Candidate& candidate : upstreams_.candidates()) {
    if (&candidate == upstreams_.current_upstream()) {
      is_preferred = false;
      continue;
    }
    // While this replica is catching up, keep postponing the retry of slow upstreams. The delay is
    // long, because catching up happens in bursts, and a short stall must not trigger a retry.
    if (candidate.is_slow && lag.is_catching_up()) {
      candidate.backoff_ends_at =
          std::max(candidate.backoff_ends_at, port_.now() + kCatchUpBackoff);
    }
    // The seconds of lag after which to consider switching to this upstream. An upstream marked as
    // slow comes after all others.
    const size_t required_lag_seconds =
        candidate.is_slow ? upstreams_.size() + 3 : ++num_alternatives;
    // Consider an upstream that is not being avoided if the replica has lagged for
    // `required_lag_seconds`, or if it is preferred over the current one. A preferred upstream that
    // was slow must wait until the replica is up to date, so that any new lag can be attributed to
    // its link.
    const bool should_observe = !upstreams_.ShouldAvoid(candidate) &&
                                (required_lag_seconds <= lag.stalled_seconds() ||
                                 (is_preferred && (!candidate.is_slow || lag.is_fresh())));
    FailbackCheck& failback_check = candidate.failback_check;
    if (candidate.connection(Channel::kFeed) != 0) {
      has_test_subscription = true;
      if (port_.IsDue(*failback_check.last_tested_at + kTestSubscriptionTimeout)) {
        candidate.Close(Channel::kFeed);
      }
    } else if (should_observe && upstreams_.KeepConnected(&candidate, kQueryInterval)) {
      ObserveCandidate(&candidate, is_preferred);
    } else {
      failback_check.freshness_query_id = 0;
      failback_check.healthy_until = Time();
      failback_check.first_index = 0;
      failback_check.is_ahead = false;
    }
  }
  if (preferred != nullptr && !has_test_subscription &&
      lag.stalled_seconds() > num_alternatives + 1) {
    SwitchBackTo(preferred);
  }
}

Candidate* Failback::FindPreferred() {
  if (!subscription_.lag_tracker().IsDueToLink()) return nullptr;
  for (Candidate& candidate : upstreams_.candidates()) {
    if (&candidate == upstreams_.current_upstream()) break;
    if (upstreams_.ShouldAvoid(candidate) ||
        !upstreams_.KeepConnected(&candidate, kQueryInterval)) {
      continue;
    }
    // Skip a candidate that gets its data from this replica, because it cannot have newer data.
    if (candidate.failback_check.is_downstream) continue;
    candidate.CheckLeader(kReplyValidity);
    if (upstreams_.ReachesLeader(candidate)) return &candidate;
  }
  return nullptr;
}

// Switches to `preferred`, and marks all less preferred upstreams as slow so that they are avoided.
// Their traffic may share a link with that of `preferred`, and keep it from catching up.
void Failback::SwitchBackTo(Candidate* preferred) {
  BlameCurrentUpstream();
  const Candidate& current_upstream = *upstreams_.current_upstream();
  for (Candidate& fallback : upstreams_.candidates() | std::views::reverse) {
    if (&fallback == preferred) break;
    fallback.is_slow = true;
    fallback.backoff_ends_at = current_upstream.backoff_ends_at;
    fallback.backoff_doublings = current_upstream.backoff_doublings;
  }
  upstreams_.SwitchTo(preferred);
}

void Failback::ObserveCandidate(Candidate* candidate, bool is_preferred) {
  using protocol::FeedRequest;
  FailbackCheck& failback_check = candidate->failback_check;
  const Time now = port_.now();
  // Decide whether to switch back to `candidate`. The `is_ahead` flag behind this decision is then
  // cleared, because the next page of changes may make it outdated.
  const bool should_return = is_preferred && ShouldReturnToHub(*candidate);
  failback_check.is_ahead = false;
  if (failback_check.bad_reply_count >= kMaxBadRepliesPerConnection) {
    failback_check.bad_reply_count = 0;
    upstreams_.DisconnectIfUnused(candidate);
  } else if (now < failback_check.healthy_until &&
             (is_lagging() || port_.IsDue(failback_check.observation_ends_at))) {
    BeginTestSubscription(candidate);
  } else if (should_return) {
    BeginTestSubscription(candidate);
    failback_check.is_returning_to_hub = true;
  } else if (failback_check.freshness_query_id == 0 && port_.IsDue(failback_check.next_query_at)) {
    failback_check.next_query_at = now + kQueryInterval;
    failback_check.freshness_query_id = candidate->Send(
        Channel::kControl, {.body = FeedRequest{.kind = FeedRequest::Kind::kFreshness,
                                                .prefix = options_.prefix,
                                                .max_age = freshness_.DefaultMaxAge()}});
  }
}

// Whether to switch back to `hub`, a preferred upstream that is itself a replica. Bypassing `hub`
// gains nothing if this replica still lags as much as `hub` does. Both then probably get their
// changes over the same slow link.
bool Failback::ShouldReturnToHub(const Candidate& hub) const {
  return !hub.is_node && !hub.is_slow && hub.failback_check.is_ahead &&
         subscription_.lag_tracker().IsDueToLink();
}

// Opens a test subscription to find out whether `candidate` still has the changes that this replica
// needs. The test should take no bandwidth from the current feed. So it uses a prefix that matches
// no keys, and asks for no pages after the first.
void Failback::BeginTestSubscription(Candidate* candidate) {
  using protocol::FeedRequest;
  FailbackCheck& failback_check = candidate->failback_check;
  failback_check = {.period_doublings = failback_check.period_doublings,
                    .last_tested_at = port_.now()};
  // If the replica lags, delay the next freshness query to this upstream. Each good reply would
  // start another test subscription at once, so the tests would run back to back.
  if (is_lagging()) failback_check.next_query_at = port_.now() + kQueryInterval;
  failback_check.test_subscription_id = candidate->Send(
      Channel::kFeed, {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                           .prefix = TestSubscriptionPrefix(options_.prefix),
                                           .since = subscription_.position(),
                                           .is_resuming = true,
                                           .accepts_deltas = true}});
}

void Failback::EndTestSubscription(const protocol::ReplyBody& reply, Candidate* candidate) {
  const auto* const error = std::get_if<protocol::Error>(&reply);
  // If `candidate` has compacted the changes that this replica needs, switching to it means a full
  // reload. Accept that in two cases:
  // - This replica keeps falling behind, and will need a reload anyway.
  // - `candidate` is a replica that is not behind this one. The switch relieves the slow link, and
  //   `candidate` serves the reads during the reload.
  const bool accepts_reload = (is_lagging() || candidate->failback_check.is_returning_to_hub) &&
                              error != nullptr && error->reason == protocol::Reason::kCompacted;
  // Switch only if the replica still lags, or if `candidate` is preferred over the current
  // upstream.
  const auto is_either = [&](const Candidate& upstream) {
    return &upstream == candidate || &upstream == upstreams_.current_upstream();
  };
  const bool should_switch =
      is_lagging() || &*std::ranges::find_if(upstreams_.candidates(), is_either) == candidate;
  const bool has_caught_up =
      candidate->failback_check.is_returning_to_hub && !subscription_.lag_tracker().IsDueToLink();
  if (!should_switch || has_caught_up || !candidate->status() ||
      (!accepts_reload && !std::holds_alternative<protocol::FeedOk>(reply))) {
    return candidate->Close(Channel::kFeed);
  }
  if (accepts_reload) subscription_.ReloadAtNextUpstream();
  if (candidate->failback_check.is_returning_to_hub) return SwitchBackTo(candidate);
  if (is_lagging()) BlameCurrentUpstream();
  upstreams_.SwitchTo(candidate);
}

void Failback::BlameCurrentUpstream() {
  const bool is_slow = subscription_.lag_tracker().IsDueToLink();
  if (is_slow) upstreams_.MarkCurrentUpstreamAsSlow();
  port_.ReportEvent(Event::Kind::kUpstreamLost,
                    Concat("the upstream ", upstreams_.current_name(),
                           is_slow ? " sends the changes more slowly than they are written"
                                   : " lags, and does not catch up"));
}

// Handles a reply to a freshness query or test subscription. Subscription::Handle has already
// consumed the replies of the real subscription.
bool Failback::TryHandleReply(const UpstreamReply& input) {
  const protocol::Reply& reply = input.reply;
  for (Candidate& candidate : upstreams_.candidates()) {
    FailbackCheck& failback_check = candidate.failback_check;
    if (reply.to.msg_id == failback_check.freshness_query_id) {
      HandleFreshnessReply(reply.body, &failback_check);
      return true;
    }
    if (input.connection != candidate.connection(Channel::kFeed)) continue;
    EndTestSubscription(reply.body, &candidate);
    return true;
  }
  return false;
}

void Failback::HandleFreshnessReply(const protocol::ReplyBody& reply,
                                    FailbackCheck* failback_check) {
  const Time now = port_.now();
  const auto* const ok = std::get_if<protocol::FreshnessOk>(&reply);
  failback_check->freshness_query_id = 0;
  failback_check->is_downstream = ok != nullptr && freshness_.IsCycle(*ok);
  const protocol::LogIndex index =
      ok != nullptr && !failback_check->is_downstream ? ok->position.index : 0;
  if (failback_check->first_index == 0) failback_check->first_index = index;
  // Record whether the candidate upstream keeps pace with this replica. The comparison is fair only
  // just after this replica has received changes. While it waits for a large page, even a much
  // slower upstream would appear to be ahead.
  failback_check->is_ahead = index > failback_check->first_index &&
                             subscription_.HasJustAdvanced() &&
                             index >= subscription_.position().index;
  if (ok == nullptr || !ok->age || *ok->age > freshness_.DefaultMaxAge() ||
      failback_check->is_downstream) {
    failback_check->healthy_until = Time();
    ++failback_check->bad_reply_count;
    return;
  }
  failback_check->bad_reply_count = 0;
  if (now >= failback_check->healthy_until) {
    if (const std::optional<Time> last_tested_at =
            std::exchange(failback_check->last_tested_at, {})) {
      const bool is_flapping = now < *last_tested_at + kFlappingWindow;
      failback_check->period_doublings = is_flapping ? failback_check->period_doublings + 1 : 0;
    }
    failback_check->observation_ends_at =
        now +
        ExponentialBackoff(kObservationPeriod, kMaxObservationPeriod,
                           failback_check->period_doublings) +
        Duration{random_.Between(0, kObservationJitter.us)};
  }
  failback_check->healthy_until = now + kReplyValidity;
}

}  // namespace tidemark::replica
