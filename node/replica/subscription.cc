#include "node/replica/subscription.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/server/sizes.h"
#include "protocol/reply_names.h"

namespace tidemark::replica {

using protocol::FeedRequest;
using protocol::Reason;

namespace {

constexpr Duration kPositionCheckTimeout = Duration::Millis(3'000);
// How long to wait for a reply that shows fresh data before switching away from an upstream. This
// exceeds the upstream's own timeout, so that the upstream can first report how stale it is.
constexpr Duration kRenewalTimeout{protocol::kFreshnessTimeout.us * 3 / 2};
// The timeout for an upstream that lags but still reaches a leader. It is long, because switching
// to a cluster node would add traffic to a link that may already be saturated.
constexpr Duration kLagTimeout = Duration::Millis(10'000);
constexpr Duration kMinLagThreshold = Duration::Millis(1'000);
// The rate at which changes arrive is averaged over about this many seconds.
constexpr int64_t kFeedRateWindowSeconds = 4;
// The usual size of a page of changes while the replica is catching up.
constexpr int64_t kUsualPageBytes = 256 << 10;

bool IsTokenRejection(const protocol::Error& error) {
  return error.reason == Reason::kTokenOtherCluster || error.reason == Reason::kTokenLostHistory ||
         error.reason == Reason::kTokenFromFuture;
}

}  // namespace

Subscription::Subscription(const Options* options, server::StoreView* store,
                           server::ChangeHistory* change_history, Upstreams* upstreams,
                           Freshness* freshness, server::LinkThrottle* link_throttle,
                           OutputPort* port, Listener* listener)
    : options_(*options),
      store_(*store),
      change_history_(*change_history),
      upstreams_(*upstreams),
      freshness_(*freshness),
      link_throttle_(*link_throttle),
      port_(*port),
      listener_(*listener),
      empty_keyspace_(store->keyspace()) {}

void Subscription::OnUpstreamChanged() {
  feed_connection_ = 0;
  position_check_id_ = 0;
  credits_ = {};
  is_upstream_stale_ = false;
  reached_leader_at_ = last_advanced_at_ = Time();
  if (loading_copy_ != nullptr && !loading_copy_->position()) loading_copy_.reset();
  const Candidate* const current_upstream = upstreams_.current_upstream();
  lag_tracker_ = current_upstream != nullptr
                     ? lag_tracker_.ForNextUpstream(current_upstream->is_slow,
                                                    current_upstream->config_index() > 0)
                     : LagTracker();
  // Subscribe at once if Failback has just tested this upstream. That test has already checked the
  // replica's last log entry against it.
  if (current_upstream != nullptr && current_upstream->HasAnswered(Channel::kFeed)) {
    compacted_at_attempt_.reset();
    return Subscribe(TargetCopy()->position());
  }
  freshness_.SetUpstream(nullptr);
  if (current_upstream != nullptr) SendPositionCheck();
}

// If the replica has data, checks that its last log entry is still in the cluster's log, by sending
// a read with that entry as its session token. An upstream that lacks the entry forwards the read
// to the leader.
void Subscription::SendPositionCheck() {
  last_progress_at_ = store_.now();
  protocol::ClientRequest request{.from = {.has_session = true}};
  if (TargetCopy() != nullptr) {
    request.body = protocol::RywReadRequest{.key = kProbedKey, .prefer_follower = true};
    request.session = TargetCopy()->position();
  } else if (was_copy_invalidated_) {
    // The replica has dropped its data as invalid. Get the cluster's current log index with a
    // linearizable read. The reload must reach that index, so it cannot come from another replica
    // that still has the invalid data.
    request.body = protocol::ReadRequest{kProbedKey};
  } else {
    return Subscribe(std::nullopt);
  }
  position_check_id_ = upstreams_.current_upstream()->Send(Channel::kControl, std::move(request));
}

void Subscription::HandlePositionCheckReply(const protocol::Reply& reply) {
  position_check_id_ = 0;
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && IsTokenRejection(*error) && TargetCopy() != nullptr) {
    DropAllCopies(Concat("the upstream ", upstreams_.current_name(), " has another history (",
                         protocol::EnumName(*error->reason), ")"));
    return SendPositionCheck();
  }
  if (error != nullptr && error->code != protocol::ErrorCode::kKeyMissing) {
    return HandleFeedReply(*error);
  }
  if (!reply.session) {
    return upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost, "has sent no session token");
  }
  Subscribe(TargetCopy() != nullptr ? TargetCopy()->position() : reply.session);
}

void Subscription::Subscribe(const std::optional<protocol::Session>& min_position) {
  // After a `compacted` error, try all upstreams before reloading, unless `must_reload_` is set.
  // Another one may still have the missing changes.
  const bool tried_all_upstreams =
      compacted_at_attempt_ &&
      upstreams_.attempt_count() - *compacted_at_attempt_ >= upstreams_.size();
  if (std::exchange(must_reload_, false) || TargetCopy() == nullptr || tried_all_upstreams) {
    port_.DiscardCopy(std::exchange(loading_copy_, std::make_shared<LocalCopy>()));
  }
  const LocalCopy& target = *TargetCopy();
  Upstream* const current_upstream = upstreams_.current_upstream();
  current_upstream->Send(
      Channel::kFeed,
      {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                           .prefix = options_.prefix,
                           .since = min_position,
                           .is_resuming = target.position().has_value(),
                           .is_loading = !target.is_loaded(),
                           .after_key = target.is_loaded() ? "" : target.last_loaded_key(),
                           .accepts_deltas = true}});
  feed_connection_ = current_upstream->connection(Channel::kFeed);
  subscribed_at_ = last_progress_at_ = store_.now();
  seconds_without_page_ = 0;
  freshness_.SetUpstream(current_upstream);
  SendDueCredits();
}

bool Subscription::Handle(UpstreamReply& input) {
  protocol::Reply& reply = input.reply;
  if (position_check_id_ != 0 && reply.to.msg_id == position_check_id_) {
    HandlePositionCheckReply(reply);
    return true;
  }
  if (input.connection != feed_connection_) return false;
  auto* const freshness_reply = std::get_if<protocol::FreshnessOk>(&reply.body);
  if (const auto* const page = std::get_if<protocol::FeedOk>(&reply.body)) {
    MeasurePage(*page, server::ReplyBytes(reply.body), input.compressed_bytes);
    HandleFeedReply(*page);
  } else if (const auto* const error = std::get_if<protocol::Error>(&reply.body)) {
    HandleFeedReply(*error);
  } else if (freshness_reply != nullptr && freshness_.IsPendingQuery(reply.to.msg_id)) {
    HandleFeedReply(reply.to.msg_id, std::move(*freshness_reply));
  } else {
    upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost,
                            "has sent a reply that nobody has asked for");
  }
  return true;
}

void Subscription::Handle(const BytesArrived& bytes) {
  if (bytes.connection != feed_connection_) return;
  last_progress_at_ = store_.now();
  freshness_.OnFeedBytesArrived();
}

void Subscription::MeasurePage(const protocol::FeedOk& page, size_t bytes,
                               size_t compressed_bytes) {
  freshness_.OnFeedBytesArrived();
  credits_.OnPageReceived(store_.now(), bytes, freshness_.min_round_trip());
  size_t key_bytes = 0;
  for (const protocol::FeedChange& loaded_key : page.keys) {
    key_bytes +=
        server::ChangeBytes(loaded_key.key.size(), loaded_key.value.size(), /*meta=*/false);
  }
  if (compressed_bytes != 0) {
    key_bytes = key_bytes * compressed_bytes / bytes;
    bytes = compressed_bytes;
  }
  recent_bytes_ += static_cast<int64_t>(bytes);
  link_throttle_.OnSnapshotBytesArrived(static_cast<int64_t>(key_bytes));
  link_throttle_.OnEntriesArrived(static_cast<int64_t>(bytes - key_bytes), page.position.index,
                                  /*is_link_bottleneck=*/true);
}

void Subscription::HandleFeedReply(const protocol::FeedOk& page) {
  const absl::Status status = TargetCopy()->Apply(page, is_loading() ? nullptr : &change_history_);
  if (absl::IsDataLoss(status)) DropAllCopies(std::string(status.message()));
  if (!status.ok()) {
    return upstreams_.LeaveCurrent(
        Event::Kind::kUpstreamLost,
        Concat("has sent a page that is refused: ", std::string(status.message())));
  }
  upstreams_.OnAccessGranted();
  upstreams_.current_upstream()->has_fed_copy = true;
  was_refused_ = false;
  if (credits_.pages_received() == 1) {
    port_.ReportEvent(Event::Kind::kFollowing, Concat("follows ", upstreams_.current_name()));
  }
  // An earlier `compacted` error may have made a full reload pending. Cancel it if this page
  // advances the replica's log index, which shows that the upstream has the missing changes, or if
  // a load is already running.
  if (page.position.index > page.after_index || is_loading()) compacted_at_attempt_.reset();
  if (page.position.index > page.after_index) last_advanced_at_ = store_.now();
  has_loaded_new_keys_ = has_loaded_new_keys_ || !page.keys.empty();
  // Restart the upstream's timeout, because on a slow link its freshness replies may be queued
  // behind this page. Do not restart it if the upstream is stale and has nothing more to send.
  if (!page.is_caught_up || !is_upstream_stale_) last_progress_at_ = store_.now();
  if (is_loading()) return loading_copy_->is_loaded() ? FinishLoad() : MakeRoomForLoad();
  PublishToStore();
  listener_.OnCopyAdvanced(page);
  change_history_.Trim();
}

void Subscription::FinishLoad() {
  port_.DiscardCopy(change_history_.RetireWith(std::exchange(copy_, std::move(loading_copy_))));
  change_history_.ResetAfter(copy_->position()->index);
  was_copy_invalidated_ = false;
  ++loads_completed_;
  PublishToStore();
  port_.ReportEvent(Event::Kind::kLoaded, Concat("has loaded ", copy_->data().size(),
                                                 " keys at index ", copy_->position()->index));
  listener_.OnCopyReplaced();
}

// During a reload, drops the old copy of the data once it no longer fits in memory beside the new
// one. Until then it can serve reads during an outage. The estimate allows for fragmentation in the
// old copy only.
void Subscription::MakeRoomForLoad() {
  if (copy_ == nullptr || loading_copy_->data().size() == 0) return;
  const uint64_t old_copy_bytes = copy_->data().memory_use().live_bytes;
  if (old_copy_bytes + old_copy_bytes / kv::kFragmentationDivisor +
          loading_copy_->data().memory_use().live_bytes <=
      memory_for_copies_) {
    return;
  }
  DropServedCopy("the new copy needs its memory (--memory-guard)");
}

const Limits* Subscription::limits() const {
  if (is_loading() && loading_copy_->position()) return &loading_copy_->limits();
  return copy_ != nullptr ? &copy_->limits() : nullptr;
}

void Subscription::PublishToStore() {
  store_.set_keyspace(copy_ != nullptr ? copy_.get() : &empty_keyspace_);
  store_.set_applied_index(Index(copy_ != nullptr ? copy_->position()->index : 0));
  if (copy_ != nullptr) freshness_.OnCopyAdvanced(*copy_);
}

void Subscription::HandleFeedReply(int64_t request_id, protocol::FreshnessOk&& reply) {
  // Leave the upstream if its last log entry conflicts with this replica's log history. The
  // upstream might otherwise wait forever for an entry that only this replica has.
  const std::optional<protocol::Session>& position = TargetCopy()->position();
  if (position && reply.position.index <= position->index &&
      !TargetCopy()->Includes(reply.position)) {
    return upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost, "has another history");
  }
  const ClusterId cluster(reply.position.cluster);
  const Freshness::QueryResult result = freshness_.HandleReply(request_id, std::move(reply));
  is_upstream_stale_ = result == Freshness::QueryResult::kTooOld;
  switch (result) {
    case Freshness::QueryResult::kRenewed:
      if (has_received_page()) upstreams_.OnFreshReply(cluster);
      break;
    case Freshness::QueryResult::kTooOld:
      upstreams_.OnStaleReply();
      break;
    case Freshness::QueryResult::kCycle:
      return upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost, "is itself fed by this replica");
  }
  PublishToStore();
}

void Subscription::HandleFeedReply(const protocol::Error& error) {
  if (error.reason == Reason::kAccessDenied) return upstreams_.OnAccessDenied(error.text);
  const bool awaits_first_page = feed_connection_ != 0 && !has_received_page();
  if (awaits_first_page && error.code == protocol::ErrorCode::kUnavailable) was_refused_ = true;
  const bool is_compacted = error.reason == Reason::kCompacted;
  if (is_compacted && !compacted_at_attempt_) compacted_at_attempt_ = upstreams_.attempt_count();
  const bool needs_operator = error.code == protocol::ErrorCode::kNotSupported ||
                              error.code == protocol::ErrorCode::kMalformed;
  if (is_compacted) upstreams_.OnAccessGranted();
  // Mark the upstream as slow if it compacted unsent changes while this replica was loading, or
  // lagging because of the link. A reload over the same link would fall behind too.
  if (is_compacted && has_received_page() && (is_loading() || lag_tracker_.IsDueToLink())) {
    upstreams_.MarkCurrentUpstreamAsSlow();
  }
  // A timeout or cancellation may merely mean that this process was paused, so retry the same
  // upstream after those.
  const bool is_transient = error.reason == Reason::kTimedOut || error.reason == Reason::kCancelled;
  Upstreams::NextUpstream next_upstream =
      is_transient ? Upstreams::NextUpstream::kRetry : Upstreams::NextUpstream::kNext;
  if (is_compacted) next_upstream = Upstreams::NextUpstream::kNextAfterPause;
  // If this upstream has compacted changes that the replica needs, and all others are slow, reload
  // all data from this one instead of switching.
  if (is_compacted && upstreams_.OnlyOthersAreSlow()) {
    must_reload_ = true;
    next_upstream = Upstreams::NextUpstream::kSameAfterPause;
  }
  upstreams_.LeaveCurrent(needs_operator ? Event::Kind::kMisconfigured : Event::Kind::kUpstreamLost,
                          Concat("does not feed this replica: ", error.text), next_upstream);
}

void Subscription::DropAllCopies(const std::string& reason) {
  if (TargetCopy() == nullptr) return;
  port_.DiscardCopy(std::move(loading_copy_));
  was_copy_invalidated_ = true;
  compacted_at_attempt_.reset();
  DropServedCopy(reason);
}

void Subscription::DropServedCopy(const std::string& reason) {
  port_.ReportEvent(Event::Kind::kCopyDropped, Concat("has dropped its copy, because ", reason));
  port_.DiscardCopy(change_history_.RetireWith(std::move(copy_)));
  freshness_.Reset();
  change_history_.ResetAfter(0);
  PublishToStore();
  listener_.OnCopyReplaced();
}

void Subscription::RunDueWork() {
  if (copy_ != nullptr && copy_->is_fragmented()) copy_->Defragment();
  if (feed_connection_ != 0 && upstreams_.ReachesLeader(*upstreams_.current_upstream())) {
    reached_leader_at_ = store_.now();
  }
  if (store_.now() >= UpstreamDeadline()) {
    // If the upstream timed out without sending data, it may be marked as slow, so that it does not
    // rank above other slow ones. A stale upstream is exempt, because it cannot send until it has
    // caught up with this replica.
    const bool sends_nothing = feed_connection_ != 0 && !has_received_page() && !is_upstream_stale_;
    if (sends_nothing && std::ranges::any_of(upstreams_.candidates(), &Candidate::is_slow)) {
      upstreams_.MarkCurrentUpstreamAsSlow();
    }
    const char* const reason =
        position_check_id_ != 0
            ? "does not answer"
            : "does not answer, or has no contact with a majority of the cluster";
    return upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost, reason);
  }
  if (feed_connection_ != 0) SendDueCredits();
}

void Subscription::SampleLag(protocol::LogIndex upstream_index) {
  const int64_t feed_bytes_per_s = recent_bytes_ / kFeedRateWindowSeconds;
  recent_bytes_ -= feed_bytes_per_s;
  if (std::exchange(has_loaded_new_keys_, false)) {
    lag_tracker_ = LagTracker();
    return;
  }
  if (!has_received_page()) {
    // No page has arrived from this upstream yet. If the first page is overdue, report all the
    // seconds spent waiting for it as seconds of lag.
    ++seconds_without_page_;
    for (; seconds_without_page_ > 0 && IsFirstPageOverdue(); --seconds_without_page_) {
      lag_tracker_.AddLaggingSample({.is_upstream_lagging = is_upstream_stale_});
    }
    return;
  }
  LagTracker::Sample sample{.is_upstream_lagging = is_upstream_stale_,
                            .is_fallback = upstreams_.current_upstream()->config_index() > 0};
  sample.outpaces_writes =
      link_throttle_.write_rate() > 0 && feed_bytes_per_s * 4 > link_throttle_.write_rate() * 5;
  // Count the missing entries, unless `upstream_index` is outdated. That happens with a new
  // upstream, which sends changes before it first reports its index.
  if (upstream_index >= position().index) sample.entries_behind = upstream_index - position().index;
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf();
      fresh_as_of && !is_loading()) {
    sample.age = store_.now() - *fresh_as_of;
  }
  Duration lag_threshold =
      std::max(kMinLagThreshold, freshness_.DefaultMaxAge() * server::kRenewalsPerBound);
  // When retrying an upstream that was slow, allow two more round trips for the switch itself.
  if (lag_tracker_.is_retrying_slow_upstream()) {
    lag_threshold.us += freshness_.min_round_trip().us * 2;
  }
  if (sample.age && *sample.age <= lag_threshold) {
    lag_tracker_.AddFreshSample();
  } else {
    lag_tracker_.AddLaggingSample(sample);
  }
  if (lag_tracker_.IsKeepingUp()) upstreams_.current_upstream()->is_slow = false;
  // Disconnect from a lagging upstream and retry even if it is the only one, because it may be a
  // load balancer with better servers behind it.
  if (lag_tracker_.stalled_seconds() > 0 && is_upstream_stale_ && upstreams_.size() == 1) {
    upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost, "lags, and does not catch up");
  }
}

// Whether the first page of changes from a fallback upstream (not the first choice) is overdue. It
// is overdue once the cluster has written more than a page's worth since the replica subscribed.
// This happens when many replicas fail over to one link. Returns false during a full load.
// REQUIRES: no page has arrived yet.
bool Subscription::IsFirstPageOverdue() const {
  const int64_t written_bytes =
      link_throttle_.write_rate() * (store_.now() - subscribed_at_).ToMillis() / 1'000;
  return is_following() && upstreams_.current_upstream()->config_index() > 0 &&
         written_bytes > kUsualPageBytes;
}

bool Subscription::HasJustAdvanced() const {
  return is_following() && has_received_page() &&
         (store_.now() - last_advanced_at_) * 4 <= store_.now() - subscribed_at_;
}

void Subscription::SendDueCredits() {
  // An upstream that refuses the subscription again would also refuse dozens of credits.
  if (was_refused_) return;
  const bool is_urgent = store_.now() < urgent_until_;
  for (uint64_t due = credits_.TakeDueCredits(freshness_.round_trip(), is_urgent); due > 0; --due) {
    upstreams_.current_upstream()->Send(Channel::kFeed,
                                        {.body = credits_.MakeCreditRequest(options_.prefix)});
  }
}

Time Subscription::UpstreamDeadline() const {
  const Duration timeout = kRenewalTimeout * upstreams_.timeout_multiplier();
  if (position_check_id_ != 0) return last_progress_at_ + std::max(kPositionCheckTimeout, timeout);
  if (feed_connection_ == 0) return Time::Never();
  // When the upstream's timeout starts. Until the first page of changes arrives, freshness replies
  // do not restart it. If the cluster has lost this replica's last entries, an upstream can be
  // fresh and yet never send a page.
  const Time timeout_start = has_received_page()
                                 ? std::max(freshness_.waiting_since(), last_progress_at_)
                                 : last_progress_at_;
  const Time usual_deadline =
      timeout_start + timeout +
      std::max(freshness_.round_trip(), upstreams_.current_upstream()->round_trip()) * 4;
  const bool is_upstream_lagging =
      has_received_page() && reached_leader_at_ > freshness_.waiting_since();
  // Stay with a lagging upstream as long as the replica's copy keeps advancing. Failback may still
  // switch to a better upstream.
  return is_upstream_lagging
             ? std::max(usual_deadline, std::max(timeout_start, last_advanced_at_) + kLagTimeout)
             : usual_deadline;
}

Time Subscription::deadline() const {
  const bool has_work = copy_ != nullptr && copy_->is_fragmented();
  const Time soon = store_.now() + Duration::Millis(1);
  return has_work ? soon : std::max(UpstreamDeadline(), soon);
}

}  // namespace tidemark::replica
