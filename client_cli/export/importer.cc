#include "client_cli/export/importer.h"

#include <algorithm>
#include <variant>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client_cli/commands/delivery.h"
#include "client_cli/export/key_line.h"
#include "client_cli/output/keys.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

// Enough to share the syncs of the disks, and far below what a node lets a client have open.
constexpr size_t kMostPending = 512;
constexpr size_t kMostPendingBytes = size_t{2} << 20;

}  // namespace

void Importer::Take(const TextLine& line) {
  if (failed()) return;
  last_line_ = line.number;
  if (!line.problem.empty()) return Fail({line.number, "bad_line", std::string(line.problem)});
  if (line.truncated) return Fail({line.number, "bad_line", "the line is too long"});
  absl::StatusOr<client::Write> write = ParseKeyLine(line.text);
  if (!write.ok()) return Fail({line.number, "bad_line", MessageOf(write.status())});
  const std::string key = write->key.text();
  // Writes that are under way together have no order, and the last line of a key must win.
  while (pending_.size() >= kMostPending || pending_bytes_ >= kMostPendingBytes ||
         pending_keys_.contains(key)) {
    AwaitOldest();
  }
  if (failed()) return;
  client::Call call = client::CallOf(*std::move(write), session_);
  call.plan = {endpoints_, caller_->Now() + patience_, patience_};
  call.plan.then_all = true;
  call.plan.repeat = imported() > 0;  // an election does not end an import that has begun
  pending_.push_back({caller_->Start(std::move(call)), line.number, key, line.text.size()});
  pending_keys_.insert(key);
  pending_bytes_ += line.text.size();
  // The first write shows whether the cluster takes any, and which node does.
  if (imported() == 0) AwaitOldest();
}

void Importer::Stop(std::string reason, std::string why) {
  Fail({last_line_ + 1, std::move(reason), std::move(why)});
}

void Importer::Finish() {
  while (!pending_.empty()) AwaitOldest();
}

void Importer::AwaitOldest() {
  const Pending oldest = std::move(pending_.front());
  pending_.pop_front();
  pending_keys_.erase(oldest.key);
  pending_bytes_ -= oldest.bytes;
  const client::CallResult result = caller_->Await(oldest.call);
  const client::AttemptsResult& attempts = result.attempts;
  const client::WriteResult written = client::ToWriteResult(result, words_);
  if (std::holds_alternative<client::WriteOk>(written)) {
    ++(failed() && failure_.line < oldest.line ? after_ : before_);
    std::rotate(endpoints_.begin(),
                std::find(endpoints_.begin(), endpoints_.end(), attempts.reply->endpoint),
                endpoints_.end());
    return;
  }
  if (std::holds_alternative<client::Unsettled>(written)) ++unknown_;
  const std::string reason(attempts.reply && !attempts.cancelled ? "refused" : ReasonOf(attempts));
  unreachable_ |= reason == "unreachable";
  Fail({oldest.line, reason,
        attempts.reply ? client::ErrorTextIn(attempts.reply->typed)
                       : client::DescribeProblems(attempts, words_)});
}

void Importer::Fail(Failure failure) {
  if (!failed() || failure.line < failure_.line) failure_ = std::move(failure);
}

ExitStatus Importer::status() const {
  if (!failed()) return kOk;
  if (unknown_ > 0) return kUnknown;
  return unreachable_ && imported() == 0 ? kUnreachable : kFailed;
}

std::string Importer::Describe() const {
  if (imported() + unknown_ == 0) return failure_.text + "; nothing was imported";
  std::string text =
      Concat(failure_.text, "; all lines before it are imported (", SoManyKeys(before_), ")");
  if (after_ + unknown_ == 0) return text + ", and none after it";
  if (after_ > 0) ConcatTo(&text, ", and ", SoManyKeys(after_), " after it");
  if (unknown_ > 0) ConcatTo(&text, ", and perhaps ", unknown_, " more");
  return text;
}

}  // namespace tidemark::cli
