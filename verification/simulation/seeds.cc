// Runs many seeds as a test: seeds N SECONDS [FIRST]. Shards (of Bazel or a remote execution
// cluster) and repetitions (--runs_per_test) each take different seeds.
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>

#include "verification/simulation/campaign/isolated.h"
#include "verification/simulation/campaign/repeat.h"
#include "verification/simulation/campaign/result_line.h"
#include "verification/simulation/faults/fault_names.h"

namespace tidemark::simulation {
namespace {

uint64_t GetEnvNumber(const char* name, uint64_t default_value) {
  const char* const text = std::getenv(name);
  return text == nullptr ? default_value : std::strtoull(text, nullptr, 10);
}

// Shard i of n takes the i-th of n equal parts; each repetition begins where the one before it
// ended.
SeedBatch BatchOfThisShard(uint64_t seed_count, uint64_t first_seed) {
  const uint64_t shard_count = GetEnvNumber("TEST_TOTAL_SHARDS", 1);
  const uint64_t shard_index = GetEnvNumber("TEST_SHARD_INDEX", 0);
  const uint64_t repetition = GetEnvNumber("TEST_RUN_NUMBER", 1);
  if (const char* file = std::getenv("TEST_SHARD_STATUS_FILE")) std::ofstream(file).flush();
  SeedBatch batch;
  const uint64_t shard_offset = seed_count * shard_index / shard_count;
  batch.first_seed = first_seed + (repetition - 1) * seed_count + shard_offset;
  batch.seed_count = seed_count * (shard_index + 1) / shard_count - shard_offset;
  return batch;
}

int RunSeeds(const SeedBatch& batch) {
  RunResult totals;
  uint64_t failed_count = 0;
  const absl::Status status = RunBatch(batch, [&](const SeedRun& run) {
    AddCounts(run.result, &totals);
    if (!run.result.violation) return true;
    ++failed_count;
    Settings settings = batch.settings;
    settings.seed = run.seed;
    std::printf("seed %llu: %s: %s\nTo repeat it:\n  %s\n",
                static_cast<unsigned long long>(run.seed), run.result.violation->check.c_str(),
                run.result.violation->text.c_str(), RepeatCommand(settings).c_str());
    return true;
  });
  if (!status.ok()) std::printf("%s\n", std::string(status.message()).c_str());
  std::printf("seeds %llu to %llu: %llu failed; %llu session reads, %llu elections\n",
              static_cast<unsigned long long>(batch.first_seed),
              static_cast<unsigned long long>(batch.first_seed + batch.seed_count - 1),
              static_cast<unsigned long long>(failed_count),
              static_cast<unsigned long long>(totals.clients.session_reads),
              static_cast<unsigned long long>(totals.election_count));
  const Clients::Counters& counters = totals.clients;
  std::printf(
      "%llu tokens, %llu proved reads, %llu made-up tokens, %llu writes under clients' own "
      "ids, %llu repetitions, %llu fates, %llu cancellations\n",
      static_cast<unsigned long long>(counters.received_tokens),
      static_cast<unsigned long long>(counters.proved_reads),
      static_cast<unsigned long long>(counters.forged_tokens),
      static_cast<unsigned long long>(counters.writes_with_id),
      static_cast<unsigned long long>(counters.write_retries),
      static_cast<unsigned long long>(counters.fate_replies),
      static_cast<unsigned long long>(counters.cancellations));
  std::printf("programs: %llu calls served, %llu refused for a lost history, %llu statuses\n",
              static_cast<unsigned long long>(totals.programs.served_calls),
              static_cast<unsigned long long>(totals.programs.refused_calls),
              static_cast<unsigned long long>(totals.programs.status_replies));
  std::printf("played: %s\n", FormatFaultCounts(totals.fault_counts).c_str());
  // If nothing happened, the run proves nothing.
  const bool did_too_little =
      counters.session_reads < batch.seed_count || totals.election_count < batch.seed_count ||
      counters.received_tokens < batch.seed_count || counters.writes_with_id < batch.seed_count ||
      counters.scan_pages < batch.seed_count || counters.received_changes < batch.seed_count ||
      counters.expiries < batch.seed_count || counters.bounded_reads < batch.seed_count ||
      totals.replicas.local_replies < batch.seed_count;
  return status.ok() && failed_count == 0 && !did_too_little ? 0 : 1;
}

}  // namespace
}  // namespace tidemark::simulation

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fprintf(stderr, "usage: seeds COUNT SIMULATED_SECONDS [FIRST]\n");
    return 2;
  }
  const uint64_t first = argc > 3 ? std::strtoull(argv[3], nullptr, 10) : 1;
  auto batch = tidemark::simulation::BatchOfThisShard(std::strtoull(argv[1], nullptr, 10), first);
  batch.settings.sim_seconds = std::strtoll(argv[2], nullptr, 10);
  return tidemark::simulation::RunSeeds(batch);
}
