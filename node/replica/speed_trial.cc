#include "node/replica/speed_trial.h"

#include <utility>
#include <variant>

#include "node/server/sizes.h"

namespace tidemark::replica {

using protocol::FeedRequest;

namespace {

// All but the last question only keep the subscription alive while nothing is written.
constexpr uint32_t kQuestionsOfTrial = 11;
constexpr Duration kBetweenQuestionsOfTrial = Duration::Millis(1'000);

}  // namespace

SpeedTrial::SpeedTrial(Upstream* upstream, std::string prefix, Duration max_age, OutputPort* port)
    : upstream_(upstream),
      port_(port),
      prefix_(std::move(prefix)),
      max_age_(max_age),
      round_trip_(upstream->round_trip()) {
  upstream_->Send(Lane::kFeed,
                  {.body = FeedRequest{
                       .kind = FeedRequest::Kind::kSubscribe, .prefix = prefix_, .deltas = true}});
}

void SpeedTrial::Take(const protocol::Reply& reply) {
  const auto* const answer = std::get_if<protocol::FreshnessOk>(&reply.body);
  if (const auto* const page = std::get_if<protocol::FeedOk>(&reply.body)) {
    credits_.Received(port_->now(), server::AnswerBytes(reply.body), round_trip_);
    reached_ = page->position.index;
  } else if (answer == nullptr) {
    failed_ = true;
  } else if (reply.to.request == last_question_ && answer->age && *answer->age <= max_age_) {
    goal_ = answer->position.index;
  }
}

SpeedTrial::Outcome SpeedTrial::Advance() {
  if (failed_) return Outcome::kFailed;
  if (goal_ && reached_ >= *goal_) return Outcome::kPassed;
  if (last_question_ != 0) {
    if (port_->IsDue(next_question_ + round_trip_)) return Outcome::kFailed;
  } else if (port_->IsDue(next_question_)) {
    const int64_t question = upstream_->Send(
        Lane::kFeed,
        {.body = FeedRequest{
             .kind = FeedRequest::Kind::kFreshness, .prefix = prefix_, .max_age = max_age_}});
    if (++questions_ == kQuestionsOfTrial) last_question_ = question;
    next_question_ = port_->now() + kBetweenQuestionsOfTrial;
    port_->WakeAt(next_question_);
  }
  for (uint64_t due = credits_.TakeDue(round_trip_, /*urgent=*/false); due > 0; --due)
    upstream_->Send(Lane::kFeed, {.body = credits_.Request(prefix_)});
  return Outcome::kOpen;
}

}  // namespace tidemark::replica
