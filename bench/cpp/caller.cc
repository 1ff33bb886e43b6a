// Makes calls of one kind, and prints this process's CPU time for one call, in µs.
#include <hiredis/hiredis.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <ctime>
#include <exception>
#include <functional>
#include <memory>
#include <semaphore>
#include <stdexcept>
#include <string>
#include <string_view>
#include <variant>

#include "CLI/CLI.hpp"
#include "client/client.h"

namespace tidemark::bench {
namespace {

using client::Client;
using client::Json;
using client::ReadOk;
using client::ReadResult;
using client::RywRead;
using client::Session;
using client::Write;
using client::WriteOk;
using client::WriteResult;

constexpr char kKey[] = "session:0123456789";
constexpr size_t kValueBytes = 128;
constexpr int kWarmUpCalls = 128;
constexpr int kPipelineDepth = 32;

struct Workload {
  int port = 0;
  int calls = 0;
  bool writes = false;
  bool is_pipelined = false;
};

double CpuMicroseconds() {
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
}

// Makes the given number of calls.
using Calls = std::function<void(int count)>;

Calls OneByOne(const std::function<void()>& call) {
  return [call](int count) {
    for (int i = 0; i < count; ++i) call();
  };
}

double Measure(const Workload& workload, const Calls& reads, const Calls& pipelined_reads,
               const Calls& writes) {
  writes(1);
  const Calls& calls = workload.writes ? writes : workload.is_pipelined ? pipelined_reads : reads;
  calls(kWarmUpCalls);
  const double before = CpuMicroseconds();
  calls(workload.calls);
  return (CpuMicroseconds() - before) / workload.calls;
}

void CheckRead(const ReadResult& result, const Json& expected) {
  const auto* const ok = std::get_if<ReadOk>(&result);
  if (ok == nullptr) throw std::runtime_error(ErrorText(result));
  if (ok->value != expected) throw std::runtime_error("Tidemark has returned a wrong value");
}

// Keeps kPipelineDepth reads in flight: each callback starts the next read. A wrong result ends the
// program.
class Pipeline {
 public:
  explicit Pipeline(const Json& expected) : expected_(expected) {}

  void Run(Session* session, int count) {
    session_ = session;
    unstarted_ = unfinished_ = count;
    for (int i = 0; i < kPipelineDepth; ++i) StartNext();
    finished_.acquire();
  }

 private:
  void StartNext() {
    if (unstarted_-- <= 0) return;
    session_->Start(RywRead{kKey}, [this](const ReadResult& result) {
      CheckRead(result, expected_);
      StartNext();
      if (--unfinished_ == 0) finished_.release();
    });
  }

  const Json& expected_;
  Session* session_ = nullptr;
  std::atomic<int> unstarted_ = 0;
  std::atomic<int> unfinished_ = 0;
  std::binary_semaphore finished_{0};
};

double MeasureTidemark(const Workload& workload) {
  const Json value = std::string(kValueBytes, 'v');
  Pipeline pipeline(value);  // outlives the client's thread
  Client client({.endpoints = {"127.0.0.1:" + std::to_string(workload.port)}});
  Session session = client.NewSession();
  const auto read = [&] { CheckRead(session.Call(RywRead{kKey}), value); };
  const auto pipelined_reads = [&](int count) { pipeline.Run(&session, count); };
  const auto write = [&] {
    const WriteResult result = session.Call(Write{kKey, value});
    if (!std::holds_alternative<WriteOk>(result)) throw std::runtime_error(ErrorText(result));
  };
  return Measure(workload, OneByOne(read), pipelined_reads, OneByOne(write));
}

void CheckRedisReply(void* returned, const std::string& expected) {
  const std::unique_ptr<redisReply, void (*)(void*)> reply(static_cast<redisReply*>(returned),
                                                           freeReplyObject);
  if (reply == nullptr) throw std::runtime_error("Redis has not answered");
  if (std::string_view(reply->str, reply->len) != expected) {
    throw std::runtime_error("Redis has returned a wrong reply");
  }
}

double MeasureRedis(const Workload& workload) {
  const std::unique_ptr<redisContext, void (*)(redisContext*)> redis(
      redisConnect("127.0.0.1", workload.port), redisFree);
  const std::string value(kValueBytes, 'v');
  const auto read = [&] { CheckRedisReply(redisCommand(redis.get(), "GET %s", kKey), value); };
  const auto write = [&] {
    CheckRedisReply(redisCommand(redis.get(), "SET %s %b", kKey, value.data(), value.size()), "OK");
  };
  const auto pipelined_reads = [&](int count) {
    for (; count > 0; count -= kPipelineDepth) {
      const int depth = std::min(count, kPipelineDepth);
      for (int i = 0; i < depth; ++i) redisAppendCommand(redis.get(), "GET %s", kKey);
      for (int i = 0; i < depth; ++i) {
        void* reply = nullptr;
        redisGetReply(redis.get(), &reply);
        CheckRedisReply(reply, value);
      }
    }
  };
  return Measure(workload, OneByOne(read), pipelined_reads, OneByOne(write));
}

int Main(int argc, char** argv) {
  CLI::App app("Prints the CPU time of one call, in µs.");
  Workload workload;
  bool uses_redis = false;
  app.add_option("--port", workload.port, "of the store on 127.0.0.1")->required();
  app.add_option("--calls", workload.calls)->required()->check(CLI::PositiveNumber);
  CLI::Option* const writes =
      app.add_flag("--writes", workload.writes, "measure writes, not reads");
  app.add_flag("--pipelined", workload.is_pipelined, "keep 32 reads in flight")->excludes(writes);
  app.add_flag("--redis", uses_redis, "call Redis with hiredis");
  CLI11_PARSE(app, argc, argv);
  std::printf("%f\n", uses_redis ? MeasureRedis(workload) : MeasureTidemark(workload));
  return 0;
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) {
  try {
    return tidemark::bench::Main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "caller: %s\n", error.what());
    return 1;
  }
}
