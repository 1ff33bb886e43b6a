#include "client_cli/export/key_line.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/status/status.h"
#include "client_cli/output/keys.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "common/json/from_node.h"
#include "protocol/command.h"

namespace tidemark::cli {
namespace {

absl::Status NoKeyLine(std::string_view why) {
  return absl::InvalidArgumentError(Concat(why, R"( (a line is {"key": …, "value": …}))"));
}

}  // namespace

std::string ToKeyLine(const kv::PageItem& item) {
  std::string line = Concat(R"({"key": )", Shown(item.key), R"(, "value": )", Shown(item.value));
  // A key that is due still exists, and a write cannot say that.
  if (item.meta && item.meta->ttl_ms) {
    ConcatTo(&line, R"(, "ttl_ms": )", std::max<uint64_t>(*item.meta->ttl_ms, 1));
  }
  return line + "}";
}

absl::StatusOr<client::Write> ParseKeyLine(std::string_view line) {
  wire::ParseError error;
  const absl::StatusOr<wire::Json> json = wire::ParseJson(line, wire::kFromNode, &error);
  if (!json.ok()) return NoKeyLine(Concat("not JSON at byte ", error.offset + 1, ": ", error.what));
  if (!json->is_object()) return NoKeyLine("not an object");
  for (const auto& [name, unused] : json->members()) {
    // The cluster gives out versions itself. Any other field may be a lifetime that is misspelled.
    constexpr std::string_view kKnown[] = {"key", "value", "ttl_ms", "mod_index", "mod_stamp"};
    if (std::find(std::begin(kKnown), std::end(kKnown), name) != std::end(kKnown)) continue;
    return absl::InvalidArgumentError(Concat("unknown field ",
                                             wire::Shortened(wire::Json::String(name).Canonical()),
                                             "; a line has key, value and perhaps ttl_ms"));
  }
  const wire::Json* const key = json->Find("key");
  const wire::Json* const value = json->Find("value");
  if (key == nullptr) return NoKeyLine("the key is missing");
  if (value == nullptr) return NoKeyLine("the value is missing");
  client::Write write{client::Json::FromText(key->Canonical()),
                      client::Json::FromText(value->Canonical())};
  const wire::Json* const ttl = json->Find("ttl_ms");
  if (ttl == nullptr || ttl->is_null()) return write;
  const uint64_t ms = ttl->is_number() ? ttl->AsUint64().value_or(0) : 0;
  if (ms < 1 || ms > kv::kMostTtlMs) {
    return absl::InvalidArgumentError(Concat("ttl_ms must be a whole number from 1 to ",
                                             kv::kMostTtlMs, ", not ",
                                             wire::Shortened(ttl->Canonical())));
  }
  write.ttl = std::chrono::milliseconds(ms);
  return write;
}

}  // namespace tidemark::cli
