// Measures scans and expiry in a state machine with a million keys. `longest_ms` is the longest
// page or tick, for which a node's step is held up.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "benchmark/benchmark.h"
#include "common/base/assert.h"
#include "common/base/random.h"
#include "node/kv/testing/store.h"

namespace tidemark::bench {

using kv::Store;
using protocol::kMaxPageLimit;
using protocol::Page;
using protocol::Scan;
using protocol::Write;

namespace {

constexpr uint64_t kKeys = 1'000'000;
constexpr uint64_t kTtlMs = 60'000;

// A tenth of the keys have each of the prefixes "sessions/0/" to "sessions/9/".
std::string Key(uint64_t i) {
  return "\"sessions/" + std::to_string(i % 10) + "/" + std::to_string(Random(i).Next()) + "\"";
}

Store Filled(std::optional<uint64_t> ttl_ms) {
  Store store;
  for (uint64_t i = 0; i < kKeys; ++i) {
    store.Execute(Write{Key(i), std::string(64, '1'), {}, ttl_ms});
  }
  return store;
}

void NoteLongest(benchmark::State& state, const char* name, const auto& work) {
  const auto began = std::chrono::steady_clock::now();
  work();
  const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - began;
  state.counters[name] = std::max(state.counters[name].value, took.count());
}

void AllPages(benchmark::State& state, const Scan& first, uint64_t keys) {
  Store store = Filled(std::nullopt);
  for (auto _ : state) {
    Scan scan = first;
    uint64_t count = 0;
    do {
      NoteLongest(state, "longest_ms", [&] {
        const Page page = store->Scan(scan);
        count += page.count;
        scan.after = page.next_key;
      });
    } while (!scan.after.empty());
    TM_ASSERT(count == keys);
  }
}

void CountAMillion(benchmark::State& state) { AllPages(state, {.count_only = true}, kKeys); }
BENCHMARK(CountAMillion)->Iterations(10)->Unit(benchmark::kMillisecond);

void ScanATenth(benchmark::State& state) {
  AllPages(state, {.prefix = "\"sessions/4/\"", .limit = kMaxPageLimit}, kKeys / 10);
}
BENCHMARK(ScanATenth)->Iterations(10)->Unit(benchmark::kMillisecond);

void ExpireAMillion(benchmark::State& state) {
  Store store = Filled(kTtlMs);
  for (auto _ : state) {
    while (store->first_index_without_deadline() != 0) {
      NoteLongest(state, "longest_fixing_ms", [&] { store.AdvanceTime(0); });
    }
    while (store->size() > 0) {
      NoteLongest(state, "longest_ms", [&] { store.AdvanceTime(kTtlMs + 1); });
    }
  }
}
BENCHMARK(ExpireAMillion)->Iterations(1)->Unit(benchmark::kMillisecond);

// With its share of the tick that fixes the new deadline.
void Renew(benchmark::State& state) {
  Store store = Filled(kTtlMs);
  while (store->first_index_without_deadline() != 0) store.AdvanceTime(1);
  Random random(1);
  uint64_t renewals = 0;
  for (auto _ : state) {
    store.Execute(Write{Key(random.Next() % kKeys), std::string(64, '1'), {}, kTtlMs});
    if (++renewals % 100 == 0) store.AdvanceTime(1);
  }
}
BENCHMARK(Renew)->Iterations(500'000);

}  // namespace
}  // namespace tidemark::bench
