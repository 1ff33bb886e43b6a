#include "node/replica/failback.h"

#include <algorithm>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::replica {
namespace {

constexpr Duration kProbation = Duration::Millis(9'000);
constexpr Duration kProbationJitter = Duration::Millis(3'000);
constexpr uint32_t kMaxDoublingsOfProbation = 2;
// An upstream flaps if it needs another probation so soon after the last one.
constexpr Duration kFlapsWithin = Duration::Millis(30'000);
constexpr Duration kBetweenQuestions = Duration::Millis(1'000);
constexpr Duration kAnswerHoldsFor = Duration::Millis(3'000);
constexpr Duration kTrialTimeout = Duration::Millis(10'000);
constexpr uint32_t kBadAnswersOfOneConnection = 10;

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
  bool is_preferred = subscription_.receives() && !subscription_.loads();
  // With each second of a lasting lag one more is asked, so that the order of preference counts.
  size_t others = 0;
  for (Candidate& candidate : upstreams_.all()) {
    if (&candidate == upstreams_.feeder()) {
      is_preferred = false;
      continue;
    }
    const bool is_wanted = ++others <= subscription_.lag().lasting_seconds() || is_preferred;
    if (candidate.connection(Lane::kFeed) != 0) {
      AdvanceTrial(&candidate, is_wanted);
    } else if (is_wanted && (!candidate.slow || port_.IsDue(candidate.backoff_ends)) &&
               upstreams_.Reach(&candidate, kBetweenQuestions)) {
      Observe(&candidate);
    } else {
      candidate.probation.question = 0;
      candidate.probation.renewed_until = Time();
    }
  }
}

void Failback::Observe(Candidate* better) {
  using protocol::FeedRequest;
  Probation& probation = better->probation;
  const Time now = port_.now();
  if (probation.bad_answers >= kBadAnswersOfOneConnection) {
    probation.bad_answers = 0;
    upstreams_.Disconnect(better);
  } else if (now < probation.renewed_until && better->slow) {
    probation = {.next_question = now + kBetweenQuestions, .doublings = probation.doublings};
    probation.speed_trial.emplace(better, options_.prefix, freshness_.UsualMaxAge(), &port_);
    better->MarkAsSlow(now);  // already, because a lost connection ends the trial too
    AdvanceTrial(better, /*is_wanted=*/true);
  } else if (now < probation.renewed_until && (lags() || port_.IsDue(probation.ends))) {
    BeginTrial(better);
  } else if (probation.question == 0 && port_.IsDue(probation.next_question)) {
    probation.next_question = now + kBetweenQuestions;
    probation.question =
        better->Send(Lane::kControl, {.body = FeedRequest{.kind = FeedRequest::Kind::kFreshness,
                                                          .prefix = options_.prefix,
                                                          .max_age = freshness_.UsualMaxAge()}});
  }
}

// The trial is a subscription without further credits. Its page is not applied, because the present
// feed goes on meanwhile.
void Failback::BeginTrial(Candidate* better) {
  using protocol::FeedRequest;
  Probation& probation = better->probation;
  probation = {.doublings = probation.doublings, .tried_at = port_.now()};
  // No probation stands between two such trials.
  if (lags()) probation.next_question = port_.now() + kBetweenQuestions;
  probation.trial =
      better->Send(Lane::kFeed, {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                                     .prefix = options_.prefix,
                                                     .since = subscription_.position(),
                                                     .resumes = true,
                                                     .deltas = true}});
}

void Failback::AdvanceTrial(Candidate* better, bool is_wanted) {
  Probation& probation = better->probation;
  if (!probation.speed_trial) {
    if (port_.IsDue(*probation.tried_at + kTrialTimeout)) better->Close(Lane::kFeed);
    return;
  }
  const SpeedTrial::Outcome outcome = probation.speed_trial->Advance();
  if (outcome == SpeedTrial::Outcome::kOpen) return;
  better->Close(Lane::kFeed);
  if (outcome == SpeedTrial::Outcome::kFailed) return;
  better->slow = false;
  if (is_wanted) BeginTrial(better);
}

void Failback::EndTrial(const protocol::ReplyBody& answer, Candidate* better) {
  const auto* const error = std::get_if<protocol::Error>(&answer);
  // A copy that falls further and further behind will have to be loaded again anyway.
  const bool loads = lags() && error != nullptr && error->reason == protocol::Reason::kCompacted;
  if (!better->status() || (!loads && !std::holds_alternative<protocol::FeedOk>(answer)))
    return better->Close(Lane::kFeed);
  if (lags()) {
    const bool is_slow = subscription_.lag().IsDueToLink();
    if (is_slow) upstreams_.feeder()->MarkAsSlow(port_.now());
    port_.Report(Event::Kind::kUpstreamLost,
                 Concat("the upstream ", upstreams_.name(),
                        is_slow ? " sends the changes more slowly than they are written"
                                : " lags, and does not catch up"));
  }
  if (loads) subscription_.LoadAtNextUpstream();
  upstreams_.MoveTo(better);
}

// Subscription has taken the replies of the present feed.
bool Failback::Handle(const UpstreamReply& input) {
  const protocol::Reply& reply = input.reply;
  for (Candidate& candidate : upstreams_.all()) {
    Probation& probation = candidate.probation;
    if (reply.to.request == probation.question) {
      TakeAnswer(reply.body, &probation);
      return true;
    }
    if (input.connection != candidate.connection(Lane::kFeed)) continue;
    probation.speed_trial ? probation.speed_trial->Take(reply) : EndTrial(reply.body, &candidate);
    return true;
  }
  return false;
}

void Failback::TakeAnswer(const protocol::ReplyBody& answer, Probation* probation) {
  const Time now = port_.now();
  const auto* const ok = std::get_if<protocol::FreshnessOk>(&answer);
  probation->question = 0;
  if (ok == nullptr || !ok->age || *ok->age > freshness_.UsualMaxAge() || freshness_.IsCycle(*ok)) {
    probation->renewed_until = Time();
    ++probation->bad_answers;
    return;
  }
  probation->bad_answers = 0;
  if (now >= probation->renewed_until) {
    if (const std::optional<Time> tried_at = std::exchange(probation->tried_at, {})) {
      const bool flaps = now < *tried_at + kFlapsWithin;
      probation->doublings =
          flaps ? std::min(probation->doublings + 1, kMaxDoublingsOfProbation) : 0;
    }
    probation->ends = now + kProbation * (int64_t{1} << probation->doublings) +
                      Duration{random_.Between(0, kProbationJitter.us)};
  }
  probation->renewed_until = now + kAnswerHoldsFor;
}

}  // namespace tidemark::replica
