// Reads the members of a reply's body. A member with a value of the wrong type counts as absent.
#ifndef TIDEMARK_CLIENT_REPLY_H_
#define TIDEMARK_CLIENT_REPLY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/json.h"

namespace tidemark::client {

std::optional<uint64_t> UintOf(const wire::Json& body, std::string_view member);
// Empty if there is no such string.
std::string StringOf(const wire::Json& body, std::string_view member);

// Returns false if the reply says neither that a request has succeeded nor that it has not. What
// has become of the request is unknown then.
bool MakesSense(const wire::Json& body);
bool IsError(const wire::Json& body);
// Returns an error's code, or 0 if the reply is no error.
uint64_t CodeOf(const wire::Json& body);

// Returns true if the node refuses the session because it does not belong to the node's history.
bool IsVerdict(const wire::Json& body);
// Returns true if the node evaluated the request against its state, even if it only found that a
// key or a precondition was missing. Only then may the reply's session be adopted.
bool HasSeenTheState(const wire::Json& body);

// What the reply to a write says about whether the write takes effect.
enum class Certainty {
  kDecided,   // it did, or it did not and never will; all nodes agree
  kRefused,   // this node refuses it. Another one may have taken it, and may still carry it out
  kNoEffect,  // this attempt had no effect; another one may have one
  kUnknown,   // it may have taken effect, or may still do so
};
Certainty CertaintyOf(const wire::Json& body);
// Returns true if the cluster has forgotten the outcome: no node can tell what became of the write.
bool IsForgotten(const wire::Json& body);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REPLY_H_
