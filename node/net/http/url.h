// Percent-encoding for URLs.
#ifndef TIDEMARK_NODE_NET_HTTP_URL_H_
#define TIDEMARK_NODE_NET_HTTP_URL_H_

#include <string>
#include <string_view>

namespace tidemark::http {

bool IsUtf8(std::string_view text);

enum class PlusSign { kLiteral, kMeansSpace };

// Percent-decodes `escaped` into `*text`. Returns an error message if an escape lacks its two hex
// digits or the result is not UTF-8, and otherwise an empty string.
std::string_view PercentDecode(std::string_view escaped, PlusSign plus, std::string* text);

// Appends `text`, percent-encoding everything but letters, digits and -._~, so it is safe in a URL
// or a header.
void AppendPercentEncoded(std::string_view text, std::string* out);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_URL_H_
