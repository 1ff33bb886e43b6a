// What one replicated write costs the leader of three nodes, in figures that do not depend on the
// machine's noise: allocations, and the memory that each entry of the log keeps. The followers are
// played, and acknowledge whatever they are sent; the disk is a string that records are encoded to.
// Instructions are for valgrind to count; it prints their sum over all writes:
//
//   valgrind --tool=callgrind --toggle-collect='*StepCounted*' bazel-bin/bench/node/write_cost
#include <malloc.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <new>
#include <string>
#include <utility>
#include <variant>

#include "absl/types/span.h"
#include "common/base/assert.h"
#include "node/server/server.h"
#include "node/wire/disk/binary.h"

namespace {

uint64_t allocations = 0;

}  // namespace

void* operator new(size_t size) {
  ++allocations;
  if (void* memory = std::malloc(size)) return memory;
  std::abort();
}
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, size_t /*size*/) noexcept { std::free(memory); }

namespace tidemark {
namespace {

constexpr int kWrites = 10'000;

const raft::Member kSelf{"n1", raft::Incarnation(1)};

server::Recovered Bootstrapped() {
  raft::Configuration configuration{raft::ClusterId(9), {kSelf}};
  for (const char* id : {"n2", "n3"})
    configuration.members.push_back(raft::Member{id, raft::Incarnation(1)});
  server::Recovered recovered;
  recovered.hard_state.term = raft::Term(1);
  recovered.log.push_back(std::make_shared<raft::Entry>(raft::Entry{
      {raft::Term(1), raft::Index(1)}, raft::ConfigurationEntry{configuration, raft::Stamp(1)}}));
  return recovered;
}

class Leader {
 public:
  Leader() : server_({}, {{kSelf, {"n1", "n2", "n3"}, raft::BootId(1)}, 1, 1}, Bootstrapped(), {}) {
    while (!server_.raft().leads()) {
      now_ = deadline_ == Time::Never() ? now_ : std::max(now_, deadline_);
      Run(server::DeadlinePassed(), false);
    }
    Write(false);  // with which the node opens its writer
  }

  void Write(bool counted) {
    const server::ClientRef client{"c1", ++msg_id_};
    answered_ = false;
    Run(server::ClientRequest{client, server::WriteRequest{kv::Write{
                                          "\"key\"", "\"a value of some length\""}}},
        counted);
    TM_ASSERT(answered_);
  }

  // Allocations of the steps that were counted.
  uint64_t counted() const { return counted_; }

 private:
  // Gives the node `input`, and then whatever its disk and its followers say to what it says.
  void Run(server::Input input, bool counted) {
    inputs_.push_back(std::move(input));
    while (!inputs_.empty()) {
      server::Input next = std::move(inputs_.front());
      inputs_.pop_front();
      if (counted) {
        Hear(StepCounted(&next));
      } else {
        Hear(Step(&next));
      }
    }
  }

  [[gnu::noinline]] server::Output StepCounted(server::Input* input) {
    const uint64_t before = allocations;
    server::Output out = Step(input);
    counted_ += allocations - before;
    return out;
  }

  server::Output Step(server::Input* input) {
    server::Output out = std::move(server_.Step(now_, absl::MakeSpan(input, 1)));
    disk_.clear();
    for (const server::Record& record : out.records) wire::AppendRecord(record, &disk_);
    return out;
  }

  void Hear(const server::Output& out) {
    deadline_ = out.deadline;
    answered_ = answered_ || !out.replies.empty();
    if (!out.records.empty()) inputs_.push_back(server::Persisted{out.sequence});
    for (const server::PeerMessage& message : out.send_now) Hear(message);
    for (const server::PeerMessage& message : out.send_durable) Hear(message);
  }

  void Hear(const server::PeerMessage& message) {
    const auto* body = std::get_if<raft::Body>(&message.body);
    if (body == nullptr) return;
    if (const auto* ask = std::get_if<raft::RequestVote>(body)) {
      const raft::Term term = ask->ballot == raft::Ballot::kPreVote ? raft::Term(1) : ask->term;
      Answer(message.header, raft::Vote{term, ask->ballot, ask->term, true});
    } else if (const auto* append = std::get_if<raft::AppendEntries>(body)) {
      const raft::Index last = append->prev.index.Plus(append->entries.size());
      Answer(message.header,
             raft::AppendReply{append->term, raft::EchoOf(*append), raft::Appended{last}});
    }
  }

  void Answer(const raft::Header& to, raft::Body body) {
    const raft::Header header{{to.to.id, raft::Incarnation(1)}, to.from, to.cluster};
    inputs_.push_back(server::PeerMessage{header, std::move(body)});
  }

  server::Server server_;
  Time now_;
  Time deadline_;
  std::deque<server::Input> inputs_;
  std::string disk_;
  int64_t msg_id_ = 0;
  bool answered_ = false;
  uint64_t counted_ = 0;
};

int Main() {
  Leader leader;
  for (int i = 0; i < kWrites; ++i) leader.Write(false);
  const size_t before = mallinfo2().uordblks;
  for (int i = 0; i < kWrites; ++i) leader.Write(true);
  std::printf("%d writes: %.1f allocations each, %.0f bytes kept for each entry of the log\n",
              kWrites, static_cast<double>(leader.counted()) / kWrites,
              static_cast<double>(mallinfo2().uordblks - before) / kWrites);
  return 0;
}

}  // namespace
}  // namespace tidemark

int main() { return tidemark::Main(); }
