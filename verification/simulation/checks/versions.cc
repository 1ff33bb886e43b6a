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

// Returns whether `holds` for a version that was current at `floor` or later.
template <typename Holds>
bool AnyFrom(const std::vector<Version>& versions, uint64_t floor, const Holds& holds) {
  for (auto version = versions.rbegin(); version != versions.rend(); ++version) {
    if (holds(*version)) return true;
    if (version->since <= floor) break;
  }
  return false;
}

// Returns whether the answer to `batch` would exceed `max_bytes` if each key had its longest value.
bool MayExceed(const safety::ReferenceExecutor& reference, const protocol::BatchRead& batch,
               uint64_t max_bytes) {
  uint64_t bytes = 0;
  for (const std::string& key : batch.keys) {
    size_t longest = 0;
    for (const Version& version : reference.VersionsOf(key)) {
      if (version.value) longest = std::max(longest, version.value->size());
    }
    bytes += protocol::BytesAroundItem(batch.meta) + key.size() + longest;
  }
  return bytes > max_bytes;
}

// The age that a stale answer names takes the place of the request's bound.
std::optional<Duration> BoundOf(const Call& call) {
  const Extras& extras = ExtrasOf(call);
  return extras.stale ? extras.stale->age : extras.bounds.max_staleness;
}

}  // namespace

// The leaders' clocks may have run too fast, or jumped ahead, since the write was sent.
void Clients::CheckExpiry(uint64_t index, const std::string& key) {
  ++counters_.expiries;
  const Version& version = reference_->VersionAt(key, index - 1);
  const Call* const call = WrittenBy(reference_->at(version.ttl_since));
  if (call == nullptr) return;
  const int64_t ttl_us = static_cast<int64_t>(version.ttl_ms) * kMs;
  const int64_t passed_us = time_.now_us - call->invoked_us;
  const int64_t rate = time_.rates_differ ? kFastestClock : 1'000;
  if (passed_us * rate / 1'000 + time_.jumped_us - call->extras->jumped_us < ttl_us) {
    Fail(*call, "expiry",
         Concat("has a lifetime of ", version.ttl_ms, " ms, but expired at index ", index, ", ",
                passed_us, " µs after it was sent"));
  }
  const int64_t late_us = time_.now_us - committed_us_[version.ttl_since - 1] - ttl_us;
  if (IsCalm() && late_us > kCalmDelayUs) {
    Fail(*call, "calm", Concat("expired ", late_us / kMs, " ms late although there are no faults"));
  }
}

bool Clients::TakeBounds(const Call& call, const protocol::ReadBounds& told) {
  protocol::ReadBounds right = call.extras->bounds;
  if (call.function == check::Function::kChanges) right.stale_if_error.reset();
  if (!told.stale) return told == right;
  const std::optional<Duration>& age = told.stale->age;
  if (!right.stale_if_error || right.max_staleness <= Duration() || IsCalm() ||
      age.value_or(protocol::kAnyAge) > *right.stale_if_error) {
    Fail(call, "bounded staleness", "got a stale answer, although it allows none of that age now");
  }
  right.max_staleness.reset();
  call.extras->stale = right.stale = told.stale;
  history_.MutableDetails(&Recorded(call))->max_staleness =
      age ? std::optional(age->us) : std::nullopt;
  return told == right;
}

// Every write that is acknowledged was committed before, so this demands a little more than the
// promise does.
uint64_t Clients::FreshIndex(const Call& call, int64_t as_of_us) const {
  if (!BoundOf(call)) return 0;
  const int64_t before_us = as_of_us - BoundOf(call)->us;
  return static_cast<uint64_t>(
      std::lower_bound(committed_us_.begin(), committed_us_.end(), before_us) -
      committed_us_.begin());
}

void Clients::CheckFresh(const Call& call, uint64_t index, int64_t as_of_us) {
  const uint64_t due = FreshIndex(call, as_of_us);
  if (due != 0) ++counters_.bounded;
  if (index >= due) return;
  Fail(call, "bounded staleness",
       Concat("was served at index ", index, ", but index ", due, " was committed ",
              (as_of_us - committed_us_[due - 1]) / kMs, " ms before, and its bound is ",
              BoundOf(call)->ToMillis(), " ms"));
}

void Clients::CheckStoreRead(const Call& call, const protocol::Reply& reply) {
  std::optional<std::string> value;
  std::optional<protocol::KeyMeta> meta;
  const protocol::Served* served = nullptr;
  protocol::ReadBounds bounds;
  if (const auto* ok = std::get_if<protocol::ReadOk>(&reply.body)) {
    value = ok->value;
    meta = ok->meta;
  } else if (const auto* own = std::get_if<protocol::RywReadOk>(&reply.body)) {
    value = own->value;
    meta = own->meta;
    served = &own->served;
    bounds = own->bounds;
  } else {
    const auto* error = std::get_if<protocol::Error>(&reply.body);
    if (error == nullptr || error->code != protocol::ErrorCode::kKeyMissing) return;
    if (error->mod_index) meta = protocol::KeyMeta{*error->mod_index};
    served = error->served ? &*error->served : nullptr;
    bounds = error->bounds;
  }
  if (!TakeBounds(call, bounds) || meta.has_value() != call.extras->meta) {
    return Fail(call, "answers fit", "got other bounds than it sent, or a version unasked or not");
  }
  uint64_t index = reply.session ? reply.session->index : 0;
  if (const auto* follower = std::get_if<protocol::ServedByFollower>(served)) {
    index = follower->proved_index.value_or(follower->follower_applied_index).value();
  }
  if (index != 0) {
    CheckFresh(call, index, call.invoked_us);
  } else if (const uint64_t due = FreshIndex(call, call.invoked_us); due != 0) {
    ++counters_.bounded;
    uint64_t position = 0;
    CheckNewEnough(call, value ? &*value : nullptr, due, "bounded staleness", &position);
  }
  if (meta && !safety_checker_->violation()) CheckMeta(call, value, *meta, index);
}

// Without an `index`, the value tells which version was read.
void Clients::CheckMeta(const Call& call, const std::optional<std::string>& value,
                        const protocol::KeyMeta& meta, uint64_t index) {
  const auto fits = [&](const Version& version) {
    if (version.value != value) return false;
    if (!value) return meta == protocol::KeyMeta();
    protocol::KeyMeta right = reference_->MetaAt(version, index);
    if (index == 0 && meta.ttl_ms && meta.ttl_ms < right.ttl_ms) right.ttl_ms = meta.ttl_ms;
    return meta == right;
  };
  if (!(index != 0 ? fits(reference_->VersionAt(call.key, index))
                   : AnyFrom(reference_->VersionsOf(call.key), 0, fits))) {
    return Fail(call, "versions",
                Concat("was told the mod_index ", meta.mod_index, " and ", meta.ttl_ms.value_or(0),
                       " ms to live, which the log does not have for this value"));
  }
  RecordFound(call, meta.mod_index);
}

void Clients::RecordFound(const Call& call, uint64_t mod_index) {
  if (plan_.store->upgrade_us) return;
  history_.MutableDetails(&Recorded(call))->found = {history_.Intern(call.key), mod_index};
}

void Clients::CheckMismatch(const Call& call, const protocol::Error& error) {
  ++counters_.mismatches;
  const protocol::Condition& condition = call.extras->condition;
  const bool right =
      error.key == call.key &&
      AnyFrom(reference_->VersionsOf(call.key), call.floor, [&](const Version& version) {
        return error.mod_index == reference_->ModIndexOf(version) &&
               !reference_->Holds(condition, version);
      });
  if (!right) {
    return Fail(call, "versions",
                Concat("got the error: ", error.text, "; but no such version broke its condition ",
                       "from index ", call.floor, " on"));
  }
  if (condition.index && !condition.stamp) RecordFound(call, *error.mod_index);
}

// Returns whether a reason that came with level 2 or 3 can be given to this call.
bool Clients::FitsExtras(const Call& call, const protocol::Error& error) const {
  using protocol::Reason;
  const Extras& extras = ExtrasOf(call);
  if (error.reason == Reason::kIndexMismatch) return !extras.condition.empty();
  using Refusal = protocol::Fated::Refusal;
  if (error.reason == Reason::kNotAnInteger) return call.refusal == Refusal::kNotAnInteger;
  if (error.reason == Reason::kOverflow) return call.refusal == Refusal::kOverflow;
  if (error.reason == Reason::kTooLarge && call.function == check::Function::kBatchRead) {
    return std::ranges::count(extras.batch.keys, error.key) > 0 &&
           MayExceed(*reference_, extras.batch, error.limit->bytes);
  }
  if (error.reason == Reason::kStale) return extras.bounds.max_staleness.has_value();
  if (error.reason == Reason::kBehind) return extras.bounds.if_behind.has_value();
  if (error.reason == Reason::kLevelTooLow) return call.extras && plan_.store->upgrade_us;
  if (error.reason != Reason::kCompacted) return true;
  // Without faults, only a small history forgets anything.
  const bool keeps_all =
      IsCalm() && plan_.options.change_history_bytes == server::Options().change_history_bytes;
  return call.function == check::Function::kChanges && !keeps_all;
}

}  // namespace tidemark::simulation
