// Reads replies for clients: ParseReply and ParseReplyLine of reply_codec.h.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/base/described.h"
#include "common/json/checked.h"
#include "common/json/fields.h"
#include "common/json/json.h"
#include "common/json/scan.h"
#include "common/json/view.h"
#include "protocol/reply_codec.h"
#include "protocol/reply_fields.h"
#include "protocol/request_fields.h"
#include "protocol/session_codec.h"
#include "protocol/txn_codec.h"

namespace tidemark::protocol {

using json::Checked;
using json::Json;
using json::JsonFieldReader;
using json::JsonView;
using json::JsonViews;
using json::kMaxSafeInteger;
using json::Problem;
using json::ViewsOf;

namespace {

// Parses a reply leniently, because other releases have other fields: a missing or invalid field
// becomes empty or zero. There is no safe default for a stored value, an enum or a secret, so an
// error in one of those sets `*is_valid` to false.
class ReplyReader : public JsonFieldReader {
 public:
  static constexpr bool kIsClientJson = true;

  ReplyReader(const Checked& object, bool* is_valid)
      : JsonFieldReader(object), is_valid_(is_valid) {}

  bool Try(const auto& describe) {
    const bool was_valid = std::exchange(*is_valid_, true);
    describe();
    return std::exchange(*is_valid_, was_valid);
  }
  void Signed(std::string_view name, int64_t& number, int64_t low, int64_t high) {
    const Checked field = object().Field(name);
    if (field.present()) number = std::clamp(field.json()->AsInt64().value_or(0), low, high);
  }
  bool Null(std::string_view name, bool /*is_known*/) const { return IsNull(name); }
  bool Word(std::string_view name, std::string_view word, bool /*chosen*/) const {
    const JsonView* const field = object().Field(name).json();
    return field != nullptr && field->is_string() && field->string_value() == word;
  }
  void Value(std::string_view name, std::string& canonical) {
    JsonFieldReader::Value(name, canonical);
    if (canonical.empty()) *is_valid_ = false;
  }
  void Bits(std::string_view name, auto& bits) {
    const JsonView* const field = object().Field(name).json();
    Problem problem;
    if (field != nullptr) SetNumber(Checked(*field, &problem).Hex(2 * sizeof bits), &bits);
    if (field == nullptr || problem.found()) *is_valid_ = false;
  }
  void Choice(std::string_view name, size_t& chosen_index, const CaseLabels& labels) {
    JsonFieldReader::Choice(name, chosen_index, labels);
    if (object().Field(name).Text() != labels.names[chosen_index]) *is_valid_ = false;
  }
  template <typename Enum>
  void EnumName(std::string_view name, Enum& value, std::string_view (*name_of)(Enum)) {
    const std::string_view word = object().Field(name).Text();
    int number = 0;
    while (!name_of(Enum{number}).empty() && name_of(Enum{number}) != word) ++number;
    if (name_of(Enum{number}).empty()) {
      *is_valid_ = false;
    } else {
      value = Enum{number};
    }
  }
  void Names(std::string_view name, std::vector<std::string>& nodes) {
    ForEachItem(name, [&](const Checked& item) { nodes.push_back(item.Name()); });
  }
  void Object(std::string_view name, auto& part) { ReadObject(object().Field(name), part); }
  // Parses a session token strictly, because a partial token would claim something that the node
  // did not say.
  void Object(std::string_view name, Session& token) {
    const JsonView* const field = object().Field(name).json();
    Problem problem;
    if (field != nullptr) token = DecodeSession(Checked(*field, &problem), kMaxSafeInteger);
    if (field == nullptr || problem.found()) *is_valid_ = false;
  }
  template <typename Part>
  void List(std::string_view name, std::vector<Part>& parts, size_t /*low*/, size_t /*high*/) {
    Rows(name, parts);
  }
  template <typename Part>
  void Rows(std::string_view name, std::vector<Part>& parts) {
    ForEachItem(name, [&](const Checked& item) { ReadObject(item, parts.emplace_back()); });
  }
  void Rows(std::string_view name, std::vector<TxnOp>& ops) {
    const Checked field = object().Field(name);
    if (!field.present()) return;
    Problem problem;
    ops = DecodeTxnOps(Checked(*field.json(), &problem), TxnValues::kAll);
    if (problem.found()) *is_valid_ = false;
  }

 private:
  void ReadObject(const Checked& json, auto& part) {
    ReplyReader fields(json, is_valid_);
    Describe(fields, part);
  }
  void ForEachItem(std::string_view name, const auto& read_item) {
    const Checked list = object().Field(name);
    if (!list.present() || !list.json()->is_array()) return;
    for (size_t i = 0; i < list.json()->items().size(); ++i) read_item(list.Item(i));
  }

  bool* is_valid_;
};

// Sets `body` to an empty reply of this type. Returns false if the type is unknown.
bool EmplaceReplyOfType(std::string_view type, ReplyBody* body) {
  const auto names = kReplies.words().names;
  if (const auto it = std::ranges::find(names, type); it != names.end()) {
    kReplies.Emplace(static_cast<size_t>(it - names.begin()), body);
    return true;
  }
  if (type == kBatchReadOkType) {
    *body = ScanOk{.is_batch = true};
    return true;
  }
  for (size_t i = 0; i < kMemberChangeKinds.words().names.size(); ++i) {
    if (type != Concat(TypeOf(kMemberChangeKinds[i]), "_ok")) continue;
    *body = ChangeMemberOk{kMemberChangeKinds[i]};
    return true;
  }
  return false;
}

// Returns whether `body` is valid.
bool ReadReply(const JsonView& body, Reply* reply) {
  Problem ignored_problem;
  const Checked json(body, &ignored_problem);
  bool is_valid = EmplaceReplyOfType(json.Field("type").Text(), &reply->body);
  if (!is_valid) return false;
  ReplyReader fields(json, &is_valid);
  std::visit([&fields](auto& part) { Describe(fields, part); }, reply->body);
  DescribeOptional(fields, "explain", reply->explanation, AsObject{});
  DescribeOptional(fields, "session", reply->session, AsObject{});
  return is_valid;
}

// Fills the result in place, because moving a reply is expensive.
std::optional<Reply> ParseReplyBody(const JsonView& body) {
  std::optional<Reply> reply(std::in_place);
  if (!ReadReply(body, &*reply)) reply.reset();
  return reply;
}

}  // namespace

std::optional<Reply> ParseReply(const Json& body) {
  const JsonViews views = ViewsOf(body);
  return ParseReplyBody(views.root());
}

ReplyLine ParseReplyLine(std::string_view line) {
  // A value is nested up to 8 levels deeper in a reply than in the request that wrote it.
  constexpr int kMaxReplyDepth = json::ParseLimits().max_depth + 8;
  JsonView storage[512];  // enough for a line of 1 kB
  const std::optional<json::JsonScan> scan =
      json::ScanJsonKeeping("value", line, kMaxReplyDepth, storage);
  if (!scan) return {};
  const JsonView* const envelope_body = scan->root().Find("body");
  const JsonView& body = envelope_body != nullptr ? *envelope_body : scan->root();
  const JsonView* const in_reply_to = body.Find("in_reply_to");
  return {in_reply_to != nullptr ? in_reply_to->AsInt64() : std::nullopt, ParseReplyBody(body)};
}

}  // namespace tidemark::protocol
