#include "common/text/packed_format.h"

#include "common/base/concat.h"

namespace tidemark {

std::string DescribePackedFormat(std::string_view beginning) {
  struct Format {
    std::string_view magic;
    std::string_view what;
    std::string_view command;
  };
  constexpr Format kFormats[] = {
      {"\x1F\x8B", "compressed with gzip", "gzip -dc"},
      {"\x28\xB5\x2F\xFD", "compressed with zstd", "zstd -dc"},
      {"\3757zXZ", "compressed with xz", "xz -dc"},
  };
  for (const auto& [magic, what, command] : kFormats) {
    if (!beginning.starts_with(magic)) continue;
    return Concat(what, ": unpack it first, or pipe `", command,
                  " FILE` into this command and give - as its file");
  }
  return "";
}

}  // namespace tidemark
