// The escapes of URLs.
#ifndef TIDEMARK_NODE_NET_HTTP_URL_H_
#define TIDEMARK_NODE_NET_HTTP_URL_H_

#include <string>
#include <string_view>

namespace tidemark::http {

bool IsUtf8(std::string_view text);

enum class Plus { kIsItself, kIsSpace };

// Sets `*text` to what `escaped` stands for. Returns what is wrong with it, or an empty text: each
// escape must have two digits, and the result must be UTF-8.
std::string_view Unescape(std::string_view escaped, Plus plus, std::string* text);

// Appends `text` with all but letters, digits and -._~ escaped, so it is safe in a URL or a header.
void AppendEscaped(std::string_view text, std::string* out);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_URL_H_
