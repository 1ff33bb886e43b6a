// Waits for replies that arrive after a transcript's last line, so that updating the transcript
// records them too.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_LATE_REPLIES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_LATE_REPLIES_H_

#include "harness/transcript/play/golden_steps.h"
#include "harness/transcript/play/playback.h"

namespace tidemark::transcript {

// Waits for the replies to all pending requests, except requests that the transcript declares
// `unanswered`. The wait may end earlier; see PlayOptions::continues_after_mismatch.
void AwaitLateReplies(Playback* playback, GoldenSteps* golden_steps);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_LATE_REPLIES_H_
