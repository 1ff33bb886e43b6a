// Measures how many requests per second a single node answers on stdin, and how much user CPU time
// each request takes. All requests are in the input from the beginning, and they use 1,000 keys.
// Prints one line for each run.
//
//   bazel run --config=opt //bench/node:throughput
//   bazel run --config=opt //bench/node:throughput -- --record /tmp/recorded/
//
// Further arguments are the node's. For a steadier figure for the cost of --record, put these
// requests into a file, and count the node's instructions with and without that flag:
//
//   valgrind --tool=cachegrind --cache-sim=no bazel-bin/node/node --record /tmp/recorded/ <requests
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"

namespace tidemark {
namespace {

constexpr int kRequests = 200'000;
constexpr int kKeys = 1'000;
constexpr int kRuns = 5;

std::string Write(int64_t key, int value) {
  return Concat("\"type\":\"write\",\"key\":", key, ",\"value\":", value);
}

std::string Read(int64_t key) { return Concat("\"type\":\"read\",\"key\":", key); }

std::string RywRead(int64_t key) {
  return Concat("\"type\":\"ryw_read\",\"key\":", key, ",\"last_write_index\":", kKeys);
}

std::string Cas(int64_t key, int64_t from, int to) {
  return Concat("\"type\":\"cas\",\"key\":", key, ",\"from\":", from, ",\"to\":", to);
}

struct Workload {
  const char* name;
  std::string (*body)(int i, Random* random);  // without msg_id
};

constexpr Workload kWorkloads[] = {
    {"write, read and cas in turn",
     [](int i, Random* random) {
       const int64_t key = random->Between(0, kKeys - 1);
       if (i % 3 == 0) return Write(key, i);
       return i % 3 == 1 ? Read(key) : Cas(key, random->Between(0, 4), i);
     }},
    {"read", [](int, Random* random) { return Read(random->Between(0, kKeys - 1)); }},
    {"ryw_read", [](int, Random* random) { return RywRead(random->Between(0, kKeys - 1)); }},
};

std::string Init() {
  return "{\"src\":\"c0\",\"dest\":\"n1\",\"body\":{\"type\":\"init\",\"msg_id\":1,\"node_id\":"
         "\"n1\","
         "\"node_ids\":[\"n1\"]}}\n";
}

// Every key is written before the requests of `workload` begin.
std::string Input(const Workload& workload) {
  Random random(1);
  std::string all = Init();
  for (int i = 0; i < kKeys + kRequests; ++i) {
    const std::string body = i < kKeys ? Write(i, i) : workload.body(i - kKeys, &random);
    ConcatTo(&all, "{\"id\":", i, ",\"src\":\"c1\",\"dest\":\"n1\",\"body\":{\"msg_id\":", i + 2,
             ",", body, "}}\n");
  }
  return all;
}

[[noreturn]] void Fail(const char* what) {
  std::perror(what);
  std::exit(1);
}

std::string WriteTemporary(const std::string& text) {
  std::string path = "/tmp/tidemark_throughput_XXXXXX";
  const int fd = mkstemp(path.data());
  if (fd < 0) Fail("mkstemp");
  for (size_t done = 0; done < text.size();) {
    const ssize_t wrote = write(fd, text.data() + done, text.size() - done);
    if (wrote < 0) Fail("write");
    done += static_cast<size_t>(wrote);
  }
  close(fd);
  return path;
}

// `arguments` begin with the program and end with a null pointer.
[[noreturn]] void BecomeNode(char** arguments, const std::string& input, int out) {
  const int in = open(input.c_str(), O_RDONLY);
  if (in < 0) Fail("open");
  dup2(in, STDIN_FILENO);
  dup2(out, STDOUT_FILENO);
  execv(arguments[0], arguments);
  Fail(arguments[0]);
}

int CountLines(int fd) {
  static char chunk[1 << 16];
  int lines = 0;
  for (ssize_t got = 0; (got = read(fd, chunk, sizeof chunk)) > 0;) {
    for (ssize_t i = 0; i < got; ++i) lines += chunk[i] == '\n' ? 1 : 0;
  }
  return lines;
}

double Micros(const timeval& time) {
  return 1e6 * static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec);
}

void Run(char** arguments, const Workload& workload, const std::string& input) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) Fail("pipe");
  const auto start = std::chrono::steady_clock::now();
  const pid_t child = fork();
  if (child < 0) Fail("fork");
  if (child == 0) BecomeNode(arguments, input, ends[1]);
  close(ends[1]);
  const int lines = CountLines(ends[0]);
  close(ends[0]);
  int status = 0;
  rusage usage{};
  wait4(child, &status, 0, &usage);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  constexpr int kLines = 1 + kKeys + kRequests;
  if (status != 0 || lines != kLines) {
    std::fprintf(stderr, "the node answered %d of %d lines, status %d\n", lines, kLines, status);
    std::exit(1);
  }
  std::printf("%s: %.0f requests/s, %.2f us of user CPU each, %.2f us with the system's\n",
              workload.name, kRequests / took.count(), Micros(usage.ru_utime) / kRequests,
              (Micros(usage.ru_utime) + Micros(usage.ru_stime)) / kRequests);
}

}  // namespace
}  // namespace tidemark

int main(int argc, char** argv) {
  if (argc < 2) {
    std::fprintf(stderr, "usage: throughput NODE [ARGUMENT…]\n");
    return 2;
  }
  std::vector<char*> arguments(argv + 1, argv + argc);
  char quiet[] = "--log-level=error";
  arguments.insert(arguments.begin() + 1, quiet);
  arguments.push_back(nullptr);
  for (const tidemark::Workload& workload : tidemark::kWorkloads) {
    const std::string input = tidemark::WriteTemporary(tidemark::Input(workload));
    for (int i = 0; i < tidemark::kRuns; ++i) tidemark::Run(arguments.data(), workload, input);
    unlink(input.c_str());
  }
  return 0;
}
