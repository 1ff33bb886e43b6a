// Translates a session with real clocks into a checked transcript (docs/internals/harness.md).
#ifndef TIDEMARK_CLIENT_CLI_RECORD_CHECKED_TRANSCRIPT_H_
#define TIDEMARK_CLIENT_CLI_RECORD_CHECKED_TRANSCRIPT_H_

#include <cstddef>
#include <map>
#include <string>

#include "client_cli/record/session_log.h"

namespace tidemark::cli {

struct CheckedTranscript {
  std::string text;
  // By command: that it got a wrong reply, or why it was left out.
  std::map<size_t, std::string> notes;
};

// Until the session `has_ended`, a hold without a write gets no note, since one may follow.
CheckedTranscript Translate(const SessionLog& log, bool has_ended);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_RECORD_CHECKED_TRANSCRIPT_H_
