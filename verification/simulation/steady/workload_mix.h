// Describes a mixed workload, in which several applications send different kinds of reads in the
// region far from the leader. Also describes the event that makes that region fall behind.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_WORKLOAD_MIX_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_WORKLOAD_MIX_H_

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/base/time.h"

namespace tidemark::simulation::steady {

// An upper bound on the size of a write or an answer on the link, not counting its values.
// The answer to a batch or scan needs additional bytes for each key.
inline constexpr int64_t kMessageOverheadBytes = 300;

struct Application {
  enum class Query { kGet, kBatch, kScan };
  // The read option that the application uses. A read carries the session token of a recent write,
  // unless the option is kBounded or kLinearizable.
  enum class ReadOption {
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
  ReadOption option = ReadOption::kToken;
  int64_t key_count = 1;  // how many keys the application has; a batch or scan reads all of them
  int64_t value_bytes = 0;
  Duration interval;            // the average time between two reads
  bool overloads_link = false;  // if true, the answers need 50 to 300 % of the link's bandwidth

  int64_t answer_bytes() const;
  // Whether the read option explicitly asks for an answer from the upstream. Such reads bypass
  // the bandwidth limit for forwarded reads, but not the limit on bytes in flight.
  bool chooses_upstream() const;
  bool forbids_upstream() const {
    return option == ReadOption::kWait || option == ReadOption::kFail;
  }
};

struct WorkloadMix {
  enum class Backlog {
    kImport,
    kRestart,   // the far follower or replica is stopped during the import, then restarted
    kSlowDisk,  // a follower lags because of its disk, although the link has spare bandwidth
  };

  // At most one application has `overloads_link` set. Together, the other applications need at most
  // a fifth of the link's bandwidth.
  std::vector<Application> applications;
  int64_t writes_percent = 0;  // the share of the link's bandwidth that the writes use
  Backlog backlog = Backlog::kImport;
  int64_t imported_value_count = 0;
  int64_t imported_value_bytes = 0;
};

WorkloadMix DrawWorkloadMix(int64_t link_bytes_per_second, int64_t writes_percent, bool has_disk,
                            Random* random);
// Returns a human-readable description.
std::string Describe(const Application& application);
std::string Describe(const WorkloadMix& mix);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_WORKLOAD_MIX_H_
