#include "client_cli/export/importer.h"

#include <algorithm>
#include <string_view>
#include <unordered_set>
#include <variant>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client_cli/export/key_line.h"
#include "client_cli/export/large_write.h"
#include "client_cli/output/keys.h"
#include "client_cli/shell/write_delivery.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// The most unbatched writes in flight: enough to share disk syncs, yet far below a node's limit per
// client.
constexpr size_t kMaxPending = 512;
constexpr size_t kMaxPendingBytes = size_t{2} << 20;

// The most keys per transaction. With a TTL for each key, this reaches a node's limit on operations
// per transaction.
constexpr size_t kMaxBatchKeys = 5'000;
constexpr size_t kMaxReadKeys = 1'000;  // the limit of a batch_read
constexpr size_t kMinBatchBytes = 4'096;
constexpr Duration kMaxCollecting = Duration::Millis(100);
// Send several transactions at once only if one takes at least this long. Pipelining faster ones
// would just delay other clients.
constexpr Duration kLongLink = Duration::Millis(150);

bool KeyExists(const client::WriteResult& written) {
  const auto* const failure = std::get_if<client::Failure>(&written);
  return failure != nullptr && failure->reason == "index_mismatch";
}

}  // namespace

void Importer::Take(const KeyText& object) {
  if (failed()) return;
  last_ = {last_.number + 1, object.line, object.item};
  absl::StatusOr<client::Write> write =
      object.problem.empty() ? ParseKeyLine(object.text)
                             : absl::InvalidArgumentError(std::string(object.problem));
  if (!write.ok()) {
    Finish();
    return Fail({last_, "bad_line", MessageOf(write.status())});
  }
  if (!write->key.text().starts_with('"')) ++non_string_keys_;
  if (if_missing_) write->if_index = 0;
  const size_t bytes = KeyBatch::BytesOf(*write);
  if (collected_.size() == (if_missing_ ? kMaxReadKeys : kMaxBatchKeys) ||
      collected_.bytes() + bytes > max_batch_bytes_) {
    SendBatch();
  }
  // Write large values singly, since they gain more from concurrency than from batching.
  if (bytes > max_batch_bytes_ / 4) {
    SendBatch();
    AwaitBatches();
    return StartWrite(last_, *std::move(write));
  }
  if (collected_.empty()) collected_since_ = caller_->Now();
  collected_.Add(last_, *write);
}

void Importer::SendIfDue() {
  if (caller_->Now() >= collected_since_ + kMaxCollecting) SendBatch();
}

void Importer::Stop(std::string reason, std::string why) {
  const bool in_array = last_.item > 0;
  const Place next = {last_.number + 1, last_.line + (in_array ? 0 : 1),
                      in_array ? last_.item + 1 : 0};
  Fail({collected_.empty() ? next : collected_.place(0), std::move(reason), std::move(why)});
}

void Importer::Finish() {
  SendBatch();
  AwaitBatches();
  AwaitWrites();
}

// --- Transactions ---

void Importer::SendBatch() {
  if (collected_.empty()) return;
  // Concurrent transactions are unordered, so wait for any that shares a key: the last value must
  // win.
  const auto conflicts = [this](const SentBatch& one) {
    return one.keys.SharesAKeyWith(collected_);
  };
  while (sent_.size() >= window_.size() || std::ranges::any_of(sent_, conflicts)) {
    AwaitOldestBatch();
  }
  AwaitWrites();
  KeyBatch keys = std::exchange(collected_, {});
  if (failed()) return;
  size_t repeats = 0;
  if (if_missing_) {
    std::optional<KeyBatch> missing = MissingOf(keys, &repeats);
    if (!missing) {
      AwaitBatches();
      return WriteSingly(keys);
    }
    if (missing->empty()) return;
    keys = *std::move(missing);
  }
  client::Call call = keys.ToCall(session_);
  call.plan = Plan();
  sent_.push_back({caller_->Start(std::move(call)), std::move(keys), sent_.size() + 1, repeats});
}

// Reads the keys, and counts those that already exist as skipped. Fails the import if no node
// answers. If a node rejects the read, the import continues, because each write checks that its key
// is absent anyway.
client::BatchReadResult Importer::ReadKeys(std::vector<client::Json> keys, const Place& first) {
  const client::BatchRead read{.keys = std::move(keys),
                               .max_staleness = std::chrono::milliseconds(0)};
  client::Call call = client::CallOf(read, session_);
  call.plan = Plan();
  const client::CallResult result = caller_->Run(std::move(call));
  const client::AttemptsResult& attempts = result.attempts;
  client::BatchReadResult found = client::ToBatchReadResult(result, words_);
  if (const auto* const ok = std::get_if<client::BatchReadOk>(&found)) {
    const auto exists = [](const client::Item& item) { return item.value.has_value(); };
    Keep(attempts.reply->endpoint, std::ranges::count_if(ok->items, exists));
  } else if (attempts.decided) {
    LearnFrom(attempts);
  } else {
    FailWrite(first, attempts);
  }
  return found;
}

// Returns the keys that do not exist yet, or nullopt if the read failed.
std::optional<KeyBatch> Importer::MissingOf(const KeyBatch& keys, size_t* repeats) {
  std::vector<client::Json> names;
  names.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    names.push_back(client::Json::FromText(std::string(keys.key(i))));
  }
  const client::BatchReadResult found = ReadKeys(std::move(names), keys.place(0));
  const auto* const ok = std::get_if<client::BatchReadOk>(&found);
  if (ok == nullptr || ok->items.size() != keys.size()) return std::nullopt;
  KeyBatch missing;
  // Drop duplicate keys. A transaction checks "key is absent" before any of its writes, so the
  // second write would overwrite the first.
  std::unordered_set<std::string_view> taken;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (ok->items[i].value) continue;
    if (taken.insert(keys.key(i)).second) {
      missing.Add(keys.place(i), keys.write(i));
    } else {
      ++*repeats;
    }
  }
  return missing;
}

void Importer::WriteSingly(const KeyBatch& keys) {
  for (size_t i = 0; i < keys.size(); ++i) StartWrite(keys.place(i), keys.write(i));
  AwaitWrites();  // wait, so that a failure here is known before later keys are counted
}

void Importer::AwaitBatches() {
  while (!sent_.empty()) AwaitOldestBatch();
}

void Importer::AwaitOldestBatch() {
  const SentBatch oldest = std::move(sent_.front());
  sent_.pop_front();
  const KeyBatch& keys = oldest.keys;
  const client::CallResult result = caller_->Await(oldest.call);
  const client::AttemptsResult& attempts = result.attempts;
  const client::WriteResult written = client::ToWriteResult(result, words_);
  const bool unknown = std::holds_alternative<client::Unsettled>(written);
  if (std::holds_alternative<client::WriteOk>(written)) {
    if (attempts.took >= kLongLink) window_.OnAnswer(attempts.took, oldest.in_flight);
    Succeed(keys.place(0), attempts.reply->endpoint, keys.size());
  } else if (unknown || !attempts.decided) {
    if (unknown) unknown_ += keys.size();
    FailWrite(keys.place(0), attempts);
  } else if (failed()) {
    // The import has already failed, so do not retry this batch's keys one by one.
    Fail({keys.place(0), failure_.reason, failure_.text});
  } else {
    LearnFrom(attempts);
    WriteSingly(keys);
  }
  if (!failed()) kept_ += oldest.repeats;
}

// Shrinks or disables batches, so that later transactions are not rejected for the same reason.
void Importer::LearnFrom(const client::AttemptsResult& refusal) {
  const protocol::Error* const error = ReplyAs<protocol::Error>(refusal);
  if (error != nullptr && error->limit) {
    max_batch_bytes_ = std::min<size_t>(max_batch_bytes_, error->limit->bytes / 2);
  }
  if (max_batch_bytes_ < kMinBatchBytes) max_batch_bytes_ = 0;
}

// --- Single writes ---

void Importer::StartWrite(const Place& place, client::Write write) {
  // Concurrent writes are unordered, so wait for any write of the same key: the last value must
  // win.
  while (pending_.size() >= kMaxPending || pending_bytes_ >= kMaxPendingBytes ||
         pending_keys_.contains(write.key.text())) {
    AwaitOldest();
  }
  if (failed()) return;
  const size_t bytes = write.key.text().size() + write.value.text().size();
  if (bytes > kMaxLimits.line) return WriteAlone(write, place);
  client::Call call = client::CallOf(write, session_);
  call.plan = Plan();
  pending_keys_.insert(write.key.text());
  pending_bytes_ += bytes;
  pending_.push_back({caller_->Start(std::move(call)), place, std::move(write), bytes});
  // Wait for the first write, to learn whether writes work and which node accepts them.
  if (!has_begun_) AwaitOldest();
}

void Importer::AwaitWrites() {
  while (!pending_.empty()) AwaitOldest();
}

client::AttemptsPlan Importer::Plan() const {
  client::AttemptsPlan plan = caller_->PlanFor(endpoints_, timeout_);
  plan.then_all = true;
  plan.is_routed = is_routed_ && !has_begun_;
  plan.repeat = has_begun_;  // once the import has begun, retry through elections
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
  if (KeyExists(written)) return Keep(result.attempts.reply->endpoint);
  if (!failed() && NeedsLargeWrite(result.attempts)) return WriteAlone(oldest.write, oldest.place);
  if (std::holds_alternative<client::Unsettled>(written)) ++unknown_;
  FailWrite(oldest.place, result.attempts);
}

void Importer::WriteAlone(const client::Write& write, const Place& place) {
  if (if_missing_) {  // check first, so an existing key is kept even if its new value is too large
    const uint64_t kept_before = kept_;
    ReadKeys({write.key}, place);
    if (failed() || kept_ > kept_before) return;
  }
  const LargeWriteResult result = WriteLarge(write, Plan(), caller_, session_);
  if (result.exists) return Keep(result.attempts.reply->endpoint);
  if (result.ok) return Succeed(place, result.attempts.reply->endpoint);
  if (result.too_large)
    return Fail({place, "bad_line", "the value is longer than any request can be"});
  if (result.uncertain) ++unknown_;
  FailWrite(place, result.attempts, result.remark);
}

// --- Outcomes ---

void Importer::Succeed(const Place& place, size_t endpoint, size_t count) {
  (failed() && failure_.place.number < place.number ? after_ : before_) += count;
  Prefer(endpoint);
}

void Importer::Keep(size_t endpoint, size_t count) {
  kept_ += count;
  Prefer(endpoint);
}

void Importer::Prefer(size_t endpoint) {
  has_begun_ = true;
  if (std::ranges::count(endpoints_, endpoint) == 0) endpoints_.push_back(endpoint);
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
  if (kept_ > 0) ConcatTo(&text, "; kept ", SoManyKeys(kept_), " that existed");
  if (imported() + unknown_ == 0) return text + "; nothing was imported";
  ConcatTo(&text, "; all ", item == 0 ? "lines" : "items", " before it are imported (",
           SoManyKeys(before_), ")");
  if (after_ + unknown_ == 0) return text + ", and none after it";
  if (after_ > 0) ConcatTo(&text, ", and ", SoManyKeys(after_), " after it");
  if (unknown_ > 0) ConcatTo(&text, ", and perhaps ", unknown_, " more");
  return text;
}

}  // namespace tidemark::cli
