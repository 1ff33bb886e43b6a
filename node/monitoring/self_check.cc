#include "node/monitoring/self_check.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/net/clients/request_counts.h"
#include "protocol/reply_codec.h"

namespace tidemark::monitoring {
namespace {

constexpr std::string_view kSelfCheckClientName = "live page";
// How long a check waits for its read. The metrics travel with the result, so they wait too.
constexpr Duration kMaxCheckTime = Duration::Millis(250);

constexpr std::string_view kCheckLinePrefix = "\n# check ";
constexpr std::string_view kReadLinePrefix = "# read ";

std::string JsonOf(const protocol::ReplyBody& body) {
  std::string json;
  protocol::AppendReply("", std::nullopt, {.to = {}, .body = body},
                        /*maelstrom_fields_only=*/false, &json);
  return json;
}

}  // namespace

std::string EncodeCheckResult(const SelfCheckResult& result) {
  std::string lines = Concat(kCheckLinePrefix, JsonOf(result.status), kCheckLinePrefix,
                             JsonOf(result.members), "\n");
  if (result.read_error) {
    ConcatTo(&lines, kReadLinePrefix, OneLine(*result.read_error, 1'000), "\n");
  }
  return lines;
}

std::optional<SelfCheckResult> ExtractCheckResult(std::string* note) {
  const size_t begin = note->find(kCheckLinePrefix);
  if (begin == std::string::npos) return std::nullopt;
  const std::vector<std::string> lines = absl::StrSplit(note->substr(begin + 1), '\n');
  note->resize(begin);
  if (lines.size() < 3) return std::nullopt;
  const auto parse_reply = [](const std::string& line) {
    return protocol::ParseReplyLine(line.substr(std::min(line.find('{'), line.size()))).reply;
  };
  std::optional<protocol::Reply> status = parse_reply(lines[0]);
  std::optional<protocol::Reply> members = parse_reply(lines[1]);
  if (!status || !members) return std::nullopt;
  SelfCheckResult result{std::move(status->body), std::move(members->body), std::nullopt};
  if (lines[2].starts_with(kReadLinePrefix)) {
    result.read_error = lines[2].substr(kReadLinePrefix.size());
  }
  return result;
}

SelfCheck::SelfCheck(NodeHooks hooks) : hooks_(std::move(hooks)) {}

void SelfCheck::Run(DoneCallback on_done) {
  callbacks_.push_back(std::move(on_done));
  if (callbacks_.size() > 1) return;
  const Time now = net::Now();
  if (now > read_ended_at_ + kMaxUnansweredTime) result_.read_error.reset();
  QueueRequest(kStatus, protocol::StatusRequest{});
  QueueRequest(kMembers, protocol::MembersRequest{});
  if (std::string reason = hooks_.read_blocked_reason(); !reason.empty()) {
    result_.read_error = std::move(reason);
    read_ended_at_ = now;
  } else if (read_started_at_ == Time::Never()) {
    read_started_at_ = now;
    QueueRequest(kRead, protocol::ReadRequest{std::string(net::kProbedKey)});
  } else if (now > read_started_at_ + kMaxUnansweredTime) {
    result_.read_error = "it does not answer a linearizable read in time";
  }
  hooks_.run_after(kMaxCheckTime, [this, check_number = ++check_number_] { Finish(check_number); });
}

void SelfCheck::QueueRequest(RequestKind kind, protocol::RequestBody body) {
  queued_requests_.emplace_back(
      protocol::ClientRequest{{std::string(kSelfCheckClientName), kind}, std::move(body)});
}

void SelfCheck::TakeQueuedRequests(std::vector<server::Input>* inputs) {
  for (server::Input& request : queued_requests_) inputs->push_back(std::move(request));
  queued_requests_.clear();
}

bool SelfCheck::HandleReply(const protocol::Reply& reply) {
  if (reply.to.client != kSelfCheckClientName) return false;
  switch (static_cast<RequestKind>(reply.to.msg_id)) {
    case kStatus:
      result_.status = reply.body;
      break;
    case kMembers:
      result_.members = reply.body;
      break;
    case kRead: {
      const auto* const error = std::get_if<protocol::Error>(&reply.body);
      const bool was_served = error == nullptr || error->code == protocol::ErrorCode::kKeyMissing;
      result_.read_error = was_served ? "" : error->text;
      read_started_at_ = Time::Never();
      read_ended_at_ = net::Now();
      break;
    }
  }
  // The server answers `status` and `members` in the step that takes them.
  if (read_started_at_ == Time::Never()) {
    hooks_.run_soon([this, check_number = check_number_] { Finish(check_number); });
  }
  return true;
}

void SelfCheck::Finish(uint64_t check_number) {
  if (check_number != check_number_) return;
  for (const DoneCallback& on_done : std::exchange(callbacks_, {})) on_done(result_);
}

}  // namespace tidemark::monitoring
