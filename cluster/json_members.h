// Finds members in parsed messages. Both functions return nullptr if there is no such member.
#ifndef TIDEMARK_CLUSTER_JSON_MEMBERS_H_
#define TIDEMARK_CLUSTER_JSON_MEMBERS_H_

#include <string_view>

#include "common/json/json.h"

namespace tidemark::cluster {

inline const json::Json* BodyField(const json::Json& message, std::string_view name) {
  const json::Json* const body = message.Find("body");
  return body == nullptr ? nullptr : body->Find(name);
}

// `object` may be null, so that calls can be nested.
inline json::Json* MutableMember(json::Json* object, std::string_view name) {
  return object == nullptr ? nullptr : const_cast<json::Json*>(object->Find(name));
}

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_JSON_MEMBERS_H_
