// Reads what nodes have received and sent, from either kind of recording.
#ifndef TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_
#define TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/recording/boot.h"

namespace tidemark::recording {

struct Boots {
  std::vector<Boot> boots;            // at least one
  std::vector<std::string> left_out;  // what cannot be read, and why
};

// Each path is a file of `harness record`, a recording of `node --record` or one of its files, or a
// folder of those. Errors: those of reading them; DataLoss if a path is none of these.
absl::StatusOr<Boots> ReadBoots(const std::vector<std::string>& paths);

// Returns the recordings of `node --record` in a folder, without the numbers of their files.
// Returns `path` itself if it is no such folder. `others` gets the names of numbered files that are
// empty or no recordings.
std::vector<std::string> RecordingsIn(const std::string& path, std::vector<std::string>* others);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_
