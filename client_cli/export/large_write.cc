#include "client_cli/export/large_write.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/token.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// A transaction's operation limit, minus one for the condition.
constexpr size_t kMaxAppends = 9'999;
constexpr size_t kShortestMessageId = sizeof(R"("msg_id":1,)") - 1;

const protocol::Error* RefusalIn(const client::AttemptsResult& attempts) {
  return attempts.reply && !attempts.uncertain ? client::ErrorIn(attempts.reply->typed) : nullptr;
}

bool Exceeds(const client::AttemptsResult& attempts, Limit limit) {
  const protocol::Error* const error = RefusalIn(attempts);
  return error != nullptr && error->limit && error->limit->limit == limit;
}

class LargeWrite {
 public:
  LargeWrite(const client::Write& write, client::AttemptsPlan plan, Caller* caller,
             client::SessionState* session)
      : write_(write), plan_(std::move(plan)), caller_(caller), session_(session) {}

  LargeWriteResult Run() {
    if (!ReadInSession()) return {.attempts = attempts_};
    endpoint_ = attempts_.reply->endpoint;
    attempts_ = {};
    std::string whole = WriteOf(write_.value.text(), /*has_ttl=*/write_.ttl.has_value());
    const bool may_fit = whole.size() <= kMaxLimits.line;
    bool written = may_fit && Send(std::move(whole));
    if (!may_fit || Exceeds(attempts_, Limit::kLine)) written = SplitList() && WriteInParts();
    if (!has_sent_) return {.too_large = true};
    if (written && ReadInSession()) return {.ok = true, .attempts = attempts_};
    if (written) return {false, true, attempts_, " (the key is written)"};
    const protocol::Error* const refusal = RefusalIn(attempts_);
    const bool was_changed =
        refusal != nullptr && refusal->reason == protocol::Reason::kIndexMismatch;
    if (index_ == 0)
      return {.uncertain = attempts_.uncertain, .attempts = attempts_, .exists = was_changed};
    return {
        false, true, attempts_,
        Concat(" (only ", done_, " of the list's ", items_.size(), " items are written",
               write_.ttl ? ", without the TTL" : "",
               write_.if_index && !was_changed ? ": delete the key before you try again)" : ")")};
  }

 private:
  bool ReadInSession() {
    client::Call call = client::CallOf(client::ReadRequest(client::Read{""}), session_);
    call.plan = plan_;
    call.plan.made_at = caller_->Now();
    call.plan.deadline = call.plan.made_at + plan_.attempt_timeout;
    attempts_ = caller_->Run(std::move(call)).attempts;
    return attempts_.decided && client::HasSeenTheState(attempts_.reply->typed);
  }

  bool Send(std::string body) {
    const size_t bytes = body.size();
    has_sent_ = true;
    client::Call call{.body = std::move(body), .compact = true};
    call.plan = caller_->PlanFor({endpoint_}, plan_.attempt_timeout);
    call.plan.is_write = true;
    attempts_ = caller_->Run(std::move(call)).attempts;
    if (Exceeds(attempts_, Limit::kLine)) {
      // The node's limit on request size also counts the message id and any envelope, so leave a
      // margin.
      const size_t limit = RefusalIn(attempts_)->limit->bytes - kShortestMessageId;
      max_bytes_ = std::min({max_bytes_, limit, bytes - std::min(bytes, margin_)});
      if (bytes <= limit) margin_ *= 2;
    }
    return attempts_.decided && !client::IsError(attempts_.reply->typed);
  }

  std::string WriteOf(const std::string& value, bool has_ttl = false) const {
    return Concat(R"({"type":"write","key":)", write_.key.text(), R"(,"value":)", value,
                  has_ttl ? Concat(R"(,"ttl_ms":)", write_.ttl->count()) : "",
                  write_.if_index ? R"(,"if_index":0)" : "", "}");
  }

  // Splits a list value into `items_`. Returns false for other values.
  bool SplitList() {
    if (!write_.value.text().starts_with('[')) return false;
    const absl::StatusOr<json::Json> list =
        json::ParseJson(write_.value.text(), json::kNestedLimits);
    if (!list.ok()) return false;
    for (const json::Json& item : list->items()) items_.push_back(item.Canonical());
    return true;
  }

  bool WriteInParts() {
    if (!WriteBeginning()) return false;
    size_t max_appends = kMaxAppends;
    bool guarded = true;
    while (done_ < steps()) {
      size_t count = 0;
      if (Send(Appends(guarded, max_appends, &count))) {
        Advance(count);
        guarded = true;
        continue;
      }
      const bool long_answer = Exceeds(attempts_, Limit::kAnswer);
      if ((!long_answer && !Exceeds(attempts_, Limit::kLine)) || !guarded) return false;
      if (long_answer) max_appends = std::max<size_t>(count / 2, 1);
      // If even one item was too large, retry without the `if_index` condition to save bytes.
      guarded = count > 1;
      // With --if-missing, never append unconditionally: another client may have written the key.
      if (!guarded && write_.if_index) return false;
    }
    return true;
  }

  // Writes the beginning of the list, with as many items as fit. An item that is too large to
  // append later may still fit in this write.
  bool WriteBeginning() {
    while (true) {
      std::string list = "[";
      size_t count = 0;
      const size_t around = WriteOf("]").size();
      for (; count < items_.size(); ++count) {
        const std::string_view comma = count == 0 ? "" : ",";
        if (around + list.size() + comma.size() + items_[count].size() > max_bytes_) break;
        ConcatTo(&list, comma, items_[count]);
      }
      // Fail before overwriting the old value if any remaining item is too large to append.
      const std::string condition = write_.if_index ? ConditionOf(client::kMaxIndex) : "";
      const size_t append = TxnOf(condition + AppendOf("")).size();
      for (size_t i = count; i < items_.size(); ++i) {
        if (append + items_[i].size() > max_bytes_) return false;
      }
      if (Send(WriteOf(list + "]"))) {
        Advance(count);
        return true;
      }
      if (count == 0 || !Exceeds(attempts_, Limit::kLine)) return false;
    }
  }

  // Builds a transaction that appends the next items. With `guarded`, it fails if another client
  // has changed the key.
  std::string Appends(bool guarded, size_t max_count, size_t* count) const {
    std::string ops = guarded ? ConditionOf(index_) : "";
    ops += OperationOf(done_);
    const size_t around = TxnOf(",").size();
    for (*count = 1; guarded && *count < max_count && done_ + *count < steps(); ++*count) {
      const std::string op = OperationOf(done_ + *count);
      if (around + ops.size() + op.size() > max_bytes_) break;
      ConcatTo(&ops, ",", op);
    }
    return TxnOf(ops);
  }

  // Each item is a step. The TTL is the last step, because an append removes a key's TTL.
  size_t steps() const { return items_.size() + (write_.ttl ? 1 : 0); }
  std::string OperationOf(size_t step) const {
    if (step < items_.size()) return AppendOf(items_[step]);
    return Concat(R"(["set_ttl",)", write_.key.text(), ",", write_.ttl->count(), "]");
  }
  std::string ConditionOf(uint64_t index) const {
    return Concat(R"(["if_index",)", write_.key.text(), ",", index, "],");
  }
  std::string AppendOf(const std::string& item) const {
    return Concat(R"(["append",)", write_.key.text(), ",", item, "]");
  }
  static std::string TxnOf(const std::string& ops) {
    return Concat(R"({"type":"txn","txn":[)", ops, "]}");
  }

  void Advance(size_t count) {
    done_ += count;
    index_ = client::CommitIndexIn(attempts_.reply->typed);
  }

  const client::Write& write_;
  const client::AttemptsPlan plan_;
  Caller* const caller_;
  client::SessionState* const session_;
  size_t endpoint_ = 0;
  bool has_sent_ = false;
  client::AttemptsResult attempts_;
  size_t max_bytes_ = kMaxLimits.line;  // the largest request body, lowered after each rejection
  // When a request is rejected as too large, the next one is at least this many bytes smaller.
  size_t margin_ = 1;
  std::vector<std::string> items_;
  size_t done_ = 0;     // how many of the steps are done
  uint64_t index_ = 0;  // the commit index of the last part written
};

}  // namespace

bool NeedsLargeWrite(const client::AttemptsResult& attempts) {
  const protocol::Error* const error = RefusalIn(attempts);
  const bool too_deep =
      error != nullptr && error->code == protocol::ErrorCode::kMalformed && !error->reason;
  return too_deep || Exceeds(attempts, Limit::kLine);
}

LargeWriteResult WriteLarge(const client::Write& write, const client::AttemptsPlan& plan,
                            Caller* caller, client::SessionState* session) {
  return LargeWrite(write, plan, caller, session).Run();
}

}  // namespace tidemark::cli
