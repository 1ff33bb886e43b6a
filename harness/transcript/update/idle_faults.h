// Removes the faults that did nothing from a recorded session, because they would fail its replay.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_IDLE_FAULTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_IDLE_FAULTS_H_

#include <string>

#include "harness/transcript/player.h"

namespace tidemark::transcript {

// Replays `text`, and returns it without its idle faults and their notes. Returns it unchanged if
// it does not pass without them.
std::string WithoutIdleFaults(std::string text, const PlayOptions& options);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_IDLE_FAULTS_H_
