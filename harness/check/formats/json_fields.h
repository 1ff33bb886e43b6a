// Reads the members of one line of a history, which is a JSON object.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_JSON_FIELDS_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_JSON_FIELDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/json/json.h"
#include "common/json/object_reader.h"
#include "harness/check/history.h"

namespace tidemark::check {

// The JSON names of transaction steps, indexed by TxnStep::Kind. kGet has none.
inline constexpr std::string_view kStepNames[] = {"r",      "w",       "append",         "add",
                                                  "delete", "set_ttl", "set_ttl_if_none"};
// The name of a kWrite step with `keeps_ttl`.
inline constexpr std::string_view kWriteKeepTtlName = "w_keep_ttl";

class JsonFields : public json::ObjectReader {
 public:
  JsonFields(const json::Json& object, History* history)
      : ObjectReader(object), history_(history) {}

  // Returns `default_value` if the member is missing.
  int64_t IntegerOr(std::string_view name, int64_t min, int64_t max, int64_t default_value);
  bool BoolOr(std::string_view name, bool default_value);
  // Returns the index in `names` of the field's string value.
  size_t OneOf(std::string_view name, const std::vector<std::string_view>& names);
  // Interns the field's value as canonical JSON, and returns its id; kMissing if the field is
  // absent.
  TextId InternField(std::string_view name);
  // Parses a transaction. Appends its conditions to `conditions`, and returns the other steps.
  // `has_reply` says whether the steps may include results.
  Transaction ParseSteps(std::string_view name, bool has_reply,
                         std::vector<KeyVersion>* conditions);
  // Calls `read` for each object in a list.
  void ForEachObject(std::string_view name, absl::FunctionRef<void(JsonFields*)> read);

 private:
  std::optional<TxnStep> ParseStep(const json::Json& json, bool has_reply);
  std::optional<KeyVersion> ParseCondition(const json::Json& json);

  History* const history_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSON_FIELDS_H_
