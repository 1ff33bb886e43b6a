// Phrases that Tidemark's own programs look for in error texts. Do not change them, because clients
// and replicas from earlier releases look for them too (see testdata/released). To identify a new
// kind of error, add a Reason instead of a phrase.
#ifndef TIDEMARK_PROTOCOL_ERROR_PHRASES_H_
#define TIDEMARK_PROTOCOL_ERROR_PHRASES_H_

#include <string_view>

namespace tidemark::protocol::phrases {

// Some error texts have two parts. The first part says what happened to the request, and ends with
// one of these phrases. The second part is advice for client programs. The CLI uses these phrases
// to find that advice and replace it with advice for a human user.
inline constexpr char kNothingDone[] = "nothing was done:";
inline constexpr char kNothingDoneSentence[] = "nothing was done.";
inline constexpr char kMayStillHappen[] = "may still happen:";
inline constexpr char kMayHaveHappened[] = "may have happened:";
inline constexpr char kMayHaveRunBefore[] = "may have been before:";
inline constexpr char kNotExecuted[] = "was not executed:";
inline constexpr char kNeverWillRun[] = "never will;";
inline constexpr char kHistoryFlag[] = "(--change-history-bytes):";
inline constexpr std::string_view kPhrasesBeforeAdvice[] = {
    kNothingDone,      kNothingDoneSentence, kMayStillHappen, kMayHaveHappened,
    kMayHaveRunBefore, kNotExecuted,         kNeverWillRun,   kHistoryFlag};

// Appears in a `data_full` error that already suggests the CLI's `limit` command. The CLI then adds
// no advice of its own.
inline constexpr char kLimitCommand[] = " limit BYTES`";
// The end of the error text that a node returns if it receives an access token but was started
// without --tokens. A replica ignores this error from its upstream and keeps using the connection.
inline constexpr char kWithoutTokens[] = "without --tokens";
// Appears in an `access_denied` error if the access token is valid but does not allow the key. A
// client that gets this error may try a second endpoint. The first endpoint may be a replica whose
// own access token allows fewer keys than the client's token does.
inline constexpr char kOutsidePrefixes[] = "outside the prefixes";
// Appears in the `state_diverged` error of a node whose data may be wrong, and not merely old. A
// replica drops a copy that it got from such a node.
inline constexpr char kDataDiffers[] = "data differs from that of other nodes";
// Appears in the `no_leader` error of a fenced node, and is followed by the id of the new cluster.
// `health` then tells the operator how to end the fence.
inline constexpr char kForcedCluster[] = " has forced the new cluster ";

}  // namespace tidemark::protocol::phrases

#endif  // TIDEMARK_PROTOCOL_ERROR_PHRASES_H_
