// Reads the nodes' messages from recordings made by `harness record` or `node --record`.
#ifndef TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_
#define TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/recording/boot.h"

namespace tidemark::recording {

struct BootList {
  std::vector<Boot> boots;  // never empty
  // A message for each input that was skipped, with the reason.
  std::vector<std::string> skip_reasons;
};

// Reads the recordings at `paths`. Each is a `harness record` file, a `node --record` recording or
// one of its files, or a folder of those. Errors: read errors; DataLoss or InvalidArgument if a
// path is none of these.
absl::StatusOr<BootList> ReadBoots(const std::vector<std::string>& paths);

// Returns the `node --record` recordings in the folder `path`, as file names without the numeric
// suffix; or just `path` if there are none. Adds to `ignored_names` the names whose numbered files
// are all empty or not recordings.
std::vector<std::string> FindRecordings(const std::string& path,
                                        std::vector<std::string>* ignored_names);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_READ_BOOTS_H_
