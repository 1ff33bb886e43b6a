// Reads string fields from the messages of any Maelstrom node.
#ifndef TIDEMARK_HARNESS_RECORDING_MESSAGE_TEXT_H_
#define TIDEMARK_HARNESS_RECORDING_MESSAGE_TEXT_H_

#include <string>
#include <string_view>

#include "common/json/json.h"

namespace tidemark::recording {

// Returns the string field `name` of `object`; empty if it is missing or not a string.
inline std::string StringField(const json::Json& object, std::string_view name) {
  const json::Json* const found = object.Find(name);
  return found == nullptr || !found->is_string() ? "" : found->string_value();
}

// Returns the name that an `init` gives to the node; empty for other messages.
inline std::string NodeIdInInit(const json::Json& message) {
  const json::Json* const body = message.Find("body");
  return body == nullptr || StringField(*body, "type") != "init" ? ""
                                                                 : StringField(*body, "node_id");
}

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_MESSAGE_TEXT_H_
