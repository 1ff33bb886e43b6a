#include "client_cli/export/key_line.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "client_cli/export/other_formats.h"
#include "client_cli/output/keys.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "common/json/nested_limits.h"
#include "common/json/scan.h"
#include "protocol/command.h"

namespace tidemark::cli {
namespace {

absl::Status KeyLineError(std::string_view reason) {
  return absl::InvalidArgumentError(
      Concat(reason, R"( (import reads objects like {"key": …, "value": …}))"));
}

struct TimeField {
  std::string_view name;
  int64_t min_ms;
  int64_t max_ms;
  std::string_view remark;  // for an error message
};
constexpr TimeField kTtlField = {"ttl_ms", 1, int64_t{protocol::kMaxTtlMs}, ""};
// The minimum rejects a time in seconds, which would make the import skip the key.
constexpr TimeField kExpiresAtField = {"expires_at_ms", 100'000'000'000, 100'000'000'000'000,
                                       " (milliseconds since 1970)"};

// Returns 0 if the object lacks the field. Accepts 300000.0 and 3e5, which many tools write.
absl::StatusOr<int64_t> ParseTimeField(const json::Json& object, const TimeField& field) {
  const json::Json* const time = object.Find(field.name);
  if (time == nullptr || time->is_null()) return 0;
  double ms = 0;
  const bool is_whole_number =
      time->is_number() && absl::SimpleAtod(time->number_text(), &ms) && ms == std::floor(ms);
  if (is_whole_number && ms >= static_cast<double>(field.min_ms) &&
      ms <= static_cast<double>(field.max_ms)) {
    return static_cast<int64_t>(ms);
  }
  return absl::InvalidArgumentError(Concat(field.name, " must be a whole number from ",
                                           field.min_ms, " to ", field.max_ms, field.remark,
                                           ", not ", json::Shortened(time->Canonical())));
}

// Returns 0 unless the object has the field as a plain, valid number.
int64_t FindPlainTimeField(const json::JsonView& object, const TimeField& field) {
  const json::JsonView* const time = object.Find(field.name);
  const int64_t ms = time == nullptr ? 0 : static_cast<int64_t>(time->AsUint64().value_or(0));
  return ms >= field.min_ms && ms <= field.max_ms ? ms : 0;
}

// Fast path: parses a typical line without building a tree. Returns nullopt for any other line,
// even a valid one.
std::optional<ImportedKey> ParseKeyLineFast(std::string_view line) {
  // The longest line for the fast path. ScanJson reserves eight times the line's size in memory.
  constexpr size_t kMaxBytes = size_t{1} << 20;
  if (line.size() > kMaxBytes) return std::nullopt;
  const std::optional<json::JsonScan> scan = json::ScanJson(line, json::kNestedLimits.max_depth);
  if (!scan) return std::nullopt;
  const json::JsonView& object = scan->root();
  const json::JsonView* const key = object.Find("key");
  const json::JsonView* const value = object.Find("value");
  if (key == nullptr || value == nullptr) return std::nullopt;
  KeyExpiry expiry;
  if (object.member_count() > 2) {
    expiry = {FindPlainTimeField(object, kTtlField), FindPlainTimeField(object, kExpiresAtField)};
  }
  const size_t time_count = (expiry.ttl_ms > 0 ? 1 : 0) + (expiry.expires_at_ms > 0 ? 1 : 0);
  if (object.member_count() != 2 + time_count) return std::nullopt;
  return ImportedKey{client::Json::FromText(key->Canonical()),
                     client::Json::FromText(value->Canonical()), expiry};
}

}  // namespace

int64_t KeyExpiry::TtlMsAt(int64_t now_ms) const {
  if (expires_at_ms == 0) return ttl_ms;
  const int64_t remaining_ms = std::max<int64_t>(expires_at_ms - now_ms, 1);
  return ttl_ms == 0 ? remaining_ms : std::min(ttl_ms, remaining_ms);
}

client::Write ImportedKey::ToWrite(int64_t now_ms) const {
  client::Write write{key, value};
  if (if_missing) write.if_index = 0;
  if (expiry.is_set()) write.ttl = std::chrono::milliseconds(expiry.TtlMsAt(now_ms));
  return write;
}

std::string ToKeyLine(const protocol::PageItem& item, int64_t now_ms) {
  const std::string key = RenderJson(item.key);
  const std::string value = RenderJson(item.value);
  if (!item.meta || !item.meta->ttl_ms)
    return Concat(R"({"key": )", key, R"(, "value": )", value, "}");
  // An expired key may still exist with a TTL of 0, which a write rejects, so export at least 1.
  const int64_t ttl_ms = std::max<int64_t>(static_cast<int64_t>(*item.meta->ttl_ms), 1);
  return Concat(R"({"key": )", key, R"(, "value": )", value, R"(, "ttl_ms": )", ttl_ms,
                R"(, "expires_at_ms": )", now_ms + ttl_ms, "}");
}

absl::StatusOr<ImportedKey> ParseKeyLine(std::string_view line) {
  if (std::optional<ImportedKey> parsed = ParseKeyLineFast(line)) return *std::move(parsed);
  json::ParseError error;
  const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits, &error);
  if (!json.ok()) return KeyLineError(ExplainInvalidJson(line, error));
  if (!json->is_object()) return KeyLineError("not an object");
  for (const auto& [name, unused] : json->members()) {
    // Ignore versions, which the cluster assigns. Reject unknown fields, which may be a misspelled
    // TTL.
    constexpr std::string_view kKnownFields[] = {"key",           "value",     "ttl_ms",
                                                 "expires_at_ms", "mod_index", "mod_stamp"};
    if (std::ranges::contains(kKnownFields, name)) {
      continue;
    }
    if (const std::string advice = AdviceForOtherTool(*json); !advice.empty()) {
      return absl::InvalidArgumentError(advice);
    }
    return absl::InvalidArgumentError(Concat(
        "unknown field ", json::Shortened(json::Json::String(name).Canonical()),
        "; an object has key, value and perhaps ttl_ms or expires_at_ms", AdviceForMap(*json)));
  }
  const json::Json* const key = json->Find("key");
  const json::Json* const value = json->Find("value");
  if (key == nullptr) return KeyLineError("the key is missing");
  if (value == nullptr) return KeyLineError("the value is missing");
  const absl::StatusOr<int64_t> ttl_ms = ParseTimeField(*json, kTtlField);
  if (!ttl_ms.ok()) return ttl_ms.status();
  const absl::StatusOr<int64_t> expires_at_ms = ParseTimeField(*json, kExpiresAtField);
  if (!expires_at_ms.ok()) return expires_at_ms.status();
  return ImportedKey{client::Json::FromText(key->Canonical()),
                     client::Json::FromText(value->Canonical()),
                     {*ttl_ms, *expires_at_ms}};
}

}  // namespace tidemark::cli
