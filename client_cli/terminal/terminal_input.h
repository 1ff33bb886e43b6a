// Reads lines from a terminal, with line editing, history and completion by libedit.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_

#include <histedit.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "client_cli/terminal/bracketed_paste.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/prompt_loop.h"

namespace tidemark::cli {

class TerminalInput final : public LineSource, private TypeAhead {
 public:
  // Loads the history from `history_file`, and appends each new line. Warns once if that fails.
  TerminalInput(PromptLoop* prompt_loop, std::string history_file);
  ~TerminalInput() override;

  InputLine ReadLine(PromptHost* host) override;

 private:
  enum class StopReason { kNone, kInterrupted, kEnding };

  // Callbacks of libedit. They find their object by EL_CLIENTDATA.
  static TerminalInput* FromEditLine(EditLine* edit);
  static char* OnPromptNeeded(EditLine* edit);
  static int OnKeyNeeded(EditLine* edit, wchar_t* key);
  static unsigned char OnTabPressed(EditLine* edit, int key);

  void BufferInput() override { ReadInput(); }
  void DiscardInput() override;
  int WaitForKey(wchar_t* key);
  bool TakeKey(wchar_t* key);
  bool TakeEscape();
  wchar_t MarkInvalidInput(std::string_view description);
  std::string_view unread_input() const {
    return std::string_view(input_buffer_).substr(consumed_bytes_);
  }
  bool ReadInput();
  void ShowNodeEvents();
  bool IsTabPasted();
  unsigned char InsertTab();
  unsigned char CompleteAtCursor();
  unsigned char CompleteKey(const std::string& typed);
  InputLine TakeLine(const char* text, int length);
  std::string FindLineCorruption(const std::string& line) const;
  void LoadHistory();
  void AddToHistory(const std::string& line);
  void DisableHistoryOnError(const absl::Status& status);

  PromptLoop* const prompt_loop_;
  std::string history_file_;    // empty after a failure
  PromptHost* host_ = nullptr;  // only set during ReadLine
  std::string prompt_;
  std::string input_buffer_;    // raw input bytes, in the locale's encoding
  size_t consumed_bytes_ = 0;   // how many bytes of `input_buffer_` are processed
  size_t discarded_bytes_ = 0;  // how many bytes were removed from the front of `input_buffer_`
  // The tabs after which the user has paused, by their positions among all bytes of input.
  std::set<size_t> typed_tab_offsets_;
  std::chrono::steady_clock::time_point last_read_at_;
  std::string pending_escape_;  // an escape sequence to pass to libedit before unread_input()
  std::string_view invalid_input_reason_;  // empty if this line has no invalid input
  BracketedPaste bracketed_paste_;
  bool is_pasting_ = false;
  StopReason stop_reason_ = StopReason::kNone;
  std::unique_ptr<History, void (*)(History*)> history_;
  std::unique_ptr<EditLine, void (*)(EditLine*)> edit_line_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_
