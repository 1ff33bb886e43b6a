// Rewrites the file of a transcript so that it passes, or says why the file stays as it is.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_H_

#include <string>

#include "harness/transcript/replay.h"

namespace tidemark::transcript {

// `before` is the text of the file at `path`.
Replayed UpdateFile(const std::string& path, const ReplayOptions& options,
                    const std::string& before);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_H_
