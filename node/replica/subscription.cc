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
// An upstream that cannot renew its freshness is left, but only after it has had time to say so.
constexpr Duration kRenewalTimeout{protocol::kFreshnessTimeout.us * 3 / 2};
// One that lags but reaches a leader serves by forwarding. To leave it for a node would put one
// more feed on the link that may be the cause.
constexpr Duration kLagTimeout = Duration::Millis(10'000);
constexpr Duration kShortestLag = Duration::Millis(1'000);
// The feed's rate is averaged over about this many seconds.
constexpr int64_t kSecondsOfFeedRate = 4;
// The usual size of a feed page while the replica is catching up.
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
  const Candidate* const feeder = upstreams_.feeder();
  lag_ = feeder != nullptr ? lag_.ForNextFeed(feeder->slow, feeder->entry() > 0) : Lag();
  // The trial of Failback has shown that it has the position.
  if (feeder != nullptr && feeder->HasAnswered(Lane::kFeed)) {
    compacted_at_.reset();
    return Subscribe(Target()->position());
  }
  freshness_.Use(nullptr);
  if (feeder != nullptr) Probe();
}

// The position goes to any upstream, however far behind that seems. A replica forwards it, and a
// node asks the leader, so that a lost history gets its verdict.
void Subscription::Probe() {
  progress_at_ = store_.now();
  protocol::ClientRequest probe{.from = {.in_session = true}};
  if (Target() != nullptr) {
    probe.body = protocol::RywReadRequest{.key = kProbedKey, .prefer_follower = true};
    probe.session = Target()->position();
  } else if (after_verdict_) {
    // The next copy must have what this read sees. Otherwise it could come from a replica that
    // still has the lost history.
    probe.body = protocol::ReadRequest{kProbedKey};
  } else {
    return Subscribe(std::nullopt);
  }
  probe_ = upstreams_.feeder()->Send(Lane::kControl, std::move(probe));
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
  // Another upstream may still have the changes.
  const bool reloads = compacted_at_ && upstreams_.attempts() - *compacted_at_ >= upstreams_.size();
  if (std::exchange(must_load_, false) || Target() == nullptr || reloads)
    port_.Discard(std::exchange(loading_, std::make_shared<Copy>()));
  const Copy& target = *Target();
  Upstream* const feeder = upstreams_.feeder();
  feeder->Send(Lane::kFeed, {.body = FeedRequest{.kind = FeedRequest::Kind::kSubscribe,
                                                 .prefix = options_.prefix,
                                                 .since = at_least,
                                                 .resumes = target.position().has_value(),
                                                 .loads = !target.loaded(),
                                                 .after = target.loaded() ? "" : target.loaded_to(),
                                                 .deltas = true}});
  feed_ = feeder->connection(Lane::kFeed);
  subscribed_at_ = progress_at_ = store_.now();
  seconds_without_page_ = 0;
  freshness_.Use(feeder);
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
  if (credits_.received() == 1)
    port_.Report(Event::Kind::kFollows, Concat("follows ", upstreams_.name()));
  // An upstream that is no further than the copy does not show that anybody has the changes.
  if (page.position.index > page.after || loads()) compacted_at_.reset();
  if (page.position.index > page.after) advanced_at_ = store_.now();
  gains_keys_ = gains_keys_ || !page.keys.empty();
  // On a slow link, the answers about freshness wait for the pages before them.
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

// During a reload, the replica holds both its old copy of the data and the new copy. This drops the
// old copy once the two no longer fit in memory. Until then the old copy is kept, because it can
// serve reads during an outage. The estimate adds the memory gaps that defragmentation may leave in
// the old copy, and assumes no gaps in the new copy.
void Subscription::MakeRoomForLoad() {
  if (copy_ == nullptr || loading_->data().size() == 0) return;
  const uint64_t old = copy_->data().memory().present;
  if (old + old / kv::kBytesPerGap + loading_->data().memory().present <= memory_for_copies_)
    return;
  DropServedCopy("the new copy needs its memory (--memory-guard)");
}

void Subscription::Publish() {
  store_.set_keyspace(copy_ != nullptr ? copy_.get() : &nothing_);
  store_.set_applied(Index(copy_ != nullptr ? copy_->position()->index : 0));
  if (copy_ != nullptr) freshness_.TakeCovered(*copy_);
}

void Subscription::Take(int64_t request, protocol::FreshnessOk&& answer) {
  // The feed of such an upstream waits until it has reached the position, which it may never do.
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
  // The writes have outrun this feed, and would outrun a load on the same link too.
  if (compacted && receives() && (loads() || lag_.IsDueToLink())) upstreams_.MarkFeederAsSlow();
  // The upstream ends the subscription of a replica that was paused.
  const bool has_ended = error.reason == Reason::kTimedOut || error.reason == Reason::kCancelled;
  Upstreams::Then then = has_ended ? Upstreams::Then::kRetry : Upstreams::Then::kNext;
  if (compacted) then = Upstreams::Then::kNextAfterPause;
  // The current upstream may have compacted the changes that this replica needs. If all other
  // upstreams have slow links, a full reload from the current upstream is better than switching.
  if (compacted && upstreams_.OnlyOthersAreSlow()) {
    must_load_ = true;
    then = Upstreams::Then::kSameAfterPause;
  }
  upstreams_.Leave(needs_operator ? Event::Kind::kMisconfigured : Event::Kind::kUpstreamLost,
                   Concat("does not feed this replica: ", error.text), then);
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
  if (feed_ != 0 && upstreams_.ReachesLeader(*upstreams_.feeder()))
    reached_leader_at_ = store_.now();
  if (store_.now() >= GiveUpAt()) {
    // If some upstream is marked as slow, also mark an upstream that has sent no page, so that it
    // is not preferred over the slow one. Do not mark an upstream whose own data is stale: such an
    // upstream sends its first page only after it has caught up with this replica.
    const bool sends_nothing = feed_ != 0 && !receives() && !too_old_;
    if (sends_nothing && std::ranges::any_of(upstreams_.all(), &Candidate::slow))
      upstreams_.MarkFeederAsSlow();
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
  Lag::Sample sample{.upstream_lags = too_old_, .is_fallback = upstreams_.feeder()->entry() > 0};
  sample.outpaces_writes = share_.write_rate() > 0 && feed_rate * 4 > share_.write_rate() * 5;
  // A new upstream sends pages before it first reports its index. Until then `upstream_index` may
  // be below the copy's position, and the number of missing entries is unknown.
  if (upstream_index >= position().index) sample.entries = upstream_index - position().index;
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf(); fresh_as_of && !loads())
    sample.age = store_.now() - *fresh_as_of;
  Duration bound = std::max(kShortestLag, freshness_.UsualMaxAge() * server::kRenewalsPerBound);
  // The move itself has held up the feed.
  if (lag_.is_test()) bound.us += freshness_.shortest_round_trip().us * 2;
  if (sample.age && *sample.age <= bound) {
    lag_.AddFresh();
  } else {
    lag_.AddBehind(sample);
  }
  if (lag_.KeepsUp()) upstreams_.feeder()->slow = false;
  // The only address may be that of a load balancer, with better servers behind it.
  if (lag_.lasting_seconds() > 0 && too_old_ && upstreams_.size() == 1)
    upstreams_.Leave(Event::Kind::kUpstreamLost, "lags, and does not catch up");
}

// Whether a fallback upstream has taken too long to send its first page. This is the case once the
// cluster has written more than a page of data since the replica subscribed, because the upstream
// is then slower than the writes. It happens when many replicas lose a shared upstream and all fall
// back over the same link. Returns false during a full load. REQUIRES: no page has arrived yet.
bool Subscription::IsFirstPageOverdue() const {
  const int64_t written = share_.write_rate() * (store_.now() - subscribed_at_).ToMillis() / 1'000;
  return follows() && upstreams_.feeder()->entry() > 0 && written > kUsualPageBytes;
}

bool Subscription::HasJustAdvanced() const {
  return follows() && receives() &&
         (store_.now() - advanced_at_) * 4 <= store_.now() - subscribed_at_;
}

void Subscription::SendCredits() {
  const bool urgent = store_.now() < urgent_until_;
  for (uint64_t due = credits_.TakeDue(freshness_.round_trip(), urgent); due > 0; --due) {
    upstreams_.feeder()->Send(Lane::kFeed, {.body = credits_.Request(options_.prefix)});
  }
}

Time Subscription::GiveUpAt() const {
  const Duration timeout = kRenewalTimeout * upstreams_.patience();
  if (probe_ != 0) return progress_at_ + std::max(kProbeTimeout, timeout);
  if (feed_ == 0) return Time::Never();
  // An upstream that is fresh and sends no first page waits for a position that was lost.
  const Time since =
      receives() ? std::max(freshness_.unrenewed_since(), progress_at_) : progress_at_;
  const Time usual =
      since + timeout + std::max(freshness_.round_trip(), upstreams_.feeder()->round_trip()) * 4;
  const bool lags = receives() && reached_leader_at_ > freshness_.unrenewed_since();
  // While the position advances, only a better upstream is a reason to leave (Failback).
  return lags ? std::max(usual, std::max(since, advanced_at_) + kLagTimeout) : usual;
}

Time Subscription::deadline() const {
  const bool has_work = copy_ != nullptr && copy_->untidy();
  const Time soon = store_.now() + Duration::Millis(1);
  return has_work ? soon : std::max(GiveUpAt(), soon);
}

}  // namespace tidemark::replica
