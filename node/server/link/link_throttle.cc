#include "node/server/link/link_throttle.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <variant>

namespace tidemark::server {
namespace {

// The upper bounds of the size classes, in bytes. The last class has no upper bound.
constexpr std::array<int64_t, 3> kSizeClassBounds = {4 << 10, kMaxSmallAnswerBytes, 256 << 10};
// The size class for reads whose answer size cannot be estimated yet. During a backlog, such a read
// is assumed to be large if a similar read is still unanswered. Otherwise a whole burst of large
// values would be requested before the first answer revealed their size.
constexpr int kUnknownSizeClass = -1;
constexpr int64_t kUnknownSizeCostBytes = 256 << 10;
// A count-only scan counts as this many bytes in flight. Its answer is short, but takes the
// upstream as long to compute as a page of keys.
constexpr int64_t kCountScanCostBytes = 16 << 10;
// A poll for changes counts as at least this many bytes in flight.
constexpr int64_t kMinPollCostBytes = 4 << 10;
// The size class for long polls that ask for changes from before this node's applied index. Other
// reads stay throttled briefly after a backlog, because this node will soon serve them itself. That
// does not hold for these polls, so their throttling ends with the backlog.
constexpr int kOldPollSizeClass = 1;
constexpr int64_t kMinPageBytes = 32 << 10;
constexpr int64_t kDefaultChangeBytes = 16 << 10;

constexpr int64_t kMinWindowBytes = 256 << 10;
// The limit on bytes in flight starts low, because the first reads are forwarded before the node
// can tell whether the link is congested.
constexpr int64_t kInitialWindowBytes = kMinWindowBytes;
constexpr int64_t kMaxWindowBytes = 8 << 20;
// The limit on bytes in flight grows only while answers are delayed by at most this much, compared
// with the usual round trip.
constexpr Duration kTargetDelay = Duration::Millis(500);
// If a request is unanswered for this long although the link is idle, the request is waiting at the
// upstream or was lost. It then no longer counts as bytes in flight.
constexpr Duration kRequestOverdueAfter = Duration::Millis(1'000);
// After this long, an unanswered request is presumed lost, even on a busy link. Any answer to the
// same group of reads restarts the time. A read replica keeps waiting while a large answer is
// arriving.
constexpr Duration kRequestLostAfter = Duration::Millis(5'000);
constexpr Duration kRequestForgottenAfter = Duration::Millis(60'000);

// While a node catches up, its forwarded reads get a third of the bandwidth that ongoing writes
// leave free. The other two thirds are left for catching up, which therefore takes 50% longer than
// it would without reads.
constexpr double kReadShareOfSpare = 1.0 / 3;
// Reads get their full share of the bandwidth only if writes leave at least this fraction of the
// link free. Below that, the share shrinks quadratically. On such a busy link, catching up is
// already slow, and the full share would serve only a few of the waiting reads anyway.
constexpr double kMinSpareForFullShare = 0.6;
// The fraction of the link that writes leave free is estimated from recently received bytes. The
// estimate starts as if this many bytes had arrived, all of them in excess of the writes. Otherwise
// the first page of a backlog would dominate the estimate.
constexpr int64_t kAssumedSpareBytes = 256 << 10;
// Even if the writes fill the link, answers get 1/32 of all received bytes, plus 4 bytes per ms.
constexpr int64_t kMinCreditDivisor = 32;
constexpr int64_t kCreditBytesPerMs = 4;
// To allow bursts, a group of forwarded reads (a flow) may exceed its share of the bandwidth. The
// excess is limited to this many bytes plus one second's worth of the bandwidth granted to all
// reads.
constexpr int64_t kBurstDebtBytes = 128 << 10;
constexpr int64_t kMaxUnthrottledDebtBytes = 1 << 20;
// Reads stay throttled for this long after a backlog ends, because the local data will soon be able
// to serve the waiting reads. Forwarding all of them at once would cause the next backlog.
constexpr Duration kThrottleAfterBacklog = Duration::Millis(1'000);
// Reads' excess use of bandwidth is forgotten this long after a backlog ends. Forgetting it at once
// would allow a burst of reads in each new backlog.
constexpr Duration kDebtsForgottenAfter = Duration::Millis(20'000);
constexpr Duration kCreditPeriod = Duration::Millis(1'000);
// Once per kCreditPeriod, `recent_bytes_` and `recent_spare_bytes_` are multiplied by this factor.
constexpr double kDecayPerPeriod = 0.75;
constexpr Duration kUpdateInterval = Duration::Millis(100);

// Returns the size class of an answer of `bytes` bytes. Each class has its own share of the
// bandwidth. Polls for changes all get class 0, or one watcher with varying page sizes would get
// several shares.
int SizeClassOf(RequestClass request_class, int64_t bytes) {
  if (request_class == RequestClass::kChanges) return 0;
  return static_cast<int>(std::ranges::lower_bound(kSizeClassBounds, bytes) -
                          kSizeClassBounds.begin());
}

// Returns how long a read may wait before newer reads are forwarded ahead of it. With strict
// oldest-first order, every answer in a long overload would arrive too late to be useful.
Duration MaxFifoWait(LinkThrottle::Cause cause) {
  return Duration::Millis(cause == LinkThrottle::Cause::kOnlyUpstream ? 5'000 : 2'000);
}

}  // namespace

LinkThrottle::Flow::Flow() : window_bytes(kInitialWindowBytes) {}
LinkThrottle::LinkThrottle(const StoreView* store)
    : store_(*store),
      bytes_per_change_(kDefaultChangeBytes),
      last_backlog_at_(Time() - kDebtsForgottenAfter) {}
LinkThrottle::~LinkThrottle() = default;

LinkThrottle::ReadCost LinkThrottle::CostOf(const Query& query, Cause cause) const {
  const AnswerSizeEstimator::Estimate estimate = size_estimator_.EstimateFor(query, store_);
  const auto* const scan = std::get_if<const protocol::Scan*>(&query);
  const bool is_count_only = scan != nullptr && (*scan)->count_only;
  const int64_t bytes = is_count_only ? kCountScanCostBytes : estimate.bytes;
  ReadCost cost{
      {cause, RequestClassOf(query), SizeClassOf(RequestClassOf(query), bytes)}, estimate, bytes};
  if (WatchIn(query) == nullptr) {
    if (estimate.is_similar_in_flight && !is_count_only && backlog_monitor_.HasBacklog(now())) {
      cost.flow_id.size_class = kUnknownSizeClass;
      cost.bytes = std::max(bytes, kUnknownSizeCostBytes);
    }
    return cost;
  }
  if (const auto& since = WatchIn(query)->since;
      since && since->index < store_.applied_index().value()) {
    cost.flow_id.size_class = kOldPollSizeClass;
  }
  // The read is a poll for changes. Limit the number of changes, so that the size of the answer is
  // predictable. An unlimited answer could also arrive only after the poll has timed out, and then
  // be requested again and again.
  const auto flow = flows_.find(cost.flow_id);
  const int64_t window_bytes =
      flow != flows_.end() ? flow->second.window_bytes : kInitialWindowBytes;
  const bool had_recent_backlog = now() < last_backlog_at_ + kThrottleAfterBacklog;
  const int64_t page_bytes =
      std::clamp(2 * bytes, kMinPageBytes, window_bytes / (had_recent_backlog ? 8 : 2));
  cost.bytes = std::max(bytes, kMinPollCostBytes);
  cost.max_changes = static_cast<uint64_t>(std::max<int64_t>(1, page_bytes / bytes_per_change_));
  return cost;
}

// Returns the cost of a long poll without `since`. Such a poll is not throttled, so it may fetch
// only one change. The client's next poll has `since`, and fetches the rest with the usual
// throttling.
LinkThrottle::ReadCost LinkThrottle::CostOfInitialPoll(const Query& query, Cause cause) const {
  ReadCost cost = CostOf(query, cause);
  cost.bytes = kMinPollCostBytes;
  cost.max_changes = 1;
  return cost;
}

bool LinkThrottle::AdmitOrQueue(uint64_t read_number, const ReadCost& cost, Time arrived_at) {
  UpdateTimers();
  CancelWaiting(read_number);
  Flow& flow = flows_[cost.flow_id];
  const bool has_space = HasCapacity(cost.flow_id, flow);
  if (has_space && flow.waiting_reads.empty()) return true;
  flow.waiting_reads.emplace(arrived_at, read_number);
  waiting_by_number_[read_number] = {cost.flow_id, arrived_at};
  if (!has_space || NextWaitingRead(cost.flow_id, flow).second != read_number) return false;
  CancelWaiting(read_number);
  return true;
}

std::optional<uint64_t> LinkThrottle::TakeReleasedRead() {
  if (waiting_by_number_.empty()) return std::nullopt;
  UpdateTimers();
  for (const auto& [id, flow] : flows_) {
    if (flow.waiting_reads.empty() || !HasCapacity(id, flow)) continue;
    const uint64_t read_number = NextWaitingRead(id, flow).second;
    CancelWaiting(read_number);
    return read_number;
  }
  return std::nullopt;
}

void LinkThrottle::CancelWaiting(uint64_t read_number) {
  if (const auto entry = waiting_by_number_.extract(read_number)) {
    flows_.at(entry.mapped().first).waiting_reads.erase({entry.mapped().second, read_number});
  }
}

// Whether another read of this group may be forwarded now. The size of that read is deliberately
// ignored, so that even a very large read is forwarded eventually.
bool LinkThrottle::HasCapacity(const FlowId& id, const Flow& flow) const {
  const bool is_old_poll =
      id.request_class == RequestClass::kChanges && id.size_class == kOldPollSizeClass;
  const bool is_debt_enforced = is_old_poll ? backlog_monitor_.HasBacklog(now())
                                            : now() < last_backlog_at_ + kThrottleAfterBacklog;
  const bool is_over_debt = id.cause == Cause::kLocalLag && is_debt_enforced &&
                            flow.debt_bytes + flow.inflight_bytes >= MaxDebtBytes();
  return flow.inflight_bytes < flow.window_bytes && !is_over_debt;
}

int64_t LinkThrottle::MaxDebtBytes() const {
  return kBurstDebtBytes + std::max(period_credit_bytes_, previous_credit_bytes_);
}

const LinkThrottle::QueueKey& LinkThrottle::NextWaitingRead(const FlowId& id,
                                                            const Flow& flow) const {
  const auto oldest_timely = flow.waiting_reads.lower_bound({now() - MaxFifoWait(id.cause), 0});
  return oldest_timely != flow.waiting_reads.end() ? *oldest_timely : *flow.waiting_reads.rbegin();
}

void LinkThrottle::OnRequestSent(uint64_t request_number, const ReadCost& cost) {
  MarkLost(request_number);
  inflight_requests_[request_number] = {cost, now()};
  size_estimator_.OnQuerySent(now(), cost.estimate);
  Flow& flow = flows_[cost.flow_id];
  flow.inflight_bytes += cost.bytes;
  if (flow.inflight_bytes >= flow.window_bytes) flow.window_full_at = now();
}

void LinkThrottle::OnAnswerReceived(uint64_t request_number, const AnswerSize& size) {
  const int64_t bytes = size.bytes;
  UpdateTimers();
  const auto inflight_it = inflight_requests_.find(request_number);
  if (inflight_it == inflight_requests_.end()) return;
  const InflightRequest inflight = inflight_it->second;
  AdjustWindow(inflight);
  MarkLost(request_number);
  if (size.change_count > 0) bytes_per_change_ = std::max<int64_t>(1, bytes / size.change_count);
  if (!size.is_refusal) size_estimator_.RecordAnswerSize(now(), inflight.cost.estimate, bytes);
  GrantReadCredit(bytes);
  if (!backlog_monitor_.HasBacklog(now())) return;
  FlowId charged_flow = inflight.cost.flow_id;
  if (charged_flow.cause != Cause::kLocalLag) {
    unthrottled_debt_bytes_ =
        std::min(unthrottled_debt_bytes_ + bytes, kMaxUnthrottledDebtBytes + MaxDebtBytes());
    return;
  }
  // If the answer was unexpectedly large, charge its bytes to the size class that matches its real
  // size. Charging the estimated class would delay the small reads in that class.
  charged_flow.size_class =
      std::max(charged_flow.size_class, SizeClassOf(charged_flow.request_class, bytes));
  flows_[charged_flow].debt_bytes += bytes;
}

// Adapts a group of reads' limit on bytes in flight (its window) after an answer. A full window
// doubles with each round trip. It shrinks if the answer took kTargetDelay longer than usual.
//
// On a busy link, "usual" is the idle round trip. On an idle link it is the group's fastest recent
// answer, so that a slow upstream does not shrink the window.
void LinkThrottle::AdjustWindow(const InflightRequest& inflight) {
  Flow& flow = flows_.at(inflight.cost.flow_id);
  const Duration answer_time = now() - inflight.sent_at;
  flow.last_answer_at = now();
  flow.min_answer_time.AddSample(now(), answer_time);
  const bool link_was_busy = std::max(last_partial_answer_at_, last_backlog_at_) > inflight.sent_at;
  const Duration usual_answer_time =
      link_was_busy ? idle_round_trip_ : flow.min_answer_time.value();
  if (answer_time.us > usual_answer_time.us + kTargetDelay.us) {
    flow.window_bytes = std::max(flow.window_bytes - inflight.cost.bytes / 2, kMinWindowBytes);
  } else if (flow.window_full_at >= inflight.sent_at) {
    flow.window_bytes = std::min(flow.window_bytes + inflight.cost.bytes, kMaxWindowBytes);
  }
}

void LinkThrottle::MarkLost(uint64_t request_number) {
  if (const auto inflight = inflight_requests_.extract(request_number)) {
    flows_.at(inflight.mapped().cost.flow_id).inflight_bytes -= inflight.mapped().cost.bytes;
  }
}

void LinkThrottle::OnRequestTimedOut(uint64_t request_number) {
  if (!backlog_monitor_.HasBacklog(now())) MarkLost(request_number);
}

// Stops waiting for all outstanding answers. These answers may still use the link, so during a
// backlog they are charged against the reads' share of the bandwidth. Otherwise a replica that kept
// switching between two upstreams would get around the limit.
void LinkThrottle::MarkAllLost() {
  for (auto& [id, flow] : flows_) {
    if (id.cause == Cause::kLocalLag && backlog_monitor_.HasBacklog(now())) {
      flow.debt_bytes += flow.inflight_bytes;
    }
  }
  while (!inflight_requests_.empty()) MarkLost(inflight_requests_.begin()->first);
}

bool LinkThrottle::MayBeQueued(uint64_t request_number) const {
  const auto inflight_it = inflight_requests_.find(request_number);
  return inflight_it != inflight_requests_.end() && inflight_it->second.cost.bytes > 0 &&
         last_idle_probe_at_ <= inflight_it->second.sent_at;
}

void LinkThrottle::OnProbeReply(Time sent_at, Duration round_trip,
                                const IdleRoundTrip& idle_round_trip, protocol::LogIndex index) {
  UpdateTimers();
  idle_round_trip_ = idle_round_trip.value();
  backlog_monitor_.RecordQueueing(now(), idle_round_trip.IndicatesQueueing(round_trip));
  backlog_monitor_.RecordUpstreamIndex(now(), sent_at, index);
  if (!backlog_monitor_.HasBacklog(now())) {
    last_idle_probe_at_ = std::max(last_idle_probe_at_, sent_at);
  }
}

void LinkThrottle::OnEntriesArrived(int64_t bytes, protocol::LogIndex index,
                                    bool is_link_bottleneck) {
  GrantReadCredit(bytes);
  backlog_monitor_.OnEntriesArrived(now(), bytes, index, is_link_bottleneck);
}

// While the link has a backlog, credits a share of the `bytes` just received to forwarded reads.
// The credit offsets the bandwidth that their answers have used. Unthrottled reads
// (`unthrottled_debt_bytes_`) get up to three quarters of it, and throttled reads the rest.
void LinkThrottle::GrantReadCredit(int64_t bytes) {
  UpdateTimers();
  const int64_t spare_bytes = backlog_monitor_.TakeSpareBytes(now(), bytes);
  if (!backlog_monitor_.HasBacklog(now())) return;
  recent_bytes_ += static_cast<double>(bytes);
  recent_spare_bytes_ += static_cast<double>(spare_bytes);
  const double spare_fraction =
      std::min(1.0, recent_spare_bytes_ / (recent_bytes_ + 1) / kMinSpareForFullShare);
  const double read_share = kReadShareOfSpare * spare_fraction * spare_fraction;
  const int64_t credit_bytes =
      std::max(static_cast<int64_t>(static_cast<double>(spare_bytes) * read_share),
               bytes / kMinCreditDivisor);
  period_credit_bytes_ += credit_bytes;
  const int64_t unthrottled_credit =
      std::min(unthrottled_debt_bytes_, credit_bytes - credit_bytes / 4);
  unthrottled_debt_bytes_ -= unthrottled_credit;
  PayDebts(credit_bytes - unthrottled_credit);
}

// Credits `bytes` in equal parts to the groups of reads that are in debt, meaning that they have
// used more than their share of the bandwidth. What one group does not need goes to the others.
void LinkThrottle::PayDebts(int64_t bytes) {
  for (;;) {
    const int64_t debtor_count = std::ranges::count_if(
        flows_, [](const auto& entry) { return entry.second.debt_bytes > 0; });
    if (debtor_count == 0 || bytes < debtor_count) return;
    const int64_t bytes_per_debtor = bytes / debtor_count;
    for (auto& [id, flow] : flows_) {
      const int64_t repaid_bytes = std::min(flow.debt_bytes, bytes_per_debtor);
      flow.debt_bytes -= repaid_bytes;
      bytes -= repaid_bytes;
    }
  }
}

void LinkThrottle::UpdateTimers() {
  if (backlog_monitor_.HasBacklog(now())) last_backlog_at_ = now();
  if (now() < last_update_at_ + kUpdateInterval) return;
  PayDebts((now() - std::exchange(last_update_at_, now())).ToMillis() * kCreditBytesPerMs);
  if (now() >= last_backlog_at_ + kDebtsForgottenAfter) {
    unthrottled_debt_bytes_ = 0;
    recent_bytes_ = recent_spare_bytes_ = kAssumedSpareBytes;
    for (auto& [id, flow] : flows_) flow.debt_bytes = 0;
  }
  if (now() >= period_ends_at_) {
    previous_credit_bytes_ = now() < period_ends_at_ + kCreditPeriod ? period_credit_bytes_ : 0;
    period_credit_bytes_ = 0;
    recent_bytes_ *= kDecayPerPeriod;
    recent_spare_bytes_ *= kDecayPerPeriod;
    period_ends_at_ = now() + kCreditPeriod;
  }
  ReleaseOverdueRequests();
}

// Stops counting overdue requests as bytes in flight. Otherwise reads that are waiting at the
// upstream would block other reads, even though the link is idle.
void LinkThrottle::ReleaseOverdueRequests() {
  const bool is_quiet = now() >= last_partial_answer_at_ + kRequestOverdueAfter;
  for (auto it = inflight_requests_.begin(); it != inflight_requests_.end();) {
    InflightRequest& inflight = it->second;
    Flow& flow = flows_.at(inflight.cost.flow_id);
    const bool is_forgotten = now() >= inflight.sent_at + kRequestForgottenAfter;
    const bool is_lost =
        now() >= std::max(inflight.sent_at, flow.last_answer_at) + kRequestLostAfter;
    if (is_forgotten ||
        (is_quiet && (is_lost || last_idle_probe_at_ >= inflight.sent_at + kRequestOverdueAfter))) {
      flow.inflight_bytes -= std::exchange(inflight.cost.bytes, 0);
    }
    it = is_forgotten ? inflight_requests_.erase(it) : std::next(it);
  }
}

int64_t LinkThrottle::bytes_in_flight() const {
  int64_t bytes = 0;
  for (const auto& [id, flow] : flows_) bytes += flow.inflight_bytes;
  return bytes;
}

Time LinkThrottle::deadline() const {
  return waiting_by_number_.empty() ? Time::Never() : now() + kUpdateInterval;
}

}  // namespace tidemark::server
