// The file that --config names. It is TOML without tables:
//
//   id = "n1"
//   bootstrap = true
//   election-timeout-ms = [150, 300]
//
// Beyond TOML, a value may lack its quotes, and the text may have any bytes, as a path may.
#ifndef TIDEMARK_NODE_FLAGS_CONFIG_FILE_H_
#define TIDEMARK_NODE_FLAGS_CONFIG_FILE_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::flags {

struct ConfigEntry {
  std::string name;
  // The entry's value, or several values for a list. A number is kept as text, because only its
  // option knows whether 0x10 is 16 or a name.
  std::vector<std::string> values;
};

// Returns the entries sorted by name, or InvalidArgument. Appends a warning for each value that
// needs quotes. Errors and warnings begin with their line number.
absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(std::string_view text,
                                                     std::vector<std::string>* warnings = nullptr);

// Returns `text` as a quoted string for a config file. The result is safe to print on a terminal.
std::string QuotedForConfig(std::string_view text);

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_CONFIG_FILE_H_
