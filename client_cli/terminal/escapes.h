// Normalizes key escape sequences to xterm's and drops unknown ones, whose tails libedit would
// insert into the line.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_ESCAPES_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_ESCAPES_H_

#include <cstddef>
#include <optional>
#include <string_view>

namespace tidemark::cli {

inline constexpr char kUpKey[] = "\033[A";
inline constexpr char kDownKey[] = "\033[B";
inline constexpr char kRightKey[] = "\033[C";
inline constexpr char kLeftKey[] = "\033[D";
inline constexpr char kHomeKey[] = "\033[H";
inline constexpr char kEndKey[] = "\033[F";
inline constexpr char kDeleteKey[] = "\033[3~";
inline constexpr char kWordRightKey[] = "\033[1;5C";
inline constexpr char kWordLeftKey[] = "\033[1;5D";
inline constexpr char kDeleteWordKey[] = "\033[3;5~";
// Some terminals put these around what is pasted.
inline constexpr char kPasteStartMarker[] = "\033[200~";
inline constexpr char kPasteEndMarker[] = "\033[201~";

struct EscapeSequence {
  size_t length = 0;          // the sequence's length in the input, in bytes
  std::string_view key = {};  // the normalized sequence; empty if it is ignored
};

// Parses the escape sequence at the start of `input`. Returns nullopt if it is incomplete.
// REQUIRES: `input` begins with ESC.
std::optional<EscapeSequence> ParseEscapeSequence(std::string_view input);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_ESCAPES_H_
