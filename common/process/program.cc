#include "common/process/program.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <string_view>
#include <system_error>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/process/standard_streams.h"
#include "common/text/one_line.h"

namespace tidemark {
namespace {

const char* program_name = "tidemark";

// Prints a fatal error without allocating memory.
void Say(const char* what, const char* detail, const char* advice) {
  char text[1024];
  const int length = std::snprintf(text, sizeof text, "%s: %s%s; it stops%s\n", program_name, what,
                                   detail, advice);
  TM_ASSERT(length > 0);
  PrintFatalMessage({text, std::min(static_cast<size_t>(length), sizeof text - 1)});
}

[[noreturn]] void NoMemory() {
  Say("the system refuses more memory", "",
      ". Nothing that was under way has been acknowledged; give it more (ulimit -v, a container's "
      "limit), then start it again");
  _exit(kNoResources);
}

// Returns a hint about resource limits if the errno value `code` suggests one; otherwise "".
const char* Advice(int code) {
  const bool limit = code == EAGAIN || code == EMFILE || code == ENFILE || code == ENOMEM;
  return limit
             ? ". Allow it more threads and file descriptors (ulimit -u, ulimit -n, a container's "
               "limits), then start it again"
             : "";
}

[[noreturn]] void EndUncaught() {
  const std::exception_ptr thrown = std::current_exception();
  if (!thrown) std::abort();
  try {
    std::rethrow_exception(thrown);
  } catch (const std::bad_alloc&) {
    NoMemory();
  } catch (const std::system_error& refused) {
    Say("the operating system refuses a call: ", refused.what(), Advice(refused.code().value()));
    _exit(kNoResources);
  } catch (const std::exception& other) {
    Say("something happened that should not: ", other.what(),
        ". Please report this line together with what it was doing");
  } catch (...) {
    Say("something happened that should not", "", ". Please report what it was doing");
  }
  std::abort();
}

// Runs before the constructors of static objects, some of which allocate memory.
[[gnu::constructor(101)]] void InstallNewHandler() { std::set_new_handler(NoMemory); }

// Installs handlers that exit on SIGTERM and SIGINT if this is PID 1, as in a container. PID 1 does
// not receive signals for which it has no handler.
void EndOnSignalsAsInit() {
  if (getpid() != 1) return;
  for (const int number : {SIGTERM, SIGINT}) {
    const auto before = std::signal(number, [](int received) { _exit(128 + received); });
    if (before == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

}  // namespace

void BeginProgram(const char* program) {
  program_name = program;
  OccupyStandardDescriptors();
  std::signal(SIGXFSZ, SIG_IGN);
  EndOnSignalsAsInit();
  std::set_terminate(EndUncaught);
}

void WarnOnStderr(const std::string& text) {
  std::fprintf(stderr, "%s: warning: %s\n", program_name, OneLine(text).c_str());
}

void RequireAddressSpace(size_t bytes) {
  void* const room = mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (room == MAP_FAILED) NoMemory();
  munmap(room, bytes);
}

void ReportAllocatorCrashes() {
  struct sigaction action = {};
  action.sa_flags = SA_SIGINFO;  // no SA_RESETHAND, because several threads may crash at once
  action.sa_sigaction = [](int number, siginfo_t* fault, void* /*context*/) {
    // If errno is ENOMEM, a fault within this distance of address 0 counts as the use of a failed
    // allocation's result: null, or MAP_FAILED (-1).
    constexpr intptr_t kNearNull = intptr_t{1} << 20;
    const auto address = reinterpret_cast<intptr_t>(fault->si_addr);
    if (errno == ENOMEM && address > -kNearNull && address < kNearNull) NoMemory();
    std::signal(number, SIG_DFL);
    std::raise(number);
  };
  sigaction(SIGSEGV, &action, nullptr);
}

std::string MissingValue(int argc, const char* const* argv) {
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (argument == "--") break;
    if (!argument.starts_with("--") || argument.find('=') != argument.size() - 1) continue;
    return Concat(OneLine(argument, 100), " has no value: give it one, or leave the flag out");
  }
  return "";
}

}  // namespace tidemark
