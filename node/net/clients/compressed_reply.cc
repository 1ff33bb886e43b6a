#include "node/net/clients/compressed_reply.h"

#include "absl/strings/escaping.h"
#include "common/base/concat.h"
#include "common/json/scan.h"
#include "zstd.h"

namespace tidemark::net {

void CompressReply(int64_t in_reply_to, size_t begin, std::string* out) {
  const std::string_view uncompressed = std::string_view(*out).substr(begin);
  constexpr size_t kMinBytesToCompress = 4'096;
  if (uncompressed.size() < kMinBytesToCompress || uncompressed.size() > kMaxCompressedReplyBytes) {
    return;
  }
  std::string frame(ZSTD_compressBound(uncompressed.size()), '\0');
  const size_t size =
      ZSTD_compress(frame.data(), frame.size(), uncompressed.data(), uncompressed.size(), 1);
  if (ZSTD_isError(size)) return;
  frame.resize(size);
  const std::string line = Concat(R"({"type": "compressed", "in_reply_to": )", in_reply_to,
                                  R"(, "zstd": ")", absl::Base64Escape(frame), R"("})");
  if (line.size() < uncompressed.size()) out->replace(begin, uncompressed.size(), line);
}

std::optional<std::string> DecompressReply(std::string_view line) {
  if (line.size() > kMaxCompressedReplyBytes) return std::nullopt;
  const std::optional<json::JsonScan> scan = json::ScanJson(line, /*max_depth=*/2);
  const json::JsonView* const zstd_field = scan ? scan->root().Find("zstd") : nullptr;
  if (zstd_field == nullptr || !zstd_field->is_string()) return std::nullopt;
  const std::string_view base64 = zstd_field->string_value();
  std::string frame;
  if (!absl::Base64Unescape({base64.data(), base64.size()}, &frame)) return std::nullopt;
  // This check also rejects zstd's special values for "unknown size" and "error", which are huge.
  const uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > kMaxCompressedReplyBytes) return std::nullopt;
  std::string uncompressed(size, '\0');
  if (ZSTD_decompress(uncompressed.data(), size, frame.data(), frame.size()) != size) {
    return std::nullopt;
  }
  return uncompressed;
}

}  // namespace tidemark::net
