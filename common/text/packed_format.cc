#include "common/text/packed_format.h"

#include "common/base/concat.h"

namespace tidemark {

std::string DescribePackedFormat(std::string_view beginning) {
  struct Format {
    std::string_view magic;
    std::string_view what;
    std::string_view command;
    size_t offset = 0;
  };
  constexpr Format kFormats[] = {
      {"\x1F\x8B", "compressed with gzip", "gzip -dc"},
      {"\x28\xB5\x2F\xFD", "compressed with zstd", "zstd -dc"},
      {"\3757zXZ", "compressed with xz", "xz -dc"},
      {"BZh", "compressed with bzip2", "bzip2 -dc"},
      {"\x04\x22\x4D\x18", "compressed with lz4", "lz4 -dc"},
      {"PK\x03\x04", "a zip archive", "unzip -p"},
      {"7z\xBC\xAF", "a 7z archive", "7z x -so"},
      {"ustar", "a tar archive", "tar -xOf", 257},
      {"age-encryption.org/", "encrypted with age", "age -d"},
      {"-----BEGIN AGE ", "encrypted with age", "age -d"},
      {"-----BEGIN PGP MESSAGE", "encrypted with PGP", "gpg -d"},
      {"Salted__", "encrypted with OpenSSL", "openssl enc -d … -in"},
  };
  for (const auto& [magic, what, command, offset] : kFormats) {
    if (beginning.size() < offset || !beginning.substr(offset).starts_with(magic)) continue;
    return Concat(what, ": unpack it first, or pipe `", command,
                  " FILE` into this command and give - as its file");
  }
  return "";
}

}  // namespace tidemark
