// Warns of a client's message that lacks an integer msg_id, or has an in_reply_to. The harness does
// not take such a message for a request, and so does not notice if the reply is missing.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_UNNUMBERED_REQUESTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_UNNUMBERED_REQUESTS_H_

#include <set>
#include <string>
#include <vector>

#include "harness/transcript/message_log.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

class UnnumberedRequests {
 public:
  // Call for each message that the transcript must expect.
  void OnOutput(const ReceivedOutput& output);
  // Call after the last line.
  std::vector<Warning> Warnings(const Script& script) const;

 private:
  // The receivers of messages that answer no request. Their own messages get no warning: either the
  // node answers without a msg_id, or the receiver is no client.
  std::set<std::string> non_reply_receivers_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_UNNUMBERED_REQUESTS_H_
