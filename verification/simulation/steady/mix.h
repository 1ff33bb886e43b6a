// Applications with different needs that read in the far region, and the backlog that they meet.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIX_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIX_H_

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/base/time.h"

namespace tidemark::simulation::steady {

// What the link carries beside the values of a write or an answer, at most.
inline constexpr int64_t kBytesAroundMessage = 300;

struct Application {
  enum class Query { kGet, kBatch, kScan };
  // All options except the two with a bound send the token of the latest write.
  enum class Option {
    kToken,
    kBounded,
    kLinearizable,
    kRedirect,
    kMaxWait,
    kPreferLeader,
    kWait,
    kFail,
  };

  std::string name;  // also the prefix of the application's keys
  Query query = Query::kGet;
  Option option = Option::kToken;
  int64_t keys = 1;  // a get reads one key, and the other queries read all keys
  int64_t value_bytes = 0;
  Duration interval;       // between two reads, on average
  bool overloads = false;  // the answers would need more than the link has to spare

  int64_t answer_bytes() const;
  // Whether the client has asked for the upstream's answer, so that no share holds the read back.
  bool chooses_upstream() const;
  bool forbids_upstream() const { return option == Option::kWait || option == Option::kFail; }
};

struct Mix {
  enum class Backlog {
    kImport,
    kRestart,   // the far process is down during the import
    kSlowDisk,  // of a follower, which lags although the link has room
  };

  // The applications that do not overload the link together need at most a fifth of the link.
  std::vector<Application> applications;
  int64_t writes_percent = 0;  // of the link
  Backlog backlog = Backlog::kImport;
  int64_t imported_values = 0;
  int64_t imported_bytes = 0;  // of each value
};

Mix DrawMix(int64_t link_bytes_per_second, int64_t writes_percent, bool has_disk, Random* random);
// Returns a human-readable description.
std::string Describe(const Application& application);
std::string Describe(const Mix& mix);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_MIX_H_
