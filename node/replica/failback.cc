#include "node/replica/failback.h"

#include <algorithm>
#include <variant>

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

}  // namespace

Failback::Failback(const Options* options, Upstreams* upstreams, const Freshness* freshness,
                   Random* random, OutputPort* port)
    : options_(*options),
      upstreams_(*upstreams),
      freshness_(*freshness),
      random_(*random),
      port_(*port) {}

void Failback::Advance(const Copy* copy) {
  bool is_better = copy != nullptr && upstreams_.feeder() != nullptr;
  for (Candidate& candidate : upstreams_.all()) {
    if (&candidate == upstreams_.feeder()) {
      is_better = false;
    } else if (candidate.connection(Lane::kFeed) != 0) {
      if (port_.IsDue(*candidate.probation.tried_at + kTrialTimeout)) candidate.Close(Lane::kFeed);
    } else if (is_better && upstreams_.Reach(&candidate, kBetweenQuestions)) {
      Observe(&candidate, *copy);
    } else {
      candidate.probation.question = 0;
      candidate.probation.renewed_until = Time();
    }
  }
}

// The trial is a subscription without further credits. Its page is not applied, because the present
// feed goes on meanwhile.
void Failback::Observe(Candidate* better, const Copy& copy) {
  using protocol::FeedRequest;
  Probation& probation = better->probation;
  const Time now = port_.now();
  if (now < probation.renewed_until && port_.IsDue(probation.ends)) {
    probation = {.doublings = probation.doublings, .tried_at = now};
    probation.trial =
        better->Send(Lane::kFeed, {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                                       .prefix = options_.prefix,
                                                       .since = copy.position(),
                                                       .resumes = true,
                                                       .deltas = true}});
  } else if (probation.question == 0 && port_.IsDue(probation.next_question)) {
    probation.next_question = now + kBetweenQuestions;
    probation.question =
        better->Send(Lane::kControl, {.body = FeedRequest{.kind = FeedRequest::Kind::kFreshness,
                                                          .prefix = options_.prefix,
                                                          .max_age = freshness_.UsualMaxAge()}});
  }
}

bool Failback::Handle(const UpstreamReply& input) {
  const protocol::Reply& reply = input.reply;
  for (Candidate& candidate : upstreams_.all()) {
    Probation& probation = candidate.probation;
    if (reply.to.request == probation.question) {
      TakeAnswer(reply.body, &probation);
      return true;
    }
    if (reply.to.request != probation.trial || &candidate == upstreams_.feeder() ||
        input.connection != candidate.connection(Lane::kFeed)) {
      continue;
    }
    const bool resumes = std::holds_alternative<protocol::FeedOk>(reply.body) && candidate.status();
    resumes ? upstreams_.MoveTo(&candidate) : candidate.Close(Lane::kFeed);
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
    return;
  }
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
