// What must be true of a read replica after each step. The tests and the simulator check it.
#include <algorithm>

#include "common/base/assert.h"
#include "node/replica/replica.h"
#include "node/server/sizes.h"

namespace tidemark::replica {

void Replica::CheckInvariants() const {
  upstreams_.CheckInvariants(forwards_.size());
  subscription_.CheckInvariants();
  freshness_.CheckInvariants();
  reads_.CheckInvariants();
  forwards_.CheckInvariants();

  const size_t open = reads_.size() + forwards_.size();
  const size_t watches = reads_.watches() + forwards_.watches();
  TM_ASSERT(watches <= open);
  TM_ASSERT(watches <= options_.max_waiting_changes);
  TM_ASSERT(open - watches <=
            options_.max_open_requests + options_.max_open_requests / server::kOpenPerReserved);
  TM_ASSERT(open > 0 || reads_.bytes() + forwards_.bytes() == 0);
  TM_ASSERT(copy() != nullptr || feeds_.subscribers() + feeds_.open_requests() == 0);
  TM_ASSERT(lazy_ == nullptr || lazy_->applied() <= store_.applied());
}

void Upstreams::CheckInvariants(size_t forwarded) const {
  const auto is_known = [this](const Candidate* one) {
    return std::ranges::any_of(all_, [one](const Candidate& known) { return &known == one; });
  };
  TM_ASSERT(phase_ == Phase::kPausing ? at_ == nullptr : is_known(at_));
  TM_ASSERT(route_ == nullptr ? !can_forward_ : is_known(route_));
  TM_ASSERT(current_upstream() == nullptr || route_ != nullptr);
  TM_ASSERT(current_upstream() == nullptr || current_upstream()->status());
  TM_ASSERT(current_upstream() != nullptr || !has_worked_);
  TM_ASSERT(!has_worked_ || failures_ == 0);
  TM_ASSERT((failures_ == 0) == problem_.empty());
  TM_ASSERT(failures_ <= attempts_);
  TM_ASSERT(std::ranges::is_sorted(all_, {}, &Candidate::entry));
  for (const Candidate& candidate : all_) {
    TM_ASSERT(candidate.forwarded <= forwarded);
    forwarded -= candidate.forwarded;
    // Only the current upstream has a connection for streaming changes, unless Failback is testing
    // another one.
    TM_ASSERT(candidate.connection(Lane::kFeed) == 0 || &candidate == current_upstream() ||
              candidate.probation.trial != 0);
  }
  // The other components have consumed all notifications from this class.
  TM_ASSERT(!upstream_changed_);
  TM_ASSERT(!control_changed_);
  TM_ASSERT(!route_changed_);
  TM_ASSERT(lost_.empty());
  TM_ASSERT(!reason_to_drop_);
}

void Subscription::CheckInvariants() const {
  // Reads see either a fully loaded copy of the data, or an empty keyspace.
  TM_ASSERT(&store_.keyspace() == (copy_ != nullptr ? copy_.get() : &nothing_));
  TM_ASSERT(store_.applied().value() == (copy_ != nullptr ? copy_->position()->index : 0));
  TM_ASSERT(copy_ == nullptr || copy_->loaded());
  TM_ASSERT(copy_ == nullptr || copy_->Covers(*copy_->position()));
  TM_ASSERT(copy_ == nullptr || !after_verdict_);
  TM_ASSERT(loading_ == nullptr || !loading_->loaded());
  TM_ASSERT(loading_ == nullptr || loading_->position() || feed_ != 0);
  TM_ASSERT(changes_.horizon() <= store_.applied().value());

  // With an upstream, the replica is either checking its last log entry against that upstream
  // (`probe_`) or subscribed to it (`feed_`).
  const Upstream* const current_upstream = upstreams_.current_upstream();
  TM_ASSERT((current_upstream != nullptr) == (probe_ != 0 || feed_ != 0));
  TM_ASSERT(probe_ == 0 || feed_ == 0);
  TM_ASSERT(current_upstream == nullptr || feed_ == current_upstream->connection(Lane::kFeed));
  TM_ASSERT(feed_ != 0 ? Target() != nullptr : !receives());
}

void Freshness::CheckInvariants() const {
  // The replica never claims to be fresher than its copy and its freshness queries justify.
  TM_ASSERT(fresh_as_of_ <= store_.now());
  TM_ASSERT(index_ <= store_.applied().value());
  TM_ASSERT(store_.applied() || !fresh_as_of_);
  TM_ASSERT(fresh_as_of_ || confirmed_ == 0);
  TM_ASSERT(confirmed_ <= queries_);
  TM_ASSERT(confirmation_asked_ <= queries_);
  TM_ASSERT(confirmation_wanted_ <= queries_ + 1);
  for (const Claim& claim : claims_) {
    TM_ASSERT(!store_.applied() || claim.position.index > store_.applied().value());
    TM_ASSERT(claim.as_of <= store_.now());
  }

  TM_ASSERT(upstream_ != nullptr || asked_.empty());
  TM_ASSERT(upstream_ != nullptr || !has_renewed_);
  // Without an upstream, the replica counts as awaiting a freshness reply, so that it will detect
  // an outage. With an upstream, a freshness query is outstanding or scheduled.
  TM_ASSERT(upstream_ != nullptr || awaits_answer());
  TM_ASSERT(upstream_ == nullptr || !asked_.empty() || deadline_ != Time::Never());
}

}  // namespace tidemark::replica
