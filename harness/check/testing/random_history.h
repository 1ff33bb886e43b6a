// Generates histories of a store that keeps its guarantees, for testing and measuring checkers.
#ifndef TIDEMARK_HARNESS_CHECK_TESTING_RANDOM_HISTORY_H_
#define TIDEMARK_HARNESS_CHECK_TESTING_RANDOM_HISTORY_H_

#include <cstdint>

#include "harness/check/history.h"

namespace tidemark::check {

struct RandomHistoryOptions {
  uint64_t seed = 1;
  int sessions = 4;
  int keys = 3;
  int operations = 100;
  int values = 0;  // how many different values are written; 0: each write has a new one
  int indeterminate_percent = 10;  // of updates; half of them take effect, some of those late
  bool ryw_reads = true;
  bool deletes = true;
  bool cas_from_nothing = false;   // some expect that there is no such key
  bool txns = false;               // with reads and writes
  bool appends = false;            // txns append too, to separate keys
  bool counters = false;           // txns add and delete too, and some reads are batch reads
  bool tell_read_index = false;    // of linearizable reads
  bool tell_indeterminate = true;  // the index of indeterminate updates that took effect
  int64_t moment = 1;              // the clock's resolution, in the unit of the times
};

// All values are numbers. Updates and ryw_reads name their log index.
History RandomHistory(const RandomHistoryOptions& options);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_TESTING_RANDOM_HISTORY_H_
