#include "common/tls/sha256.h"

#include "common/base/concat.h"
#include "common/tls/openssl.h"

namespace tidemark::net {

std::string Sha256(std::string_view bytes) {
  unsigned char hash[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash);
  std::string text;
  for (const unsigned char byte : hash) AppendHex(byte, 2, &text);
  return text;
}

}  // namespace tidemark::net
