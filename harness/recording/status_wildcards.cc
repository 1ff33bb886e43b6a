#include "harness/recording/status_wildcards.h"

#include <utility>

#include "harness/recording/message_text.h"
#include "harness/transcript/script/redaction.h"

namespace tidemark::recording {
namespace {

void AddWildcardToObjects(json::Json* value) {
  if (value->is_array()) {
    for (json::Json& item : value->mutable_items()) AddWildcardToObjects(&item);
  } else if (value->is_object()) {
    for (auto& [name, member] : value->mutable_members()) AddWildcardToObjects(&member);
    if (value->Find("...") == nullptr) {
      value->mutable_members().emplace_back("...", json::Json::String("<any>"));
    }
  }
}

}  // namespace

json::Json WithStatusWildcards(json::Json expected) {
  const json::Json* const body = expected.Find("body");
  if (body == nullptr || StringField(*body, "type") != "status_ok") return expected;
  for (auto& [name, member] : expected.mutable_members()) AddWildcardToObjects(&member);
  return transcript::RedactMessage(std::move(expected), {{{"body", "version"}, "<any>"}});
}

}  // namespace tidemark::recording
