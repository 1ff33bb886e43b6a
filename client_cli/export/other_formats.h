// Identifies other file formats given to `import`, for error messages.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_OTHER_FORMATS_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_OTHER_FORMATS_H_

#include <string>
#include <string_view>

#include "common/json/json.h"

namespace tidemark::cli {

// Explains why `text`, which the parser rejected with `error`, is not JSON.
std::string ExplainInvalidJson(std::string_view text, const json::ParseError& error);

// Returns advice if `object` is another tool's output, such as etcd's; otherwise an empty string.
std::string AdviceForOtherTool(const json::Json& object);
// Returns advice on converting a key-to-value map. Empty if `object` has a "key" or "value" field.
std::string_view AdviceForMap(const json::Json& object);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_OTHER_FORMATS_H_
