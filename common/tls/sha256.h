#ifndef TIDEMARK_COMMON_TLS_SHA256_H_
#define TIDEMARK_COMMON_TLS_SHA256_H_

#include <string>
#include <string_view>

namespace tidemark::net {

// Returns the SHA-256 hash of `bytes` as 64 lower-case hexadecimal digits.
std::string Sha256(std::string_view bytes);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_SHA256_H_
