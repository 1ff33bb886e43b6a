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
constexpr int64_t kStoreKeyLifetimeUs = 5'000'000;
// Their order by bytes is not that of their escaped texts, and some begin with others.
constexpr std::string_view kKeySuffixes[] = {"a", "b", R"(a\n)", "a!", "", "a/b", R"(a\")", "ä"};
constexpr size_t kMaxRecentPositions = 64;

template <typename T, size_t kSize>
T DrawOneOf(const T (&choices)[kSize], Random* random) {
  return choices[random->Between(0, kSize - 1)];
}

std::string StoreKey(int64_t now_us, std::string_view suffix) {
  return Concat("\"s", now_us / kStoreKeyLifetimeUs, "/", suffix, "\"");
}

std::string DrawPrefix(int64_t now_us, Random* random) {
  if (ChancePercent(random, 30)) return R"("s")";
  return StoreKey(now_us, DrawOneOf({"", "", "a", R"(a\n)", "c"}, random));
}

// The keys of programs and of a corrupted state are not in the history. They come before "s".
bool HasUnrecordedKeys(const Plan& plan) {
  return plan.programs.operation_percent > 0 || plan.HasInjection(InjectionKind::kDivergedState);
}

protocol::ReadBounds DrawBounds(Random* random) {
  protocol::ReadBounds bounds;
  if (ChancePercent(random, 60)) {
    bounds.max_staleness = Duration::Millis(DrawOneOf({0, 1, 10, 50, 100, 300, 1'000}, random));
  }
  if (ChancePercent(random, 40)) {
    bounds.if_behind = static_cast<protocol::IfBehind>(random->Between(0, 2));
  }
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
  return StoreKey(true_time_.now_us,
                  kKeySuffixes[random->Between(0, plan_.store->active_key_count - 1)]);
}

bool Clients::MaybeDrawStoreCall(Call* call, std::optional<bool> is_read) {
  if (!plan_.store) return false;
  Random random = MakeRandomStream(settings_.seed, 31, call->ordinal);
  if (!ChancePercent(&random, plan_.store->operation_percent)) return false;
  call->store_options = std::make_unique<StoreOptions>();
  call->store_options->clock_jumps_at_invoke_us = true_time_.total_jumps_us;
  call->key = DrawStoreKey(&random);
  if (is_read.value_or(ChancePercent(&random, 60))) {
    DrawStoreRead(&random, call);
  } else {
    DrawStoreWrite(&random, call);
  }
  MaybeUseLevel3Features(call);
  DrawLongValues(call);
  DrawKeptTtl(call);
  return true;
}

void Clients::DrawStoreRead(Random* random, Call* call) {
  StoreOptions& options = *call->store_options;
  call->function =
      DrawOneOf({Function::kRead, Function::kRywRead, Function::kRywRead, Function::kScan,
                 Function::kScan, Function::kChanges, Function::kChanges},
                random);
  options.wants_meta = ChancePercent(random, 50);
  if (call->function == Function::kRead) return;
  options.bounds = DrawBounds(random);
  if (call->function == Function::kScan) DrawScan(random, &options);
  if (call->function == Function::kChanges) DrawWatch(random, call);
}

void Clients::DrawScan(Random* random, StoreOptions* options) const {
  protocol::Scan& scan = options->scan;
  if (ChancePercent(random, 50)) {
    scan.prefix = DrawPrefix(true_time_.now_us, random);
  } else if (ChancePercent(random, 80) || HasUnrecordedKeys(plan_)) {
    scan.start = DrawStoreKey(random);
    const std::string end = DrawStoreKey(random);
    if (check::SortKeyOf(end) > check::SortKeyOf(scan.start)) scan.end = end;
  }
  if (ChancePercent(random, 30)) scan.after = DrawStoreKey(random);
  scan.limit = DrawOneOf({1, 2, 3, 5, 1'000}, random);
  scan.reverse = ChancePercent(random, 30);
  scan.count_only = ChancePercent(random, 15);
  scan.keys_only = !scan.count_only && ChancePercent(random, 20);
  scan.meta = !scan.count_only && options->wants_meta;
}

// Most watchers go on from a position that some client was told lately.
void Clients::DrawWatch(Random* random, Call* call) const {
  StoreOptions& options = *call->store_options;
  protocol::Watch& watch = options.watch;
  if (ChancePercent(random, 30)) {
    watch.key = call->key;
  } else if (ChancePercent(random, 80) || HasUnrecordedKeys(plan_)) {
    watch.prefix = DrawPrefix(true_time_.now_us, random);
  }
  watch.limit = DrawOneOf({1, 2, 5, 1'000}, random);
  watch.keys_only = ChancePercent(random, 20);
  watch.meta = options.wants_meta;
  options.max_wait = Duration::Millis(DrawOneOf({0, 0, 5, 100, 700, 2'000}, random));
  if (recent_positions_.empty() || ChancePercent(random, 15)) {
    watch.from_start = ChancePercent(random, 30);
    return;
  }
  const int64_t positions_back =
      ChancePercent(random, 50) ? 0 : random->Between(0, std::ssize(recent_positions_) - 1);
  watch.since = recent_positions_.rbegin()[positions_back];
  if (ChancePercent(random, 2)) watch.since->stamp ^= 1;
  if (ChancePercent(random, 1)) watch.since->index += 1'000'000;
  options.since_may_be_refused = !reference_executor_->term_history().IsValid(*watch.since);
}

void Clients::RememberPosition(const protocol::Session& position) {
  recent_positions_.push_back(position);
  if (recent_positions_.size() > kMaxRecentPositions) recent_positions_.pop_front();
}

void Clients::DrawStoreWrite(Random* random, Call* call) {
  StoreOptions& options = *call->store_options;
  call->function = DrawOneOf({Function::kWrite, Function::kWrite, Function::kWrite,
                              Function::kWrite, Function::kCas, Function::kDelete, Function::kTxn},
                             random);
  if (call->function == Function::kCas) {
    call->cas_expected = reference_executor_->VersionsOf(call->key).back().value.value_or("0");
    return;
  }
  if (ChancePercent(random, 40)) options.condition = DrawCondition(random, *call);
  if (call->function == Function::kTxn) options.other_key = DrawStoreKey(random);
  if (call->function == Function::kWrite && ChancePercent(random, plan_.store->expiring_percent)) {
    options.ttl_ms = random->Between(1, DrawOneOf({5, 50, 300, 3'000}, random));
  }
}

// The clients look at the reference executor, because otherwise few conditions would hold.
protocol::Condition Clients::DrawCondition(Random* random, const Call& call) const {
  const std::vector<safety::ReferenceExecutor::Version>& versions =
      reference_executor_->VersionsOf(call.key);
  const bool is_outdated = versions.size() > 1 && ChancePercent(random, 20);
  protocol::Condition condition;
  condition.index = ChancePercent(random, 25)
                        ? 0
                        : reference_executor_->ModIndexOf(versions.rbegin()[is_outdated ? 1 : 0]);
  if (call.function == Function::kTxn) return condition;
  if (ChancePercent(random, 10)) return {.must_exist = true};
  if (*condition.index != 0 && ChancePercent(random, 30)) {
    condition.stamp = reference_executor_->term_history().SessionAt(*condition.index).stamp ^
                      (ChancePercent(random, 20) ? 1 : 0);
  }
  return condition;
}

// A quarter of the seeds have none of this, because sums are not unique, which weakens the checks
// of histories.
void Clients::MaybeUseLevel3Features(Call* call) const {
  // With this number the rare runs of seed_test.sh are in that quarter, and so stay as they are.
  constexpr uint64_t kLevel3Stream = 732;
  if (MakeRandomStream(settings_.seed, kLevel3Stream, 0).Between(0, 3) == 0) return;
  Random random = MakeRandomStream(settings_.seed, kLevel3Stream, uint64_t{call->ordinal} + 1);
  StoreOptions& options = *call->store_options;
  if (options.bounds.max_staleness && ChancePercent(&random, 50)) {
    options.bounds.stale_if_error =
        DrawOneOf({Duration::Millis(1'500), Duration::Millis(5'000), protocol::kAnyAge}, &random);
  }
  if (!ChancePercent(&random, 40)) return;
  if (IsUpdate(call->function)) return DrawTxnOps(&random, call);
  if (call->function != Function::kRywRead && call->function != Function::kScan) return;
  call->function = Function::kBatchRead;
  options.batch = {.meta = options.wants_meta};
  for (int64_t n = random.Between(1, 5); n > 0; --n) {
    options.batch.keys.push_back(DrawStoreKey(&random));
  }
}

void Clients::DrawTxnOps(Random* random, Call* call) const {
  using Op = protocol::TxnOp::Kind;
  StoreOptions& options = *call->store_options;
  call->function = Function::kTxn;
  options.condition = {.index = options.condition.index};
  options.ttl_ms.reset();
  for (int64_t n = random->Between(0, 3); n > 0; --n) {
    const std::string key = ChancePercent(random, 70) ? call->key : DrawStoreKey(random);
    const std::string ttl_ms = Concat(random->Between(1, DrawOneOf({5, 50, 300, 3'000}, random)));
    const std::string increment = ChancePercent(random, 5) ? Concat(INT64_MAX) : "1";
    options.txn_ops.push_back(DrawOneOf<protocol::TxnOp>({{Op::kRead, key, ""},
                                                          {Op::kAdd, key, increment},
                                                          {Op::kAdd, key, "-1"},
                                                          {Op::kDelete, key, ""},
                                                          {Op::kSetTtl, key, ttl_ms},
                                                          {Op::kSetTtlIfNone, key, ttl_ms}},
                                                         random));
  }
  if (options.condition.index) {
    options.txn_ops.push_back({Op::kIfIndex, call->key, Concat(*options.condition.index)});
  }
  // The number in its last operation identifies the call.
  options.txn_ops.push_back({ChancePercent(random, 70) ? Op::kAdd : Op::kWrite,
                             DrawStoreKey(random), Concat(call->ordinal)});
}

// A long value gets its new lifetime in place, even while a snapshot needs the former one. This is
// drawn only if the workload is, so that the seeds of mutants and of seed_test.sh stay as they are.
void Clients::DrawLongValues(Call* call) const {
  // With this number the seeds of known_seeds_test.cc have no long values.
  constexpr uint64_t kLongValuesStream = 749;
  const bool is_enabled =
      settings_.workload == Workload::kDrawn && plan_.large_value_permille > 0 && !plan_.slowness;
  if (!is_enabled || !IsUpdate(call->function)) return;
  if (MakeRandomStream(settings_.seed, kLongValuesStream, 0).Between(0, 1) == 0) return;
  Random random = MakeRandomStream(settings_.seed, kLongValuesStream, uint64_t{call->ordinal} + 1);
  if (ChancePercent(&random, 40)) return;
  using Op = protocol::TxnOp::Kind;
  const std::vector<std::string>& keys = KeysOfLongValues();
  StoreOptions& options = *call->store_options;
  options = {.clock_jumps_at_invoke_us = options.clock_jumps_at_invoke_us};
  if (ChancePercent(&random, 30)) {
    // A record must fit into a segment.
    const auto max_padding_bytes = static_cast<int64_t>(plan_.segment_bytes / 4);
    call->function = Function::kWrite;
    call->key = keys[static_cast<size_t>(random.Between(0, std::ssize(keys) - 1))];
    call->padding_bytes =
        static_cast<size_t>(random.Between(max_padding_bytes / 2, max_padding_bytes));
    return;
  }
  call->function = Function::kTxn;
  for (const std::string& key : keys) {
    if (ChancePercent(&random, 50)) {
      options.txn_ops.push_back({Op::kSetTtl, key, Concat(random.Between(1, 30'000))});
    }
  }
  options.txn_ops.push_back({Op::kWrite, call->key, Concat(call->ordinal)});
}

// Lets a transaction end with a write that keeps its key's TTL. Like long values, this is drawn
// only if the workload is.
void Clients::DrawKeptTtl(Call* call) const {
  // With this number the seeds of known_seeds_test.cc have no such writes.
  constexpr uint64_t kKeptTtlStream = 750;
  std::vector<protocol::TxnOp>& ops = call->store_options->txn_ops;
  if (settings_.workload != Workload::kDrawn || ops.empty()) return;
  if (MakeRandomStream(settings_.seed, kKeptTtlStream, 0).Between(0, 1) == 0) return;
  Random random = MakeRandomStream(settings_.seed, kKeptTtlStream, uint64_t{call->ordinal} + 1);
  if (ChancePercent(&random, 50)) ops.back().kind = protocol::TxnOp::Kind::kWriteKeepTtl;
}

// One of level 2 changes its key twice, and perhaps another one.
protocol::Txn Clients::StoreTxnOf(const Call& call) {
  using Op = protocol::TxnOp::Kind;
  const StoreOptions& options = *call.store_options;
  if (!options.txn_ops.empty()) return {options.txn_ops};
  protocol::Txn txn{{{Op::kRead, call.key, ""},
                     {Op::kWrite, call.key, Concat("-", call.ordinal)},
                     {Op::kWrite, options.other_key, Concat(call.ordinal)},
                     {Op::kWrite, call.key, Concat(call.ordinal)}}};
  // It is evaluated against the state before the transaction, wherever it stands.
  if (options.condition.index) {
    txn.ops.insert(txn.ops.begin() + 2, {Op::kIfIndex, call.key, Concat(*options.condition.index)});
  }
  return txn;
}

// The history has no clocks that drift.
int64_t Clients::RecordedTtl(uint64_t ttl_ms) const {
  if (plan_.HasInjection(InjectionKind::kClockJump)) return 1;
  const int64_t rate =
      plan_.HasInjection(InjectionKind::kClockRate) ? kMaxClockRatePermille : 1'000;
  return static_cast<int64_t>(ttl_ms) * 1'000'000 / rate;
}

// The history has no level that is raised.
void Clients::RecordStoreOptions(const Call& call, check::Operation* operation) {
  const StoreOptions& options = *call.store_options;
  check::OperationDetails& details = *history_.MutableDetails(operation);
  const auto intern_key = [this](const std::string& key) {
    return key.empty() ? check::kMissing : history_.Intern(key);
  };
  if (options.condition.index && !plan_.store->upgrade_at_us) {
    details.conditions.push_back({intern_key(call.key), *options.condition.index});
  }
  if (options.ttl_ms) details.ttl = RecordedTtl(*options.ttl_ms);
  if (options.bounds.max_staleness) details.max_staleness = options.bounds.max_staleness->us;
  if (call.function == Function::kScan) {
    operation->key = check::kMissing;
    details.prefix = intern_key(options.scan.prefix);
    details.start = intern_key(options.scan.start);
    details.end = intern_key(options.scan.end);
    details.after = intern_key(options.scan.after);
    details.reverse = options.scan.reverse;
  } else if (call.function == Function::kChanges) {
    operation->key = intern_key(options.watch.key);
    details.prefix = intern_key(options.watch.prefix);
    if (options.watch.since) details.since = options.watch.since->index;
    if (options.watch.from_start) details.since = 0;
  }
}

}  // namespace tidemark::simulation
