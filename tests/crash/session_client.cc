#include "tests/crash/session_client.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "tests/crash/test_client.h"

namespace tidemark::crash {
namespace {

using json::Json;

constexpr size_t kMaxListLength = 32;
constexpr size_t kMaxLists = 8;
// A value is its number, followed by this much padding so that logs grow.
constexpr size_t kPaddingBytes = 160;

// Error codes, and what they say about the request.
constexpr int64_t kUnavailableCode = 11;  // it did not happen
constexpr int64_t kKeyMissingCode = 20;
constexpr int64_t kIndeterminateCode = 13;  // it may have happened, or may still happen

Json ValueOf(uint64_t number) {
  return Json::String(Concat(number, ":", std::string(kPaddingBytes, 'x')));
}

uint64_t NumberOf(const Json& value) {
  return value.is_string() ? std::strtoull(value.string_value().c_str(), nullptr, 10) : 0;
}

}  // namespace

SessionClient::SessionClient(int number, uint64_t seed)
    : name_(Concat("c", number)), random_(seed) {}

std::string SessionClient::NextRequest(const std::string& node) {
  TM_ASSERT(!is_waiting());
  if (lists_.size() > kMaxLists) return MakeDelete(node);
  const int64_t draw = random_.Between(1, 10);
  if (draw <= 6 || lists_.empty()) return MakeAppend(node);
  const uint64_t list_number =
      lists_.begin()->first +
      static_cast<uint64_t>(random_.Between(0, static_cast<int64_t>(lists_.size()) - 1));
  return MakeRead(draw <= 9 ? RequestKind::kRywRead : RequestKind::kRead, list_number, node);
}

std::string SessionClient::NextFinalRead(const std::string& node) {
  TM_ASSERT(!is_waiting());
  const auto next_list = lists_.lower_bound(next_list_to_check_);
  if (next_list == lists_.end()) return "";
  next_list_to_check_ = next_list->first + 1;
  return MakeRead(RequestKind::kRead, next_list->first, node);
}

std::string SessionClient::MakeAppend(const std::string& node) {
  if (lists_[last_list_number_].acknowledged.size() >= kMaxListLength) ++last_list_number_;
  lists_[last_list_number_].indeterminate.insert(++last_value_);
  Json append = Json::Array(
      {Json::String("append"), Json::String(KeyOf(last_list_number_)), ValueOf(last_value_)});
  return MakeRequest(RequestKind::kAppend, last_list_number_, node,
                     {{"type", Json::String("txn")}, {"txn", Json::Array({std::move(append)})}});
}

std::string SessionClient::MakeRead(RequestKind kind, uint64_t list_number,
                                    const std::string& node) {
  std::vector<Json::Member> body = {
      {"type", Json::String(kind == RequestKind::kRead ? "read" : "ryw_read")},
      {"key", Json::String(KeyOf(list_number))}};
  if (kind == RequestKind::kRywRead) {
    body.emplace_back("last_write_index", Json::Number(int64_t{0}));
  }
  return MakeRequest(kind, list_number, node, std::move(body));
}

std::string SessionClient::MakeDelete(const std::string& node) {
  const uint64_t oldest = lists_.begin()->first;
  lists_.erase(oldest);
  return MakeRequest(RequestKind::kDelete, oldest, node,
                     {{"type", Json::String("delete")}, {"key", Json::String(KeyOf(oldest))}});
}

std::string SessionClient::KeyOf(uint64_t list_number) const {
  return Concat(name_, "-", list_number);
}

std::string SessionClient::MakeRequest(RequestKind kind, uint64_t list_number,
                                       const std::string& node, std::vector<Json::Member> body) {
  pending_node_ = node;
  pending_kind_ = kind;
  pending_list_number_ = list_number;
  body.emplace_back("msg_id", Json::Number(++msg_id_));
  body.emplace_back("session", session_);
  return Json::Object({{"src", Json::String(name_)},
                       {"dest", Json::String(node)},
                       {"body", Json::Object(std::move(body))}})
      .ToMessageText();
}

absl::Status SessionClient::HandleReply(const Json& body) {
  const Json* in_reply_to = body.Find("in_reply_to");
  // This answers a request that was given up when its node was killed.
  if (!is_waiting() || in_reply_to == nullptr || in_reply_to->AsInt64() != msg_id_) {
    return absl::OkStatus();
  }
  pending_node_.clear();
  if (absl::Status status = UpdateSession(body); !status.ok()) return status;
  if (TypeOf(body) == "error") return HandleError(body);
  if (pending_kind_ == RequestKind::kAppend) {
    ++acked_writes_;
    lists_[pending_list_number_].indeterminate.erase(last_value_);
    lists_[pending_list_number_].acknowledged.push_back(last_value_);
  } else if (pending_kind_ != RequestKind::kDelete) {
    const Json* value = body.Find("value");
    return value == nullptr ? ViolationError("the answer has no value", body) : CheckList(*value);
  }
  return absl::OkStatus();
}

absl::Status SessionClient::HandleError(const Json& body) {
  const Json* code = body.Find("code");
  const std::optional<int64_t> error_code = code == nullptr ? std::nullopt : code->AsInt64();
  if (error_code == kIndeterminateCode ||
      (error_code == kUnavailableCode && pending_kind_ != RequestKind::kAppend)) {
    return absl::OkStatus();
  }
  if (error_code == kUnavailableCode) {
    lists_[pending_list_number_].indeterminate.erase(last_value_);
    return absl::OkStatus();
  }
  if (error_code != kKeyMissingCode) return ViolationError("the request was refused", body);
  if (pending_kind_ == RequestKind::kDelete) return absl::OkStatus();
  return CheckList(Json::Array());
}

absl::Status SessionClient::UpdateSession(const Json& body) {
  const Json* session = body.Find("session");
  if (session == nullptr) return absl::OkStatus();
  const Json* index = session->Find("index");
  const int64_t new_index = index == nullptr ? 0 : index->AsInt64().value_or(0);
  if (new_index < session_index_) return ViolationError("the session's index has decreased", body);
  session_index_ = new_index;
  session_ = *session;
  return absl::OkStatus();
}

absl::Status SessionClient::CheckList(const Json& value) const {
  if (!value.is_array()) return ViolationError("the value is not a list", value);
  const ExpectedList& list = lists_.at(pending_list_number_);
  std::set<uint64_t> seen_numbers;
  auto next_expected = list.acknowledged.begin();
  for (const Json& item : value.items()) {
    const uint64_t number = NumberOf(item);
    if (!seen_numbers.insert(number).second) {
      return ViolationError(Concat("the list contains ", number, " twice"), value);
    }
    if (next_expected != list.acknowledged.end() && *next_expected == number) {
      ++next_expected;
    } else if (!list.indeterminate.contains(number)) {
      return ViolationError(Concat("the list has ", number, " in the wrong place"), value);
    }
  }
  if (next_expected == list.acknowledged.end()) return absl::OkStatus();
  return ViolationError(
      Concat("the list lacks ", *next_expected, ", whose append was acknowledged"), value);
}

absl::Status SessionClient::ViolationError(const std::string& problem, const Json& actual) const {
  return absl::DataLossError(Concat(name_, ", list ", pending_list_number_, ", asking ",
                                    pending_node_.empty() ? "a node" : pending_node_, ": ", problem,
                                    ": ", actual.ToMessageText()));
}

void SessionClient::OnNodeDied() { pending_node_.clear(); }

}  // namespace tidemark::crash
