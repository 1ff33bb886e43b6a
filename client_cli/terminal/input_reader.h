// Reads a file, a pipe, or what a user types at a terminal without libedit.
//
// In its canonical mode, a terminal silently drops the end of a long line. So the reader leaves
// that mode, and itself handles the keys that erase and end the input.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_READER_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_READER_H_

#include <termios.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::cli {

class InputReader {
 public:
  struct Chunk {
    std::string bytes = {};  // may be empty
    bool is_last = false;
    // The terminal has cut the last line of `bytes`, which was typed before the reader began.
    bool is_truncated = false;
    int error = 0;  // the errno of a failed read
  };

  explicit InputReader(int fd);
  ~InputReader();  // restores the terminal's mode
  InputReader(const InputReader&) = delete;
  InputReader& operator=(const InputReader&) = delete;

  // Returns what has arrived, without waiting. Call this when the descriptor is readable.
  Chunk Read();

 private:
  void LeaveCanonicalMode();
  void ProcessKeys(std::string_view keys, Chunk* chunk);
  void ApplyEraseKey(char key);

  const int fd_;
  std::optional<termios> original_mode_;  // the terminal's mode, once the reader has changed it
  std::string line_;                      // the line that the user is typing
  size_t canonical_bytes_left_ = 0;       // unread bytes that were typed in canonical mode
  bool is_line_truncated_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_INPUT_READER_H_
