// Measures the state machine with 100,000 keys. store_benchmark.cc has scans and expiry.
#include <malloc.h>

#include <cstdint>
#include <string>
#include <vector>

#include "benchmark/benchmark.h"
#include "common/base/random.h"
#include "node/kv/state_machine.h"
#include "protocol/command.h"

namespace tidemark::bench {

using kv::kKeyVersionsLevel;
using kv::StateMachine;
using protocol::Command;
using protocol::LogIndex;
using protocol::RegisterWriter;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;
using protocol::WriteId;

namespace {

constexpr uint64_t kKeys = 100'000;

// A machine that contains all keys, and commands for it. The commands get their ids when they are
// applied.
class Bench {
 public:
  Bench() {
    machine_.Apply(++index_, Command{{}, RegisterWriter{"n1", 7, 1}});
    machine_.RaiseLevel(kKeyVersionsLevel);
    for (uint64_t i = 0; i < kKeys; ++i) {
      Command command{{}, Write{Key(i), "12345678"}};
      Apply(&command, 0);
    }
  }

  static std::string Key(uint64_t i) { return "\"key" + std::to_string(i) + "\""; }

  void Apply(Command* command, uint64_t unanswered) {
    const uint64_t seq = ++index_;
    command->id = WriteId{1, seq, seq > unanswered ? seq - unanswered : 0};
    benchmark::DoNotOptimize(machine_.Apply(index_, *command));
  }

  std::vector<Command> Writes() {
    Random random(1);
    std::vector<Command> commands;
    for (int i = 0; i < 1 << 16; ++i) {
      commands.push_back(Command{{}, Write{Key(random.Next() % kKeys), std::to_string(i)}});
    }
    return commands;
  }

  StateMachine& machine() { return machine_; }
  LogIndex last() const { return index_; }

 private:
  StateMachine machine_;
  LogIndex index_ = 0;
};

void ApplyWrite(benchmark::State& state) {
  Bench bench;
  std::vector<Command> commands = bench.Writes();
  size_t next = 0;
  for (auto _ : state) {
    bench.Apply(&commands[next], static_cast<uint64_t>(state.range(0)));
    next = (next + 1) % commands.size();
  }
}
// The argument is the number of outcomes that the writer keeps.
BENCHMARK(ApplyWrite)->Arg(1)->Arg(1000)->Arg(60'000);

// Values of many sizes, so that most writes move their item.
void ApplyResizingWrite(benchmark::State& state) {
  Bench bench;
  std::vector<Command> commands = bench.Writes();
  size_t next = 0;
  for (auto _ : state) {
    Command& command = commands[next++ % commands.size()];
    std::get<Write>(command.operation).value.assign(next % 3 * 60 + 1, '1');
    bench.Apply(&command, 1);
  }
}
BENCHMARK(ApplyResizingWrite);

void PointRead(benchmark::State& state) {
  Bench bench;
  const std::vector<Command> commands = bench.Writes();
  size_t next = 0;
  for (auto _ : state) {
    const std::string& key = std::get<Write>(commands[next++ % commands.size()].operation).key;
    benchmark::DoNotOptimize(bench.machine().Get(key)->front());
  }
}
BENCHMARK(PointRead);

// Creates a million more keys in random order, and reports the memory that each takes.
void CreateKey(benchmark::State& state) {
  const auto allocated = [] {
#if __GLIBC_PREREQ(2, 33)
    const auto info = mallinfo2();
#else
    const auto info = mallinfo();
#endif
    return static_cast<double>(info.uordblks + info.hblkhd);
  };
  Bench bench;
  Random random(1);
  const double before = allocated();
  for (auto _ : state) {
    Command command{{}, Write{Bench::Key(random.Next()), std::string(random.Next() % 8 + 1, '1')}};
    bench.Apply(&command, 1);
  }
  state.counters["bytes_per_key"] = {allocated() - before, benchmark::Counter::kAvgIterations};
}
BENCHMARK(CreateKey)->Iterations(1'000'000);

void ApplyAppend(benchmark::State& state) {
  Bench bench;
  Command command{{}, Txn{{TxnOp{TxnOp::Kind::kAppend, "\"list\"", "12345678"}}}};
  for (auto _ : state) bench.Apply(&command, 1);
}
// Each iteration makes the list longer: the cost of an append must not grow with the list.
BENCHMARK(ApplyAppend)->Iterations(10'000);
BENCHMARK(ApplyAppend)->Iterations(1'000'000);

void HashOfTheState(benchmark::State& state) {
  Bench bench;
  for (auto _ : state) benchmark::DoNotOptimize(bench.machine().Hash());
}
BENCHMARK(HashOfTheState);

// A fork, and as many writes to it as the argument says. The cost must not depend on the 100,000
// keys in the base.
void ForkAndApply(benchmark::State& state) {
  Bench bench;
  std::vector<Command> commands = bench.Writes();
  commands.resize(static_cast<size_t>(state.range(0)));
  const LogIndex first = bench.last() + 1;
  for (auto _ : state) {
    StateMachine fork(&bench.machine());
    for (LogIndex index = first; Command & command : commands) {
      command.id = WriteId{1, index, index - 1};
      benchmark::DoNotOptimize(fork.Apply(index++, command));
    }
  }
}
BENCHMARK(ForkAndApply)->Arg(0)->Arg(1)->Arg(1000);

}  // namespace
}  // namespace tidemark::bench
