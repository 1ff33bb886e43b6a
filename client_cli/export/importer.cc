#include "client_cli/export/importer.h"

#include <algorithm>
#include <variant>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client_cli/commands/delivery.h"
#include "client_cli/export/key_line.h"
#include "client_cli/export/large_write.h"
#include "client_cli/output/keys.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// Enough to share the syncs of the disks, and far below what a node lets a client have open.
constexpr size_t kMaxPending = 512;
constexpr size_t kMaxPendingBytes = size_t{2} << 20;

}  // namespace

void Importer::Take(const KeyText& object) {
  if (failed()) return;
  last_ = {last_.number + 1, object.line, object.item};
  if (!object.problem.empty()) return Fail({last_, "bad_line", std::string(object.problem)});
  absl::StatusOr<client::Write> write = ParseKeyLine(object.text);
  if (!write.ok()) return Fail({last_, "bad_line", MessageOf(write.status())});
  // Writes that are under way together have no order, and the last object of a key must win.
  while (pending_.size() >= kMaxPending || pending_bytes_ >= kMaxPendingBytes ||
         pending_keys_.contains(write->key.text())) {
    AwaitOldest();
  }
  if (failed()) return;
  const size_t bytes = write->key.text().size() + write->value.text().size();
  if (bytes > kMaxLimits.line) return WriteAlone(*write, last_);
  client::Call call = client::CallOf(*write, session_);
  call.plan = Plan();
  pending_keys_.insert(write->key.text());
  pending_bytes_ += bytes;
  pending_.push_back({caller_->Start(std::move(call)), last_, *std::move(write), bytes});
  // The first write shows whether the cluster takes any, and which node does.
  if (imported() == 0) AwaitOldest();
}

void Importer::Stop(std::string reason, std::string why) {
  const bool in_array = last_.item > 0;
  Fail({{last_.number + 1, last_.line + (in_array ? 0 : 1), in_array ? last_.item + 1 : 0},
        std::move(reason),
        std::move(why)});
}

void Importer::Finish() {
  while (!pending_.empty()) AwaitOldest();
}

client::AttemptsPlan Importer::Plan() const {
  client::AttemptsPlan plan = {endpoints_, caller_->Now() + timeout_, timeout_};
  plan.then_all = true;
  plan.repeat = imported() > 0;  // an election does not end an import that has begun
  return plan;
}

void Importer::AwaitOldest() {
  const Pending oldest = std::move(pending_.front());
  pending_.pop_front();
  pending_keys_.erase(oldest.write.key.text());
  pending_bytes_ -= oldest.bytes;
  const client::CallResult result = caller_->Await(oldest.call);
  const client::WriteResult written = client::ToWriteResult(result, words_);
  if (std::holds_alternative<client::WriteOk>(written)) {
    return Succeed(oldest.place, result.attempts.reply->endpoint);
  }
  if (!failed() && NeedsLargeWrite(result.attempts)) return WriteAlone(oldest.write, oldest.place);
  if (std::holds_alternative<client::Unsettled>(written)) ++unknown_;
  FailWrite(oldest.place, result.attempts);
}

void Importer::WriteAlone(const client::Write& write, const Place& place) {
  const LargeWriteResult result = WriteLarge(write, Plan(), caller_, session_);
  if (result.ok) return Succeed(place, result.attempts.reply->endpoint);
  if (result.too_large)
    return Fail({place, "bad_line", "the value is longer than any request can be"});
  if (result.uncertain) ++unknown_;
  FailWrite(place, result.attempts, result.remark);
}

void Importer::Succeed(const Place& place, size_t endpoint) {
  ++(failed() && failure_.place.number < place.number ? after_ : before_);
  std::rotate(endpoints_.begin(), std::find(endpoints_.begin(), endpoints_.end(), endpoint),
              endpoints_.end());
}

void Importer::FailWrite(const Place& place, const client::AttemptsResult& attempts,
                         const std::string& remark) {
  const std::string reason(attempts.reply && !attempts.cancelled ? "refused" : ReasonOf(attempts));
  unreachable_ |= reason == "unreachable";
  const std::string text = attempts.reply ? client::ErrorTextIn(attempts.reply->typed)
                                          : client::DescribeProblems(attempts, words_);
  Fail({place, reason, text + remark});
}

void Importer::Fail(Failure failure) {
  if (!failed() || failure.place.number < failure_.place.number) failure_ = std::move(failure);
}

ExitStatus Importer::status() const {
  if (!failed()) return kOk;
  if (unknown_ > 0) return kUnknown;
  return unreachable_ && imported() == 0 ? kUnreachable : kFailed;
}

std::string Importer::Describe() const {
  const auto [number, line, item] = failure_.place;
  std::string text =
      Concat("line ", line, item == 0 ? "" : Concat(", item ", item), ": ", failure_.text);
  if (imported() + unknown_ == 0) return text + "; nothing was imported";
  ConcatTo(&text, "; all ", item == 0 ? "lines" : "items", " before it are imported (",
           SoManyKeys(before_), ")");
  if (after_ + unknown_ == 0) return text + ", and none after it";
  if (after_ > 0) ConcatTo(&text, ", and ", SoManyKeys(after_), " after it");
  if (unknown_ > 0) ConcatTo(&text, ", and perhaps ", unknown_, " more");
  return text;
}

}  // namespace tidemark::cli
