// Writes an HTML report of a replayed transcript.
#ifndef TIDEMARK_HARNESS_DRAW_REPLAY_H_
#define TIDEMARK_HARNESS_DRAW_REPLAY_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "harness/transcript/junit.h"
#include "harness/transcript/player.h"

namespace tidemark {

// Replays the first failed transcript again, and writes an HTML report to `path`. If `results` has
// just one transcript, it is drawn even if it passed. Skips unreadable transcripts. Returns any
// error from replaying or writing.
absl::Status DrawReplay(const std::vector<transcript::TestCaseResult>& results,
                        transcript::PlayOptions options, const std::string& path);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_DRAW_REPLAY_H_
