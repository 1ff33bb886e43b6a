#include "node/server/writes/log_times.h"

#include <variant>

#include "node/kv/commands/command_bytes.h"
#include "protocol/command.h"

namespace tidemark::server {
namespace {

// The beginning of 2026. A file's time before that comes from a clock that was not set, or from an
// archive that keeps no times.
constexpr uint64_t kEarliestFileTimeUs = uint64_t{1'767'225'600} * 1'000'000;
// A peer may lack the last entries of the node that it reports to, so it understates its log's age.
constexpr Duration kPeerLagMargin = Duration::Millis(1'000);
// The ages of equal logs differ by no more than this, because a file's time is only a bound.
constexpr uint64_t kMaxAgeDifferenceUs = 5'000'000;
// Ticks that arrive within this time may have waited together, as in the socket of a hung node.
constexpr Duration kMaxTickBurst = Duration::Millis(100);
// After a suspension, a node may need this long to read what has waited in its sockets.
constexpr Duration kMaxBacklogTime = Duration::Millis(1'000);

Duration MicrosBetween(uint64_t earlier_us, uint64_t later_us) {
  return Duration{static_cast<int64_t>(later_us - std::min(earlier_us, later_us))};
}

Duration ElapsedIn(const raft::Payload& tick) {
  const uint64_t ms = std::get<protocol::Tick>(kv::DecodeTrusted(tick).operation).elapsed_ms;
  return Duration::Millis(static_cast<int64_t>(std::min(ms, protocol::kMaxTtlMs)));
}

}  // namespace

LogTimes::LogTimes(const NodeView* node, const StartParameters& start_parameters, Time now)
    : node_(*node),
      started_at_(now),
      ticked_until_(now),
      counted_until_(now),
      last_command_at_(now) {
  const uint64_t written_by_us = start_parameters.log_written_by_us;
  if (node_.log().empty() || written_by_us < kEarliestFileTimeUs) return;
  const Time written_by = now - MicrosBetween(written_by_us, start_parameters.time_of_day_us);
  stored_log_ = StoredLog{written_by_us, written_by, written_by};
  // Any other node waits until a peer confirms the time of day.
  if (node_.raft().is_sole_voter()) SetAllTimes(written_by);
}

std::optional<Time> LogTimes::TimeForPeers() const {
  if (!has_changed_since_start_) {
    return stored_log_ ? std::optional(stored_log_->written_by) : std::nullopt;
  }
  const Time command_time = std::min(last_command_at_, estimated_last_command_at_);
  return std::max(ticked_until_, command_time) + kPeerLagMargin;
}

// The peer's time of day reveals that this node's clock is ahead now. The age of the peer's log
// reveals that this node's clock was behind when it wrote the log. That age then tells nothing
// about this log, because the peer may have been stopped long before this node.
void LogTimes::OnClockReport(const ClockReport& report) {
  if (has_changed_since_start_ || !stored_log_) return;
  const auto own_age_us = static_cast<uint64_t>((node_.now() - stored_log_->written_by).us);
  const bool is_contradicted =
      own_age_us - std::min(own_age_us, report.log_age_us) > kMaxAgeDifferenceUs;
  const uint64_t agreed_age_us = is_contradicted ? 0 : std::min(own_age_us, report.log_age_us);
  const uint64_t time_of_day_us =
      std::min(report.time_of_day_us, stored_log_->written_by_us + agreed_age_us);
  const Duration age = MicrosBetween(stored_log_->written_by_us, time_of_day_us);
  Time& confirmed = stored_log_->confirmed_written_by;
  confirmed = std::max(confirmed, node_.now() - age);
  SetAllTimes(std::min(confirmed, started_at_));
}

void LogTimes::BeginStep(Time deadline) {
  if (deadline < node_.now() - kMinSuspension) last_suspension_ = Suspension{deadline, node_.now()};
}

void LogTimes::OnEntryAppended(const raft::Entry& entry) {
  const auto* const command = std::get_if<raft::Payload>(&entry.body);
  if (command == nullptr) return;
  has_changed_since_start_ = true;
  if (!kv::IsTick(*command)) {
    last_command_at_ = node_.now();
    estimated_last_command_at_ = EstimateCommandTime(entry.position.term);
    return;
  }
  const bool is_own_tick = node_.is_leader() && entry.position.term == node_.raft().term();
  if (!is_own_tick) OnTickReceived(entry.position.term, ElapsedIn(*command));
}

void LogTimes::OnTickProposed(Time time) {
  has_changed_since_start_ = true;
  ticked_until_ = counted_until_ = time;
}

void LogTimes::OnSnapshotInstalled() {
  has_changed_since_start_ = true;
  SetAllTimes(node_.now());
  last_tick_.reset();
}

// A command that arrives just after a suspension may have waited through it. A leader ticks while
// keys have a TTL, so it proposed the command at about the time of the previous tick. But its clock
// may have stood still, so the estimate is never before the suspension.
Time LogTimes::EstimateCommandTime(Term term) const {
  const bool may_have_waited =
      last_suspension_ && node_.now() - last_suspension_->ended_at <= kMaxBacklogTime;
  const bool was_leader_ticking =
      last_tick_ && last_tick_->term == term && node_.state().expiring_count() > 0;
  if (!may_have_waited || !was_leader_ticking) return node_.now();
  return std::max(last_suspension_->missed_deadline,
                  last_tick_->proposed_by + Duration::Millis(kMaxTickIntervalMs));
}

// If the leader has counted less time than has passed, the rest stays to be counted. But no time
// before the last command does, because this tick may have given that command's key its deadline.
void LogTimes::OnTickReceived(Term term, Duration elapsed) {
  last_tick_ = DateTick(term, elapsed);
  counted_until_ = std::min(node_.now(), std::max(counted_until_ + elapsed, last_command_at_));
  ticked_until_ = last_command_at_ = std::min(counted_until_, last_tick_->proposed_by);
}

// A tick can arrive long after it was proposed. But it was proposed `elapsed` after the previous
// tick of its term, plus a quarter for the different speeds of two clocks. Such an estimate is
// carried on only through a burst of ticks, because the leader's clock may have stood still.
LogTimes::ReceivedTick LogTimes::DateTick(Term term, Duration elapsed) const {
  const Time now = node_.now();
  if (!last_tick_ || last_tick_->term != term) return {term, now, now, now};
  const bool continues_burst = now - last_tick_->burst_began_at <= kMaxTickBurst;
  const Time previous = continues_burst ? last_tick_->proposed_by : last_tick_->arrived_at;
  const Time proposed_by = previous + elapsed + elapsed / 4 + Duration::Millis(1);
  return {.term = term,
          .arrived_at = now,
          .proposed_by = std::min(now, proposed_by),
          .burst_began_at = continues_burst ? last_tick_->burst_began_at : now};
}

void LogTimes::SetAllTimes(Time time) { ticked_until_ = counted_until_ = last_command_at_ = time; }

}  // namespace tidemark::server
