// Rewrites a transcript file so that it passes, or reports why it was left unchanged.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_H_

#include <string>

#include "harness/transcript/replay.h"

namespace tidemark::transcript {

// Updates the transcript at `path`, whose current text is `old_text`.
ReplayResult UpdateTranscriptFile(const std::string& path, const ReplayOptions& options,
                                  const std::string& old_text);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_UPDATE_H_
