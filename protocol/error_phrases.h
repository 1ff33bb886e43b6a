// The phrases for which our own programs search the text of an error. Released clients and replicas
// search for them too, so each must stay as it is, in the errors that have it (testdata/released).
// Give a new kind of error a reason instead of a phrase.
#ifndef TIDEMARK_PROTOCOL_ERROR_PHRASES_H_
#define TIDEMARK_PROTOCOL_ERROR_PHRASES_H_

#include <string_view>

namespace tidemark::protocol::phrases {

// Each of these says what has become of the request. The rest of the text is advice for programs,
// which the client may replace with advice for its user.
inline constexpr char kNothingDone[] = "nothing was done:";
inline constexpr char kNothingDoneSentence[] = "nothing was done.";
inline constexpr char kMayStillHappen[] = "may still happen:";
inline constexpr char kMayHaveHappened[] = "may have happened:";
inline constexpr char kMayHaveBeenBefore[] = "may have been before:";
inline constexpr char kNotExecuted[] = "was not executed:";
inline constexpr char kNeverWill[] = "never will;";
inline constexpr char kHistoryFlag[] = "(--change-history-bytes):";
inline constexpr std::string_view kBeforeAdvice[] = {
    kNothingDone,       kNothingDoneSentence, kMayStillHappen, kMayHaveHappened,
    kMayHaveBeenBefore, kNotExecuted,         kNeverWill,      kHistoryFlag};

// In `data_full`: the node names the client's command, so the client adds no advice.
inline constexpr char kLimitCommand[] = " limit BYTES`";
// Ends the refusal of an access token by a node that asks for none. A replica then goes on.
inline constexpr char kWithoutTokens[] = "without --tokens";
// In `access_denied`: other keys may be allowed, so a client asks one more endpoint. The packages
// for Python and JavaScript search for it too.
inline constexpr char kOutsidePrefixes[] = "outside the prefixes";

}  // namespace tidemark::protocol::phrases

#endif  // TIDEMARK_PROTOCOL_ERROR_PHRASES_H_
