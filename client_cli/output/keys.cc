#include "client_cli/output/keys.h"

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "protocol/query_fields.h"

namespace tidemark::cli {
namespace {

std::string FormatTtl(uint64_t ms) {
  constexpr uint64_t kMinuteMs = 60'000;
  constexpr uint64_t kHourMs = 60 * kMinuteMs;
  constexpr uint64_t kDayMs = 24 * kHourMs;
  if (ms < 1000) return Concat(ms, " ms");
  if (ms < 2 * kMinuteMs) return Concat(ms / 1000, ".", ms / 100 % 10, " s");
  if (ms < 2 * kHourMs) return Concat(ms / kMinuteMs, " min");
  return ms < 2 * kDayMs ? Concat(ms / kHourMs, " h") : Concat(ms / kDayMs, " days");
}

std::string_view ColumnSeparator(bool is_bare) { return is_bare ? "\t" : "   "; }

}  // namespace

std::string RenderJson(std::string_view canonical) {
  std::string message_text;
  json::AppendAsMessageText(canonical, &message_text);
  return OneLineOfJson(message_text);
}

std::string RenderMeta(const protocol::KeyMeta& meta) {
  return Concat("mod_index ", meta.mod_index,
                meta.ttl_ms ? ", expires in " + FormatTtl(*meta.ttl_ms) : "");
}

std::string RenderBareValue(std::string_view value, const std::optional<protocol::KeyMeta>& meta) {
  if (!meta) return RenderJson(value);
  return Concat(R"({"value": )", RenderJson(value), R"(, "mod_index": )", meta->mod_index,
                meta->ttl_ms ? Concat(R"(, "ttl_ms": )", *meta->ttl_ms) : "", "}");
}

std::string RenderItem(const protocol::PageItem& item, bool is_bare) {
  std::string line = RenderJson(item.key);
  if (!item.value.empty()) ConcatTo(&line, ColumnSeparator(is_bare), RenderJson(item.value));
  if (!item.meta) return line;
  if (!is_bare) return Concat(line, ColumnSeparator(is_bare), RenderMeta(*item.meta));
  ConcatTo(&line, ColumnSeparator(is_bare), item.meta->mod_index);
  if (item.meta->ttl_ms) ConcatTo(&line, ColumnSeparator(is_bare), *item.meta->ttl_ms);
  return line;
}

std::string RenderChange(const protocol::Change& change, bool is_bare) {
  std::string line = Concat(change.index, ColumnSeparator(is_bare), LabelOf(change.kind).name,
                            ColumnSeparator(is_bare), RenderJson(change.key));
  if (!change.value.empty()) ConcatTo(&line, ColumnSeparator(is_bare), RenderJson(change.value));
  return line;
}

std::string FormatKeyCount(uint64_t count) { return Concat(count, count == 1 ? " key" : " keys"); }

void AppendLine(const std::string& line, std::string* lines) {
  ConcatTo(lines, lines->empty() ? "" : "\n", line);
}

}  // namespace tidemark::cli
