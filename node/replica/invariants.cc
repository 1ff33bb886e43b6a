// What must be true of a read replica after each step. The tests and the simulator check it.
#include <algorithm>

#include "common/base/assert.h"
#include "node/replica/replica.h"
#include "node/server/sizes.h"

namespace tidemark::replica {

void Replica::CheckInvariants() const {
  upstreams_.CheckInvariants(forwarder_.size());
  subscription_.CheckInvariants();
  freshness_.CheckInvariants();
  read_handler_.CheckInvariants();
  forwarder_.CheckInvariants();

  const size_t pending_count = read_handler_.size() + forwarder_.size();
  const size_t watch_count = read_handler_.watch_count() + forwarder_.watch_count();
  TM_ASSERT(watch_count <= pending_count);
  TM_ASSERT(watch_count <= options_.max_waiting_changes);
  TM_ASSERT(pending_count - watch_count <=
            options_.max_open_requests +
                options_.max_open_requests / server::kReservedShareDivisor);
  TM_ASSERT(pending_count > 0 || read_handler_.bytes() + forwarder_.bytes() == 0);
  TM_ASSERT(copy() != nullptr || feeds_.subscriber_count() + feeds_.pending_request_count() == 0);
  TM_ASSERT(lazy_copy_ == nullptr || lazy_copy_->applied_index() <= store_.applied_index());
}

void Upstreams::CheckInvariants(size_t pending_forwards) const {
  const auto is_known = [this](const Candidate* upstream) {
    return std::ranges::any_of(candidates_,
                               [upstream](const Candidate& known) { return &known == upstream; });
  };
  TM_ASSERT(phase_ == Phase::kPausing ? current_ == nullptr : is_known(current_));
  TM_ASSERT(forwarding_upstream_ == nullptr ? !can_forward_ : is_known(forwarding_upstream_));
  TM_ASSERT(current_upstream() == nullptr || forwarding_upstream_ != nullptr);
  TM_ASSERT(current_upstream() == nullptr || current_upstream()->status());
  TM_ASSERT(current_upstream() != nullptr || !has_sent_fresh_data_);
  TM_ASSERT(!has_sent_fresh_data_ || consecutive_failures_ == 0);
  TM_ASSERT((consecutive_failures_ == 0) == last_error_.empty());
  TM_ASSERT(consecutive_failures_ <= attempt_count_);
  TM_ASSERT(std::ranges::is_sorted(candidates_, {}, &Candidate::config_index));
  for (const Candidate& candidate : candidates_) {
    TM_ASSERT(candidate.pending_forwards <= pending_forwards);
    pending_forwards -= candidate.pending_forwards;
    // Only the current upstream has a connection for streaming changes, unless Failback is testing
    // another one.
    TM_ASSERT(candidate.connection(Channel::kFeed) == 0 || &candidate == current_upstream() ||
              candidate.failback_check.test_subscription_id != 0);
  }
  // The other components have consumed all notifications from this class.
  TM_ASSERT(!upstream_changed_);
  TM_ASSERT(!control_changed_);
  TM_ASSERT(!route_changed_);
  TM_ASSERT(lost_connections_.empty());
  TM_ASSERT(!copy_drop_reason_);
}

void Subscription::CheckInvariants() const {
  // Reads see either a fully loaded copy of the data, or an empty keyspace.
  TM_ASSERT(&store_.keyspace() == (copy_ != nullptr ? copy_.get() : &empty_keyspace_));
  TM_ASSERT(store_.applied_index().value() == (copy_ != nullptr ? copy_->position()->index : 0));
  TM_ASSERT(copy_ == nullptr || copy_->is_loaded());
  TM_ASSERT(copy_ == nullptr || copy_->Includes(*copy_->position()));
  TM_ASSERT(copy_ == nullptr || !was_copy_invalidated_);
  TM_ASSERT(loading_copy_ == nullptr || !loading_copy_->is_loaded());
  TM_ASSERT(loading_copy_ == nullptr || loading_copy_->position() || feed_connection_ != 0);
  TM_ASSERT(change_history_.compacted_index() <= store_.applied_index().value());

  // With an upstream, the replica is either checking its last log entry against that upstream
  // (`position_check_id_`) or subscribed to it (`feed_connection_`).
  const Upstream* const current_upstream = upstreams_.current_upstream();
  TM_ASSERT((current_upstream != nullptr) == (position_check_id_ != 0 || feed_connection_ != 0));
  TM_ASSERT(position_check_id_ == 0 || feed_connection_ == 0);
  TM_ASSERT(current_upstream == nullptr ||
            feed_connection_ == current_upstream->connection(Channel::kFeed));
  TM_ASSERT(feed_connection_ != 0 ? TargetCopy() != nullptr : !has_received_page());
}

void Freshness::CheckInvariants() const {
  // The replica never claims to be fresher than its copy and its freshness queries justify.
  TM_ASSERT(fresh_as_of_ <= store_.now());
  TM_ASSERT(fresh_index_ <= store_.applied_index().value());
  TM_ASSERT(store_.applied_index() || !fresh_as_of_);
  TM_ASSERT(fresh_as_of_ || confirmed_query_number_ == 0);
  TM_ASSERT(confirmed_query_number_ <= queries_sent_);
  TM_ASSERT(last_read_index_query_ <= queries_sent_);
  TM_ASSERT(needed_query_number_ <= queries_sent_ + 1);
  for (const FreshnessClaim& claim : pending_claims_) {
    TM_ASSERT(!store_.applied_index() || claim.position.index > store_.applied_index().value());
    TM_ASSERT(claim.fresh_as_of <= store_.now());
  }

  TM_ASSERT(upstream_ != nullptr || pending_queries_.empty());
  TM_ASSERT(upstream_ != nullptr || !has_renewed_);
  // Without an upstream, the replica counts as awaiting a freshness reply, so that it will detect
  // an outage. With an upstream, a freshness query is outstanding or scheduled.
  TM_ASSERT(upstream_ != nullptr || is_awaiting_reply());
  TM_ASSERT(upstream_ == nullptr || !pending_queries_.empty() || deadline_ != Time::Never());
}

}  // namespace tidemark::replica
