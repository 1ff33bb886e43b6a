// Helpers for terminal input and output.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_

#include <cstddef>
#include <string_view>

namespace tidemark::transcript {

// Returns whether stdin and stdout are a terminal.
bool HasTerminal();
// Returns whether stdout shows colours: it is a terminal, and NO_COLOR is not set.
bool ShowsColours();
// Returns the width of the terminal; 80 if it is unknown.
size_t TerminalColumns();
// Returns the terminal's height, or 0 if it is unknown or stdout is not a terminal.
size_t TerminalRows();
// Reads one key press without waiting for Enter. Returns 'q' on Ctrl-C, Ctrl-D or a closed
// terminal, and ESC for a key that sends an escape sequence, such as an arrow.
char ReadKey();

// Prints "harness COMMAND: what" on stderr. `what` may be any text.
void ReportError(std::string_view command, std::string_view what);
// Prints JSON lines to stdout: sanitized for a terminal, and otherwise byte for byte.
void PrintJsonLines(std::string_view text);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_
