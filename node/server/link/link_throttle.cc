#include "node/server/link/link_throttle.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <variant>

namespace tidemark::server {
namespace {

// The upper bounds of the size classes, in bytes. The last class has no upper bound.
constexpr std::array<int64_t, 3> kSizeClasses = {4 << 10, kLargestSmallAnswer, 256 << 10};
// The size class for reads whose answer size cannot be estimated yet. During a backlog, such a read
// is assumed to be large if a similar read is still unanswered. Otherwise a whole burst of large
// values would be requested before the first answer revealed their size.
constexpr int kUnknownSize = -1;
constexpr int64_t kWindowPerUnknown = 256 << 10;
// A count-only scan counts as this many bytes in flight. Its answer is short, but takes the
// upstream as long to compute as a page of keys.
constexpr int64_t kWindowPerCount = 16 << 10;
// A poll for changes counts as at least this many bytes in flight.
constexpr int64_t kWindowPerPoll = 4 << 10;
// The size class for long polls that ask for changes from before this node's applied index. Other
// reads stay throttled briefly after a backlog, because this node will soon serve them itself. That
// does not hold for these polls, so their throttling ends with the backlog.
constexpr int kOlderThanCopy = 1;
constexpr int64_t kSmallestPage = 32 << 10;
constexpr int64_t kFirstGuessForChange = 16 << 10;

constexpr int64_t kSmallestWindow = 256 << 10;
// The limit on bytes in flight starts low, because the first reads are forwarded before the node
// can tell whether the link is congested.
constexpr int64_t kFirstWindow = kSmallestWindow;
constexpr int64_t kLargestWindow = 8 << 20;
// The limit on bytes in flight grows only while answers are delayed by at most this much, compared
// with the usual round trip.
constexpr Duration kTargetDelay = Duration::Millis(500);
// If a request is unanswered for this long although the link is idle, the request is waiting at the
// upstream or was lost. It then no longer counts as bytes in flight.
constexpr Duration kOverdueAfter = Duration::Millis(1'000);
// After this long, an unanswered request is presumed lost, even on a busy link. Any answer to the
// same group of reads restarts the time. A read replica keeps waiting while a large answer is
// arriving.
constexpr Duration kLostAfter = Duration::Millis(5'000);
constexpr Duration kForgottenAfter = Duration::Millis(60'000);

// While a node catches up, its forwarded reads get a third of the bandwidth that ongoing writes
// leave free. The other two thirds are left for catching up, which therefore takes 50% longer than
// it would without reads.
constexpr double kShareOfSpare = 1.0 / 3;
// Reads get their full share of the bandwidth only if writes leave at least this fraction of the
// link free. Below that, the share shrinks quadratically. On such a busy link, catching up is
// already slow, and the full share would serve only a few of the waiting reads anyway.
constexpr double kSpareForFullShare = 0.6;
// The fraction of the link that writes leave free is estimated from recently received bytes. The
// estimate starts as if this many bytes had arrived, all of them in excess of the writes. Otherwise
// the first page of a backlog would dominate the estimate.
constexpr int64_t kAssumedSpareBytes = 256 << 10;
// Even if the writes fill the link, answers get 1/32 of all received bytes, plus 4 bytes per ms.
constexpr int64_t kBytesPerEarnedAtLeast = 32;
constexpr int64_t kEarnedPerMs = 4;
// To allow bursts, a group of forwarded reads (a flow) may exceed its share of the bandwidth. The
// excess is limited to this many bytes plus one second's worth of the bandwidth granted to all
// reads.
constexpr int64_t kDebtForBursts = 128 << 10;
constexpr int64_t kLargestBypassedDebt = 1 << 20;
// Reads stay throttled for this long after a backlog ends, because the local data will soon be able
// to serve the waiting reads. Forwarding all of them at once would cause the next backlog.
constexpr Duration kDebtsOutlastBacklog = Duration::Millis(1'000);
// Reads' excess use of bandwidth is forgotten this long after a backlog ends. Forgetting it at once
// would allow a burst of reads in each new backlog.
constexpr Duration kDebtsForgottenAfter = Duration::Millis(20'000);
constexpr Duration kEarningPeriod = Duration::Millis(1'000);
// Once per kEarningPeriod, `recent_bytes_` and `recent_spare_` are multiplied by this factor.
constexpr double kKeptPerPeriod = 0.75;
constexpr Duration kBetweenTicks = Duration::Millis(100);

// Returns the size class of an answer of `bytes` bytes. Each class has its own share of the
// bandwidth. Polls for changes all get class 0, or one watcher with varying page sizes would get
// several shares.
int SizeClassOf(RequestClass kind, int64_t bytes) {
  if (kind == RequestClass::kChanges) return 0;
  return static_cast<int>(std::ranges::lower_bound(kSizeClasses, bytes) - kSizeClasses.begin());
}

// Returns how long a read may wait before newer reads are forwarded ahead of it. With strict
// oldest-first order, every answer in a long overload would arrive too late to be useful.
Duration PatienceOf(LinkShare::Cause cause) {
  return Duration::Millis(cause == LinkShare::Cause::kOnlyUpstream ? 5'000 : 2'000);
}

}  // namespace

LinkShare::Flow::Flow() : window(kFirstWindow) {}
LinkShare::LinkShare(const StoreView* store)
    : store_(*store),
      bytes_per_change_(kFirstGuessForChange),
      backlog_at_(Time() - kDebtsForgottenAfter) {}
LinkShare::~LinkShare() = default;

LinkShare::Cost LinkShare::CostOf(const Query& query, Cause cause) const {
  const AnswerSizes::Guess guess = sizes_.GuessFor(query, store_);
  const auto* const scan = std::get_if<const protocol::Scan*>(&query);
  const bool counts = scan != nullptr && (*scan)->count_only;
  const int64_t bytes = counts ? kWindowPerCount : guess.bytes;
  Cost cost{{cause, ClassOf(query), SizeClassOf(ClassOf(query), bytes)}, guess, bytes};
  if (WatchIn(query) == nullptr) {
    if (guess.awaits_similar && !counts && backlog_.exists(now())) {
      cost.flow.size_class = kUnknownSize;
      cost.bytes = std::max(bytes, kWindowPerUnknown);
    }
    return cost;
  }
  if (const auto& since = WatchIn(query)->since; since && since->index < store_.applied().value())
    cost.flow.size_class = kOlderThanCopy;
  // The read is a poll for changes. Limit the number of changes, so that the size of the answer is
  // predictable. An unlimited answer could also arrive only after the poll has timed out, and then
  // be requested again and again.
  const auto flow = flows_.find(cost.flow);
  const int64_t window = flow != flows_.end() ? flow->second.window : kFirstWindow;
  const bool was_busy = now() < backlog_at_ + kDebtsOutlastBacklog;
  const int64_t page_bytes = std::clamp(2 * bytes, kSmallestPage, window / (was_busy ? 8 : 2));
  cost.bytes = std::max(bytes, kWindowPerPoll);
  cost.max_changes = static_cast<uint64_t>(std::max<int64_t>(1, page_bytes / bytes_per_change_));
  return cost;
}

// Returns the cost of a long poll without `since`. Such a poll is not throttled, so it may fetch
// only one change. The client's next poll has `since`, and fetches the rest with the usual
// throttling.
LinkShare::Cost LinkShare::CostOfPosition(const Query& query, Cause cause) const {
  Cost cost = CostOf(query, cause);
  cost.bytes = kWindowPerPoll;
  cost.max_changes = 1;
  return cost;
}

bool LinkShare::Admit(uint64_t read, const Cost& cost, Time arrived) {
  Advance();
  Cancel(read);
  Flow& flow = flows_[cost.flow];
  const bool has_space = HasCapacity(cost.flow, flow);
  if (has_space && flow.waiting.empty()) return true;
  flow.waiting.emplace(arrived, read);
  waiting_[read] = {cost.flow, arrived};
  if (!has_space || NextOf(cost.flow, flow).second != read) return false;
  Cancel(read);
  return true;
}

std::optional<uint64_t> LinkShare::TakeNext() {
  if (waiting_.empty()) return std::nullopt;
  Advance();
  for (const auto& [id, flow] : flows_) {
    if (flow.waiting.empty() || !HasCapacity(id, flow)) continue;
    const uint64_t read = NextOf(id, flow).second;
    Cancel(read);
    return read;
  }
  return std::nullopt;
}

void LinkShare::Cancel(uint64_t read) {
  if (const auto waits = waiting_.extract(read))
    flows_.at(waits.mapped().first).waiting.erase({waits.mapped().second, read});
}

// Whether another read of this group may be forwarded now. The size of that read is deliberately
// ignored, so that even a very large read is forwarded eventually.
bool LinkShare::HasCapacity(const FlowId& id, const Flow& flow) const {
  const bool is_old_poll = id.kind == RequestClass::kChanges && id.size_class == kOlderThanCopy;
  const bool debt_holds =
      is_old_poll ? backlog_.exists(now()) : now() < backlog_at_ + kDebtsOutlastBacklog;
  const bool owes =
      id.cause == Cause::kLag && debt_holds && flow.debt + flow.in_flight >= MaxDebt();
  return flow.in_flight < flow.window && !owes;
}

int64_t LinkShare::MaxDebt() const {
  return kDebtForBursts + std::max(earned_now_, earned_before_);
}

const LinkShare::Place& LinkShare::NextOf(const FlowId& id, const Flow& flow) const {
  const auto patient = flow.waiting.lower_bound({now() - PatienceOf(id.cause), 0});
  return patient != flow.waiting.end() ? *patient : *flow.waiting.rbegin();
}

void LinkShare::Sent(uint64_t request, const Cost& cost) {
  Lost(request);
  flights_[request] = {cost, now()};
  sizes_.NoteAsked(now(), cost.guess);
  Flow& flow = flows_[cost.flow];
  flow.in_flight += cost.bytes;
  if (flow.in_flight >= flow.window) flow.full_at = now();
}

void LinkShare::Answered(uint64_t request, const AnswerSize& size) {
  const int64_t bytes = size.bytes;
  Advance();
  const auto found = flights_.find(request);
  if (found == flights_.end()) return;
  const Flight flight = found->second;
  AdjustWindow(flight);
  Lost(request);
  if (size.changes > 0) bytes_per_change_ = std::max<int64_t>(1, bytes / size.changes);
  if (!size.is_refusal) sizes_.Note(now(), flight.cost.guess, bytes);
  Earn(bytes);
  if (!backlog_.exists(now())) return;
  FlowId charged = flight.cost.flow;
  if (charged.cause != Cause::kLag) {
    bypassed_ = std::min(bypassed_ + bytes, kLargestBypassedDebt + MaxDebt());
    return;
  }
  // If the answer was unexpectedly large, charge its bytes to the size class that matches its real
  // size. Charging the estimated class would delay the small reads in that class.
  charged.size_class = std::max(charged.size_class, SizeClassOf(charged.kind, bytes));
  flows_[charged].debt += bytes;
}

// Adapts a group of reads' limit on bytes in flight (its window) after an answer. A full window
// doubles with each round trip. It shrinks if the answer took kTargetDelay longer than usual.
//
// On a busy link, "usual" is the idle round trip. On an idle link it is the group's fastest recent
// answer, so that a slow upstream does not shrink the window.
void LinkShare::AdjustWindow(const Flight& flight) {
  Flow& flow = flows_.at(flight.cost.flow);
  const Duration took = now() - flight.sent_at;
  flow.answered_at = now();
  flow.fastest.Measure(now(), took);
  const bool link_was_busy = std::max(arriving_at_, backlog_at_) > flight.sent_at;
  const Duration usual = link_was_busy ? idle_round_trip_ : flow.fastest.value();
  if (took.us > usual.us + kTargetDelay.us) {
    flow.window = std::max(flow.window - flight.cost.bytes / 2, kSmallestWindow);
  } else if (flow.full_at >= flight.sent_at) {
    flow.window = std::min(flow.window + flight.cost.bytes, kLargestWindow);
  }
}

void LinkShare::Lost(uint64_t request) {
  if (const auto flight = flights_.extract(request))
    flows_.at(flight.mapped().cost.flow).in_flight -= flight.mapped().cost.bytes;
}

void LinkShare::Expired(uint64_t request) {
  if (!backlog_.exists(now())) Lost(request);
}

// Stops waiting for all outstanding answers. These answers may still use the link, so during a
// backlog they are charged against the reads' share of the bandwidth. Otherwise a replica that kept
// switching between two upstreams would get around the limit.
void LinkShare::LoseAll() {
  for (auto& [id, flow] : flows_) {
    if (id.cause == Cause::kLag && backlog_.exists(now())) flow.debt += flow.in_flight;
  }
  while (!flights_.empty()) Lost(flights_.begin()->first);
}

bool LinkShare::MayBeQueued(uint64_t request) const {
  const auto found = flights_.find(request);
  return found != flights_.end() && found->second.cost.bytes > 0 &&
         idle_at_ <= found->second.sent_at;
}

void LinkShare::Probed(Time asked_at, Duration took, const IdleRoundTrip& idle,
                       protocol::LogIndex index) {
  Advance();
  idle_round_trip_ = idle.value();
  backlog_.NoteQueue(now(), idle.HasQueued(took));
  backlog_.NoteUpstream(now(), asked_at, index);
  if (!backlog_.exists(now())) idle_at_ = std::max(idle_at_, asked_at);
}

void LinkShare::EntriesArrived(int64_t bytes, protocol::LogIndex index, bool link_limits) {
  Earn(bytes);
  backlog_.EntriesArrived(now(), bytes, index, link_limits);
}

// While the link has a backlog, credits a share of the `bytes` just received to forwarded reads.
// The credit offsets the bandwidth that their answers have used. Unthrottled reads (`bypassed_`)
// get up to three quarters of it, and throttled reads the rest.
void LinkShare::Earn(int64_t bytes) {
  Advance();
  const int64_t spare = backlog_.TakeSpare(now(), bytes);
  if (!backlog_.exists(now())) return;
  recent_bytes_ += static_cast<double>(bytes);
  recent_spare_ += static_cast<double>(spare);
  const double free_space = std::min(1.0, recent_spare_ / (recent_bytes_ + 1) / kSpareForFullShare);
  const double share = kShareOfSpare * free_space * free_space;
  const int64_t earned = std::max(static_cast<int64_t>(static_cast<double>(spare) * share),
                                  bytes / kBytesPerEarnedAtLeast);
  earned_now_ += earned;
  const int64_t for_bypassed = std::min(bypassed_, earned - earned / 4);
  bypassed_ -= for_bypassed;
  PayDebts(earned - for_bypassed);
}

// Credits `bytes` in equal parts to the groups of reads that are in debt, meaning that they have
// used more than their share of the bandwidth. What one group does not need goes to the others.
void LinkShare::PayDebts(int64_t bytes) {
  for (;;) {
    const int64_t debtors =
        std::ranges::count_if(flows_, [](const auto& one) { return one.second.debt > 0; });
    if (debtors == 0 || bytes < debtors) return;
    const int64_t part = bytes / debtors;
    for (auto& [id, flow] : flows_) {
      const int64_t paid = std::min(flow.debt, part);
      flow.debt -= paid;
      bytes -= paid;
    }
  }
}

void LinkShare::Advance() {
  if (backlog_.exists(now())) backlog_at_ = now();
  if (now() < advanced_at_ + kBetweenTicks) return;
  PayDebts((now() - std::exchange(advanced_at_, now())).ToMillis() * kEarnedPerMs);
  if (now() >= backlog_at_ + kDebtsForgottenAfter) {
    bypassed_ = 0;
    recent_bytes_ = recent_spare_ = kAssumedSpareBytes;
    for (auto& [id, flow] : flows_) flow.debt = 0;
  }
  if (now() >= second_ends_) {
    earned_before_ = now() < second_ends_ + kEarningPeriod ? earned_now_ : 0;
    earned_now_ = 0;
    recent_bytes_ *= kKeptPerPeriod;
    recent_spare_ *= kKeptPerPeriod;
    second_ends_ = now() + kEarningPeriod;
  }
  ReleaseOverdue();
}

// Stops counting overdue requests as bytes in flight. Otherwise reads that are waiting at the
// upstream would block other reads, even though the link is idle.
void LinkShare::ReleaseOverdue() {
  const bool is_quiet = now() >= arriving_at_ + kOverdueAfter;
  for (auto at = flights_.begin(); at != flights_.end();) {
    Flight& flight = at->second;
    Flow& flow = flows_.at(flight.cost.flow);
    const bool is_forgotten = now() >= flight.sent_at + kForgottenAfter;
    const bool is_lost = now() >= std::max(flight.sent_at, flow.answered_at) + kLostAfter;
    if (is_forgotten || (is_quiet && (is_lost || idle_at_ >= flight.sent_at + kOverdueAfter)))
      flow.in_flight -= std::exchange(flight.cost.bytes, 0);
    at = is_forgotten ? flights_.erase(at) : std::next(at);
  }
}

int64_t LinkShare::bytes_in_flight() const {
  int64_t bytes = 0;
  for (const auto& [id, flow] : flows_) bytes += flow.in_flight;
  return bytes;
}

Time LinkShare::deadline() const {
  return waiting_.empty() ? Time::Never() : now() + kBetweenTicks;
}

}  // namespace tidemark::server
