#include "client_cli/output/keys.h"

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "protocol/query_fields.h"

namespace tidemark::cli {
namespace {

std::string Lifetime(uint64_t ms) {
  constexpr uint64_t kMinute = 60'000;
  constexpr uint64_t kHour = 60 * kMinute;
  constexpr uint64_t kDay = 24 * kHour;
  if (ms < 1000) return Concat(ms, " ms");
  if (ms < 2 * kMinute) return Concat(ms / 1000, ".", ms / 100 % 10, " s");
  if (ms < 2 * kHour) return Concat(ms / kMinute, " min");
  return ms < 2 * kDay ? Concat(ms / kHour, " h") : Concat(ms / kDay, " days");
}

std::string_view Gap(bool bare) { return bare ? "\t" : "   "; }

}  // namespace

std::string Shown(std::string_view canonical) {
  std::string spaced;
  json::AppendSpacedText(canonical, &spaced);
  return OneLineOfJson(spaced);
}

std::string RenderMeta(const protocol::KeyMeta& meta) {
  return Concat("mod_index ", meta.mod_index,
                meta.ttl_ms ? ", expires in " + Lifetime(*meta.ttl_ms) : "");
}

std::string RenderBareValue(std::string_view value, const std::optional<protocol::KeyMeta>& meta) {
  if (!meta) return Shown(value);
  return Concat(R"({"value": )", Shown(value), R"(, "mod_index": )", meta->mod_index,
                meta->ttl_ms ? Concat(R"(, "ttl_ms": )", *meta->ttl_ms) : "", "}");
}

std::string RenderItem(const protocol::PageItem& item, bool bare) {
  std::string line = Shown(item.key);
  if (!item.value.empty()) ConcatTo(&line, Gap(bare), Shown(item.value));
  if (!item.meta) return line;
  if (!bare) return Concat(line, Gap(bare), RenderMeta(*item.meta));
  ConcatTo(&line, Gap(bare), item.meta->mod_index);
  if (item.meta->ttl_ms) ConcatTo(&line, Gap(bare), *item.meta->ttl_ms);
  return line;
}

std::string RenderChange(const protocol::Change& change, bool bare) {
  std::string line =
      Concat(change.index, Gap(bare), LabelOf(change.kind).name, Gap(bare), Shown(change.key));
  if (!change.value.empty()) ConcatTo(&line, Gap(bare), Shown(change.value));
  return line;
}

std::string SoManyKeys(uint64_t count) { return Concat(count, count == 1 ? " key" : " keys"); }

void AddLine(const std::string& line, std::string* lines) {
  ConcatTo(lines, lines->empty() ? "" : "\n", line);
}

}  // namespace tidemark::cli
