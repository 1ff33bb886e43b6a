#include "node/server/reads/link_share.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <variant>

namespace tidemark::server {
namespace {

// The largest answers of all size classes but the last.
constexpr std::array<int64_t, 3> kSizeClasses = {4 << 10, kLargestSmallAnswer, 256 << 10};
// During a backlog, reads of unknown size have a flow of their own while a similar read is under
// way, and count as large. Otherwise a burst of large values is requested before any answer warns
// of it.
constexpr int kUnknownSize = -1;
constexpr int64_t kWindowPerUnknown = 256 << 10;
// A count has a short answer, but takes the upstream as long as a page.
constexpr int64_t kWindowPerCount = 16 << 10;
// Of changes.
constexpr int64_t kWindowPerPoll = 4 << 10;
// The flow of polls that ask for changes before the copy's position. The end of a backlog will not
// serve them, so their debt ends with it.
constexpr int kOlderThanCopy = 1;
constexpr int64_t kSmallestPage = 32 << 10;
constexpr int64_t kFirstGuessForChange = 16 << 10;

constexpr int64_t kSmallestWindow = 256 << 10;
// A first window is sent before anything warns of a backlog, and a slow link needs seconds for it.
constexpr int64_t kFirstWindow = kSmallestWindow;
constexpr int64_t kLargestWindow = 8 << 20;
// A window grows while its answers take at most so much longer than the idle round trip.
constexpr Duration kTargetDelay = Duration::Millis(500);
// On an idle link, a request without an answer after this time waits at the upstream or was lost.
constexpr Duration kOverdueAfter = Duration::Millis(1'000);
// On a busy link, that is so only if the request's whole flow has got no answer for this time.
constexpr Duration kLostAfter = Duration::Millis(5'000);
constexpr Duration kForgottenAfter = Duration::Millis(60'000);

// Answers get a third of the spare bytes, which makes a catch-up half as long again.
constexpr double kShareOfSpare = 1.0 / 3;
// If a smaller part of the link is spare, the share shrinks with the square of that part. Such a
// catch-up is slow already, and the share would serve only a few of the waiting reads.
constexpr double kSpareForFullShare = 0.6;
// A backlog begins as if so many spare bytes had arrived, so that the first page decides nothing.
constexpr int64_t kAssumedSpareBytes = 256 << 10;
// The floor, for writes that leave nothing: a part of all bytes, and a little with time.
constexpr int64_t kBytesPerEarnedAtLeast = 32;
constexpr int64_t kEarnedPerMs = 4;
// Beside a second's earnings, for bursts.
constexpr int64_t kDebtForBursts = 128 << 10;
constexpr int64_t kLargestBypassedDebt = 1 << 20;
// When a backlog ends, the copy is about to serve the reads that wait. If they were all forwarded
// at once, their answers would make the next backlog.
constexpr Duration kDebtsOutlastBacklog = Duration::Millis(1'000);
// A backlog that returns sooner grants no new burst.
constexpr Duration kDebtsForgottenAfter = Duration::Millis(20'000);
constexpr Duration kEarningPeriod = Duration::Millis(1'000);
constexpr double kKeptPerPeriod = 0.75;  // of the recent bytes
constexpr Duration kBetweenTicks = Duration::Millis(100);

// The pages of one watcher have all sizes, and must not get the allowances of several flows.
int SizeClassOf(RequestClass kind, int64_t bytes) {
  if (kind == RequestClass::kChanges) return 0;
  return static_cast<int>(std::ranges::lower_bound(kSizeClasses, bytes) - kSizeClasses.begin());
}

// After this time in the queue, a read gives way to younger ones. Otherwise, under a lasting
// overload, every answer would come after its client has given up, or its copy has caught up.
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
  // Only a limit makes a page of changes predictable. A page that takes longer than its poll may
  // wait would also be fetched again and again.
  const auto flow = flows_.find(cost.flow);
  const int64_t window = flow != flows_.end() ? flow->second.window : kFirstWindow;
  const bool was_busy = now() < backlog_at_ + kDebtsOutlastBacklog;
  const int64_t page_bytes = std::clamp(2 * bytes, kSmallestPage, window / (was_busy ? 8 : 2));
  cost.bytes = std::max(bytes, kWindowPerPoll);
  cost.max_changes = static_cast<uint64_t>(std::max<int64_t>(1, page_bytes / bytes_per_change_));
  return cost;
}

// The page begins at the index of this node, which may be far behind. The poll that follows it
// waits for its turn.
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
  const bool has_room = HasRoom(cost.flow, flow);
  if (has_room && flow.waiting.empty()) return true;
  flow.waiting.emplace(arrived, read);
  waiting_[read] = {cost.flow, arrived};
  if (!has_room || NextOf(cost.flow, flow).second != read) return false;
  Cancel(read);
  return true;
}

std::optional<uint64_t> LinkShare::TakeNext() {
  if (waiting_.empty()) return std::nullopt;
  Advance();
  for (const auto& [id, flow] : flows_) {
    if (flow.waiting.empty() || !HasRoom(id, flow)) continue;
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

// The next read may be of any size, so that no answer is too large for its turn.
bool LinkShare::HasRoom(const FlowId& id, const Flow& flow) const {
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
  // A large answer that was guessed to be small must not hold up the small ones.
  charged.size_class = std::max(charged.size_class, SizeClassOf(charged.kind, bytes));
  flows_[charged].debt += bytes;
}

// A window that is full doubles in each round trip until its answers begin to queue. Answers that
// are all equally slow on an idle link only show a slow upstream.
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

// The answers may still take the link, so changing between two upstreams must not earn anything.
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

// Reads that bypass the debt count against the share, but leave the others a quarter of it.
void LinkShare::Earn(int64_t bytes) {
  Advance();
  const int64_t spare = backlog_.TakeSpare(now(), bytes);
  if (!backlog_.exists(now())) return;
  recent_bytes_ += static_cast<double>(bytes);
  recent_spare_ += static_cast<double>(spare);
  const double room = std::min(1.0, recent_spare_ / (recent_bytes_ + 1) / kSpareForFullShare);
  const double share = kShareOfSpare * room * room;
  const int64_t earned = std::max(static_cast<int64_t>(static_cast<double>(spare) * share),
                                  bytes / kBytesPerEarnedAtLeast);
  earned_now_ += earned;
  const int64_t for_bypassed = std::min(bypassed_, earned - earned / 4);
  bypassed_ -= for_bypassed;
  PayDebts(earned - for_bypassed);
}

// All flows with a debt get equal parts, and what one does not need goes to the others.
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

// Otherwise reads that wait at the upstream would keep the others off an idle link.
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
