#include "harness/check/formats/details.h"

#include <optional>
#include <string_view>

#include "common/base/concat.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

constexpr std::string_view kChangeKinds[] = {"write", "delete", "expire"};

std::optional<int64_t> OptionalInteger(JsonFields* fields, std::string_view name, int64_t min = 0) {
  if (!fields->Has(name)) return std::nullopt;
  return fields->Integer(name, min, INT64_MAX);
}

ListingItem ParseItem(JsonFields* fields, Function function) {
  ListingItem item;
  item.key = fields->InternField("key");
  if (item.key == kMissing) fields->Wrong("key", "a key", nullptr);
  item.value = fields->InternField("value");
  if (function == Function::kScan) {
    item.index = OptionalInteger(fields, "mod_index", 1).value_or(0);
    return item;
  }
  item.index = fields->Integer("index", 1, INT64_MAX);
  item.kind = static_cast<ListingItem::Kind>(
      fields->OneOf("kind", {std::begin(kChangeKinds), std::end(kChangeKinds)}));
  return item;
}

void ParseListing(JsonFields* fields, const History& history, const Operation& op,
                  OperationDetails* details) {
  const bool is_scan = op.function == Function::kScan;
  details->prefix = fields->InternField("prefix");
  if (details->prefix != kMissing && !history.Text(details->prefix).starts_with('"')) {
    fields->Wrong("prefix", "a string", fields->Peek("prefix"));
  }
  if (is_scan) {
    details->start = fields->InternField("start");
    details->end = fields->InternField("end");
    details->after = fields->InternField("after");
    details->reverse = fields->BoolOr("reverse", false);
  } else {
    details->since = OptionalInteger(fields, "since");
  }
  if (!Succeeded(op)) return;
  if (!HasIndex(op)) fields->Wrong("index", "the index of the answer", fields->Peek("index"));
  if (is_scan) {
    details->next = fields->InternField("next");
    details->count = OptionalInteger(fields, "count");
    if (details->count && !fields->Has("items")) return;
  } else {
    details->complete = fields->BoolOr("complete", true);
  }
  fields->ForEachObject(is_scan ? "items" : "changes", [&](JsonFields* item_fields) {
    details->items.push_back(ParseItem(item_fields, op.function));
  });
  if (details->count && *details->count != details->items.size()) {
    fields->Wrong("count", "the number of the items", fields->Peek("count"));
  }
  details->count.reset();
}

void ParseVersions(JsonFields* fields, Operation* op, OperationDetails* details) {
  if (op->function == Function::kWrite || op->function == Function::kDelete) {
    const std::optional<uint64_t> index = OptionalInteger(fields, "if_index");
    if (index) details->conditions.push_back({op->key, *index});
  }
  const bool was_refused = op->outcome == Outcome::kFailed && !details->conditions.empty();
  const bool is_txn = op->function == Function::kTxn;
  // Clear `observed` where it would wrongly imply that the key was missing.
  if (op->function == Function::kWrite || (was_refused && !is_txn)) op->observed = false;
  if (!was_refused && !IsRead(*op)) return;
  const std::optional<uint64_t> index = OptionalInteger(fields, "mod_index");
  if (!index) return;
  if (is_txn && !fields->Has("key")) fields->Wrong("key", "the key of \"mod_index\"", nullptr);
  details->found_version = {is_txn ? fields->InternField("key") : op->key, *index};
  if (was_refused) op->observed = false;  // `found_version` says what the operation saw
}

void AppendItem(const History& history, Function function, const ListingItem& item,
                std::string* out) {
  out->push_back('{');
  if (function == Function::kChanges) {
    ConcatTo(out, "\"index\": ", item.index, ", \"kind\": \"",
             kChangeKinds[static_cast<size_t>(item.kind)], "\", ");
  }
  ConcatTo(out, "\"key\": ", history.Text(item.key));
  if (item.value != kMissing) ConcatTo(out, ", \"value\": ", history.Text(item.value));
  if (function == Function::kScan && item.index != 0) {
    ConcatTo(out, ", \"mod_index\": ", item.index);
  }
  out->push_back('}');
}

}  // namespace

void ParseDetails(JsonFields* fields, History* history, Operation* op, OperationDetails* details) {
  if (op->function == Function::kWrite) {
    details->ttl = OptionalInteger(fields, "ttl", 1).value_or(0);
  }
  if (op->function == Function::kRywRead || IsListing(*op) || IsBatchRead(*op)) {
    details->max_staleness = OptionalInteger(fields, "max_staleness");
  }
  if (IsListing(*op)) return ParseListing(fields, *history, *op, details);
  ParseVersions(fields, op, details);
}

void AppendDetails(const History& history, const Operation& op, std::string* out) {
  const OperationDetails& details = history.details(op);
  const auto append_field = [out](std::string_view name, const auto& value) {
    ConcatTo(out, ", \"", name, "\": ", value);
  };
  const auto append_text_field = [&](std::string_view name, TextId id) {
    if (id != kMissing) append_field(name, history.Text(id));
  };
  const bool is_txn = op.function == Function::kTxn;
  if (!is_txn && !details.conditions.empty()) {
    append_field("if_index", details.conditions.front().index);
  }
  if (details.ttl != 0) append_field("ttl", details.ttl);
  if (details.max_staleness) append_field("max_staleness", *details.max_staleness);
  if (details.found_version && is_txn) append_text_field("key", details.found_version->key);
  if (details.found_version) append_field("mod_index", details.found_version->index);
  append_text_field("prefix", details.prefix);
  append_text_field("start", details.start);
  append_text_field("end", details.end);
  append_text_field("after", details.after);
  if (details.reverse) append_field("reverse", "true");
  if (details.since) append_field("since", *details.since);
  if (!IsListing(op) || !Succeeded(op)) return;
  append_text_field("next", details.next);
  if (!details.complete) append_field("complete", "false");
  if (details.count) return append_field("count", *details.count);
  append_field(op.function == Function::kScan ? "items" : "changes", "[");
  for (const ListingItem& item : details.items) {
    if (&item != details.items.data()) out->append(", ");
    AppendItem(history, op.function, item, out);
  }
  out->push_back(']');
}

}  // namespace tidemark::check
