#include "node/replica/failback.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::replica {
namespace {

constexpr Duration kProbation = Duration::Millis(9'000);
constexpr Duration kProbationJitter = Duration::Millis(3'000);
constexpr Duration kLongestProbation = Duration::Millis(36'000);
// Detects flapping upstreams. If an upstream becomes a candidate again within this time after its
// last test, it must stay healthy twice as long before the next test.
constexpr Duration kFlapsWithin = Duration::Millis(30'000);
constexpr Duration kBetweenQueries = Duration::Millis(1'000);
constexpr Duration kAnswerHoldsFor = Duration::Millis(3'000);
constexpr Duration kTrialTimeout = Duration::Millis(10'000);
constexpr Duration kBetweenGains = Duration::Millis(30'000);
constexpr uint32_t kBadAnswersOfOneConnection = 10;

// Returns a key prefix that should match no key, for a test subscription (see BeginTrial). The
// result begins with `own`, the replica's configured prefix, so the replica has permission to read
// it. Both are canonical JSON strings.
std::string PrefixOfTrial(const std::string& own) {
  return Concat(own.empty() ? "\"" : own.substr(0, own.size() - 1), "~trial of a feed~\"");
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

void Failback::Advance() {
  const Lag& lag = subscription_.lag();
  Candidate* const preferred = FindPreferred();
  bool is_better = subscription_.follows();
  // The number of alternative upstreams that this loop has passed, excluding slow ones. The nth
  // alternative is considered once the replica has lagged for n seconds.
  size_t others = 0;
  bool has_trial = false;
  for (Candidate& candidate : upstreams_.all()) {
    if (&candidate == upstreams_.current_upstream()) {
      is_better = false;
      continue;
    }
    // While this replica is catching up, keep postponing the retry of slow upstreams. The delay is
    // long, because catching up happens in bursts, and a short stall must not trigger a retry.
    if (candidate.slow && lag.is_catching_up())
      candidate.backoff_ends = std::max(candidate.backoff_ends, port_.now() + kBetweenGains);
    // The seconds of lag after which to consider switching to this upstream. An upstream marked as
    // slow comes after all others.
    const size_t turn = candidate.slow ? upstreams_.size() + 3 : ++others;
    // Consider an upstream that is not being avoided if the replica has lagged for `turn` seconds,
    // or if it is preferred over the current one. A preferred upstream that was slow must wait
    // until the replica is up to date, so that any new lag can be attributed to its link.
    const bool is_wanted =
        !upstreams_.Avoids(candidate) &&
        (turn <= lag.lasting_seconds() || (is_better && (!candidate.slow || lag.is_fresh())));
    Probation& probation = candidate.probation;
    if (candidate.connection(Lane::kFeed) != 0) {
      has_trial = true;
      if (port_.IsDue(*probation.tried_at + kTrialTimeout)) candidate.Close(Lane::kFeed);
    } else if (is_wanted && upstreams_.Reach(&candidate, kBetweenQueries)) {
      Observe(&candidate, is_better);
    } else {
      probation.query = 0;
      probation.renewed_until = Time();
      probation.first_index = 0;
      probation.is_ahead = false;
    }
  }
  if (preferred != nullptr && !has_trial && lag.lasting_seconds() > others + 1) ReturnTo(preferred);
}

Candidate* Failback::FindPreferred() {
  if (!subscription_.lag().IsDueToLink()) return nullptr;
  for (Candidate& candidate : upstreams_.all()) {
    if (&candidate == upstreams_.current_upstream()) break;
    if (upstreams_.Avoids(candidate) || !upstreams_.Reach(&candidate, kBetweenQueries)) continue;
    // Skip a candidate that gets its data from this replica, because it cannot have newer data.
    if (candidate.probation.is_downstream) continue;
    candidate.CheckLeader(kAnswerHoldsFor);
    if (upstreams_.ReachesLeader(candidate)) return &candidate;
  }
  return nullptr;
}

// Switches to `preferred`, and marks all less preferred upstreams as slow so that they are avoided.
// Their traffic may share a link with that of `preferred`, and keep it from catching up.
void Failback::ReturnTo(Candidate* preferred) {
  BlameCurrentUpstream();
  const Candidate& current_upstream = *upstreams_.current_upstream();
  for (Candidate& fallback : upstreams_.all() | std::views::reverse) {
    if (&fallback == preferred) break;
    fallback.slow = true;
    fallback.backoff_ends = current_upstream.backoff_ends;
    fallback.backoff_doublings = current_upstream.backoff_doublings;
  }
  upstreams_.MoveTo(preferred);
}

void Failback::Observe(Candidate* better, bool is_preferred) {
  using protocol::FeedRequest;
  Probation& probation = better->probation;
  const Time now = port_.now();
  // Decide whether to switch back to the upstream `better`. The `is_ahead` flag behind this
  // decision is then cleared, because the next page of changes may make it outdated.
  const bool outruns = is_preferred && Outruns(*better);
  probation.is_ahead = false;
  if (probation.bad_answers >= kBadAnswersOfOneConnection) {
    probation.bad_answers = 0;
    upstreams_.Disconnect(better);
  } else if (now < probation.renewed_until && (lags() || port_.IsDue(probation.ends))) {
    BeginTrial(better);
  } else if (outruns) {
    BeginTrial(better);
    probation.outruns = true;
  } else if (probation.query == 0 && port_.IsDue(probation.next_query)) {
    probation.next_query = now + kBetweenQueries;
    probation.query =
        better->Send(Lane::kControl, {.body = FeedRequest{.kind = FeedRequest::Kind::kFreshness,
                                                          .prefix = options_.prefix,
                                                          .max_age = freshness_.UsualMaxAge()}});
  }
}

// Whether to switch back to `hub`, a preferred upstream that is itself a replica. Bypassing `hub`
// gains nothing if this replica still lags as much as `hub` does. Both then probably get their
// changes over the same slow link.
bool Failback::Outruns(const Candidate& hub) const {
  return !hub.is_node && !hub.slow && hub.probation.is_ahead && subscription_.lag().IsDueToLink();
}

// Opens a test subscription to find out whether the upstream `better` still has the changes that
// this replica needs. The test should take no bandwidth from the current feed. So it uses a prefix
// that matches no keys, and asks for no pages after the first.
void Failback::BeginTrial(Candidate* better) {
  using protocol::FeedRequest;
  Probation& probation = better->probation;
  probation = {.doublings = probation.doublings, .tried_at = port_.now()};
  // If the replica lags, delay the next freshness query to this upstream. Each good reply would
  // start another test subscription at once, so the tests would run back to back.
  if (lags()) probation.next_query = port_.now() + kBetweenQueries;
  probation.trial =
      better->Send(Lane::kFeed, {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                                     .prefix = PrefixOfTrial(options_.prefix),
                                                     .since = subscription_.position(),
                                                     .resumes = true,
                                                     .deltas = true}});
}

void Failback::EndTrial(const protocol::ReplyBody& answer, Candidate* better) {
  const auto* const error = std::get_if<protocol::Error>(&answer);
  // If `better` has compacted the changes that this replica needs, switching to it means a full
  // reload. Accept that in two cases:
  // - This replica keeps falling behind, and will need a reload anyway.
  // - `better` is a replica that is not behind this one. The switch relieves the slow link, and
  //   `better` serves the reads during the reload.
  const bool loads = (lags() || better->probation.outruns) && error != nullptr &&
                     error->reason == protocol::Reason::kCompacted;
  // Switch only if the replica still lags, or if `better` is preferred over the current upstream.
  const auto is_either = [&](const Candidate& one) {
    return &one == better || &one == upstreams_.current_upstream();
  };
  const bool is_wanted = lags() || &*std::ranges::find_if(upstreams_.all(), is_either) == better;
  const bool has_caught_up = better->probation.outruns && !subscription_.lag().IsDueToLink();
  if (!is_wanted || has_caught_up || !better->status() ||
      (!loads && !std::holds_alternative<protocol::FeedOk>(answer)))
    return better->Close(Lane::kFeed);
  if (loads) subscription_.LoadAtNextUpstream();
  if (better->probation.outruns) return ReturnTo(better);
  if (lags()) BlameCurrentUpstream();
  upstreams_.MoveTo(better);
}

void Failback::BlameCurrentUpstream() {
  const bool is_slow = subscription_.lag().IsDueToLink();
  if (is_slow) upstreams_.MarkCurrentUpstreamAsSlow();
  port_.Report(Event::Kind::kUpstreamLost,
               Concat("the upstream ", upstreams_.name(),
                      is_slow ? " sends the changes more slowly than they are written"
                              : " lags, and does not catch up"));
}

// Handles a reply to a freshness query or test subscription. Subscription::Handle has already
// consumed the replies of the real subscription.
bool Failback::Handle(const UpstreamReply& input) {
  const protocol::Reply& reply = input.reply;
  for (Candidate& candidate : upstreams_.all()) {
    Probation& probation = candidate.probation;
    if (reply.to.request == probation.query) {
      TakeAnswer(reply.body, &probation);
      return true;
    }
    if (input.connection != candidate.connection(Lane::kFeed)) continue;
    EndTrial(reply.body, &candidate);
    return true;
  }
  return false;
}

void Failback::TakeAnswer(const protocol::ReplyBody& answer, Probation* probation) {
  const Time now = port_.now();
  const auto* const ok = std::get_if<protocol::FreshnessOk>(&answer);
  probation->query = 0;
  probation->is_downstream = ok != nullptr && freshness_.IsCycle(*ok);
  const protocol::LogIndex index =
      ok != nullptr && !probation->is_downstream ? ok->position.index : 0;
  if (probation->first_index == 0) probation->first_index = index;
  // Record whether the candidate upstream keeps pace with this replica. The comparison is fair only
  // just after this replica has received changes. While it waits for a large page, even a much
  // slower upstream would appear to be ahead.
  probation->is_ahead = index > probation->first_index && subscription_.HasJustAdvanced() &&
                        index >= subscription_.position().index;
  if (ok == nullptr || !ok->age || *ok->age > freshness_.UsualMaxAge() ||
      probation->is_downstream) {
    probation->renewed_until = Time();
    ++probation->bad_answers;
    return;
  }
  probation->bad_answers = 0;
  if (now >= probation->renewed_until) {
    if (const std::optional<Time> tried_at = std::exchange(probation->tried_at, {})) {
      const bool flaps = now < *tried_at + kFlapsWithin;
      probation->doublings = flaps ? probation->doublings + 1 : 0;
    }
    probation->ends = now +
                      ExponentialBackoff(kProbation, kLongestProbation, probation->doublings) +
                      Duration{random_.Between(0, kProbationJitter.us)};
  }
  probation->renewed_until = now + kAnswerHoldsFor;
}

}  // namespace tidemark::replica
