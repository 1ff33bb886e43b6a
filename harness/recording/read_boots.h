// Reads the nodes' messages from recordings made by `harness record` or `node --record`.
#ifndef TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_
#define TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/recording/boot.h"

namespace tidemark::recording {

struct Boots {
  std::vector<Boot> boots;            // never empty
  std::vector<std::string> left_out;  // a message for each input that was skipped, with the reason
};

// Reads the recordings at `paths`. Each is a `harness record` file, a `node --record` recording or
// one of its files, or a folder of those. Errors: read errors; DataLoss or InvalidArgument if a
// path is none of these.
absl::StatusOr<Boots> ReadBoots(const std::vector<std::string>& paths);

// Returns the `node --record` recordings in the folder `path`, as file names without the numeric
// suffix; or just `path` if there are none. Adds to `others` the names whose numbered files are all
// empty or not recordings.
std::vector<std::string> RecordingsIn(const std::string& path, std::vector<std::string>* others);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_
