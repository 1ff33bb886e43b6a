#include "client_cli/parse/operand_checks.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "client_cli/parse/arguments.h"
#include "client_cli/parse/completion.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

bool IsOptionOf(const CommandHelp& command, std::string_view text) {
  if (text == "--help" || text == "-h" || text == "--") return true;
  if (!text.starts_with("--")) return false;
  const std::string_view name = text.substr(0, text.find('='));
  return IsGlobalFlag(name) || std::ranges::count(OptionsOf(command), name) > 0;
}

// The word never acts as the option, because a value may be untrusted, and --file=FILE would let it
// read local files.
absl::Status CheckValueIsNoOption(const CommandHelp& command, const Word& value,
                                  WordSource source) {
  if (value.is_single_quoted || !IsOptionOf(command, value.text)) return absl::OkStatus();
  const std::string name = value.text.substr(0, value.text.find('='));
  std::string advice = "Options go after the value";
  if (name == "--help" || name == "-h") advice = Concat("For help, use `help ", command.name, "`");
  if (name == "--file" || name == "--json-file") {
    advice = Concat("To write a file's contents, use ", name, " FILE, with a blank and no =");
  }
  return absl::InvalidArgumentError(Concat(
      "nothing was written, because the option ", value.text, " stands in place of the value. ",
      advice, ". To store this text, write ", TypedFormOfString(value.text, source)));
}

absl::Status CheckKeyIsString(const Word& key, WordSource source) {
  const absl::StatusOr<json::Json> parsed = ToJson(key);
  if (!parsed.ok() || parsed->is_string()) return absl::OkStatus();
  const auto request = [&](std::string_view type) {
    return TypedFormOfJson(
        Concat(R"({"type": ")", type, R"(", "key": )", parsed->ToMessageText(), "}"), source);
  };
  return absl::InvalidArgumentError(Concat(
      "the key ", key.text, " would be ", parsed->is_number() ? "a number" : "a JSON value",
      ", but Python and JavaScript see only keys that are strings. For the string, write ",
      TypedFormOfString(key.text, source),
      ". To reach a key that is not a string, use a JSON request as the command: ", request("read"),
      " or ", request("delete")));
}

}  // namespace

absl::Status CheckOperands(const CommandHelp& command, const Operands& operands, ClusterMode mode,
                           WordSource source) {
  for (const Word& value : operands.values) {
    if (absl::Status status = CheckValueIsNoOption(command, value, source); !status.ok())
      return status;
  }
  // No library can reach a local cluster, and Maelstrom's workloads use numbers as keys.
  if (mode != ClusterMode::kRemote) return absl::OkStatus();
  for (const Word& key : operands.keys) {
    if (absl::Status status = CheckKeyIsString(key, source); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace tidemark::cli
