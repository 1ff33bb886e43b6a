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

// Returns the TTL in ms, or 0 if it is invalid. Accepts 300000.0 and 3e5, which many tools write.
uint64_t ParseTtlMs(const json::Json& ttl) {
  double ttl_ms = 0;
  if (!ttl.is_number() || !absl::SimpleAtod(ttl.number_text(), &ttl_ms)) return 0;
  const bool is_valid =
      ttl_ms >= 1 && ttl_ms <= double{protocol::kMaxTtlMs} && ttl_ms == std::floor(ttl_ms);
  return is_valid ? static_cast<uint64_t>(ttl_ms) : 0;
}

// Fast path: parses a typical line without building a tree. Returns nullopt for any other line,
// even a valid one.
std::optional<client::Write> ParseKeyLineFast(std::string_view line) {
  // The longest line for the fast path. ScanJson reserves eight times the line's size in memory.
  constexpr size_t kMaxBytes = size_t{1} << 20;
  if (line.size() > kMaxBytes) return std::nullopt;
  const std::optional<json::JsonScan> scan = json::ScanJson(line, json::kNestedLimits.max_depth);
  if (!scan) return std::nullopt;
  const json::JsonView* const key = scan->root().Find("key");
  const json::JsonView* const value = scan->root().Find("value");
  const json::JsonView* const ttl = scan->root().Find("ttl_ms");
  if (key == nullptr || value == nullptr) return std::nullopt;
  if (scan->root().member_count() != (ttl == nullptr ? 2 : 3)) return std::nullopt;
  client::Write write{client::Json::FromText(key->Canonical()),
                      client::Json::FromText(value->Canonical())};
  if (ttl == nullptr) return write;
  const uint64_t ttl_ms = ttl->AsUint64().value_or(0);
  if (ttl_ms == 0 || ttl_ms > protocol::kMaxTtlMs) return std::nullopt;
  write.ttl = std::chrono::milliseconds(ttl_ms);
  return write;
}

}  // namespace

std::string ToKeyLine(const protocol::PageItem& item) {
  std::string line =
      Concat(R"({"key": )", RenderJson(item.key), R"(, "value": )", RenderJson(item.value));
  // An expired key may still exist with a TTL of 0, which a write rejects, so export at least 1.
  if (item.meta && item.meta->ttl_ms) {
    ConcatTo(&line, R"(, "ttl_ms": )", std::max<uint64_t>(*item.meta->ttl_ms, 1));
  }
  return line + "}";
}

absl::StatusOr<client::Write> ParseKeyLine(std::string_view line) {
  if (std::optional<client::Write> parsed = ParseKeyLineFast(line)) return *std::move(parsed);
  json::ParseError error;
  const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits, &error);
  if (!json.ok()) return KeyLineError(ExplainInvalidJson(line, error));
  if (!json->is_object()) return KeyLineError("not an object");
  for (const auto& [name, unused] : json->members()) {
    // Ignore versions, which the cluster assigns. Reject unknown fields, which may be a misspelled
    // TTL.
    constexpr std::string_view kKnownFields[] = {"key", "value", "ttl_ms", "mod_index",
                                                 "mod_stamp"};
    if (std::find(std::begin(kKnownFields), std::end(kKnownFields), name) !=
        std::end(kKnownFields)) {
      continue;
    }
    if (const std::string advice = AdviceForOtherTool(*json); !advice.empty()) {
      return absl::InvalidArgumentError(advice);
    }
    return absl::InvalidArgumentError(
        Concat("unknown field ", json::Shortened(json::Json::String(name).Canonical()),
               "; an object has key, value and perhaps ttl_ms", AdviceForMap(*json)));
  }
  const json::Json* const key = json->Find("key");
  const json::Json* const value = json->Find("value");
  if (key == nullptr) return KeyLineError("the key is missing");
  if (value == nullptr) return KeyLineError("the value is missing");
  client::Write write{client::Json::FromText(key->Canonical()),
                      client::Json::FromText(value->Canonical())};
  const json::Json* const ttl = json->Find("ttl_ms");
  if (ttl == nullptr || ttl->is_null()) return write;
  const uint64_t ttl_ms = ParseTtlMs(*ttl);
  if (ttl_ms == 0) {
    return absl::InvalidArgumentError(Concat("ttl_ms must be a whole number from 1 to ",
                                             protocol::kMaxTtlMs, ", not ",
                                             json::Shortened(ttl->Canonical())));
  }
  write.ttl = std::chrono::milliseconds(ttl_ms);
  return write;
}

}  // namespace tidemark::cli
