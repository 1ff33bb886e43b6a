#include "client_cli/output/node_log.h"

#include <fstream>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::cli {

std::string LastLogLine(std::string_view dir, std::string_view node) {
  std::ifstream log(Concat(dir, "/", node, ".stderr"));
  std::string last;
  for (std::string line; std::getline(log, line);) {
    if (!line.empty()) last = std::move(line);
  }
  return last;
}

}  // namespace tidemark::cli
