#ifndef TIDEMARK_PROTOCOL_VERSION_H_
#define TIDEMARK_PROTOCOL_VERSION_H_

#include <string_view>

namespace tidemark::protocol {

// The version that `status` and --version report.
inline constexpr std::string_view kVersion = "0.18.0";

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_VERSION_H_
