#include "node/replica/upstreams.h"

#include <algorithm>
#include <tuple>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "protocol/error_phrases.h"

namespace tidemark::replica {

using protocol::StatusOk;

namespace {

constexpr uint32_t kLevelOfFeeds = 3;
constexpr Duration kStatusTimeout = Duration::Millis(2'000);
// How long to wait for the other upstreams' status once the one being tried has answered.
constexpr Duration kSurveyTimeout = Duration::Millis(300);
constexpr Duration kShortestPause = Duration::Millis(20);
constexpr Duration kSpreadPause = Duration::Millis(300);
constexpr uint64_t kMaxDoublings = 5;
constexpr uint64_t kMaxDoublingsOfPatience = 2;
constexpr Duration kReconnectsIfSuspectFor = Duration::Millis(5'000);
constexpr Duration kStopsAvoidingIfSuspectFor = Duration::Millis(1'000);
constexpr Duration kFirstBackoff = Duration::Millis(30'000);
// How much longer to avoid a slow upstream if another upstream reaches a leader. The other one may
// be a replica that is still loading but can forward reads. Retrying the slow one would take
// bandwidth from that load.
constexpr Duration kBackoffBesideLoad = Duration::Millis(30'000);
constexpr Duration kLongestBackoff = Duration::Millis(240'000);
constexpr Duration kForgetsBackoffAfter = Duration::Millis(600'000);

std::string ClusterText(ClusterId cluster) {
  std::string text;
  AppendHex(cluster.value(), 8, &text);
  return text;
}

}  // namespace

Upstreams::Upstreams(const Options* options, const server::StoreView* store, Member self,
                     Random* random, OutputPort* port)
    : options_(*options), store_(*store), self_(std::move(self)), random_(*random), port_(*port) {
  TM_ASSERT(!options_.upstreams.empty());
  for (size_t entry = 0; entry < options_.upstreams.size(); ++entry)
    all_.emplace_back(entry, "", port);
}

void Upstreams::Advance(bool renews, Duration late_after) {
  renews_ = renews && !at_->IsQuiet();
  for (Candidate& candidate : all_) {
    CheckConnections(&candidate);
    CloseRetired(&candidate);
    Watch(&candidate);
  }
  all_.remove_if([this](const Candidate& one) { return one.gone && IsUnused(one); });
  if (phase_ == Phase::kPausing && port_.IsDue(phase_ends_)) Begin();
  if (phase_ == Phase::kAsking && !at_->awaits_status()) Choose();
  if (phase_ == Phase::kAsking && port_.IsDue(phase_ends_))
    Leave(Event::Kind::kUpstreamLost, "does not answer");
  UpdateRoute();
  ReportRepair();
  CheckLeaders(late_after);
}

void Upstreams::Begin() {
  // Skip slow upstreams if another upstream reaches a leader. Use that other one even if it has
  // failed before, since the cause may only have been congestion.
  const auto is_avoided = [this](const Candidate& one) {
    return one.slow && store_.now() < one.backoff_ends + kBackoffBesideLoad;
  };
  const bool stays = std::ranges::any_of(
      all_, [&](const Candidate& one) { return !is_avoided(one) && ReachesLeader(one); });
  const auto is_skipped = [&](const Candidate& one) { return stays && is_avoided(one); };
  if (std::ranges::all_of(all_, [&](const auto& one) { return one.tried || is_skipped(one); })) {
    for (Candidate& candidate : all_) candidate.tried = false;
  }
  at_ = &*std::ranges::min_element(all_, {}, [&](const Candidate& one) {
    return std::tuple(is_skipped(one), one.tried, one.slow, one.slow ? one.backoff_ends : Time());
  });
  phase_ = Phase::kAsking;
  phase_ends_ = store_.now() + kStatusTimeout * timeout_multiplier();
  for (Candidate& candidate : all_) {
    // Forget the upstream's cluster id until it reports one again. But while upstreams disagree
    // about the cluster, keep the ids that cluster nodes reported. Otherwise the conflict would
    // seem resolved when one cluster goes down.
    if (!in_conflict_ || !candidate.is_node) candidate.cluster = ClusterId();
    candidate.AskStatus();
    candidate.needed_until = phase_ends_ + kSurveyTimeout;
  }
}

void Upstreams::TakeStatus(Candidate* from) {
  const StatusOk& status = *from->status();
  from->is_node = status.role != protocol::Role::kReplica;
  from->suitable = Unsuitable(status).empty();
  // Record the upstream's cluster id only if the upstream knows a leader. This ignores leftover
  // nodes of a cluster that has been replaced.
  if (!status.leader.empty()) from->cluster = status.cluster;
  if (from->cluster != status.cluster) from->cluster = ClusterId();
  if (from == at_) phase_ends_ = store_.now() + kSurveyTimeout;
  // Leave the current upstream if its new status is unsuitable. That can happen when a reconnect
  // reaches a different server.
  if (from == current_upstream() && !from->suitable)
    Leave(Event::Kind::kMisconfigured, Unsuitable(status));
}

void Upstreams::Choose() {
  const StatusOk& status = *at_->status();
  if (const std::string why = Unsuitable(status); !why.empty()) {
    return Leave(Event::Kind::kMisconfigured, why);
  }
  const uint32_t own = store_.keyspace().history().cluster();
  const bool continues = own != 0 && status.cluster.value() == own;
  if (own != 0 && !continues && status.leader.empty()) {
    return Leave(Event::Kind::kUpstreamLost, "has no data of this cluster, and knows no leader");
  }
  const bool awaits = std::ranges::any_of(all_, &Candidate::awaits_status);
  if (awaits && !continues && store_.now() < phase_ends_) return;
  const std::string conflict = Conflict();
  in_conflict_ = !conflict.empty();
  if (in_conflict_) {
    // The upstreams belong to different clusters, so drop the replica's data, which may be from the
    // outdated one. Otherwise, after a restore from a backup, two replicas could keep reporting the
    // old cluster to each other.
    DropCopy("its upstreams are of two clusters");
    return Leave(Event::Kind::kMisconfigured, Concat("is not used, because ", conflict));
  }
  if (status.cluster) cluster_ = status.cluster;
  phase_ = Phase::kChosen;
  upstream_changed_ = true;
}

// Marks the current upstream as slow, and avoids it for a random backoff time, so that a region's
// replicas do not all retry it at once.
void Upstreams::MarkCurrentUpstreamAsSlow() {
  if (store_.now() >= at_->backoff_ends + kForgetsBackoffAfter) at_->backoff_doublings = 0;
  const Duration longest =
      ExponentialBackoff(kFirstBackoff, kLongestBackoff, at_->backoff_doublings++);
  at_->slow = true;
  at_->backoff_ends = store_.now() + Duration{random_.Between(longest.us / 2, longest.us)};
}

bool Upstreams::OnlyOthersAreSlow() const {
  return all_.size() > 1 && std::ranges::all_of(all_, [this](const Candidate& one) {
           return one.slow == (&one != at_);
         });
}

// Whether to avoid the upstream `one`, because it was slow and its backoff has not ended. No
// upstream is avoided while the current one seems to reach no leader.
bool Upstreams::Avoids(const Candidate& one) const {
  const bool current_upstream_fails =
      current_upstream() != nullptr && at_->IsSuspectFor(kStopsAvoidingIfSuspectFor);
  return one.slow && store_.now() < one.backoff_ends && !current_upstream_fails;
}

void Upstreams::MoveTo(Candidate* better) {
  at_ = better;
  for (Candidate& candidate : all_) {
    if (&candidate != at_) candidate.Close(Lane::kFeed);
  }
  ++attempts_;
  has_worked_ = false;
  upstream_changed_ = true;
  UpdateRoute();
}

std::string Upstreams::Unsuitable(const StatusOk& status) const {
  if (status.node == self_) return "is this replica itself: name another upstream in --from";
  if (status.knows_level < kLevelOfFeeds) {
    return "runs a release that cannot feed replicas: upgrade it to 0.4 or later";
  }
  return "";
}

std::string Upstreams::Conflict() const {
  const Candidate* first = nullptr;
  for (const Candidate& one : all_) {
    if (!one.cluster) continue;
    if (first == nullptr) first = &one;
    if (one.cluster == first->cluster) continue;
    return Concat(NameOf(*first), " belongs to cluster ", ClusterText(first->cluster), " and ",
                  NameOf(one), " to cluster ", ClusterText(one.cluster),
                  ": name upstreams of one cluster in --from");
  }
  return "";
}

std::string Upstreams::NameOf(const Candidate& candidate) const {
  const std::string& name = options_.upstreams[candidate.entry()];
  const bool has_several = std::ranges::count(all_, candidate.entry(), &Candidate::entry) > 1;
  return has_several ? Concat(name, " (", candidate.address(), ")") : name;
}

void Upstreams::DropCopy(std::string why) {
  reason_to_drop_ = std::move(why);
  cluster_ = ClusterId();
}

bool Upstreams::TakeQuarantine(const UpstreamReply& input) {
  // A node whose disk was rolled back gives the same reason, but its data was only old.
  const auto* const error = std::get_if<protocol::Error>(&input.reply.body);
  if (error == nullptr || error->reason != protocol::Reason::kStateDiverged ||
      error->text.find(protocol::phrases::kDataDiffers) == std::string::npos) {
    return false;
  }
  const Candidate* const from = Find(input.connection).first;
  if (from == nullptr || !from->has_fed) return false;
  for (Candidate& candidate : all_) candidate.has_fed = false;
  return true;
}

// Handles a refused access token. Closes all connections to the upstream, so that new ones
// authenticate again with a token that may have been updated.
void Upstreams::Denied(const std::string& why) {
  if (!denied_at_) denied_at_ = attempts_;
  CloseAll(at_, why);
  Leave(has_worked_ ? Event::Kind::kUpstreamLost : Event::Kind::kMisconfigured,
        Concat("refuses the access token of this replica: ", why), NextUpstream::kRetry);
}

void Upstreams::Leave(Event::Kind kind, const std::string& why, NextUpstream next_upstream) {
  std::string text = Concat("the upstream ", name(), " ", why);
  // Keep a configuration error as the reported problem, even if a later upstream is merely down.
  const bool needs_operator = kind == Event::Kind::kMisconfigured;
  if (needs_operator) failures_at_misconfigured_ = failures_;
  misconfigured_ =
      needs_operator || (misconfigured_ && failures_ - failures_at_misconfigured_ < all_.size());
  if (needs_operator || !misconfigured_) {
    problem_ = text;
    problem_at_ = {at_->entry(), at_->address()};
  }
  port_.Report(kind, std::move(text));
  if (denied_at_ && attempts_ - *denied_at_ >= all_.size())
    DropCopy("its access token was refused");
  for (Candidate& candidate : all_) candidate.Close(Lane::kFeed);
  // Replace the control connection if it has reached no leader for a long time. Behind a load
  // balancer, only a new connection can reach a different server.
  if (at_->IsSuspectFor(kReconnectsIfSuspectFor) && MayRetire(*at_, Lane::kControl)) {
    at_->Retire(Lane::kControl, store_.now() + options_.request_timeout);
    at_->probation.query = 0;
    CloseRetired(at_);
  }
  at_->tried = next_upstream != NextUpstream::kSameAfterPause &&
               (next_upstream != NextUpstream::kRetry || !has_worked_);
  at_ = nullptr;
  phase_ = Phase::kPausing;
  has_worked_ = renews_ = awaits_repair_ = false;
  upstream_changed_ = true;
  UpdateRoute();
  ++attempts_;
  ++failures_;
  Duration longest = kShortestPause;
  if (failures_ % all_.size() == 0)
    longest = longest * (1 << std::min(failures_ / all_.size(), kMaxDoublings));
  if (next_upstream == NextUpstream::kNextAfterPause ||
      next_upstream == NextUpstream::kSameAfterPause)
    longest = std::max(longest, kSpreadPause);
  phase_ends_ = store_.now() + Duration{random_.Between(longest.us / 4, longest.us)};
  port_.WakeAt(phase_ends_);
}

bool Upstreams::ProblemIsAbout(const Upstream& upstream) const {
  return !problem_.empty() && problem_at_ == std::pair(upstream.entry(), upstream.address());
}

int64_t Upstreams::timeout_multiplier() const {
  return int64_t{1} << std::min(failures_ / all_.size(), kMaxDoublingsOfPatience);
}

void Upstreams::Succeeded(ClusterId cluster) {
  // Update the cluster id, because an upstream replica may have switched to a restored cluster
  // since its status reply.
  cluster_ = cluster;
  for (Candidate& candidate : all_) candidate.tried = false;
  has_worked_ = true;
  failures_ = 0;
  misconfigured_ = false;
  problem_.clear();
}

}  // namespace tidemark::replica
