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

constexpr Duration kProbeTimeout = Duration::Millis(3'000);
// How long to wait for a reply that shows fresh data before switching away from an upstream. This
// exceeds the upstream's own timeout, so that the upstream can first report how stale it is.
constexpr Duration kRenewalTimeout{protocol::kFreshnessTimeout.us * 3 / 2};
// The timeout for an upstream that lags but still reaches a leader. It is long, because switching
// to a cluster node would add traffic to a link that may already be saturated.
constexpr Duration kLagTimeout = Duration::Millis(10'000);
constexpr Duration kShortestLag = Duration::Millis(1'000);
// The rate at which changes arrive is averaged over about this many seconds.
constexpr int64_t kSecondsOfFeedRate = 4;
// The usual size of a page of changes while the replica is catching up.
constexpr int64_t kUsualPageBytes = 256 << 10;

bool IsVerdict(const protocol::Error& error) {
  return error.reason == Reason::kTokenOtherCluster || error.reason == Reason::kTokenLostHistory ||
         error.reason == Reason::kTokenFromFuture;
}

}  // namespace

Subscription::Subscription(const Options* options, server::StoreView* store,
                           server::ChangeHistory* changes, Upstreams* upstreams,
                           Freshness* freshness, server::LinkShare* share, OutputPort* port,
                           Listener* listener)
    : options_(*options),
      store_(*store),
      changes_(*changes),
      upstreams_(*upstreams),
      freshness_(*freshness),
      share_(*share),
      port_(*port),
      listener_(*listener),
      nothing_(store->keyspace()) {}

void Subscription::UpstreamChanged() {
  feed_ = 0;
  probe_ = 0;
  credits_ = {};
  too_old_ = false;
  reached_leader_at_ = advanced_at_ = Time();
  if (loading_ != nullptr && !loading_->position()) loading_.reset();
  const Candidate* const current_upstream = upstreams_.current_upstream();
  lag_ = current_upstream != nullptr
             ? lag_.ForNextFeed(current_upstream->slow, current_upstream->entry() > 0)
             : Lag();
  // Subscribe at once if Failback has just tested this upstream. That test has already checked the
  // replica's last log entry against it.
  if (current_upstream != nullptr && current_upstream->HasAnswered(Lane::kFeed)) {
    compacted_at_.reset();
    return Subscribe(Target()->position());
  }
  freshness_.Use(nullptr);
  if (current_upstream != nullptr) Probe();
}

// If the replica has data, checks that its last log entry is still in the cluster's log, by sending
// a read with that entry as its session token. An upstream that lacks the entry forwards the read
// to the leader.
void Subscription::Probe() {
  progress_at_ = store_.now();
  protocol::ClientRequest probe{.from = {.in_session = true}};
  if (Target() != nullptr) {
    probe.body = protocol::RywReadRequest{.key = kProbedKey, .prefer_follower = true};
    probe.session = Target()->position();
  } else if (after_verdict_) {
    // The replica has dropped its data as invalid. Get the cluster's current log index with a
    // linearizable read. The reload must reach that index, so it cannot come from another replica
    // that still has the invalid data.
    probe.body = protocol::ReadRequest{kProbedKey};
  } else {
    return Subscribe(std::nullopt);
  }
  probe_ = upstreams_.current_upstream()->Send(Lane::kControl, std::move(probe));
}

void Subscription::Probed(const protocol::Reply& reply) {
  probe_ = 0;
  const auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && IsVerdict(*error) && Target() != nullptr) {
    Drop(Concat("the upstream ", upstreams_.name(), " has another history (",
                protocol::EnumName(*error->reason), ")"));
    return Probe();
  }
  if (error != nullptr && error->code != protocol::ErrorCode::kKeyMissing) return Take(*error);
  if (!reply.session)
    return upstreams_.Leave(Event::Kind::kUpstreamLost, "has sent no session token");
  Subscribe(Target() != nullptr ? Target()->position() : reply.session);
}

void Subscription::Subscribe(const std::optional<protocol::Session>& at_least) {
  // After a `compacted` error, try all upstreams before reloading, unless `must_load_` is set.
  // Another one may still have the missing changes.
  const bool reloads = compacted_at_ && upstreams_.attempts() - *compacted_at_ >= upstreams_.size();
  if (std::exchange(must_load_, false) || Target() == nullptr || reloads)
    port_.Discard(std::exchange(loading_, std::make_shared<Copy>()));
  const Copy& target = *Target();
  Upstream* const current_upstream = upstreams_.current_upstream();
  current_upstream->Send(Lane::kFeed,
                         {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                              .prefix = options_.prefix,
                                              .since = at_least,
                                              .resumes = target.position().has_value(),
                                              .loads = !target.loaded(),
                                              .after = target.loaded() ? "" : target.loaded_to(),
                                              .deltas = true}});
  feed_ = current_upstream->connection(Lane::kFeed);
  subscribed_at_ = progress_at_ = store_.now();
  seconds_without_page_ = 0;
  freshness_.Use(current_upstream);
  SendCredits();
}

bool Subscription::Handle(UpstreamReply& input) {
  protocol::Reply& reply = input.reply;
  if (probe_ != 0 && reply.to.request == probe_) {
    Probed(reply);
    return true;
  }
  if (input.connection != feed_) return false;
  auto* const answer = std::get_if<protocol::FreshnessOk>(&reply.body);
  if (const auto* const page = std::get_if<protocol::FeedOk>(&reply.body)) {
    Measure(*page, server::AnswerBytes(reply.body), input.compressed_bytes);
    Take(*page);
  } else if (const auto* const error = std::get_if<protocol::Error>(&reply.body)) {
    Take(*error);
  } else if (answer != nullptr && freshness_.Asked(reply.to.request)) {
    Take(reply.to.request, std::move(*answer));
  } else {
    upstreams_.Leave(Event::Kind::kUpstreamLost, "has sent a reply that nobody has asked for");
  }
  return true;
}

void Subscription::Handle(const BytesArrived& bytes) {
  if (bytes.connection != feed_) return;
  progress_at_ = store_.now();
  freshness_.FeedArrived();
}

void Subscription::Measure(const protocol::FeedOk& page, size_t bytes, size_t compressed_bytes) {
  freshness_.FeedArrived();
  credits_.Received(store_.now(), bytes, freshness_.shortest_round_trip());
  size_t of_keys = 0;
  for (const protocol::FeedChange& one : page.keys)
    of_keys += server::ChangeBytes(one.key.size(), one.value.size(), /*meta=*/false);
  if (compressed_bytes != 0) {
    of_keys = of_keys * compressed_bytes / bytes;
    bytes = compressed_bytes;
  }
  recent_bytes_ += static_cast<int64_t>(bytes);
  share_.StateArrived(static_cast<int64_t>(of_keys));
  share_.EntriesArrived(static_cast<int64_t>(bytes - of_keys), page.position.index,
                        /*link_limits=*/true);
}

void Subscription::Take(const protocol::FeedOk& page) {
  const absl::Status status = Target()->Apply(page, loads() ? nullptr : &changes_);
  if (absl::IsDataLoss(status)) Drop(std::string(status.message()));
  if (!status.ok()) {
    return upstreams_.Leave(Event::Kind::kUpstreamLost, Concat("has sent a page that is refused: ",
                                                               std::string(status.message())));
  }
  upstreams_.Admitted();
  upstreams_.current_upstream()->has_fed = true;
  if (credits_.received() == 1)
    port_.Report(Event::Kind::kFollows, Concat("follows ", upstreams_.name()));
  // An earlier `compacted` error may have made a full reload pending. Cancel it if this page
  // advances the replica's log index, which shows that the upstream has the missing changes, or if
  // a load is already running.
  if (page.position.index > page.after || loads()) compacted_at_.reset();
  if (page.position.index > page.after) advanced_at_ = store_.now();
  gains_keys_ = gains_keys_ || !page.keys.empty();
  // Restart the upstream's timeout, because on a slow link its freshness replies may be queued
  // behind this page. Do not restart it if the upstream is stale and has nothing more to send.
  if (!page.complete || !too_old_) progress_at_ = store_.now();
  if (loads()) return loading_->loaded() ? FinishLoad() : MakeRoomForLoad();
  Publish();
  listener_.CopyAdvanced(page);
  changes_.Trim();
}

void Subscription::FinishLoad() {
  port_.Discard(changes_.RetireWith(std::exchange(copy_, std::move(loading_))));
  changes_.BeginAfter(copy_->position()->index);
  after_verdict_ = false;
  ++loads_completed_;
  Publish();
  port_.Report(Event::Kind::kLoaded, Concat("has loaded ", copy_->data().size(), " keys at index ",
                                            copy_->position()->index));
  listener_.CopyReplaced();
}

// During a reload, drops the old copy of the data once it no longer fits in memory beside the new
// one. Until then it can serve reads during an outage. The estimate allows for fragmentation in the
// old copy only.
void Subscription::MakeRoomForLoad() {
  if (copy_ == nullptr || loading_->data().size() == 0) return;
  const uint64_t old = copy_->data().memory().present;
  if (old + old / kv::kBytesPerGap + loading_->data().memory().present <= memory_for_copies_)
    return;
  DropServedCopy("the new copy needs its memory (--memory-guard)");
}

const Limits* Subscription::limits() const {
  if (loads() && loading_->position()) return &loading_->limits();
  return copy_ != nullptr ? &copy_->limits() : nullptr;
}

void Subscription::Publish() {
  store_.set_keyspace(copy_ != nullptr ? copy_.get() : &nothing_);
  store_.set_applied(Index(copy_ != nullptr ? copy_->position()->index : 0));
  if (copy_ != nullptr) freshness_.TakeCovered(*copy_);
}

void Subscription::Take(int64_t request, protocol::FreshnessOk&& answer) {
  // Leave the upstream if its last log entry conflicts with this replica's log history. The
  // upstream might otherwise wait forever for an entry that only this replica has.
  const std::optional<protocol::Session>& position = Target()->position();
  if (position && answer.position.index <= position->index && !Target()->Covers(answer.position)) {
    return upstreams_.Leave(Event::Kind::kUpstreamLost, "has another history");
  }
  const ClusterId cluster(answer.position.cluster);
  const Freshness::Finding finding = freshness_.Answered(request, std::move(answer));
  too_old_ = finding == Freshness::Finding::kTooOld;
  switch (finding) {
    case Freshness::Finding::kRenewed:
      if (receives()) upstreams_.Succeeded(cluster);
      break;
    case Freshness::Finding::kTooOld:
      upstreams_.AnsweredStale();
      break;
    case Freshness::Finding::kCycle:
      return upstreams_.Leave(Event::Kind::kUpstreamLost, "is itself fed by this replica");
  }
  Publish();
}

void Subscription::Take(const protocol::Error& error) {
  if (error.reason == Reason::kAccessDenied) return upstreams_.Denied(error.text);
  const bool compacted = error.reason == Reason::kCompacted;
  if (compacted && !compacted_at_) compacted_at_ = upstreams_.attempts();
  const bool needs_operator = error.code == protocol::ErrorCode::kNotSupported ||
                              error.code == protocol::ErrorCode::kMalformed;
  if (compacted) upstreams_.Admitted();
  // Mark the upstream as slow if it compacted unsent changes while this replica was loading, or
  // lagging because of the link. A reload over the same link would fall behind too.
  if (compacted && receives() && (loads() || lag_.IsDueToLink()))
    upstreams_.MarkCurrentUpstreamAsSlow();
  // A timeout or cancellation may merely mean that this process was paused, so retry the same
  // upstream after those.
  const bool has_ended = error.reason == Reason::kTimedOut || error.reason == Reason::kCancelled;
  Upstreams::NextUpstream next_upstream =
      has_ended ? Upstreams::NextUpstream::kRetry : Upstreams::NextUpstream::kNext;
  if (compacted) next_upstream = Upstreams::NextUpstream::kNextAfterPause;
  // If this upstream has compacted changes that the replica needs, and all others are slow, reload
  // all data from this one instead of switching.
  if (compacted && upstreams_.OnlyOthersAreSlow()) {
    must_load_ = true;
    next_upstream = Upstreams::NextUpstream::kSameAfterPause;
  }
  upstreams_.Leave(needs_operator ? Event::Kind::kMisconfigured : Event::Kind::kUpstreamLost,
                   Concat("does not feed this replica: ", error.text), next_upstream);
}

void Subscription::Drop(const std::string& why) {
  if (Target() == nullptr) return;
  port_.Discard(std::move(loading_));
  after_verdict_ = true;
  compacted_at_.reset();
  DropServedCopy(why);
}

void Subscription::DropServedCopy(const std::string& why) {
  port_.Report(Event::Kind::kCopyDropped, Concat("has dropped its copy, because ", why));
  port_.Discard(changes_.RetireWith(std::move(copy_)));
  freshness_.Forget();
  changes_.BeginAfter(0);
  Publish();
  listener_.CopyReplaced();
}

void Subscription::Advance() {
  if (copy_ != nullptr && copy_->untidy()) copy_->Defragment();
  if (feed_ != 0 && upstreams_.ReachesLeader(*upstreams_.current_upstream()))
    reached_leader_at_ = store_.now();
  if (store_.now() >= GiveUpAt()) {
    // If the upstream timed out without sending data, it may be marked as slow, so that it does not
    // rank above other slow ones. A stale upstream is exempt, because it cannot send until it has
    // caught up with this replica.
    const bool sends_nothing = feed_ != 0 && !receives() && !too_old_;
    if (sends_nothing && std::ranges::any_of(upstreams_.all(), &Candidate::slow))
      upstreams_.MarkCurrentUpstreamAsSlow();
    const char* const why =
        probe_ != 0 ? "does not answer"
                    : "does not answer, or has no contact with a majority of the cluster";
    return upstreams_.Leave(Event::Kind::kUpstreamLost, why);
  }
  if (feed_ != 0) SendCredits();
}

void Subscription::SampleLag(protocol::LogIndex upstream_index) {
  const int64_t feed_rate = recent_bytes_ / kSecondsOfFeedRate;
  recent_bytes_ -= feed_rate;
  if (std::exchange(gains_keys_, false)) {
    lag_ = Lag();
    return;
  }
  if (!receives()) {
    // No page has arrived from this upstream yet. If the first page is overdue, report all the
    // seconds spent waiting for it as seconds of lag.
    ++seconds_without_page_;
    for (; seconds_without_page_ > 0 && IsFirstPageOverdue(); --seconds_without_page_)
      lag_.AddBehind({.upstream_lags = too_old_});
    return;
  }
  Lag::Sample sample{.upstream_lags = too_old_,
                     .is_fallback = upstreams_.current_upstream()->entry() > 0};
  sample.outpaces_writes = share_.write_rate() > 0 && feed_rate * 4 > share_.write_rate() * 5;
  // Count the missing entries, unless `upstream_index` is outdated. That happens with a new
  // upstream, which sends changes before it first reports its index.
  if (upstream_index >= position().index) sample.entries = upstream_index - position().index;
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf(); fresh_as_of && !loads())
    sample.age = store_.now() - *fresh_as_of;
  Duration bound = std::max(kShortestLag, freshness_.UsualMaxAge() * server::kRenewalsPerBound);
  // When retrying an upstream that was slow, allow two more round trips for the switch itself.
  if (lag_.is_test()) bound.us += freshness_.shortest_round_trip().us * 2;
  if (sample.age && *sample.age <= bound) {
    lag_.AddFresh();
  } else {
    lag_.AddBehind(sample);
  }
  if (lag_.KeepsUp()) upstreams_.current_upstream()->slow = false;
  // Disconnect from a lagging upstream and retry even if it is the only one, because it may be a
  // load balancer with better servers behind it.
  if (lag_.lasting_seconds() > 0 && too_old_ && upstreams_.size() == 1)
    upstreams_.Leave(Event::Kind::kUpstreamLost, "lags, and does not catch up");
}

// Whether the first page of changes from a fallback upstream (not the first choice) is overdue. It
// is overdue once the cluster has written more than a page's worth since the replica subscribed.
// This happens when many replicas fail over to one link. Returns false during a full load.
// REQUIRES: no page has arrived yet.
bool Subscription::IsFirstPageOverdue() const {
  const int64_t written = share_.write_rate() * (store_.now() - subscribed_at_).ToMillis() / 1'000;
  return follows() && upstreams_.current_upstream()->entry() > 0 && written > kUsualPageBytes;
}

bool Subscription::HasJustAdvanced() const {
  return follows() && receives() &&
         (store_.now() - advanced_at_) * 4 <= store_.now() - subscribed_at_;
}

void Subscription::SendCredits() {
  const bool urgent = store_.now() < urgent_until_;
  for (uint64_t due = credits_.TakeDue(freshness_.round_trip(), urgent); due > 0; --due) {
    upstreams_.current_upstream()->Send(Lane::kFeed, {.body = credits_.Request(options_.prefix)});
  }
}

Time Subscription::GiveUpAt() const {
  const Duration timeout = kRenewalTimeout * upstreams_.timeout_multiplier();
  if (probe_ != 0) return progress_at_ + std::max(kProbeTimeout, timeout);
  if (feed_ == 0) return Time::Never();
  // When the upstream's timeout starts. Until the first page of changes arrives, freshness replies
  // do not restart it. If the cluster has lost this replica's last entries, an upstream can be
  // fresh and yet never send a page.
  const Time since =
      receives() ? std::max(freshness_.unrenewed_since(), progress_at_) : progress_at_;
  const Time usual =
      since + timeout +
      std::max(freshness_.round_trip(), upstreams_.current_upstream()->round_trip()) * 4;
  const bool lags = receives() && reached_leader_at_ > freshness_.unrenewed_since();
  // Stay with a lagging upstream as long as the replica's copy keeps advancing. Failback may still
  // switch to a better upstream.
  return lags ? std::max(usual, std::max(since, advanced_at_) + kLagTimeout) : usual;
}

Time Subscription::deadline() const {
  const bool has_work = copy_ != nullptr && copy_->untidy();
  const Time soon = store_.now() + Duration::Millis(1);
  return has_work ? soon : std::max(GiveUpAt(), soon);
}

}  // namespace tidemark::replica
