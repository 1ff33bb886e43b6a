#include "node/replica/failback.h"

#include <algorithm>
#include <ranges>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::replica {
namespace {

using protocol::FeedRequest;

// A candidate must stay healthy for the observation period before it is tested.
constexpr Duration kObservationPeriod = Duration::Millis(9'000);
constexpr Duration kObservationJitter = Duration::Millis(3'000);
constexpr Duration kMaxObservationPeriod = Duration::Millis(36'000);
// Detects flapping upstreams. If an upstream becomes a candidate again within this time after its
// last test, it must stay healthy twice as long before the next test.
constexpr Duration kFlappingWindow = Duration::Millis(30'000);
constexpr Duration kQueryInterval = Duration::Millis(1'000);
// A candidate counts as healthy for this long after a good reply to a freshness query.
constexpr Duration kReplyValidity = Duration::Millis(3'000);
constexpr Duration kTestSubscriptionTimeout = Duration::Millis(10'000);
// While this replica is catching up, the retry of a slow upstream stays this far off. The delay is
// long, because catching up happens in bursts, and a short stall must not trigger a retry.
constexpr Duration kCatchUpBackoff = Duration::Millis(30'000);
// How much longer an up-to-date replica avoids a slow upstream. It is in no hurry, and a link that
// is still slow would make it stale.
constexpr Duration kExtraBackoffWhileFresh = Duration::Millis(20'000);
constexpr uint32_t kMaxBadRepliesPerConnection = 10;

// Returns a key prefix that should match no key, for a test subscription (see
// BeginTestSubscription). The result begins with `replica_prefix`, so the replica has permission to
// read it. Both are canonical JSON strings.
std::string TestSubscriptionPrefix(const std::string& replica_prefix) {
  std::string prefix = replica_prefix.empty() ? R"("")" : replica_prefix;
  const size_t closing_quote = prefix.size() - 1;
  prefix.insert(closing_quote, "~trial of a feed~");
  return prefix;
}

bool IsCompactedError(const protocol::ReplyBody& reply) {
  const auto* const error = std::get_if<protocol::Error>(&reply);
  return error != nullptr && error->reason == protocol::Reason::kCompacted;
}

void RecordBadReply(FailbackCheck* check) {
  check->healthy_until = Time();
  ++check->bad_reply_count;
}

void StopObserving(FailbackCheck* check) {
  check->freshness_query_id = 0;
  check->healthy_until = Time();
  check->first_index = 0;
  check->is_ahead = false;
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
  // The candidates before the current upstream are preferred, but not while the replica is loading.
  bool is_preferred = subscription_.is_following();
  size_t alternative_count = 0;  // the candidates so far, except the current one and slow ones
  bool has_test_subscription = false;
  for (Candidate& candidate : upstreams_.candidates()) {
    if (&candidate == upstreams_.current_upstream()) {
      is_preferred = false;
      continue;
    }
    if (!candidate.is_slow) {
      ++alternative_count;
    } else if (lag.is_catching_up()) {
      candidate.backoff_ends_at =
          std::max(candidate.backoff_ends_at, port_.now() + kCatchUpBackoff);
    }

    const bool should_observe = ShouldObserve(candidate, is_preferred, alternative_count);
    const bool is_being_tested = candidate.connection(Channel::kFeed) != 0;
    if (is_being_tested) {
      has_test_subscription = true;
      const Time timeout_at = *candidate.failback_check.last_tested_at + kTestSubscriptionTimeout;
      if (port_.IsDue(timeout_at)) candidate.Close(Channel::kFeed);
    } else if (should_observe) {
      ObserveCandidate(&candidate, is_preferred);
    } else {
      StopObserving(&candidate.failback_check);
    }
  }

  if (preferred == nullptr || has_test_subscription) return;
  const bool has_considered_all_alternatives = lag.stalled_seconds() > alternative_count + 1;
  if (has_considered_all_alternatives) SwitchBackTo(preferred);
}

bool Failback::ShouldObserve(const Candidate& candidate, bool is_preferred, size_t rank) const {
  if (upstreams_.ShouldAvoid(candidate)) return false;
  const LagTracker& lag = subscription_.lag_tracker();
  // The nth alternative is considered once the replica has lagged for n seconds.
  if (!candidate.is_slow) return is_preferred || lag.stalled_seconds() >= rank;

  // A preferred upstream that was slow must wait until the replica is up to date, so that any new
  // lag can be attributed to its link.
  if (is_preferred && lag.is_fresh()) {
    return port_.now() >= candidate.backoff_ends_at + kExtraBackoffWhileFresh;
  }
  const size_t rank_after_all_others = upstreams_.size() + 3;
  return lag.stalled_seconds() >= rank_after_all_others;
}

Candidate* Failback::FindPreferred() {
  if (!subscription_.lag_tracker().IsDueToLink()) return nullptr;
  for (Candidate& candidate : upstreams_.candidates()) {
    if (&candidate == upstreams_.current_upstream()) break;
    if (upstreams_.ShouldAvoid(candidate)) continue;
    const bool is_usable = upstreams_.KeepConnected(&candidate, kQueryInterval);
    if (!is_usable) continue;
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
  FailbackCheck& check = candidate->failback_check;
  const bool is_usable = upstreams_.KeepConnected(candidate, kQueryInterval);
  if (!is_usable) return StopObserving(&check);

  const bool should_return = is_preferred && ShouldReturnToHub(*candidate);
  check.is_ahead = false;  // it counts only once, because the next page may make it outdated

  if (check.bad_reply_count >= kMaxBadRepliesPerConnection) {
    check.bad_reply_count = 0;
    upstreams_.DisconnectIfUnused(candidate);
  } else if (IsReadyForTest(check)) {
    BeginTestSubscription(candidate);
  } else if (should_return) {
    BeginTestSubscription(candidate);
    check.is_returning_to_hub = true;
  } else {
    MaybeQueryFreshness(candidate);
  }
}

// A healthy candidate is tested after its observation period, or at once if this replica lags.
bool Failback::IsReadyForTest(const FailbackCheck& check) {
  const bool is_healthy = port_.now() < check.healthy_until;
  if (!is_healthy) return false;
  return is_lagging() || port_.IsDue(check.observation_ends_at);
}

void Failback::MaybeQueryFreshness(Candidate* candidate) {
  FailbackCheck& check = candidate->failback_check;
  const bool awaits_reply = check.freshness_query_id != 0;
  if (awaits_reply || !port_.IsDue(check.next_query_at)) return;
  check.next_query_at = port_.now() + kQueryInterval;
  check.freshness_query_id = candidate->Send(
      Channel::kControl, {.body = FeedRequest{.kind = FeedRequest::Kind::kFreshness,
                                              .prefix = options_.prefix,
                                              .max_age = freshness_.DefaultMaxAge()}});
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
  FailbackCheck& check = candidate->failback_check;
  check = {.period_doublings = check.period_doublings, .last_tested_at = port_.now()};
  // If the replica lags, delay the next freshness query to this upstream. Each good reply would
  // start another test subscription at once, so the tests would run back to back.
  if (is_lagging()) check.next_query_at = port_.now() + kQueryInterval;
  check.test_subscription_id = candidate->Send(
      Channel::kFeed, {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                           .prefix = TestSubscriptionPrefix(options_.prefix),
                                           .since = subscription_.position(),
                                           .is_resuming = true,
                                           .accepts_deltas = true}});
}

// Switches to `candidate` if its test has succeeded and the reason for the test still holds.
void Failback::EndTestSubscription(const protocol::ReplyBody& reply, Candidate* candidate) {
  const bool is_returning_to_hub = candidate->failback_check.is_returning_to_hub;
  // If `candidate` has compacted the changes that this replica needs, switching to it means a full
  // reload. Accept that in two cases:
  // - This replica keeps falling behind, and will need a reload anyway.
  // - `candidate` is a replica that is not behind this one. The switch relieves the slow link, and
  //   `candidate` serves the reads during the reload.
  const bool needs_reload = IsCompactedError(reply);
  const bool accepts_reload = is_lagging() || is_returning_to_hub;
  const bool has_passed =
      needs_reload ? accepts_reload : std::holds_alternative<protocol::FeedOk>(reply);
  if (!has_passed || !IsStillWorthSwitchingTo(*candidate)) return candidate->Close(Channel::kFeed);

  if (needs_reload) subscription_.ReloadAtNextUpstream();
  if (is_returning_to_hub) return SwitchBackTo(candidate);
  if (is_lagging()) BlameCurrentUpstream();
  upstreams_.SwitchTo(candidate);
}

bool Failback::IsStillWorthSwitchingTo(const Candidate& candidate) const {
  if (!candidate.status()) return false;
  const bool is_link_slow = subscription_.lag_tracker().IsDueToLink();
  if (candidate.failback_check.is_returning_to_hub && !is_link_slow) return false;
  return is_lagging() || IsBeforeCurrentUpstream(candidate);
}

bool Failback::IsBeforeCurrentUpstream(const Candidate& candidate) const {
  for (const Candidate& upstream : upstreams_.candidates()) {
    if (&upstream == &candidate) return true;
    if (&upstream == upstreams_.current_upstream()) break;
  }
  return false;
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
    FailbackCheck& check = candidate.failback_check;
    if (reply.to.msg_id == check.freshness_query_id) {
      HandleFreshnessReply(reply.body, &check);
      return true;
    }
    if (input.connection == candidate.connection(Channel::kFeed)) {
      EndTestSubscription(reply.body, &candidate);
      return true;
    }
  }
  return false;
}

void Failback::HandleFreshnessReply(const protocol::ReplyBody& reply, FailbackCheck* check) {
  const auto* const ok = std::get_if<protocol::FreshnessOk>(&reply);
  check->freshness_query_id = 0;
  check->is_downstream = ok != nullptr && freshness_.IsCycle(*ok);
  if (ok == nullptr || check->is_downstream) {
    check->is_ahead = false;
    return RecordBadReply(check);
  }

  RecordProgress(ok->position.index, check);
  const bool is_fresh = ok->age && *ok->age <= freshness_.DefaultMaxAge();
  if (!is_fresh) return RecordBadReply(check);

  check->bad_reply_count = 0;
  const bool was_healthy = port_.now() < check->healthy_until;
  if (!was_healthy) BeginObservationPeriod(check);
  check->healthy_until = port_.now() + kReplyValidity;
}

// Records whether the candidate, which has reached `index`, keeps pace with this replica.
void Failback::RecordProgress(protocol::LogIndex index, FailbackCheck* check) const {
  if (check->first_index == 0) check->first_index = index;
  const bool has_advanced = index > check->first_index;
  // The comparison is fair only just after this replica has received changes. While it waits for a
  // large page, even a much slower upstream would appear to be ahead.
  check->is_ahead =
      has_advanced && subscription_.HasJustAdvanced() && index >= subscription_.position().index;
}

void Failback::BeginObservationPeriod(FailbackCheck* check) {
  const Time now = port_.now();
  if (check->last_tested_at) {
    const bool is_flapping = now < *check->last_tested_at + kFlappingWindow;
    check->period_doublings = is_flapping ? check->period_doublings + 1 : 0;
    check->last_tested_at.reset();
  }
  const Duration period =
      ExponentialBackoff(kObservationPeriod, kMaxObservationPeriod, check->period_doublings);
  const Duration jitter{random_.Between(0, kObservationJitter.us)};
  check->observation_ends_at = now + period + jitter;
}

}  // namespace tidemark::replica
