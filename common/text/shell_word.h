// Writes text into a command that the user is to run.
#ifndef TIDEMARK_COMMON_TEXT_SHELL_WORD_H_
#define TIDEMARK_COMMON_TEXT_SHELL_WORD_H_

#include <string>
#include <string_view>

namespace tidemark {

// Returns the word that a POSIX shell turns into the one argument `text`, in quotes only if it
// needs them. The word is safe to print: OneLine leaves it as it is. No argument can hold a zero
// byte, so the shell drops those.
std::string ShellWord(std::string_view text);

// The same for a path that stands where the program could take it for a flag.
std::string ShellPath(std::string_view path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_SHELL_WORD_H_
