// Generates histories of a store that keeps its guarantees, for testing and measuring checkers.
#ifndef TIDEMARK_HARNESS_CHECK_TESTING_RANDOM_HISTORY_H_
#define TIDEMARK_HARNESS_CHECK_TESTING_RANDOM_HISTORY_H_

#include <cstdint>

#include "harness/check/history.h"

namespace tidemark::check {

struct RandomHistoryOptions {
  uint64_t seed = 1;
  int session_count = 4;
  int key_count = 3;
  int operation_count = 100;
  int distinct_values = 0;  // how many different values are written; 0: each write has a new one
  int indeterminate_percent = 10;  // of updates; half of them take effect, some of those late
  bool with_ryw_reads = true;
  bool with_deletes = true;
  bool with_cas_from_nothing = false;  // some expect that there is no such key
  bool with_txns = false;              // with reads and writes
  bool with_appends = false;           // txns append too, to separate keys
  bool with_counters = false;          // txns add and delete too, and some reads are batch reads
  bool report_read_index = false;      // of linearizable reads
  bool report_indeterminate_index = true;  // the index of indeterminate updates that took effect
  int64_t clock_resolution = 1;            // in the unit of the times
};

// All values are numbers. Updates and ryw_reads name their log index.
History RandomHistory(const RandomHistoryOptions& options);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_TESTING_RANDOM_HISTORY_H_
