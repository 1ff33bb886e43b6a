#include "node/replica/upstreams.h"

#include <algorithm>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::replica {

using protocol::StatusOk;

namespace {

constexpr uint32_t kLevelOfFeeds = 3;
constexpr Duration kStatusTimeout = Duration::Millis(2'000);
// For the other upstreams, once the one whose turn it is has answered.
constexpr Duration kSurveyTimeout = Duration::Millis(300);
constexpr Duration kShortestPause = Duration::Millis(20);
constexpr Duration kSpreadPause = Duration::Millis(300);
constexpr uint64_t kMaxDoublings = 5;
constexpr uint64_t kMaxDoublingsOfPatience = 2;

std::string ClusterText(ClusterId cluster) {
  std::string text;
  AppendHex(cluster.value(), 8, &text);
  return text;
}

}  // namespace

Upstreams::Upstreams(const Options* options, const server::StoreView* store, Member self,
                     Random* random, OutputPort* port)
    : options_(*options),
      store_(*store),
      self_(std::move(self)),
      random_(*random),
      port_(*port),
      all_(options->upstreams.size()) {
  TM_ASSERT(!all_.empty());
}

void Upstreams::Advance() {
  if (connection_ != 0) return;
  if (!asking_) {
    if (store_.now() >= deadline_) Begin();
  } else if (answered_on_ != 0) {
    Choose();
  } else if (store_.now() >= deadline_) {
    Leave(Event::Kind::kUpstreamLost, "does not answer");
  }
}

void Upstreams::Begin() {
  asking_ = true;
  deadline_ = store_.now() + kStatusTimeout;
  for (size_t i = 0; i < all_.size(); ++i) {
    Upstream& upstream = all_[i];
    upstream.status.reset();
    // A conflict does not end because one of the two clusters is down.
    if (!in_conflict_ || !upstream.is_node) upstream.cluster = ClusterId();
    upstream.asked_on = port_.Open(i);
    port_.Send(upstream.asked_on, {.body = protocol::StatusRequest{.meta = true}});
  }
}

std::optional<size_t> Upstreams::AskedOn(ConnectionId connection) const {
  if (!asking_) return std::nullopt;
  const auto found = std::ranges::find(all_, connection, &Upstream::asked_on);
  if (found == all_.end()) return std::nullopt;
  return static_cast<size_t>(found - all_.begin());
}

bool Upstreams::Handle(const UpstreamReply& input) {
  const std::optional<size_t> from = AskedOn(input.connection);
  if (!from) return false;
  const auto* const status = std::get_if<StatusOk>(&input.reply.body);
  if (status == nullptr) {
    const auto* const error = std::get_if<protocol::Error>(&input.reply.body);
    return Handle(ConnectionLost{input.connection, error ? error->text : "it has sent no status",
                                 error && error->reason == protocol::Reason::kAccessDenied});
  }
  Upstream& upstream = all_[*from];
  upstream.status = *status;
  upstream.is_node = status->role != protocol::Role::kReplica;
  // What is left of a cluster that was restored or forced has no leader, and does not count.
  if (!status->leader.empty()) upstream.cluster = status->cluster;
  if (upstream.cluster != status->cluster) upstream.cluster = ClusterId();
  if (*from != at_) {
    port_.Close(&upstream.asked_on);
    return true;
  }
  answered_on_ = std::exchange(upstream.asked_on, 0);
  deadline_ = store_.now() + kSurveyTimeout;
  return true;
}

bool Upstreams::Handle(const ConnectionLost& lost) {
  const std::optional<size_t> from =
      lost.connection == answered_on_ ? at_ : AskedOn(lost.connection);
  if (!from) return false;
  port_.Close(&all_[*from].asked_on);
  if (*from != at_) return true;
  if (lost.access_denied) {
    Denied(lost.why);
  } else {
    Leave(Event::Kind::kUpstreamLost, Concat("cannot be used: ", lost.why));
  }
  return true;
}

void Upstreams::Choose() {
  const StatusOk& status = *all_[at_].status;
  if (const std::string why = Unsuitable(status); !why.empty()) {
    return Leave(Event::Kind::kMisconfigured, why);
  }
  const uint32_t own = store_.keyspace().history().cluster();
  const bool continues = own != 0 && status.cluster.value() == own;
  if (own != 0 && !continues && status.leader.empty()) {
    return Leave(Event::Kind::kUpstreamLost, "has no data of this cluster, and knows no leader");
  }
  const bool awaits =
      std::ranges::any_of(all_, [](const Upstream& one) { return one.asked_on != 0; });
  if (awaits && !continues && store_.now() < deadline_) return;
  const std::string conflict = Conflict();
  in_conflict_ = !conflict.empty();
  if (in_conflict_) {
    // After a restore, two replicas would otherwise show each other the old cluster for ever.
    reason_to_drop_ = "its upstreams are of two clusters";
    return Leave(Event::Kind::kMisconfigured, Concat("is not used, because ", conflict));
  }
  connection_ = std::exchange(answered_on_, 0);
  EndAsking();
  deadline_ = Time::Never();
}

std::string Upstreams::Unsuitable(const StatusOk& status) const {
  if (status.node == self_) return "is this replica itself: name another upstream in --from";
  if (status.knows_level < kLevelOfFeeds) {
    return "runs a release that cannot feed replicas: upgrade it to 0.4 or later";
  }
  return "";
}

std::string Upstreams::Conflict() const {
  std::optional<size_t> first;
  for (size_t i = 0; i < all_.size(); ++i) {
    if (!all_[i].cluster) continue;
    if (!first) first = i;
    if (all_[i].cluster == all_[*first].cluster) continue;
    return Concat(options_.upstreams[*first], " belongs to cluster ",
                  ClusterText(all_[*first].cluster), " and ", options_.upstreams[i], " to cluster ",
                  ClusterText(all_[i].cluster), ": name upstreams of one cluster in --from");
  }
  return "";
}

void Upstreams::EndAsking() {
  asking_ = false;
  port_.Close(&answered_on_);
  for (Upstream& upstream : all_) port_.Close(&upstream.asked_on);
}

void Upstreams::Denied(const std::string& why) {
  reason_to_drop_ = "its access token was refused";
  Leave(Event::Kind::kMisconfigured, Concat("refuses the access token of this replica: ", why));
}

void Upstreams::Leave(Event::Kind kind, const std::string& why, bool spread) {
  std::string text = Concat("the upstream ", name(), " ", why);
  // What the operator has to mend is not hidden by an upstream that is merely down.
  const bool needs_operator = kind == Event::Kind::kMisconfigured;
  if (needs_operator) failures_at_misconfigured_ = failures_;
  misconfigured_ =
      needs_operator || (misconfigured_ && failures_ - failures_at_misconfigured_ < all_.size());
  if (needs_operator || !misconfigured_) problem_ = text;
  port_.Report(kind, std::move(text));
  EndAsking();
  connection_ = 0;
  at_ = (at_ + 1) % all_.size();
  ++attempts_;
  ++failures_;
  Duration longest = kShortestPause;
  if (failures_ % all_.size() == 0)
    longest = longest * (1 << std::min(failures_ / all_.size(), kMaxDoublings));
  if (spread) longest = std::max(longest, kSpreadPause);
  deadline_ = store_.now() + Duration{random_.Between(longest.us / 4, longest.us)};
}

int64_t Upstreams::patience() const {
  return int64_t{1} << std::min(failures_ / all_.size(), kMaxDoublingsOfPatience);
}

void Upstreams::Succeeded() {
  failures_ = 0;
  misconfigured_ = false;
  problem_.clear();
}

}  // namespace tidemark::replica
