#include "harness/check/formats/details.h"

#include <optional>
#include <string_view>

#include "common/base/concat.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

constexpr std::string_view kChangeKinds[] = {"write", "delete", "expire"};

std::optional<int64_t> Optional(JsonFields* fields, std::string_view name, int64_t min = 0) {
  if (!fields->Has(name)) return std::nullopt;
  return fields->Integer(name, min, INT64_MAX);
}

Item ParseItem(JsonFields* fields, Function function) {
  Item item;
  item.key = fields->Text("key");
  if (item.key == kMissing) fields->Wrong("key", "a key", nullptr);
  item.value = fields->Text("value");
  if (function == Function::kScan) {
    item.index = Optional(fields, "mod_index", 1).value_or(0);
    return item;
  }
  item.index = fields->Integer("index", 1, INT64_MAX);
  item.kind = static_cast<Item::Kind>(
      fields->OneOf("kind", {std::begin(kChangeKinds), std::end(kChangeKinds)}));
  return item;
}

void ParseListing(JsonFields* fields, const History& history, const Operation& op,
                  Details* details) {
  const bool scans = op.function == Function::kScan;
  details->prefix = fields->Text("prefix");
  if (details->prefix != kMissing && !history.Text(details->prefix).starts_with('"')) {
    fields->Wrong("prefix", "a string", fields->Peek("prefix"));
  }
  if (scans) {
    details->start = fields->Text("start");
    details->end = fields->Text("end");
    details->after = fields->Text("after");
    details->reverse = fields->BoolOr("reverse", false);
  } else {
    details->since = Optional(fields, "since");
  }
  if (!Ok(op)) return;
  if (!HasIndex(op)) fields->Wrong("index", "the index of the answer", fields->Peek("index"));
  if (scans) {
    details->next = fields->Text("next");
    details->count = Optional(fields, "count");
    if (details->count && !fields->Has("items")) return;
  } else {
    details->complete = fields->BoolOr("complete", true);
  }
  fields->Objects(scans ? "items" : "changes",
                  [&](JsonFields* one) { details->items.push_back(ParseItem(one, op.function)); });
  if (details->count && *details->count != details->items.size()) {
    fields->Wrong("count", "the number of the items", fields->Peek("count"));
  }
  details->count.reset();
}

void ParseVersions(JsonFields* fields, Operation* op, Details* details) {
  if (op->function == Function::kWrite || op->function == Function::kDelete) {
    const std::optional<uint64_t> index = Optional(fields, "if_index");
    if (index) details->conditions.push_back({op->key, *index});
  }
  const bool refused = op->outcome == Outcome::kFailed && !details->conditions.empty();
  const bool of_txn = op->function == Function::kTxn;
  // Clear `observed` where it would wrongly imply that the key was missing.
  if (op->function == Function::kWrite || (refused && !of_txn)) op->observed = false;
  if (!refused && !IsRead(*op)) return;
  const std::optional<uint64_t> index = Optional(fields, "mod_index");
  if (!index) return;
  if (of_txn && !fields->Has("key")) fields->Wrong("key", "the key of \"mod_index\"", nullptr);
  details->found = {of_txn ? fields->Text("key") : op->key, *index};
  if (refused) op->observed = false;  // `found` says what the operation saw
}

void AppendItem(const History& history, Function function, const Item& item, std::string* out) {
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

void ParseDetails(JsonFields* fields, History* history, Operation* op, Details* details) {
  if (op->function == Function::kWrite) details->ttl = Optional(fields, "ttl", 1).value_or(0);
  if (op->function == Function::kRywRead || IsListing(*op) || IsBatch(*op)) {
    details->max_staleness = Optional(fields, "max_staleness");
  }
  if (IsListing(*op)) return ParseListing(fields, *history, *op, details);
  ParseVersions(fields, op, details);
}

void AppendDetails(const History& history, const Operation& op, std::string* out) {
  const Details& details = history.details(op);
  const auto add = [out](std::string_view name, const auto& value) {
    ConcatTo(out, ", \"", name, "\": ", value);
  };
  const auto add_text = [&](std::string_view name, TextId id) {
    if (id != kMissing) add(name, history.Text(id));
  };
  const bool of_txn = op.function == Function::kTxn;
  if (!of_txn && !details.conditions.empty()) add("if_index", details.conditions.front().index);
  if (details.ttl != 0) add("ttl", details.ttl);
  if (details.max_staleness) add("max_staleness", *details.max_staleness);
  if (details.found && of_txn) add_text("key", details.found->key);
  if (details.found) add("mod_index", details.found->index);
  add_text("prefix", details.prefix);
  add_text("start", details.start);
  add_text("end", details.end);
  add_text("after", details.after);
  if (details.reverse) add("reverse", "true");
  if (details.since) add("since", *details.since);
  if (!IsListing(op) || !Ok(op)) return;
  add_text("next", details.next);
  if (!details.complete) add("complete", "false");
  if (details.count) return add("count", *details.count);
  add(op.function == Function::kScan ? "items" : "changes", "[");
  for (const Item& item : details.items) {
    if (&item != details.items.data()) out->append(", ");
    AppendItem(history, op.function, item, out);
  }
  out->push_back(']');
}

}  // namespace tidemark::check
