#include "common/base/byte_reader.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark {

std::string_view ByteReader::RefuseSize(std::string_view field, size_t size) {
  Refuse(field, Concat("it takes ", size, " bytes, ", bytes_.size() - at_, " are left"));
  return "";
}

bool ByteReader::Bool(std::string_view field) {
  uint8_t value = U8(field);
  if (value > 1) Refuse(field, Concat("expected 0 or 1, got ", value));
  return value == 1;
}

size_t ByteReader::Count(std::string_view field, size_t min_bytes) {
  size_t count = U32(field);
  if (count <= (bytes_.size() - at_) / min_bytes) return count;
  Refuse(field, Concat("there is no room for ", count));
  return 0;
}

void ByteReader::Refuse(std::string_view field, std::string_view what) {
  if (ok()) problem_ = Concat(field, " at byte ", first_ + at_, ": ", what);
}

absl::Status ByteReader::Finish() {
  if (at_ < bytes_.size()) Refuse("the end", Concat(bytes_.size() - at_, " bytes too many"));
  return ok() ? absl::OkStatus() : absl::DataLossError(problem_);
}

}  // namespace tidemark
