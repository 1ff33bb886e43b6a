#include "node/server/reads/link_share.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <variant>

namespace tidemark::server {
namespace {

// The upper bounds of the size classes, in bytes. The last class has no upper bound.
constexpr std::array<int64_t, 3> kSizeClasses = {4 << 10, kLargestSmallAnswer, 256 << 10};
// A separate size class for reads of unknown size. During a backlog, such a read is put in this
// class and counts as large if a similar read is still unanswered. Otherwise a whole burst of large
// values would be requested before the first answer reveals their size.
constexpr int kUnknownSize = -1;
constexpr int64_t kWindowPerUnknown = 256 << 10;
// The bytes that a count-only scan counts against its flow's window. The answer is short, but costs
// the upstream as much time as a page of keys.
constexpr int64_t kWindowPerCount = 16 << 10;
// A poll for changes counts at least this many bytes against its flow's window.
constexpr int64_t kWindowPerPoll = 4 << 10;
// The size class for polls that start before this node's applied index. Catching up will not help
// this node to serve such polls, so they are throttled only until the backlog ends, without the
// extra delay of kDebtsOutlastBacklog.
constexpr int kOlderThanCopy = 1;
constexpr int64_t kSmallestPage = 32 << 10;
constexpr int64_t kFirstGuessForChange = 16 << 10;

constexpr int64_t kSmallestWindow = 256 << 10;
// A flow's initial window is small, because the first reads are forwarded before a backlog can be
// noticed.
constexpr int64_t kFirstWindow = kSmallestWindow;
constexpr int64_t kLargestWindow = 8 << 20;
// A window grows only while its answers take at most this much longer than the idle round trip.
constexpr Duration kTargetDelay = Duration::Millis(500);
// On an idle link, a request that is unanswered for this long is waiting at the upstream or was
// lost, so it stops counting against the window.
constexpr Duration kOverdueAfter = Duration::Millis(1'000);
// A request also stops counting against the window if it is this old, and no request in its flow
// has been answered for this long. This applies even on a busy link, unless an answer is arriving.
constexpr Duration kLostAfter = Duration::Millis(5'000);
constexpr Duration kForgottenAfter = Duration::Millis(60'000);

// Answers to forwarded reads get a third of the bandwidth that the writes leave free. The node
// catches up with the other two thirds, which takes 50% longer than without reads.
constexpr double kShareOfSpare = 1.0 / 3;
// If the writes leave less than this fraction of the link free, the reads' share of the bandwidth
// shrinks quadratically. On such a busy link, catching up is already slow, and the full share would
// serve only a few of the waiting reads anyway.
constexpr double kSpareForFullShare = 0.6;
// The free fraction of the link is estimated from the bytes received recently. The estimate starts
// as if this many spare bytes had arrived, so that the first page of a backlog cannot dominate it.
constexpr int64_t kAssumedSpareBytes = 256 << 10;
// Even if the writes fill the link, answers get 1/32 of all received bytes, plus 4 bytes per ms.
constexpr int64_t kBytesPerEarnedAtLeast = 32;
constexpr int64_t kEarnedPerMs = 4;
// To allow bursts, a flow's debt may reach this many bytes plus one second of the reads' bandwidth.
constexpr int64_t kDebtForBursts = 128 << 10;
constexpr int64_t kLargestBypassedDebt = 1 << 20;
// Reads stay throttled for this long after a backlog ends, because the local data will soon be able
// to serve the waiting reads. Forwarding all of them at once would cause the next backlog.
constexpr Duration kDebtsOutlastBacklog = Duration::Millis(1'000);
// A flow's debt is remembered for this long after a backlog ends. Otherwise each new backlog would
// allow another burst of reads.
constexpr Duration kDebtsForgottenAfter = Duration::Millis(20'000);
constexpr Duration kEarningPeriod = Duration::Millis(1'000);
constexpr double kKeptPerPeriod = 0.75;  // the decay of recent_bytes_ and recent_spare_
constexpr Duration kBetweenTicks = Duration::Millis(100);

// Polls are not classified by size. A watcher's pages vary in size, so one watcher would otherwise
// get the bandwidth of several flows.
int SizeClassOf(RequestClass kind, int64_t bytes) {
  if (kind == RequestClass::kChanges) return 0;
  return static_cast<int>(std::ranges::lower_bound(kSizeClasses, bytes) - kSizeClasses.begin());
}

// Returns how long a read may wait before newer reads go ahead of it. In strict arrival order, a
// long overload would delay every answer until the client has given up or the local data has caught
// up.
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
  // Limit the number of changes, so that the page's size is predictable. Without a limit, a page
  // could also take longer to arrive than the poll may wait, and be fetched again and again.
  const auto flow = flows_.find(cost.flow);
  const int64_t window = flow != flows_.end() ? flow->second.window : kFirstWindow;
  const bool was_busy = now() < backlog_at_ + kDebtsOutlastBacklog;
  const int64_t page_bytes = std::clamp(2 * bytes, kSmallestPage, window / (was_busy ? 8 : 2));
  cost.bytes = std::max(bytes, kWindowPerPoll);
  cost.max_changes = static_cast<uint64_t>(std::max<int64_t>(1, page_bytes / bytes_per_change_));
  return cost;
}

// A poll without a start position bypasses Admit, and its page starts at this node's index, which
// may be far behind. So the poll asks for only one change. The client's next poll has a position,
// goes through Admit, and fetches the remaining changes.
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

// The size of the next read is deliberately ignored, so that even a very large read gets its turn.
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
  // Each size class has its own flow. Charge an unexpectedly large answer to the flow that matches
  // the answer's real size, so that these bytes do not delay the small reads in the original flow.
  charged.size_class = std::max(charged.size_class, SizeClassOf(charged.kind, bytes));
  flows_[charged].debt += bytes;
}

// While a flow fills its window, the window doubles with each round trip. The window shrinks when
// an answer takes over kTargetDelay longer than usual, which suggests a queue. The usual time is
// the link's idle round trip if the link was busy. If the link was idle, the usual time is the
// flow's lowest latency, so that a slow upstream node does not shrink the window.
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

// Abandoned answers may still use the link, so during a backlog their bytes are added to their
// flow's debt. Otherwise switching between two upstreams would get around the bandwidth limit.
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

// Forwarded reads are entitled to a share of the `bytes` just received, and this share pays off
// their debts. The debt of unthrottled reads (`bypassed_`) is paid first, but at least a quarter of
// the share is left for the throttled (kLag) reads.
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

// Divides `bytes` equally among the flows that are in debt. What one flow does not need goes to the
// others.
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

// Stops counting overdue requests against their windows. Otherwise reads that are waiting at the
// upstream would block other reads while the link is idle.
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
