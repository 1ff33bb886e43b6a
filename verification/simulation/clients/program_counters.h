// What the rest of the simulator knows of the programs that use the client library (programs.h).
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAM_COUNTERS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAM_COUNTERS_H_

#include <cstdint>
#include <string_view>

#include "protocol/requests.h"

namespace tidemark::simulation {

struct ProgramCounters {
  uint64_t invoked_calls = 0;
  uint64_t concurrent_calls = 0;  // begun while their session had other calls under way
  uint64_t served_calls = 0;      // answered from a state, and checked
  uint64_t refused_calls = 0;     // because the session's history is lost
  uint64_t status_replies = 0;
};

// The names of programs are this and a number.
inline constexpr std::string_view kProgramPrefix = "cp";

inline bool IsProgram(const protocol::ClientRef& client) {
  return client.client.starts_with(kProgramPrefix);
}

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAM_COUNTERS_H_
