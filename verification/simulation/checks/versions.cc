// Checks versions, conditions, expiry and bounds on staleness. Times are true ones, which no node
// knows.
#include <algorithm>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/clients/clients.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

using Version = safety::ReferenceExecutor::Version;

// Returns whether `predicate` holds for a version that was current at `min_index` or later.
template <typename Predicate>
bool AnyVersionSince(const std::vector<Version>& versions, uint64_t min_index,
                     const Predicate& predicate) {
  for (auto version = versions.rbegin(); version != versions.rend(); ++version) {
    if (predicate(*version)) return true;
    if (version->since_index <= min_index) break;
  }
  return false;
}

// Returns whether the answer to `batch` would exceed `max_bytes` if each key had its longest value.
bool MayExceedAnswerLimit(const safety::ReferenceExecutor& reference,
                          const protocol::BatchRead& batch, uint64_t max_bytes) {
  uint64_t bytes = 0;
  for (const std::string& key : batch.keys) {
    size_t max_value_bytes = 0;
    for (const Version& version : reference.VersionsOf(key)) {
      if (version.value) max_value_bytes = std::max(max_value_bytes, version.value->size());
    }
    bytes += protocol::ItemOverheadBytes(batch.meta) + key.size() + max_value_bytes;
  }
  return bytes > max_bytes;
}

// The age that a stale answer names takes the place of the request's bound.
std::optional<Duration> StalenessBoundOf(const Call& call) {
  const StoreOptions& options = StoreOptionsOf(call);
  return options.reported_staleness ? options.reported_staleness->age
                                    : options.bounds.max_staleness;
}

}  // namespace

// The leaders' clocks may have run too fast, or jumped ahead, since the write was sent. If outages
// count, a follower's clock that has jumped between two ticks before the write has the same effect.
void Clients::CheckExpiry(uint64_t index, const std::string& key) {
  ++counters_.expiries;
  const Version& version = reference_executor_->VersionAt(key, index - 1);
  const Call* const call = FindCallOf(reference_executor_->at(version.ttl_set_index));
  if (call == nullptr) return;
  const int64_t ttl_us = static_cast<int64_t>(version.ttl_ms) * kMillisecondUs;
  const int64_t elapsed_us = true_time_.now_us - call->invoked_us;
  const int64_t rate_permille = true_time_.rates_differ ? kMaxClockRatePermille : 1'000;
  const int64_t harmless_jumps_us =
      plan_.options.counts_outages ? 0 : call->store_options->clock_jumps_at_invoke_us;
  if (elapsed_us * rate_permille / 1'000 + true_time_.total_jumps_us - harmless_jumps_us < ttl_us) {
    Fail(*call, "expiry",
         Concat("has a lifetime of ", version.ttl_ms, " ms, but expired at index ", index, ", ",
                elapsed_us, " µs after it was sent"));
  }
  const int64_t late_us = true_time_.now_us - commit_times_us_[version.ttl_set_index - 1] - ttl_us;
  if (IsFaultFree() && late_us > kMaxFaultFreeDelayUs) {
    Fail(*call, "calm",
         Concat("expired ", late_us / kMillisecondUs, " ms late although there are no faults"));
  }
}

void Clients::CheckNoOverdueKey(const Call& call, uint64_t index, int64_t as_of_us) {
  if (!lifetime_check_) return;
  if (const auto problem = lifetime_check_->FindOverdueKey(index, as_of_us)) {
    Fail(call, "lifetimes run on", *problem);
  }
}

bool Clients::AcceptReportedBounds(const Call& call, const protocol::ReadBounds& reported) {
  protocol::ReadBounds expected = call.store_options->bounds;
  if (call.function == check::Function::kChanges) expected.stale_if_error.reset();
  if (!reported.stale) return reported == expected;
  const std::optional<Duration>& age = reported.stale->age;
  if (!expected.stale_if_error || expected.max_staleness <= Duration() || IsFaultFree() ||
      age.value_or(protocol::kAnyAge) > *expected.stale_if_error) {
    Fail(call, "bounded staleness", "got a stale answer, although it allows none of that age now");
  }
  expected.max_staleness.reset();
  call.store_options->reported_staleness = expected.stale = reported.stale;
  history_.MutableDetails(&HistoryOperationOf(call))->max_staleness =
      age ? std::optional(age->us) : std::nullopt;
  return reported == expected;
}

// Every write that is acknowledged was committed before, so this demands a little more than the
// promise does.
uint64_t Clients::MinFreshIndex(const Call& call, int64_t as_of_us) const {
  if (!StalenessBoundOf(call)) return 0;
  const int64_t cutoff_us = as_of_us - StalenessBoundOf(call)->us;
  return static_cast<uint64_t>(std::ranges::lower_bound(commit_times_us_, cutoff_us) -
                               commit_times_us_.begin());
}

void Clients::CheckFreshness(const Call& call, uint64_t index, int64_t as_of_us) {
  if (const auto bound = StalenessBoundOf(call)) {
    CheckNoOverdueKey(call, index, as_of_us - bound->us);
  }
  const uint64_t min_index = MinFreshIndex(call, as_of_us);
  if (min_index != 0) ++counters_.bounded_reads;
  if (index >= min_index) return;
  Fail(call, "bounded staleness",
       Concat("was served at index ", index, ", but index ", min_index, " was committed ",
              (as_of_us - commit_times_us_[min_index - 1]) / kMillisecondUs,
              " ms before, and its bound is ", StalenessBoundOf(call)->ToMillis(), " ms"));
}

void Clients::CheckStoreRead(const Call& call, const protocol::Reply& reply) {
  std::optional<std::string> value;
  std::optional<protocol::KeyMeta> meta;
  const protocol::ServedByNode* served = nullptr;
  protocol::ReadBounds bounds;
  if (const auto* ok = std::get_if<protocol::ReadOk>(&reply.body)) {
    value = ok->value;
    meta = ok->meta;
  } else if (const auto* ryw_ok = std::get_if<protocol::RywReadOk>(&reply.body)) {
    value = ryw_ok->value;
    meta = ryw_ok->meta;
    served = &ryw_ok->served;
    bounds = ryw_ok->bounds;
  } else {
    const auto* error = std::get_if<protocol::Error>(&reply.body);
    if (error == nullptr || error->code != protocol::ErrorCode::kKeyMissing) return;
    if (error->mod_index) meta = protocol::KeyMeta{*error->mod_index};
    served = error->served ? &*error->served : nullptr;
    bounds = error->bounds;
  }
  if (!AcceptReportedBounds(call, bounds) || meta.has_value() != call.store_options->wants_meta) {
    return Fail(call, "answers fit", "got other bounds than it sent, or a version unasked or not");
  }
  uint64_t index = reply.session ? reply.session->index : 0;
  if (const auto* follower = std::get_if<protocol::ServedByFollower>(served)) {
    index = follower->proved_index.value_or(follower->follower_applied_index).value();
  }
  if (index != 0) {
    CheckFreshness(call, index, call.invoked_us);
  } else if (const uint64_t min_index = MinFreshIndex(call, call.invoked_us); min_index != 0) {
    ++counters_.bounded_reads;
    uint64_t read_index = 0;
    CheckValueCurrentSince(call, value ? &*value : nullptr, min_index, "bounded staleness",
                           &read_index);
  }
  if (meta && !safety_checker_->violation()) CheckMeta(call, value, *meta, index);
}

// Without an `index`, the value tells which version was read.
void Clients::CheckMeta(const Call& call, const std::optional<std::string>& value,
                        const protocol::KeyMeta& meta, uint64_t index) {
  const auto matches_version = [&](const Version& version) {
    if (version.value != value) return false;
    if (!value) return meta == protocol::KeyMeta();
    protocol::KeyMeta expected = reference_executor_->MetaAt(version, index);
    if (index == 0 && meta.ttl_ms && meta.ttl_ms < expected.ttl_ms) expected.ttl_ms = meta.ttl_ms;
    return meta == expected;
  };
  if (!(index != 0
            ? matches_version(reference_executor_->VersionAt(call.key, index))
            : AnyVersionSince(reference_executor_->VersionsOf(call.key), 0, matches_version))) {
    return Fail(call, "versions",
                Concat("was told the mod_index ", meta.mod_index, " and ", meta.ttl_ms.value_or(0),
                       " ms to live, which the log does not have for this value"));
  }
  RecordModIndex(call, meta.mod_index);
}

void Clients::RecordModIndex(const Call& call, uint64_t mod_index) {
  if (plan_.store->upgrade_at_us) return;
  history_.MutableDetails(&HistoryOperationOf(call))->found_version = {history_.Intern(call.key),
                                                                       mod_index};
}

void Clients::CheckIndexMismatch(const Call& call, const protocol::Error& error) {
  ++counters_.failed_conditions;
  const protocol::Condition& condition = call.store_options->condition;
  const bool is_correct =
      error.key == call.key &&
      AnyVersionSince(reference_executor_->VersionsOf(call.key), call.acked_index_at_invoke,
                      [&](const Version& version) {
                        return error.mod_index == reference_executor_->ModIndexOf(version) &&
                               !reference_executor_->ConditionHolds(condition, version);
                      });
  if (!is_correct) {
    return Fail(call, "versions",
                Concat("got the error: ", error.text, "; but no such version broke its condition ",
                       "from index ", call.acked_index_at_invoke, " on"));
  }
  if (condition.index && !condition.stamp) RecordModIndex(call, *error.mod_index);
}

// Returns whether a reason that came with level 2 or 3 can be given to this call.
bool Clients::IsReasonPossible(const Call& call, const protocol::Error& error) const {
  using protocol::Reason;
  const StoreOptions& options = StoreOptionsOf(call);
  if (error.reason == Reason::kIndexMismatch) return !options.condition.empty();
  using Refusal = protocol::WriteFate::Refusal;
  if (error.reason == Reason::kNotAnInteger) return call.refusal == Refusal::kNotAnInteger;
  if (error.reason == Reason::kOverflow) return call.refusal == Refusal::kOverflow;
  if (error.reason == Reason::kTooLarge && call.function == check::Function::kBatchRead) {
    return std::ranges::count(options.batch.keys, error.key) > 0 &&
           MayExceedAnswerLimit(*reference_executor_, options.batch, error.limit->limit_bytes);
  }
  if (error.reason == Reason::kStale) return options.bounds.max_staleness.has_value();
  if (error.reason == Reason::kBehind) return options.bounds.if_behind.has_value();
  if (error.reason == Reason::kLevelTooLow) return call.store_options && plan_.store->upgrade_at_us;
  if (error.reason != Reason::kCompacted) return true;
  // Without faults, only a small history forgets anything.
  const bool keeps_all_changes =
      IsFaultFree() && plan_.options.change_history_bytes == server::Options().change_history_bytes;
  return call.function == check::Function::kChanges && !keeps_all_changes;
}

}  // namespace tidemark::simulation
