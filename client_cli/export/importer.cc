#include "client_cli/export/importer.h"

#include <algorithm>
#include <string_view>
#include <unordered_set>
#include <variant>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client_cli/calls/write_delivery.h"
#include "client_cli/export/key_line.h"
#include "client_cli/export/large_write.h"
#include "client_cli/export/time_of_day.h"
#include "client_cli/output/keys.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// The most unbatched writes in flight: enough to share disk syncs, yet far below a node's limit per
// client.
constexpr size_t kMaxPendingWrites = 512;
constexpr size_t kMaxPendingBytes = size_t{2} << 20;

// The most keys per transaction. With a TTL for each key, this reaches a node's limit on operations
// per transaction.
constexpr size_t kMaxBatchKeys = 5'000;
constexpr size_t kMaxReadKeys = 1'000;  // the limit of a batch_read
constexpr size_t kMinBatchBytes = 4'096;
constexpr Duration kMaxBatchDelay = Duration::Millis(100);
// Send several transactions at once only if one takes at least this long. Pipelining faster ones
// would just delay other clients.
constexpr Duration kMinLatencyForPipelining = Duration::Millis(150);

bool FailedBecauseKeyExists(const client::WriteResult& write_result) {
  const auto* const failure = std::get_if<client::Failure>(&write_result);
  return failure != nullptr && failure->reason == "index_mismatch";
}

}  // namespace

void Importer::ImportObject(const ImportObjectText& object) {
  if (has_failed()) return;
  last_location_ = {last_location_.object_number + 1, object.line, object.array_position};
  absl::StatusOr<ImportedKey> imported =
      object.problem.empty() ? ParseKeyLine(object.text)
                             : absl::InvalidArgumentError(std::string(object.problem));
  if (!imported.ok()) {
    Flush();
    return RecordFailure({last_location_, "bad_line", MessageOf(imported.status())});
  }
  if (!imported->key.text().starts_with('"')) ++non_string_key_count_;
  imported->if_missing = if_missing_;
  const size_t bytes = KeyBatch::EstimateBytes(*imported);
  if (next_batch_.size() == (if_missing_ ? kMaxReadKeys : kMaxBatchKeys) ||
      next_batch_.estimated_bytes() + bytes > max_batch_bytes_) {
    SendBatch();
  }
  // Write large values singly, since they gain more from concurrency than from batching.
  if (bytes > max_batch_bytes_ / 4) {
    SendBatch();
    AwaitBatches();
    return StartWrite(last_location_, *std::move(imported));
  }
  if (next_batch_.empty()) next_batch_started_at_ = caller_->Now();
  next_batch_.Add(last_location_, *imported);
}

void Importer::SendIfDue() {
  if (caller_->Now() >= next_batch_started_at_ + kMaxBatchDelay) SendBatch();
}

void Importer::Abort(std::string reason, std::string message) {
  const bool in_array = last_location_.array_position > 0;
  const Location next_location = {last_location_.object_number + 1,
                                  last_location_.line + (in_array ? 0 : 1),
                                  in_array ? last_location_.array_position + 1 : 0};
  RecordFailure({next_batch_.empty() ? next_location : next_batch_.location(0), std::move(reason),
                 std::move(message)});
}

void Importer::Flush() {
  SendBatch();
  AwaitBatches();
  AwaitWrites();
}

// --- Transactions ---

void Importer::SendBatch() {
  if (next_batch_.empty()) return;
  // Concurrent transactions are unordered, so wait for any that shares a key: the last value must
  // win.
  const auto shares_a_key = [this](const SentBatch& batch) {
    return batch.keys.SharesAKeyWith(next_batch_);
  };
  while (batches_in_flight_.size() >= window_.size() ||
         std::ranges::any_of(batches_in_flight_, shares_a_key)) {
    AwaitOldestBatch();
  }
  AwaitWrites();
  KeyBatch keys = std::exchange(next_batch_, {});
  if (has_failed()) return;
  expired_count_ += keys.RemoveExpired(TimeOfDayMs());
  if (keys.empty()) return;
  size_t duplicate_count = 0;
  if (if_missing_) {
    std::optional<KeyBatch> missing_keys = FilterMissingKeys(keys, &duplicate_count);
    if (!missing_keys) {
      AwaitBatches();
      return WriteKeysOneByOne(keys);
    }
    expired_count_ += missing_keys->RemoveExpired(TimeOfDayMs());  // the read may have been slow
    if (missing_keys->empty()) return;
    keys = *std::move(missing_keys);
  }
  client::Call call = keys.ToCall(session_, TimeOfDayMs());
  call.plan = MakePlan();
  batches_in_flight_.push_back({caller_->Start(std::move(call)), std::move(keys),
                                batches_in_flight_.size() + 1, duplicate_count});
}

// Reads the keys, and counts those that already exist as skipped. Fails the import if no node
// answers. If a node rejects the read, the import continues, because each write checks that its key
// is absent anyway.
client::BatchReadResult Importer::ReadAndCountExisting(std::vector<client::Json> keys,
                                                       const Location& first_location) {
  const client::BatchRead read{.keys = std::move(keys),
                               .max_staleness = std::chrono::milliseconds(0)};
  client::Call call = client::MakeCall(read, session_);
  call.plan = MakePlan();
  const client::CallResult result = caller_->Run(std::move(call));
  const client::AttemptsResult& attempts = result.attempts;
  client::BatchReadResult read_result = client::ToBatchReadResult(result, endpoint_names_);
  if (const auto* const ok = std::get_if<client::BatchReadOk>(&read_result)) {
    const auto exists = [](const client::Item& item) { return item.value.has_value(); };
    RecordSkipped(attempts.reply->endpoint, std::ranges::count_if(ok->items, exists));
  } else if (attempts.has_final_reply) {
    ShrinkBatchesAfter(attempts);
  } else {
    RecordWriteFailure(first_location, attempts);
  }
  return read_result;
}

// Returns the keys that do not exist yet, or nullopt if the read failed.
std::optional<KeyBatch> Importer::FilterMissingKeys(const KeyBatch& keys, size_t* duplicate_count) {
  std::vector<client::Json> key_values;
  key_values.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    key_values.push_back(client::Json::FromText(std::string(keys.key(i))));
  }
  const client::BatchReadResult read_result =
      ReadAndCountExisting(std::move(key_values), keys.location(0));
  const auto* const ok = std::get_if<client::BatchReadOk>(&read_result);
  if (ok == nullptr || ok->items.size() != keys.size()) return std::nullopt;
  KeyBatch missing_keys;
  // Drop duplicate keys. A transaction checks "key is absent" before any of its writes, so the
  // second write would overwrite the first.
  std::unordered_set<std::string_view> seen_keys;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (ok->items[i].value) continue;
    if (seen_keys.insert(keys.key(i)).second) {
      missing_keys.Add(keys.location(i), keys.imported_key(i));
    } else {
      ++*duplicate_count;
    }
  }
  return missing_keys;
}

void Importer::WriteKeysOneByOne(const KeyBatch& keys) {
  for (size_t i = 0; i < keys.size(); ++i) StartWrite(keys.location(i), keys.imported_key(i));
  AwaitWrites();  // wait, so that a failure here is known before later keys are counted
}

void Importer::AwaitBatches() {
  while (!batches_in_flight_.empty()) AwaitOldestBatch();
}

void Importer::AwaitOldestBatch() {
  const SentBatch oldest = std::move(batches_in_flight_.front());
  batches_in_flight_.pop_front();
  const KeyBatch& keys = oldest.keys;
  const client::CallResult result = caller_->Await(oldest.call_id);
  const client::AttemptsResult& attempts = result.attempts;
  const client::WriteResult write_result = client::ToWriteResult(result, endpoint_names_);
  const bool is_in_doubt = std::holds_alternative<client::Unsettled>(write_result);
  if (std::holds_alternative<client::WriteOk>(write_result)) {
    if (attempts.duration >= kMinLatencyForPipelining) {
      window_.OnReply(attempts.duration, oldest.in_flight_count);
    }
    RecordImported(keys.location(0), attempts.reply->endpoint, keys.size());
  } else if (is_in_doubt || !attempts.has_final_reply) {
    if (is_in_doubt) in_doubt_count_ += keys.size();
    RecordWriteFailure(keys.location(0), attempts);
  } else if (has_failed()) {
    // The import has already failed, so do not retry this batch's keys one by one.
    RecordFailure({keys.location(0), first_failure_.reason, first_failure_.message});
  } else {
    ShrinkBatchesAfter(attempts);
    WriteKeysOneByOne(keys);
  }
  if (!has_failed()) skipped_count_ += oldest.duplicate_count;
}

// Shrinks or disables batches, so that later transactions are not rejected for the same reason.
void Importer::ShrinkBatchesAfter(const client::AttemptsResult& refusal) {
  const protocol::Error* const error = ReplyAs<protocol::Error>(refusal);
  if (error != nullptr && error->limit) {
    max_batch_bytes_ = std::min<size_t>(max_batch_bytes_, error->limit->limit_bytes / 2);
  }
  if (max_batch_bytes_ < kMinBatchBytes) max_batch_bytes_ = 0;
}

// --- Single writes ---

void Importer::StartWrite(const Location& location, ImportedKey imported) {
  // Concurrent writes are unordered, so wait for any write of the same key: the last value must
  // win.
  while (pending_writes_.size() >= kMaxPendingWrites || pending_bytes_ >= kMaxPendingBytes ||
         pending_keys_.contains(imported.key.text())) {
    AwaitOldestWrite();
  }
  if (has_failed()) return;
  const int64_t now_ms = TimeOfDayMs();
  if (imported.expiry.HasPassed(now_ms)) {
    ++expired_count_;
    return;
  }
  const size_t bytes = imported.key.text().size() + imported.value.text().size();
  if (bytes > kMaxLimits.line_bytes) return WriteOversizedValue(imported, location);
  client::Call call = client::MakeCall(imported.ToWrite(now_ms), session_);
  call.plan = MakePlan();
  pending_keys_.insert(imported.key.text());
  pending_bytes_ += bytes;
  pending_writes_.push_back(
      {caller_->Start(std::move(call)), location, std::move(imported), bytes});
  // Wait for the first write, to learn whether writes work and which node accepts them.
  if (!has_any_success_) AwaitOldestWrite();
}

void Importer::AwaitWrites() {
  while (!pending_writes_.empty()) AwaitOldestWrite();
}

client::AttemptsPlan Importer::MakePlan() const {
  client::AttemptsPlan plan = caller_->MakePlan(endpoints_, timeout_);
  plan.then_try_all_endpoints = true;
  plan.is_routed = is_routed_ && !has_any_success_;
  plan.should_retry = has_any_success_;  // once the import has begun, retry through elections
  return plan;
}

void Importer::AwaitOldestWrite() {
  const PendingWrite oldest = std::move(pending_writes_.front());
  pending_writes_.pop_front();
  pending_keys_.erase(oldest.imported.key.text());
  pending_bytes_ -= oldest.bytes;
  const client::CallResult result = caller_->Await(oldest.call_id);
  const client::WriteResult write_result = client::ToWriteResult(result, endpoint_names_);
  if (std::holds_alternative<client::WriteOk>(write_result)) {
    return RecordImported(oldest.location, result.attempts.reply->endpoint);
  }
  if (FailedBecauseKeyExists(write_result)) return RecordSkipped(result.attempts.reply->endpoint);
  if (!has_failed() && NeedsLargeWrite(result.attempts)) {
    return WriteOversizedValue(oldest.imported, oldest.location);
  }
  if (std::holds_alternative<client::Unsettled>(write_result)) ++in_doubt_count_;
  RecordWriteFailure(oldest.location, result.attempts);
}

void Importer::WriteOversizedValue(const ImportedKey& imported, const Location& location) {
  if (if_missing_) {  // check first, so an existing key is skipped even if the value is too large
    const uint64_t skipped_before = skipped_count_;
    ReadAndCountExisting({imported.key}, location);
    if (has_failed() || skipped_count_ > skipped_before) return;
  }
  const LargeWriteResult result = WriteLargeValue(imported, MakePlan(), caller_, session_);
  if (result.key_existed) return RecordSkipped(result.attempts.reply->endpoint);
  if (result.ok) return RecordImported(location, result.attempts.reply->endpoint);
  if (result.is_too_large) {
    return RecordFailure({location, "bad_line", "the value is longer than any request can be"});
  }
  if (result.may_have_changed_key) ++in_doubt_count_;
  RecordWriteFailure(location, result.attempts, result.key_state_note);
}

// --- Outcomes ---

void Importer::RecordImported(const Location& location, size_t endpoint, size_t count) {
  (has_failed() && first_failure_.location.object_number < location.object_number
       ? count_after_failure_
       : count_before_failure_) += count;
  PreferEndpoint(endpoint);
}

void Importer::RecordSkipped(size_t endpoint, size_t count) {
  skipped_count_ += count;
  PreferEndpoint(endpoint);
}

void Importer::PreferEndpoint(size_t endpoint) {
  has_any_success_ = true;
  if (std::ranges::count(endpoints_, endpoint) == 0) endpoints_.push_back(endpoint);
  std::ranges::rotate(endpoints_, std::ranges::find(endpoints_, endpoint));
}

void Importer::RecordWriteFailure(const Location& location, const client::AttemptsResult& attempts,
                                  const std::string& remark) {
  const std::string reason(attempts.reply && !attempts.was_cancelled ? "refused"
                                                                     : NoReplyReason(attempts));
  was_unreachable_ |= reason == "unreachable";
  const std::string text = attempts.reply ? client::ErrorTextOf(attempts.reply->decoded)
                                          : client::DescribeProblems(attempts, endpoint_names_);
  RecordFailure({location, reason, text + remark});
}

void Importer::RecordFailure(Failure failure) {
  if (!has_failed() || failure.location.object_number < first_failure_.location.object_number) {
    first_failure_ = std::move(failure);
  }
}

ExitStatus Importer::exit_status() const {
  if (!has_failed()) return kOk;
  if (in_doubt_count_ > 0) return kOutcomeUnknown;
  return was_unreachable_ && imported_count() == 0 ? kUnreachable : kFailed;
}

std::string Importer::DescribeFailure() const {
  const auto [object_number, line, item] = first_failure_.location;
  std::string description =
      Concat("line ", line, item == 0 ? "" : Concat(", item ", item), ": ", first_failure_.message);
  if (skipped_count_ > 0) {
    ConcatTo(&description, "; kept ", FormatKeyCount(skipped_count_), " that existed");
  }
  if (expired_count_ > 0) {
    ConcatTo(&description, "; skipped ", FormatKeyCount(expired_count_), " that had expired");
  }
  if (imported_count() + in_doubt_count_ == 0) return description + "; nothing was imported";
  ConcatTo(&description, "; all ", item == 0 ? "lines" : "items", " before it are imported (",
           FormatKeyCount(count_before_failure_), ")");
  if (count_after_failure_ + in_doubt_count_ == 0) return description + ", and none after it";
  if (count_after_failure_ > 0) {
    ConcatTo(&description, ", and ", FormatKeyCount(count_after_failure_), " after it");
  }
  if (in_doubt_count_ > 0) ConcatTo(&description, ", and perhaps ", in_doubt_count_, " more");
  return description;
}

}  // namespace tidemark::cli
