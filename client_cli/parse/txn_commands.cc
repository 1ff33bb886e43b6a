#include "client_cli/parse/txn_commands.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/request_text.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

constexpr char kOperations[] = "r, w, append, add, delete, set_ttl, set_ttl_if_none or if_index";

std::chrono::milliseconds AsLifetime(std::chrono::milliseconds ttl, Arguments* arguments) {
  if (ttl.count() == 0) arguments->ReportError("a TTL must be at least 1ms");
  return ttl;
}

client::Operation TakeOperation(Arguments* arguments) {
  client::Operation operation;
  const std::string& f = operation.f = absl::AsciiStrToLower(arguments->Text("the operation"));
  const bool has_value = f == "w" || f == "append";
  const bool has_ttl = f == "set_ttl" || f == "set_ttl_if_none";
  if (!has_value && !has_ttl && f != "r" && f != "add" && f != "delete" && f != "if_index") {
    arguments->ReportError(Concat("an operation must be ", kOperations, ", not ", f));
  }
  operation.key = arguments->Value("the key");
  if (has_value) operation.value = arguments->Value("the value");
  if (has_ttl) operation.value = AsLifetime(arguments->Time(f), arguments).count();
  if (f == "add") operation.value = arguments->Integer("the amount");
  if (f == "if_index") operation.value = arguments->Number("the index", "an index");
  return operation;
}

// Reads operations from a list such as [["r", "x", null], ["w", "y", 1]].
std::vector<client::Operation> TakeOperations(Arguments* arguments) {
  std::vector<client::Operation> operations;
  // Parse the word's own text, because Value takes malformed JSON in single quotes for a string.
  json::ParseError error;
  const std::string text = arguments->Text("the list");
  const absl::StatusOr<json::Json> list = json::ParseJson(text, {}, &error);
  if (!list.ok()) {
    arguments->ReportError(Concat(text, " is not JSON: ", error.what));
    return operations;
  }
  for (const json::Json& one : list->items()) {
    const size_t size = one.is_array() ? one.items().size() : 0;
    const std::string f =
        size > 0 && one.items()[0].is_string() ? one.items()[0].string_value() : "";
    // Reject a value after "delete", which the user might mistake for a condition.
    const bool fits = f == "delete" ? size == 2 || (size == 3 && one.items()[2].is_null())
                                    : size == 3 && one.items()[0].is_string();
    if (!fits) {
      arguments->ReportError(Concat(R"(an operation must be like ["r", KEY, null], )",
                                    R"(["w", KEY, VALUE] or ["delete", KEY], not )", one.Spaced()));
      break;
    }
    operations.push_back({f, client::Json::FromText(one.items()[1].Canonical())});
    if (size == 3) operations.back().value = client::Json::FromText(one.items()[2].Canonical());
  }
  return operations;
}

}  // namespace

absl::StatusOr<Command> ParseTxn(Arguments& arguments) {
  Txn txn;
  const Word* first = arguments.Peek();
  if (first != nullptr && first->text.starts_with('[')) {
    txn.operations = TakeOperations(&arguments);
  } else {
    do {
      txn.operations.push_back(TakeOperation(&arguments));
    } while (!arguments.empty());
  }
  return arguments.Finish(client::WriteRequest(std::move(txn)));
}

absl::StatusOr<Command> ParseIncrement(Arguments& arguments) {
  arguments.KeepAsValues(1, {"--ttl"});
  const std::optional<std::chrono::milliseconds> ttl = arguments.TakeTimeOption("--ttl");
  if (ttl) AsLifetime(*ttl, &arguments);
  client::Json key = arguments.Value("the key");
  arguments.RefuseOtherOptions();
  const int64_t by = arguments.empty() ? 1 : arguments.Integer("the amount");
  return arguments.Finish(Exchange{client::IncrementOf(std::move(key), by, ttl)});
}

absl::StatusOr<Command> ParseTake(Arguments& arguments) {
  return arguments.Finish(Exchange{Txn{{{"delete", arguments.Value("the key")}}}});
}

}  // namespace tidemark::cli
