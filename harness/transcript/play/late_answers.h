// An update must also learn the answers that come after the last line of its transcript.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_LATE_ANSWERS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_LATE_ANSWERS_H_

#include "harness/transcript/play/golden_steps.h"
#include "harness/transcript/play/playback.h"

namespace tidemark::transcript {

// Lets time pass until all requests are answered, except those that the script calls unanswered.
// PlayOptions::tolerant says what else ends the wait.
void AwaitLateAnswers(Playback* playback, GoldenSteps* golden);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_LATE_ANSWERS_H_
