// Draws the requests that use versions, expiry, counters, listings and bounds on staleness. They
// have keys and random numbers of their own, so a run without them is not changed by them.
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "node/kv/data/item_pools.h"
#include "node/kv/hash.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/clients.h"

namespace tidemark::simulation {
namespace {

using check::Function;

// As the other keys, these change over time.
constexpr int64_t kStoreKeyLifeUs = 5'000'000;
// Their order by bytes is not that of their escaped texts, and some begin with others.
constexpr std::string_view kKeyEndings[] = {"a", "b", R"(a\n)", "a!", "", "a/b", R"(a\")", "ä"};
constexpr size_t kKeptPositions = 64;

template <typename T, size_t kSize>
T OneOf(const T (&all)[kSize], Random* random) {
  return all[random->Between(0, kSize - 1)];
}

std::string StoreKey(int64_t now_us, std::string_view ending) {
  return Concat("\"s", now_us / kStoreKeyLifeUs, "/", ending, "\"");
}

std::string DrawPrefix(int64_t now_us, Random* random) {
  if (ChancePercent(random, 30)) return R"("s")";
  return StoreKey(now_us, OneOf({"", "", "a", R"(a\n)", "c"}, random));
}

// The keys of programs and of a corrupted state are not in the history. They come before "s".
bool HasOtherKeys(const Plan& plan) {
  return plan.programs.percent > 0 || plan.Has(InjectionKind::kOddState);
}

protocol::ReadBounds DrawBounds(Random* random) {
  protocol::ReadBounds bounds;
  if (ChancePercent(random, 60)) {
    bounds.max_staleness = Duration::Millis(OneOf({0, 1, 10, 50, 100, 300, 1'000}, random));
  }
  if (ChancePercent(random, 40))
    bounds.if_behind = static_cast<protocol::IfBehind>(random->Between(0, 2));
  return bounds;
}

// Returns the keys of long values. They share one of the store's hash tables, as the keys of a
// large store do, so that a slice of a snapshot can end within that table.
const std::vector<std::string>& KeysOfLongValues() {
  static const auto* const kKeys = [] {
    auto* const keys = new std::vector<std::string>();
    for (int number = 0; keys->size() < 12; ++number) {
      std::string key = Concat("\"s/", number, "\"");
      if (kv::HashText(0, key) >> (64 - kv::kTableBits) == 0) keys->push_back(std::move(key));
    }
    return keys;
  }();
  return *kKeys;
}

}  // namespace

std::string Clients::DrawStoreKey(Random* random) const {
  return StoreKey(time_.now_us, kKeyEndings[random->Between(0, plan_.store->keys - 1)]);
}

bool Clients::DrawStore(Call* call, std::optional<bool> reads) {
  if (!plan_.store) return false;
  Random random = Chance(settings_.seed, 31, call->ordinal);
  if (!ChancePercent(&random, plan_.store->percent)) return false;
  call->extras = std::make_unique<Extras>();
  call->extras->jumped_us = time_.jumped_us;
  call->key = DrawStoreKey(&random);
  if (reads.value_or(ChancePercent(&random, 60))) {
    DrawStoreRead(&random, call);
  } else {
    DrawStoreWrite(&random, call);
  }
  DrawLevel3(call);
  DrawLongValues(call);
  DrawKeptTtl(call);
  return true;
}

void Clients::DrawStoreRead(Random* random, Call* call) {
  Extras& extras = *call->extras;
  call->function = OneOf({Function::kRead, Function::kRywRead, Function::kRywRead, Function::kScan,
                          Function::kScan, Function::kChanges, Function::kChanges},
                         random);
  extras.meta = ChancePercent(random, 50);
  if (call->function == Function::kRead) return;
  extras.bounds = DrawBounds(random);
  if (call->function == Function::kScan) DrawScan(random, &extras);
  if (call->function == Function::kChanges) DrawWatch(random, call);
}

void Clients::DrawScan(Random* random, Extras* extras) const {
  protocol::Scan& scan = extras->scan;
  if (ChancePercent(random, 50)) {
    scan.prefix = DrawPrefix(time_.now_us, random);
  } else if (ChancePercent(random, 80) || HasOtherKeys(plan_)) {
    scan.start = DrawStoreKey(random);
    const std::string end = DrawStoreKey(random);
    if (check::RankOf(end) > check::RankOf(scan.start)) scan.end = end;
  }
  if (ChancePercent(random, 30)) scan.after = DrawStoreKey(random);
  scan.limit = OneOf({1, 2, 3, 5, 1'000}, random);
  scan.reverse = ChancePercent(random, 30);
  scan.count_only = ChancePercent(random, 15);
  scan.keys_only = !scan.count_only && ChancePercent(random, 20);
  scan.meta = !scan.count_only && extras->meta;
}

// Most watchers go on from a position that some client was told lately.
void Clients::DrawWatch(Random* random, Call* call) const {
  Extras& extras = *call->extras;
  protocol::Watch& watch = extras.watch;
  if (ChancePercent(random, 30)) {
    watch.key = call->key;
  } else if (ChancePercent(random, 80) || HasOtherKeys(plan_)) {
    watch.prefix = DrawPrefix(time_.now_us, random);
  }
  watch.limit = OneOf({1, 2, 5, 1'000}, random);
  watch.keys_only = ChancePercent(random, 20);
  watch.meta = extras.meta;
  extras.waits = Duration::Millis(OneOf({0, 0, 5, 100, 700, 2'000}, random));
  if (positions_.empty() || ChancePercent(random, 15)) {
    watch.from_start = ChancePercent(random, 30);
    return;
  }
  const int64_t back =
      ChancePercent(random, 50) ? 0 : random->Between(0, std::ssize(positions_) - 1);
  watch.since = positions_.rbegin()[back];
  if (ChancePercent(random, 2)) watch.since->stamp ^= 1;
  if (ChancePercent(random, 1)) watch.since->index += 1'000'000;
  extras.since_may_be_refused = !reference_->past().Holds(*watch.since);
}

void Clients::NotePosition(const protocol::Session& position) {
  positions_.push_back(position);
  if (positions_.size() > kKeptPositions) positions_.pop_front();
}

void Clients::DrawStoreWrite(Random* random, Call* call) {
  Extras& extras = *call->extras;
  call->function = OneOf({Function::kWrite, Function::kWrite, Function::kWrite, Function::kWrite,
                          Function::kCas, Function::kDelete, Function::kTxn},
                         random);
  if (call->function == Function::kCas) {
    call->from = reference_->VersionsOf(call->key).back().value.value_or("0");
    return;
  }
  if (ChancePercent(random, 40)) extras.condition = DrawCondition(random, *call);
  if (call->function == Function::kTxn) extras.other_key = DrawStoreKey(random);
  if (call->function == Function::kWrite && ChancePercent(random, plan_.store->expiring_percent)) {
    extras.ttl_ms = random->Between(1, OneOf({5, 50, 300, 3'000}, random));
  }
}

// The clients look at the reference executor, because otherwise few conditions would hold.
protocol::Condition Clients::DrawCondition(Random* random, const Call& call) const {
  const std::vector<safety::ReferenceExecutor::Version>& versions =
      reference_->VersionsOf(call.key);
  const bool outdated = versions.size() > 1 && ChancePercent(random, 20);
  protocol::Condition condition;
  condition.index =
      ChancePercent(random, 25) ? 0 : reference_->ModIndexOf(versions.rbegin()[outdated ? 1 : 0]);
  if (call.function == Function::kTxn) return condition;
  if (ChancePercent(random, 10)) return {.exists = true};
  if (*condition.index != 0 && ChancePercent(random, 30)) {
    condition.stamp =
        reference_->past().At(*condition.index).stamp ^ (ChancePercent(random, 20) ? 1 : 0);
  }
  return condition;
}

// A quarter of the seeds have none of this, because sums are not unique, which weakens the checks
// of histories.
void Clients::DrawLevel3(Call* call) const {
  // With this number the rare runs of seed_test.sh are in that quarter, and so stay as they are.
  constexpr uint64_t kOfLevel3 = 732;
  if (Chance(settings_.seed, kOfLevel3, 0).Between(0, 3) == 0) return;
  Random random = Chance(settings_.seed, kOfLevel3, uint64_t{call->ordinal} + 1);
  Extras& extras = *call->extras;
  if (extras.bounds.max_staleness && ChancePercent(&random, 50)) {
    extras.bounds.stale_if_error =
        OneOf({Duration::Millis(1'500), Duration::Millis(5'000), protocol::kAnyAge}, &random);
  }
  if (!ChancePercent(&random, 40)) return;
  if (Writes(call->function)) return DrawTxnOps(&random, call);
  if (call->function != Function::kRywRead && call->function != Function::kScan) return;
  call->function = Function::kBatchRead;
  extras.batch = {.meta = extras.meta};
  for (int64_t n = random.Between(1, 5); n > 0; --n)
    extras.batch.keys.push_back(DrawStoreKey(&random));
}

void Clients::DrawTxnOps(Random* random, Call* call) const {
  using Op = protocol::TxnOp::Kind;
  Extras& extras = *call->extras;
  call->function = Function::kTxn;
  extras.condition = {.index = extras.condition.index};
  extras.ttl_ms.reset();
  for (int64_t n = random->Between(0, 3); n > 0; --n) {
    const std::string key = ChancePercent(random, 70) ? call->key : DrawStoreKey(random);
    const std::string ttl_ms = Concat(random->Between(1, OneOf({5, 50, 300, 3'000}, random)));
    const std::string added = ChancePercent(random, 5) ? Concat(INT64_MAX) : "1";
    extras.ops.push_back(OneOf<protocol::TxnOp>({{Op::kRead, key, ""},
                                                 {Op::kAdd, key, added},
                                                 {Op::kAdd, key, "-1"},
                                                 {Op::kDelete, key, ""},
                                                 {Op::kSetTtl, key, ttl_ms},
                                                 {Op::kSetTtlIfNone, key, ttl_ms}},
                                                random));
  }
  if (extras.condition.index) {
    extras.ops.push_back({Op::kIfIndex, call->key, Concat(*extras.condition.index)});
  }
  // The number in its last operation identifies the call.
  extras.ops.push_back({ChancePercent(random, 70) ? Op::kAdd : Op::kWrite, DrawStoreKey(random),
                        Concat(call->ordinal)});
}

// A long value gets its new lifetime in place, even while a snapshot needs the former one. This is
// drawn only if the workload is, so that the seeds of mutants and of seed_test.sh stay as they are.
void Clients::DrawLongValues(Call* call) const {
  // With this number the seeds of known_seeds_test.cc have no long values.
  constexpr uint64_t kOfLongValues = 749;
  const bool may =
      settings_.workload == Workload::kDrawn && plan_.large_permille > 0 && !plan_.slow;
  if (!may || !Writes(call->function)) return;
  if (Chance(settings_.seed, kOfLongValues, 0).Between(0, 1) == 0) return;
  Random random = Chance(settings_.seed, kOfLongValues, uint64_t{call->ordinal} + 1);
  if (ChancePercent(&random, 40)) return;
  using Op = protocol::TxnOp::Kind;
  const std::vector<std::string>& keys = KeysOfLongValues();
  Extras& extras = *call->extras;
  extras = {.jumped_us = extras.jumped_us};
  if (ChancePercent(&random, 30)) {
    // A record must fit into a segment.
    const auto longest = static_cast<int64_t>(plan_.segment_bytes / 4);
    call->function = Function::kWrite;
    call->key = keys[static_cast<size_t>(random.Between(0, std::ssize(keys) - 1))];
    call->large = static_cast<size_t>(random.Between(longest / 2, longest));
    return;
  }
  call->function = Function::kTxn;
  for (const std::string& key : keys) {
    if (ChancePercent(&random, 50))
      extras.ops.push_back({Op::kSetTtl, key, Concat(random.Between(1, 30'000))});
  }
  extras.ops.push_back({Op::kWrite, call->key, Concat(call->ordinal)});
}

// Lets a transaction end with a write that keeps its key's TTL. Like long values, this is drawn
// only if the workload is.
void Clients::DrawKeptTtl(Call* call) const {
  // With this number the seeds of known_seeds_test.cc have no such writes.
  constexpr uint64_t kOfKeptTtl = 750;
  std::vector<protocol::TxnOp>& ops = call->extras->ops;
  if (settings_.workload != Workload::kDrawn || ops.empty()) return;
  if (Chance(settings_.seed, kOfKeptTtl, 0).Between(0, 1) == 0) return;
  Random random = Chance(settings_.seed, kOfKeptTtl, uint64_t{call->ordinal} + 1);
  if (ChancePercent(&random, 50)) ops.back().kind = protocol::TxnOp::Kind::kWriteKeepTtl;
}

// One of level 2 changes its key twice, and perhaps another one.
protocol::Txn Clients::StoreTxnOf(const Call& call) {
  using Op = protocol::TxnOp::Kind;
  const Extras& extras = *call.extras;
  if (!extras.ops.empty()) return {extras.ops};
  protocol::Txn txn{{{Op::kRead, call.key, ""},
                     {Op::kWrite, call.key, Concat("-", call.ordinal)},
                     {Op::kWrite, extras.other_key, Concat(call.ordinal)},
                     {Op::kWrite, call.key, Concat(call.ordinal)}}};
  // It is judged by the state before the transaction, wherever it stands.
  if (extras.condition.index) {
    txn.ops.insert(txn.ops.begin() + 2, {Op::kIfIndex, call.key, Concat(*extras.condition.index)});
  }
  return txn;
}

// The history has no clocks that drift.
int64_t Clients::RecordedTtl(uint64_t ttl_ms) const {
  if (plan_.Has(InjectionKind::kClockJump)) return 1;
  const int64_t rate = plan_.Has(InjectionKind::kClockRate) ? kFastestClock : 1'000;
  return static_cast<int64_t>(ttl_ms) * 1'000'000 / rate;
}

// The history has no level that is raised.
void Clients::RecordExtras(const Call& call, check::Operation* operation) {
  const Extras& extras = *call.extras;
  check::Details& details = *history_.MutableDetails(operation);
  const auto text = [this](const std::string& key) {
    return key.empty() ? check::kMissing : history_.Intern(key);
  };
  if (extras.condition.index && !plan_.store->upgrade_us) {
    details.conditions.push_back({text(call.key), *extras.condition.index});
  }
  if (extras.ttl_ms) details.ttl = RecordedTtl(*extras.ttl_ms);
  if (extras.bounds.max_staleness) details.max_staleness = extras.bounds.max_staleness->us;
  if (call.function == Function::kScan) {
    operation->key = check::kMissing;
    details.prefix = text(extras.scan.prefix);
    details.start = text(extras.scan.start);
    details.end = text(extras.scan.end);
    details.after = text(extras.scan.after);
    details.reverse = extras.scan.reverse;
  } else if (call.function == Function::kChanges) {
    operation->key = text(extras.watch.key);
    details.prefix = text(extras.watch.prefix);
    if (extras.watch.since) details.since = extras.watch.since->index;
    if (extras.watch.from_start) details.since = 0;
  }
}

}  // namespace tidemark::simulation
