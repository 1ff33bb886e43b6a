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

  // Returns `otherwise` if the member is missing.
  int64_t IntegerOr(std::string_view name, int64_t min, int64_t max, int64_t otherwise);
  bool BoolOr(std::string_view name, bool otherwise);
  // Returns the index in `names` of the field's string value.
  size_t OneOf(std::string_view name, const std::vector<std::string_view>& names);
  // Interns the field's value as canonical JSON, and returns its id; kMissing if the field is
  // absent.
  TextId Text(std::string_view name);
  // Parses a transaction. Appends its conditions to `conditions`, and returns the other steps.
  // `answered` says whether the steps may include results.
  Transaction Steps(std::string_view name, bool answered, std::vector<KeyIndex>* conditions);
  // Calls `read` for each object in a list.
  void Objects(std::string_view name, absl::FunctionRef<void(JsonFields*)> read);

 private:
  std::optional<TxnStep> Step(const json::Json& json, bool answered);
  std::optional<KeyIndex> Condition(const json::Json& json);

  History* const history_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_JSON_FIELDS_H_
