// Interprets the replies of third-party node programs, whichever JSON library they use. Go and Java
// print 0, "" or null for a field that was never set, and some libraries print 3 as 3.0.
#ifndef TIDEMARK_CLUSTER_THIRD_PARTY_REPLY_H_
#define TIDEMARK_CLUSTER_THIRD_PARTY_REPLY_H_

#include <string>

#include "common/json/json.h"

namespace tidemark::cluster {

// Removes the fields of `body` that are null or "", and a `proved_index` of 0. Converts indexes,
// `code` and `waited_ms` from forms like 3.0 to integers. `value` and `echo` are left unchanged.
//
// A `follower_applied_index` of 0 is kept, because it is valid for an empty follower. Only a caller
// that knows the earlier writes can tell whether the node simply never set it.
json::Json NormalizeReply(json::Json body);

// Returns false if the body's `value` field is absent, null or "", which is how nodes answer for a
// missing key.
bool HasValue(const json::Json& body);

// Returns advice if `in_reply_to` is a float such as 1.0; otherwise an empty string.
std::string AdviceOnInReplyTo(const json::Json& body);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_THIRD_PARTY_REPLY_H_
