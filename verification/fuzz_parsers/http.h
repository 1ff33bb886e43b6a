// The bytes of a connection that speaks HTTP. It is accepted if a request reaches the node.
#ifndef TIDEMARK_VERIFICATION_FUZZ_PARSERS_HTTP_H_
#define TIDEMARK_VERIFICATION_FUZZ_PARSERS_HTTP_H_

#include <string>
#include <string_view>
#include <vector>

namespace tidemark::fuzz_parsers {

bool AcceptsHttp(std::string_view input);
std::vector<std::string> ValidHttp();

}  // namespace tidemark::fuzz_parsers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PARSERS_HTTP_H_
