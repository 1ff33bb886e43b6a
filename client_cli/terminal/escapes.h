// Terminals spell the same key in many ways, and libedit types the rest of a sequence that it does
// not know into the line. So it gets each key in the spelling of xterm, and no other sequence.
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
inline constexpr char kPasteBegins[] = "\033[200~";
inline constexpr char kPasteEnds[] = "\033[201~";

struct Escape {
  size_t length = 0;          // of the sequence as it was typed
  std::string_view key = {};  // what it stands for; empty: nothing
};

// Reads the sequence at the beginning of `typed`. Returns nullopt if more of it is to come.
// REQUIRES: `typed` begins with ESC.
std::optional<Escape> ReadEscape(std::string_view typed);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_ESCAPES_H_
