#include "node/replica/upstreams.h"

#include <algorithm>
#include <tuple>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "protocol/error_phrases.h"

namespace tidemark::replica {

using protocol::StatusOk;

namespace {

constexpr Duration kStatusTimeout = Duration::Millis(2'000);
// How long to wait for the other upstreams' status once the one being tried has answered.
constexpr Duration kOtherStatusesTimeout = Duration::Millis(300);
constexpr Duration kMinPause = Duration::Millis(20);
constexpr Duration kMaxSpreadingPause = Duration::Millis(300);
constexpr uint64_t kMaxPauseDoublings = 5;
constexpr uint64_t kMaxTimeoutDoublings = 2;
constexpr Duration kSuspectTimeToReconnect = Duration::Millis(5'000);
constexpr Duration kSuspectTimeToStopAvoiding = Duration::Millis(1'000);
constexpr Duration kInitialBackoff = Duration::Millis(30'000);
// How much longer to avoid a slow upstream if another upstream reaches a leader. The other one may
// be a replica that is still loading but can forward reads. Retrying the slow one would take
// bandwidth from that load.
constexpr Duration kExtraBackoffWithAlternative = Duration::Millis(30'000);
constexpr Duration kMaxBackoff = Duration::Millis(240'000);
constexpr Duration kBackoffResetAfter = Duration::Millis(600'000);

std::string FormatClusterId(ClusterId cluster) {
  std::string text;
  AppendHex(cluster.value(), 8, &text);
  return text;
}

}  // namespace

Upstreams::Upstreams(const Options* options, const server::StoreView* store, Member self,
                     Random* random, OutputPort* port)
    : options_(*options), store_(*store), self_(std::move(self)), random_(*random), port_(*port) {
  TM_ASSERT(!options_.upstreams.empty());
  for (size_t config_index = 0; config_index < options_.upstreams.size(); ++config_index) {
    candidates_.emplace_back(config_index, "", port);
  }
}

void Upstreams::RunDueWork(bool is_renewing, Duration late_after) {
  is_renewing_ = is_renewing && !current_->IsQuiet();
  for (Candidate& candidate : candidates_) {
    ReplaceFailedConnections(&candidate);
    CloseRetired(&candidate);
    CloseIdleAndDead(&candidate);
  }
  candidates_.remove_if(
      [this](const Candidate& one) { return one.is_gone_from_dns && IsUnused(one); });
  if (phase_ == Phase::kPausing && port_.IsDue(phase_ends_at_)) BeginAttempt();
  if (phase_ == Phase::kAwaitingStatus && !current_->is_awaiting_status()) TryChooseCurrent();
  if (phase_ == Phase::kAwaitingStatus && port_.IsDue(phase_ends_at_)) {
    LeaveCurrent(Event::Kind::kUpstreamLost, "does not answer");
  }
  UpdateRoute();
  MaybeReportRecovery();
  CheckLeaders(late_after);
}

void Upstreams::BeginAttempt() {
  // Skip slow upstreams if another upstream reaches a leader. Use that other one even if it has
  // failed before, since the cause may only have been congestion.
  const auto is_avoided = [this](const Candidate& upstream) {
    return upstream.is_slow &&
           store_.now() < upstream.backoff_ends_at + kExtraBackoffWithAlternative;
  };
  const bool has_alternative = std::ranges::any_of(candidates_, [&](const Candidate& upstream) {
    return !is_avoided(upstream) && ReachesLeader(upstream);
  });
  const auto is_skipped = [&](const Candidate& upstream) {
    return has_alternative && is_avoided(upstream);
  };
  if (std::ranges::all_of(candidates_, [&](const auto& upstream) {
        return upstream.was_tried || is_skipped(upstream);
      })) {
    for (Candidate& candidate : candidates_) candidate.was_tried = false;
  }
  current_ = &*std::ranges::min_element(candidates_, {}, [&](const Candidate& upstream) {
    return std::tuple(is_skipped(upstream), upstream.was_tried, upstream.is_slow,
                      upstream.is_slow ? upstream.backoff_ends_at : Time());
  });
  phase_ = Phase::kAwaitingStatus;
  phase_ends_at_ = store_.now() + kStatusTimeout * timeout_multiplier();
  for (Candidate& candidate : candidates_) {
    // Forget the upstream's cluster id until it reports one again. But while upstreams disagree
    // about the cluster, keep the ids that cluster nodes reported. Otherwise the conflict would
    // seem resolved when one cluster goes down.
    if (!has_cluster_conflict_ || !candidate.is_node) candidate.cluster = ClusterId();
    candidate.RequestStatus();
    candidate.keep_open_until = phase_ends_at_ + kOtherStatusesTimeout;
  }
}

void Upstreams::HandleStatus(Candidate* upstream) {
  const StatusOk& status = *upstream->status();
  upstream->is_node = status.role != protocol::Role::kReplica;
  upstream->is_suitable = UnsuitableReason(status).empty();
  // Record the upstream's cluster id only if the upstream knows a leader. This ignores leftover
  // nodes of a cluster that has been replaced.
  if (!status.leader.empty()) upstream->cluster = status.cluster;
  if (upstream->cluster != status.cluster) upstream->cluster = ClusterId();
  if (upstream == current_) phase_ends_at_ = store_.now() + kOtherStatusesTimeout;
  // Leave the current upstream if its new status is unsuitable. That can happen when a reconnect
  // reaches a different server.
  if (upstream == current_upstream() && !upstream->is_suitable) {
    LeaveCurrent(Event::Kind::kMisconfigured, UnsuitableReason(status));
  }
}

void Upstreams::TryChooseCurrent() {
  const StatusOk& status = *current_->status();
  if (const std::string reason = UnsuitableReason(status); !reason.empty()) {
    return LeaveCurrent(Event::Kind::kMisconfigured, reason);
  }
  const uint32_t copy_cluster = store_.keyspace().history().cluster();
  const bool is_same_cluster = copy_cluster != 0 && status.cluster.value() == copy_cluster;
  if (copy_cluster != 0 && !is_same_cluster && status.leader.empty()) {
    return LeaveCurrent(Event::Kind::kUpstreamLost,
                        "has no data of this cluster, and knows no leader");
  }
  const bool is_any_status_pending =
      std::ranges::any_of(candidates_, &Candidate::is_awaiting_status);
  if (is_any_status_pending && !is_same_cluster && store_.now() < phase_ends_at_) return;
  const std::string conflict = FindClusterConflict();
  has_cluster_conflict_ = !conflict.empty();
  if (has_cluster_conflict_) {
    // The upstreams belong to different clusters, so drop the replica's data, which may be from the
    // outdated one. Otherwise, after a restore from a backup, two replicas could keep reporting the
    // old cluster to each other.
    RequestCopyDrop("its upstreams are of two clusters");
    return LeaveCurrent(Event::Kind::kMisconfigured, Concat("is not used, because ", conflict));
  }
  if (status.cluster) cluster_ = status.cluster;
  phase_ = Phase::kChosen;
  upstream_changed_ = true;
}

// Marks the current upstream as slow, and avoids it for a random backoff time, so that a region's
// replicas do not all retry it at once.
void Upstreams::MarkCurrentUpstreamAsSlow() {
  if (store_.now() >= current_->backoff_ends_at + kBackoffResetAfter) {
    current_->backoff_doublings = 0;
  }
  const Duration max_delay =
      ExponentialBackoff(kInitialBackoff, kMaxBackoff, current_->backoff_doublings++);
  current_->is_slow = true;
  current_->backoff_ends_at =
      store_.now() + Duration{random_.Between(max_delay.us / 2, max_delay.us)};
}

bool Upstreams::OnlyOthersAreSlow() const {
  return candidates_.size() > 1 &&
         std::ranges::all_of(candidates_, [this](const Candidate& candidate) {
           return candidate.is_slow == (&candidate != current_);
         });
}

// Whether to avoid `candidate`, because it was slow and its backoff has not ended. No upstream is
// avoided while the current one seems to reach no leader.
bool Upstreams::ShouldAvoid(const Candidate& candidate) const {
  const bool current_upstream_fails =
      current_upstream() != nullptr && current_->IsSuspectFor(kSuspectTimeToStopAvoiding);
  return candidate.is_slow && store_.now() < candidate.backoff_ends_at && !current_upstream_fails;
}

void Upstreams::SwitchTo(Candidate* new_upstream) {
  current_ = new_upstream;
  for (Candidate& candidate : candidates_) {
    if (&candidate != current_) candidate.Close(Channel::kFeed);
  }
  ++attempt_count_;
  has_sent_fresh_data_ = false;
  upstream_changed_ = true;
  UpdateRoute();
}

std::string Upstreams::UnsuitableReason(const StatusOk& status) const {
  return status.node == self_ ? "is this replica itself: name another upstream in --from" : "";
}

std::string Upstreams::FindClusterConflict() const {
  const Candidate* first = nullptr;
  for (const Candidate& candidate : candidates_) {
    if (!candidate.cluster) continue;
    if (first == nullptr) first = &candidate;
    if (candidate.cluster == first->cluster) continue;
    return Concat(NameOf(*first), " belongs to cluster ", FormatClusterId(first->cluster), " and ",
                  NameOf(candidate), " to cluster ", FormatClusterId(candidate.cluster),
                  ": name upstreams of one cluster in --from");
  }
  return "";
}

std::string Upstreams::NameOf(const Candidate& candidate) const {
  const std::string& name = options_.upstreams[candidate.config_index()];
  const bool has_several_addresses =
      std::ranges::count(candidates_, candidate.config_index(), &Candidate::config_index) > 1;
  return has_several_addresses ? Concat(name, " (", candidate.address(), ")") : name;
}

void Upstreams::RequestCopyDrop(std::string reason) {
  copy_drop_reason_ = std::move(reason);
  cluster_ = ClusterId();
}

bool Upstreams::DetectQuarantine(const UpstreamReply& input) {
  // A node whose disk was rolled back gives the same reason, but its data was only old.
  const auto* const error = std::get_if<protocol::Error>(&input.reply.body);
  if (error == nullptr || error->reason != protocol::Reason::kStateDiverged ||
      !error->text.contains(protocol::phrases::kDataDiffers)) {
    return false;
  }
  const Candidate* const sender = FindByConnection(input.connection).first;
  if (sender == nullptr || !sender->has_fed_copy) return false;
  for (Candidate& candidate : candidates_) candidate.has_fed_copy = false;
  return true;
}

// Handles a refused access token. Closes all connections to the upstream, so that new ones
// authenticate again with a token that may have been updated.
void Upstreams::OnAccessDenied(const std::string& reason) {
  if (!denied_at_attempt_) denied_at_attempt_ = attempt_count_;
  CloseAll(current_, reason);
  LeaveCurrent(has_sent_fresh_data_ ? Event::Kind::kUpstreamLost : Event::Kind::kMisconfigured,
               Concat("refuses the access token of this replica: ", reason), NextUpstream::kRetry);
}

void Upstreams::LeaveCurrent(Event::Kind kind, const std::string& reason,
                             NextUpstream next_upstream) {
  std::string text = Concat("the upstream ", current_name(), " ", reason);
  // Keep a configuration error as the last error, even if a later upstream is merely down.
  const bool needs_operator = kind == Event::Kind::kMisconfigured;
  if (needs_operator) failures_at_misconfigured_ = consecutive_failures_;
  is_misconfigured_ =
      needs_operator || (is_misconfigured_ &&
                         consecutive_failures_ - failures_at_misconfigured_ < candidates_.size());
  if (needs_operator || !is_misconfigured_) {
    last_error_ = text;
    last_error_upstream_ = {current_->config_index(), current_->address()};
  }
  port_.ReportEvent(kind, std::move(text));
  if (denied_at_attempt_ && attempt_count_ - *denied_at_attempt_ >= candidates_.size()) {
    RequestCopyDrop("its access token was refused");
  }
  for (Candidate& candidate : candidates_) candidate.Close(Channel::kFeed);
  // Replace the control connection if it has reached no leader for a long time. Behind a load
  // balancer, only a new connection can reach a different server.
  if (current_->IsSuspectFor(kSuspectTimeToReconnect) && MayRetire(*current_, Channel::kControl)) {
    current_->Retire(Channel::kControl, store_.now() + options_.request_timeout);
    current_->failback_check.freshness_query_id = 0;
    CloseRetired(current_);
  }
  current_->was_tried = next_upstream != NextUpstream::kSameAfterPause &&
                        (next_upstream != NextUpstream::kRetry || !has_sent_fresh_data_);
  current_ = nullptr;
  phase_ = Phase::kPausing;
  has_sent_fresh_data_ = is_renewing_ = should_report_recovery_ = false;
  upstream_changed_ = true;
  UpdateRoute();
  ++attempt_count_;
  ++consecutive_failures_;
  Duration max_delay = kMinPause;
  if (consecutive_failures_ % candidates_.size() == 0) {
    max_delay =
        max_delay * (1 << std::min(consecutive_failures_ / candidates_.size(), kMaxPauseDoublings));
  }
  if (next_upstream == NextUpstream::kNextAfterPause ||
      next_upstream == NextUpstream::kSameAfterPause) {
    max_delay = std::max(max_delay, kMaxSpreadingPause);
  }
  phase_ends_at_ = store_.now() + Duration{random_.Between(max_delay.us / 4, max_delay.us)};
  port_.WakeAt(phase_ends_at_);
}

bool Upstreams::LastErrorIsAbout(const Upstream& upstream) const {
  return !last_error_.empty() &&
         last_error_upstream_ == std::pair(upstream.config_index(), upstream.address());
}

int64_t Upstreams::timeout_multiplier() const {
  return int64_t{1} << std::min(consecutive_failures_ / candidates_.size(), kMaxTimeoutDoublings);
}

void Upstreams::OnFreshReply(ClusterId cluster) {
  // Update the cluster id, because an upstream replica may have switched to a restored cluster
  // since its status reply.
  cluster_ = cluster;
  for (Candidate& candidate : candidates_) candidate.was_tried = false;
  has_sent_fresh_data_ = true;
  consecutive_failures_ = 0;
  is_misconfigured_ = false;
  last_error_.clear();
}

}  // namespace tidemark::replica
