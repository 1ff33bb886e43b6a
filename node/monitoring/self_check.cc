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

constexpr std::string_view kCheckClient = "live page";
// How long a check waits for its read. The metrics travel with the result, so they wait too.
constexpr Duration kMaxCheckTime = Duration::Millis(250);

constexpr std::string_view kCheckLine = "\n# check ";
constexpr std::string_view kReadLine = "# read ";

std::string JsonOf(const protocol::ReplyBody& body) {
  std::string json;
  protocol::AppendReply("", std::nullopt, {.to = {}, .body = body}, /*stock=*/false, &json);
  return json;
}

}  // namespace

std::string EncodeCheck(const CheckResult& result) {
  std::string lines =
      Concat(kCheckLine, JsonOf(result.status), kCheckLine, JsonOf(result.members), "\n");
  if (result.problem) ConcatTo(&lines, kReadLine, OneLine(*result.problem, 1'000), "\n");
  return lines;
}

std::optional<CheckResult> TakeCheck(std::string* note) {
  const size_t begin = note->find(kCheckLine);
  if (begin == std::string::npos) return std::nullopt;
  const std::vector<std::string> lines = absl::StrSplit(note->substr(begin + 1), '\n');
  note->resize(begin);
  if (lines.size() < 3) return std::nullopt;
  const auto reply_in = [](const std::string& line) {
    return protocol::ReadReplyLine(line.substr(std::min(line.find('{'), line.size()))).reply;
  };
  std::optional<protocol::Reply> status = reply_in(lines[0]);
  std::optional<protocol::Reply> members = reply_in(lines[1]);
  if (!status || !members) return std::nullopt;
  CheckResult result{std::move(status->body), std::move(members->body), std::nullopt};
  if (lines[2].starts_with(kReadLine)) result.problem = lines[2].substr(kReadLine.size());
  return result;
}

SelfCheck::SelfCheck(Node node) : node_(std::move(node)) {}

void SelfCheck::Run(Done done) {
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  const Time now = net::Now();
  if (now > read_ended_at_ + kMaxSilence) result_.problem.reset();
  Ask(kStatus, protocol::StatusRequest{});
  Ask(kMembers, protocol::MembersRequest{});
  if (std::string why = node_.why_no_read(); !why.empty()) {
    result_.problem = std::move(why);
    read_ended_at_ = now;
  } else if (read_begun_at_ == Time::Never()) {
    read_begun_at_ = now;
    Ask(kRead, protocol::ReadRequest{std::string(net::kProbedKey)});
  } else if (now > read_begun_at_ + kMaxSilence) {
    result_.problem = "it does not answer a linearizable read in time";
  }
  node_.run_after(kMaxCheckTime, [this, check = ++checks_] { Finish(check); });
}

void SelfCheck::Ask(Question question, protocol::RequestBody body) {
  requests_.emplace_back(
      protocol::ClientRequest{{std::string(kCheckClient), question}, std::move(body)});
}

void SelfCheck::AddRequests(std::vector<server::Input>* inputs) {
  for (server::Input& request : requests_) inputs->push_back(std::move(request));
  requests_.clear();
}

bool SelfCheck::TakeReply(const protocol::Reply& reply) {
  if (reply.to.client != kCheckClient) return false;
  switch (static_cast<Question>(reply.to.request)) {
    case kStatus:
      result_.status = reply.body;
      break;
    case kMembers:
      result_.members = reply.body;
      break;
    case kRead: {
      const auto* const error = std::get_if<protocol::Error>(&reply.body);
      const bool served = error == nullptr || error->code == protocol::ErrorCode::kKeyMissing;
      result_.problem = served ? "" : error->text;
      read_begun_at_ = Time::Never();
      read_ended_at_ = net::Now();
      break;
    }
  }
  // The server answers `status` and `members` in the step that takes them.
  if (read_begun_at_ == Time::Never()) node_.run_soon([this, check = checks_] { Finish(check); });
  return true;
}

void SelfCheck::Finish(uint64_t check) {
  if (check != checks_) return;
  for (const Done& done : std::exchange(waiting_, {})) done(result_);
}

}  // namespace tidemark::monitoring
