// Helpers for terminal input and output.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_

#include <string_view>

#include "harness/transcript/recap.h"

namespace tidemark::transcript {

// Returns whether stdin and stdout are a terminal.
bool HasTerminal();
// Returns the size of the terminal on stdout. An unknown width is 80, and an unknown height is 0.
ScreenSize TerminalSize();
// Reads one key press without waiting for Enter. Returns 'q' on Ctrl-C, Ctrl-D or a closed
// terminal, and ESC for a key that sends an escape sequence, such as an arrow.
char ReadKey();

// Prints "harness COMMAND: message" on stderr. `message` may be any text.
void ReportError(std::string_view command, std::string_view message);
// Prints JSON lines to stdout: sanitized for a terminal, and otherwise byte for byte.
void PrintJsonLines(std::string_view text);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_
