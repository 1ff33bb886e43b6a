// What one request costs a node: allocations, instructions, time.
//
//   bazel run --config=opt //bench/node:server_benchmark
//
// Instructions are counted by callgrind, which this program starts for each operation. To see where
// they are spent:
//
//   valgrind --tool=callgrind --toggle-collect='*Counted*'
//       bazel-bin/bench/node/server_benchmark ryw_read
//
// Counted are the node that the client asks, from the line to the answer's line, and of a node of
// three what it does with its peers' messages; not their text, nor what the disk and the peers do.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/types/span.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/server/server.h"
#include "node/wire/gateway.h"
#include "protocol/reply_codec.h"

namespace {

constexpr int kCount = 10'000;

uint64_t allocations = 0;

}  // namespace

void* operator new(size_t size) {
  ++allocations;
  if (void* const memory = std::malloc(size)) return memory;
  throw std::bad_alloc();
}
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, size_t /*size*/) noexcept { std::free(memory); }

namespace tidemark::bench {

using protocol::ClientRequest;
using protocol::Reply;
using server::BatchPersisted;
using server::DeadlinePassed;
using server::Input;
using server::Options;
using server::Output;
using server::PeerMessage;
using server::RecoveredState;
using server::Server;
using server::StartParameters;

namespace {

struct Cost {
  uint64_t step_allocations = 0;
  uint64_t line_allocations = 0;
  std::chrono::nanoseconds time{};
};

// Adds what happens as long as it is there.
class Meter {
 public:
  Meter(uint64_t* sum, Cost* cost) : sum_(sum), cost_(cost) {}
  ~Meter() {
    cost_->time += std::chrono::steady_clock::now() - begun_;
    *sum_ += allocations - before_;
  }

 private:
  uint64_t* const sum_;
  Cost* const cost_;
  const uint64_t before_ = allocations;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
};

[[gnu::noinline]] Output& CountedStep(Server* server, Time now, Input* input) {
  return server->Step(now, absl::MakeSpan(input, 1));
}

[[gnu::noinline]] wire::DecodedLine CountedDecode(std::string_view line) {
  return wire::DecodeLine(line, /*is_truncated=*/false, {});
}

[[gnu::noinline]] void CountedReply(const Reply& reply, std::string* out) {
  out->clear();
  protocol::AppendReply("n1", 1, reply, /*maelstrom_fields_only=*/false, out);
}

Output& MeasuredStep(Server* server, Time now, Input* input, Cost* cost) {
  const Meter meter(&cost->step_allocations, cost);
  return CountedStep(server, now, input);
}

Input MeasuredDecode(std::string_view line, Cost* cost) {
  const Meter meter(&cost->line_allocations, cost);
  return std::get<ClientRequest>(CountedDecode(line).message);
}

void MeasuredReply(const Reply& reply, std::string* out, Cost* cost) {
  const Meter meter(&cost->line_allocations, cost);
  CountedReply(reply, out);
}

// Nodes n1, n2 … whose messages arrive at once and whose disks are done at once.
class Nodes {
 public:
  explicit Nodes(size_t count) {
    std::vector<NodeId> ids;
    for (size_t i = 1; i <= count; ++i) ids.push_back(Concat("n", i));
    for (size_t i = 0; i < count; ++i) {
      StartParameters start{.identity = {{ids[i], Incarnation(i + 1)}, ids, raft::BootId(i + 1)},
                            .seed = i};
      nodes_.push_back(std::make_unique<Server>(options_, start, RecoveredState(), now_));
      deadlines_.emplace_back();
    }
  }

  // What node `at` answers to `line`. What it costs that node is added to `*cost`.
  std::string Ask(size_t at, std::string_view line, Cost* cost) {
    measured_ = at;
    cost_ = cost;
    answer_.clear();
    Step(at, MeasuredDecode(line, cost));
    while (answer_.empty()) {
      if (messages_.empty()) PassTime();
      Deliver();
    }
    Deliver();
    return answer_;
  }

  // Gives n1 a request that waits. This is not measured.
  void Leave(std::string_view line) {
    measured_ = nodes_.size();
    Step(0, std::get<ClientRequest>(wire::DecodeLine(line, /*is_truncated=*/false, {}).message));
  }
  size_t watches() const { return nodes_[0]->pending_requests().watches; }

  // Everybody hears of what is committed.
  void Rest() {
    for (int i = 0; i < 100; ++i) {
      PassTime();
      Deliver();
    }
  }

 private:
  void Deliver() {
    while (!messages_.empty()) {
      PeerMessage message = std::move(messages_.front());
      messages_.pop_front();
      const size_t to = static_cast<size_t>(message.header.to.id[1] - '1');
      Step(to, std::move(message));
    }
  }

  void PassTime() {
    const auto first = std::min_element(deadlines_.begin(), deadlines_.end());
    now_ = std::max(now_, *first);
    Step(static_cast<size_t>(first - deadlines_.begin()), DeadlinePassed{});
  }

  void Step(size_t at, Input input) {
    Server* const node = nodes_[at].get();
    Output& out = at == measured_ ? MeasuredStep(node, now_, &input, cost_)
                                  : node->Step(now_, absl::MakeSpan(&input, 1));
    deadlines_[at] = out.deadline;
    Send(&out.immediate_messages);
    for (const Reply& reply : out.replies) MeasuredReply(reply, &answer_, cost_);
    std::vector<PeerMessage> durable_messages = std::move(out.durable_messages);
    if (!out.records.empty()) Step(at, BatchPersisted{out.batch_number});
    Send(&durable_messages);
  }

  void Send(std::vector<PeerMessage>* messages) {
    for (PeerMessage& message : *messages) messages_.push_back(std::move(message));
  }

  const Options options_;
  Time now_;
  std::vector<std::unique_ptr<Server>> nodes_;
  std::vector<Time> deadlines_;
  std::deque<PeerMessage> messages_;
  size_t measured_ = 0;
  Cost unmeasured_;
  Cost* cost_ = &unmeasured_;
  std::string answer_;
};

struct Operation {
  std::string_view name;
  std::string_view what;
  size_t nodes = 1;
  size_t at = 0;  // which of them is asked
  std::string_view body;
  size_t watches = 0;  // this many requests wait for changes of similar keys and prefixes
};

constexpr std::string_view kWrite =
    R"("type":"write","key":"some key","value":"a value of 24 bytes.....")";
constexpr Operation kOperations[] = {
    {"ryw_read", "a follower serves it at once", 3, 1,
     R"("type":"ryw_read","key":"some key","last_write_index":4,"prefer_follower":true)"},
    {"read", "a leader that is alone", 1, 0, R"("type":"read","key":"some key")"},
    {"write", "a leader that is alone", 1, 0, kWrite},
    {"watched_write", "the same, and 10,000 wait", 1, 0, kWrite, 10'000},
    {"replicated_write", "the leader of three", 3, 0, kWrite},
};

std::string Line(std::string_view body) {
  return Concat(R"({"src":"c1","dest":"n1","body":{"msg_id":17,)", body, "}}");
}

// Of one such operation, of which another process does as many. Zero if there is no valgrind.
double InstructionsOf(const Operation& operation) {
  const std::string command = Concat(
      "valgrind --tool=callgrind --toggle-collect='*Counted*' --callgrind-out-file=/dev/null ",
      std::filesystem::read_symlink("/proc/self/exe").native(), " ", operation.name, " 2>&1");
  FILE* const output = popen(command.c_str(), "r");
  TM_ASSERT(output != nullptr);
  char line[256];
  double collected = 0;
  while (std::fgets(line, sizeof line, output) != nullptr) {
    std::sscanf(line, "==%*d== Collected : %lf", &collected);
  }
  pclose(output);
  return collected / kCount;
}

void Measure(const Operation& operation, bool counts_instructions) {
  Nodes nodes(operation.nodes);
  Cost warm_up;
  for (int i = 0; i < 10; ++i) nodes.Ask(0, Line(kWrite), &warm_up);
  nodes.Rest();
  for (size_t i = 0; i < operation.watches; ++i) {
    nodes.Leave(Line(Concat(R"("type":"changes","max_wait_ms":60000,")", i % 2 ? "key" : "prefix",
                            R"(":")", std::string_view("some key").substr(0, i % 9), i, "\"")));
  }
  const std::string line = Line(operation.body);
  const std::string answer = nodes.Ask(operation.at, line, &warm_up);
  TM_ASSERT(answer.find("_ok") != std::string::npos);
  Cost cost;
  for (int i = 0; i < kCount; ++i) nodes.Ask(operation.at, line, &cost);
  TM_ASSERT(nodes.watches() == operation.watches);
  const auto of_one = [](auto sum) { return static_cast<double>(sum) / kCount; };
  std::printf("%-17s %-29s %7.2f %7.2f %8.0f %8.0f\n", std::string(operation.name).c_str(),
              std::string(operation.what).c_str(), of_one(cost.step_allocations),
              of_one(cost.line_allocations), of_one(cost.time.count()),
              counts_instructions ? InstructionsOf(operation) : 0);
}

}  // namespace
}  // namespace tidemark::bench

int main(int count, char** arguments) {
  const std::string_view only = count > 1 ? arguments[1] : "";
  std::printf(
      "%d times each, for one: allocations in Server::Step, for its lines; ns; instructions\n",
      kCount);
  for (const auto& operation : tidemark::bench::kOperations) {
    if (only.empty() || only == operation.name) {
      tidemark::bench::Measure(operation, /*counts_instructions=*/only.empty());
    }
  }
}
