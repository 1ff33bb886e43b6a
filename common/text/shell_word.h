// Quotes text for shell commands that are printed for the user to run.
#ifndef TIDEMARK_COMMON_TEXT_SHELL_WORD_H_
#define TIDEMARK_COMMON_TEXT_SHELL_WORD_H_

#include <string>
#include <string_view>

namespace tidemark {

// Returns `text` as one POSIX shell word, quoted only if necessary. The result is safe to print:
// OneLine leaves it unchanged. The shell drops zero bytes, because no argument can contain them.
std::string ShellWord(std::string_view text);

// Like ShellWord, but prefixes "./" to a path that begins with "-", so that it is not mistaken for
// a flag.
std::string ShellPath(std::string_view path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_SHELL_WORD_H_
