// The terminal of the user.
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
// Returns the height of the terminal; 0 if stdout is none, or if the height is unknown.
size_t TerminalRows();
// Waits for a key and returns it, without a need to press Enter. 'q' after Ctrl-C or Ctrl-D, or if
// the terminal is gone.
char ReadKey();

// Prints "harness COMMAND: what" on stderr. `what` may be any text.
void ReportError(std::string_view command, std::string_view what);
// Prints lines of JSON on stdout: byte for byte, unless that is a terminal.
void PrintJsonLines(std::string_view text);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_TERMINAL_H_
