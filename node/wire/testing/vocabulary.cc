#include "node/wire/testing/vocabulary.h"

#include <cstddef>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "node/wire/gateway.h"
#include "node/wire/peer/messages.h"
#include "node/wire/testing/enumerators.h"
#include "protocol/command.h"
#include "protocol/command_fields.h"
#include "protocol/limits.h"
#include "protocol/reply_codec.h"
#include "protocol/requests.h"

namespace tidemark::wire {

using protocol::AppendReply;
using protocol::EnumName;

namespace {

// Returns the type of a message. Its values may be empty, so the text need not be valid JSON.
std::string ExtractType(const std::string& line) {
  constexpr std::string_view kTypePrefix = "\"type\": \"";
  const size_t begin = line.find(kTypePrefix) + kTypePrefix.size();
  return line.substr(begin, line.find('"', begin) - begin);
}

std::string FormatField(std::string_view key, std::string_view word) {
  return Concat("\"", key, "\": \"", word, "\"");
}

// Returns the field `key` of a reply, whose value must be a word.
std::string ExtractReplyField(std::string_view key, protocol::Reply reply) {
  reply.to = {"c1", 1};
  std::string line;
  AppendReply("n1", 1, reply, false, &line);
  const size_t begin = line.find(Concat("\"", key, "\": "));
  return line.substr(begin, line.find(',', begin) - begin);
}

template <typename Variant, typename Visit, size_t... kIndex>
void ForEachAlternative(const Visit& visit, std::index_sequence<kIndex...>) {
  (visit(std::variant_alternative_t<kIndex, Variant>{}), ...);
}

template <typename Variant, typename Visit>
void ForEachAlternative(const Visit& visit) {
  ForEachAlternative<Variant>(visit, std::make_index_sequence<std::variant_size_v<Variant>>());
}

}  // namespace

// Reads the list from the error for an unknown type.
std::vector<std::string> RequestTypeNames() {
  const DecodedLine decoded_line =
      DecodeLine(R"({"src": "c", "dest": "n", "body": {"type": "?", "msg_id": 1}})", false, {});
  const std::string error_text = std::get<LineRefusal>(decoded_line.message).error.text;
  std::istringstream names(error_text.substr(error_text.find("known: ") + 7));
  std::vector<std::string> request_types;
  for (std::string name; names >> name;) {
    if (name.back() == ',') name.pop_back();
    request_types.push_back(name);
  }
  return request_types;
}

std::vector<std::string> ReplyTypeNames() {
  std::vector<std::string> types = {"init_ok"};
  const auto add_reply_type = [&](protocol::ReplyBody body) {
    std::string line;
    AppendReply("n1", 1, {{"c1", 1}, std::move(body), {}, {}}, false, &line);
    types.push_back(ExtractType(line));
  };
  ForEachAlternative<protocol::ReplyBody>(add_reply_type);
  // ChangeMemberOk has a type for each kind of change. The first is in the list already.
  using Kind = protocol::ChangeMember::Kind;
  for (const Kind kind : {Kind::kRemove, Kind::kReplace, Kind::kPromote, Kind::kDemote}) {
    add_reply_type(protocol::ChangeMemberOk{kind, {}});
  }
  add_reply_type(protocol::ScanOk{.is_batch = true});
  return types;
}

std::vector<std::string> PeerMessageTypeNames() {
  std::vector<std::string> types;
  for (const PeerMessageKind& kind : PeerMessageKinds()) types.emplace_back(kind.label.name);
  return types;
}

// Lists all values that have a text.
std::vector<std::string> ReasonNames() {
  std::vector<std::string> reasons;
  for (int i = 0;; ++i) {
    const std::string reason(EnumName(static_cast<protocol::Reason>(i)));
    if (reason.empty()) return reasons;
    reasons.push_back(reason);
  }
}

std::vector<std::string> ReplyFields() {
  std::vector<std::string> fields;
  for (const auto code : Enumerators<protocol::ErrorCode>()) {
    fields.push_back(Concat("\"code\": ", static_cast<int>(code)));
  }
  for (const auto limit : Enumerators<Limit>()) {
    fields.push_back(FormatField("limit", NameOf(limit)));
  }
  for (const auto fate : Enumerators<protocol::WriteFate::Kind>()) {
    fields.push_back(FormatField("outcome", protocol::LabelOf(fate).name));
  }
  for (const auto role : Enumerators<protocol::Role>()) {
    fields.push_back(
        ExtractReplyField("role", {.to = {}, .body = protocol::StatusOk{.role = role}}));
  }
  for (const auto decision : Enumerators<protocol::Explanation::Decision>()) {
    const protocol::Explanation explanation{.decision = decision, .entry_in_log = true};
    fields.push_back(ExtractReplyField(
        "decision", {.to = {}, .body = protocol::RywReadOk{}, .explanation = explanation}));
  }
  return fields;
}

}  // namespace tidemark::wire
