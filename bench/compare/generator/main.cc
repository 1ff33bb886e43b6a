// The load generator of //bench/compare: one thread that puts the same work on Tidemark, etcd or
// Redis on the loopback interface, and prints one line of JSON.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <utility>

#include "bench/compare/generator/load.h"
#include "common/process/flags.h"

namespace tidemark::generator {
namespace {

template <class T>
T Choose(const std::string& word, std::initializer_list<std::pair<std::string_view, T>> choices) {
  for (const auto& [name, value] : choices) {
    if (name == word) return value;
  }
  Fail("\"" + word + "\" is none of the choices: see --help");
}

std::vector<int> Numbers(const std::vector<std::string>& words) {
  std::vector<int> numbers;
  for (const std::string& word : words) {
    if (Integer(word) <= 0) Fail("\"" + word + "\" is no port and no process");
    numbers.push_back(static_cast<int>(Integer(word)));
  }
  return numbers;
}

double CpuSeconds(int pid) {
  clockid_t clock = 0;
  timespec time = {};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &time) != 0) {
    Fail("process " + std::to_string(pid) + " has ended");
  }
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

double IdleSeconds() {
  std::string name;
  double user = 0, nice = 0, system = 0, idle = 0, waiting = 0;
  std::ifstream("/proc/stat") >> name >> user >> nice >> system >> idle >> waiting;
  return (idle + waiting) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

void PrintTimes(const char* name, std::deque<float>& times) {
  std::printf("\"%ss\": %zu, ", name, times.size());
  if (times.empty()) return;
  std::ranges::sort(times);
  for (const size_t percent : {50, 99}) {
    std::printf("\"%s_p%zu_ms\": %.4f, ", name, percent,
                1e3 * times[(times.size() - 1) * percent / 100]);
  }
}

void Measure(const Plan& plan, int warm_ms, int ms, std::vector<int> pids) {
  Load load(plan);
  if (warm_ms > 0) load.Run(warm_ms / 1e3);
  pids.push_back(getpid());
  std::vector<double> cpu(pids.size());
  std::ranges::transform(pids, cpu.begin(), CpuSeconds);
  const double idle_before = IdleSeconds();
  const double began = Now();
  Times times = load.Run(ms / 1e3);
  const double seconds = Now() - began;
  const double idle = IdleSeconds() - idle_before;
  for (size_t i = 0; i < pids.size(); ++i) cpu[i] = CpuSeconds(pids[i]) - cpu[i];
  const Faults faults = load.Finish();

  std::printf("{\"seconds\": %.6f, \"idle_s\": %.3f, \"stall_ms\": %.2f, ", seconds, idle,
              times.longest_gap * 1e3);
  PrintTimes("write", times.writes);
  PrintTimes("read", times.reads);
  std::printf("\"checked\": %zu, \"errors\": %zu, \"wrong\": %zu, \"stale\": %zu, \"cpu_s\": [",
              faults.reads, faults.errors, faults.wrong, faults.stale);
  for (size_t i = 0; i < cpu.size(); ++i) std::printf("%s%.6f", i > 0 ? ", " : "", cpu[i]);
  std::printf("]}\n");
  std::fprintf(stderr, "%s", faults.first.c_str());
}

void Main(int argc, char** argv) {
  Plan plan;
  std::string protocol = "tidemark", work = "write", reading = "local";
  std::vector<std::string> read_ports, pids;
  int warm_ms = 0, ms = 2'000;
  ReadPlainFlags(
      "Puts load on a store on this machine, and checks every reply",
      {{"--protocol", &protocol,
        "tidemark, tidemark-http, etcd, etcd-http, redis or redis-waitaof"},
       {"--work", &work,
        "write, read, session, fill, or thin, increment or expire (only for tidemark)"},
       {"--reading", &reading,
        "token, index (only for tidemark), local (etcd's serializable), linearizable, or repeated "
        "(only for etcd)"},
       {"--write-port", &plan.write_port, "where writes go"},
       {"--read-port", &read_ports, "where reads go; the connections are spread over these"},
       {"--tls", &plan.tls, "1 for TLS"},
       {"--connections", &plan.connections, "how many connections write, and how many read"},
       {"--depth", &plan.depth, "how many clients share a connection"},
       {"--keys", &plan.keys, "how many keys there are"},
       {"--bytes", &plan.bytes, "the size of a value"},
       {"--items", &plan.items, "wraps each value in a JSON object with this many further objects"},
       {"--session-bytes", &plan.session_bytes,
        "makes keys of 40 bytes, and JSON objects of --bytes up to this many bytes"},
       {"--ttl-ms", &plan.ttl_ms, "the lifetime of each key that is written (not for etcd)"},
       {"--batch", &plan.batch,
        "the keys in a request of fill or expire (only for tidemark and etcd)"},
       {"--reads", &plan.reads, "how often a session reads what it has written"},
       {"--rate", &plan.rate, "the writes a second of write or session; 0 for as many as possible"},
       {"--first-key", &plan.first_key, "the first key of write, fill or expire"},
       {"--warm-ms", &warm_ms, "how long to run before measuring"},
       {"--ms", &ms, "how long to measure"},
       {"--until-eof", &plan.until_eof, "1 to end earlier if the pipe on stdin is closed"},
       {"--pid", &pids, "processes whose CPU time is printed, before the generator's own"}},
      argc, argv);
  plan.dialect = Choose<decltype(plan.dialect)>(protocol, {{"tidemark", TidemarkLines},
                                                           {"tidemark-http", TidemarkHttp},
                                                           {"etcd", EtcdGrpc},
                                                           {"etcd-http", EtcdGateway},
                                                           {"redis", RedisResp},
                                                           {"redis-waitaof", RedisWaitAof}});
  plan.work = Choose<Work>(work, {{"write", Work::kWrite},
                                  {"read", Work::kRead},
                                  {"session", Work::kSession},
                                  {"fill", Work::kFill},
                                  {"thin", Work::kThin},
                                  {"increment", Work::kIncrement},
                                  {"expire", Work::kExpire}});
  plan.reading = Choose<Reading>(reading, {{"token", Reading::kToken},
                                           {"index", Reading::kIndex},
                                           {"local", Reading::kLocal},
                                           {"linearizable", Reading::kLinearizable},
                                           {"repeated", Reading::kRepeated}});
  plan.read_ports = read_ports.empty() ? std::vector{plan.write_port} : Numbers(read_ports);
  if (std::min({plan.connections, plan.depth, plan.keys, plan.batch}) == 0 || plan.bytes < 16) {
    Fail("counts must be at least 1, and --bytes at least 16");
  }
  if (plan.work == Work::kSession && plan.keys < plan.connections * plan.depth) {
    Fail("each session needs a key of its own");
  }
  const bool needs_lines =
      plan.work == Work::kThin || plan.work == Work::kIncrement || plan.work == Work::kExpire;
  if (needs_lines && protocol != "tidemark") Fail(work + " is only for tidemark");
  if (plan.session_bytes > 0 &&
      (plan.bytes < kLeastSessionBytes || plan.bytes > plan.session_bytes || plan.items > 0)) {
    Fail("--session-bytes needs --bytes from 100 up to itself, and no --items");
  }
  if (plan.ttl_ms > 0 && protocol.starts_with("etcd")) Fail("--ttl-ms is not for etcd");
  if (plan.batch > 1 && protocol != "tidemark" && protocol != "etcd") {
    Fail("--batch is only for tidemark and etcd");
  }
  if (plan.reading == Reading::kIndex && protocol != "tidemark") Fail("index is only for tidemark");
  if (plan.reading == Reading::kRepeated && protocol != "etcd") Fail("repeated is only for etcd");
  if (plan.items > 0 && protocol == "tidemark-http") Fail("--items is not for tidemark-http");
  // WAITAOF blocks its connection.
  if (plan.depth > 1 && protocol == "redis-waitaof") Fail("--depth is not for redis-waitaof");
  Measure(plan, warm_ms, ms, Numbers(pids));
}

}  // namespace
}  // namespace tidemark::generator

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  tidemark::generator::Main(argc, argv);
}
