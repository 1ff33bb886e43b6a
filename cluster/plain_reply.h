// What the fields of a plain node's reply mean, whichever JSON library has printed them. Go and
// Java print 0, "" or null for a field that was never set, and some libraries print 3 as 3.0.
#ifndef TIDEMARK_CLUSTER_PLAIN_REPLY_H_
#define TIDEMARK_CLUSTER_PLAIN_REPLY_H_

#include <string>

#include "common/json/json.h"

namespace tidemark::cluster {

// Returns the body without the fields that are not set, and with integers for its indexes, its
// `code` and its `waited_ms`. Users' values and the numbers of messages stay as they are.
//
// A `follower_applied_index` of 0 also stays, because an empty follower means it. Only a caller who
// knows the earlier writes can tell.
json::Json NormalizeReply(json::Json body);

// Returns false if `value` is absent, null or "", which is how nodes answer for a missing key.
bool HasValue(const json::Json& body);

// Returns the right spelling for an `in_reply_to` such as 1.0; otherwise an empty text.
std::string AdviceOnInReplyTo(const json::Json& body);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_PLAIN_REPLY_H_
