// Breaks long lines for a narrow terminal.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_WRAP_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_WRAP_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark::transcript {

// Wraps UTF-8 text at `columns`, and indents continuation lines by `indent`. Colour escape
// sequences have zero width. Overlong marker lines ("   ^^^") are dropped, because wrapping would
// misalign them.
std::string WrapLines(std::string_view text, size_t columns, size_t indent);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_WRAP_H_
