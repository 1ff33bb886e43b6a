// Turns any text into the name of a file.
#ifndef TIDEMARK_COMMON_TEXT_FILE_NAME_H_
#define TIDEMARK_COMMON_TEXT_FILE_NAME_H_

#include <string>
#include <string_view>

namespace tidemark {

// Bytes other than letters, digits, _ and - become %XX. A long name is cut, and ends with a hash.
// The directories of nodes have these names, so the result must never change.
std::string FileNameFor(std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_FILE_NAME_H_
