#include "node/server/writes/outage_expiry.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

// If no entry is applied for this long, the leader serves although keys are due. The followers'
// disks may be full. A limit on the whole time would let some of a million due keys be read.
constexpr Duration kMaxStall = Duration::Millis(5'000);

}  // namespace

OutageExpiry::OutageExpiry(NodeView* node, const LogPort* log_port, EventPort* event_port,
                           const LogTimes* log_times, Ticker* ticker)
    : node_(*node),
      log_port_(*log_port),
      event_port_(*event_port),
      log_times_(*log_times),
      ticker_(*ticker) {}

void OutageExpiry::DetectSuspension() {
  if (std::min(ticker_.deadline(), deadline()) < node_.now() - kMinSuspension) Begin();
}

void OutageExpiry::Begin() {
  // A suspension while keys expire prolongs the same outage.
  if (term_ != node_.raft().term()) counted_.reset();
  term_ = node_.raft().term();
  is_finished_ = false;
  awaited_index_ = node_.log().last_index();
  clock_ms_after_outage_.reset();
  give_up_at_ = Time::Never();
  ticker_.set_paused(true);
  node_.set_outage_expired_in(Term());
}

bool OutageExpiry::Advance() {
  if (term_ != node_.raft().term()) Begin();
  if (!node_.raft().has_committed_in_term()) return false;
  PostponeGivingUp();
  const bool has_ticked = CountOutage();
  if (!HasExpiredAllDueKeys() && !MustGiveUp()) return has_ticked;
  Finish();
  return true;
}

void OutageExpiry::PostponeGivingUp() {
  const bool has_progressed = node_.applied_index() != last_seen_applied_index_;
  last_seen_applied_index_ = node_.applied_index();
  if (has_progressed || give_up_at_ == Time::Never()) give_up_at_ = node_.now() + kMaxStall;
}

// Returns whether it has appended a tick.
bool OutageExpiry::CountOutage() {
  const kv::StateMachine& state = node_.state();
  if (clock_ms_after_outage_ || node_.applied_index() < awaited_index_) return false;
  if (state.expiring_count() == 0) return false;
  // The last writes before the outage may lack their deadlines. They must get them from ticks that
  // count only the time up to those writes, or their lifetimes would begin after the outage.
  const bool lacks_deadlines = state.first_index_without_deadline() != 0;
  const std::optional<uint64_t> elapsed_ms =
      ticker_.AppendTickUpTo(lacks_deadlines ? log_times_.proposed_by() : node_.now());
  if (!elapsed_ms) return false;
  if (!counted_) counted_ = CountedOutage{.expiring_keys_before = state.expiring_count()};
  counted_->length = counted_->length + Duration::Millis(static_cast<int64_t>(*elapsed_ms));
  if (lacks_deadlines) {
    awaited_index_ = node_.log().last_index();
  } else {
    clock_ms_after_outage_ = state.clock_ms() + *elapsed_ms;
    ticker_.set_paused(false);
  }
  return true;
}

// After a short outage in which no key has fallen due, this does not wait for the tick's commit.
bool OutageExpiry::HasExpiredAllDueKeys() const {
  const kv::StateMachine& state = node_.state();
  if (node_.applied_index() < awaited_index_) return false;
  if (state.expiring_count() == 0) return true;
  if (!clock_ms_after_outage_) return false;
  const uint64_t clock_lag_ms =
      *clock_ms_after_outage_ - std::min(*clock_ms_after_outage_, state.clock_ms());
  // Reads report the remaining lifetimes by the replicated clock.
  if (clock_lag_ms > kMaxTickIntervalMs) return false;
  return state.ms_until_next_expiry() > clock_lag_ms;
}

bool OutageExpiry::MustGiveUp() const {
  return log_port_.RefusalReasonForAll() == RefusalReason::kDiskFull || node_.now() >= give_up_at_;
}

void OutageExpiry::Finish() {
  is_finished_ = true;
  min_read_index_ = node_.applied_index();
  ticker_.set_paused(false);
  node_.set_outage_expired_in(term_);
  ReportExpiredKeys();
}

// Only ticks have been applied since the first one, so every key that is gone has expired.
void OutageExpiry::ReportExpiredKeys() {
  const std::optional<CountedOutage> outage = std::exchange(counted_, std::nullopt);
  const size_t remaining_keys = node_.state().expiring_count();
  if (!outage || remaining_keys >= outage->expiring_keys_before) return;
  event_port_.Report(
      KeysExpiredInOutage{outage->length, outage->expiring_keys_before - remaining_keys});
}

void OutageExpiry::HoldOrReleaseReads(std::vector<raft::ConfirmedRead>* confirmed,
                                      std::vector<uint64_t>* failed) {
  if (is_finished_) {
    confirmed->insert(confirmed->begin(), held_reads_.begin(), held_reads_.end());
    held_reads_.clear();
    // This includes a read that began before the keys expired, and was confirmed afterwards.
    for (raft::ConfirmedRead& read : *confirmed) {
      read.read_index = std::max(read.read_index, min_read_index_);
    }
    return;
  }
  held_reads_.append_range(*confirmed);
  confirmed->clear();
  if (node_.is_leader()) return;
  for (const raft::ConfirmedRead& read : std::exchange(held_reads_, {})) failed->push_back(read.id);
}

}  // namespace tidemark::server
