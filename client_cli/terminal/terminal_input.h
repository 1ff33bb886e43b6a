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

  Input Next(Host* host) override;

 private:
  enum class Stopped { kNo, kInterrupted, kEnding };

  // Callbacks of libedit. They find their object by EL_CLIENTDATA.
  static TerminalInput* Self(EditLine* edit);
  static char* PromptHook(EditLine* edit);
  static int KeyHook(EditLine* edit, wchar_t* key);
  static unsigned char TabHook(EditLine* edit, int key);

  void Take() override { ReadKeys(); }
  void Drop() override;
  int NextKey(wchar_t* key);
  bool TakeKey(wchar_t* key);
  bool TakeEscape();
  wchar_t StandInFor(std::string_view what);
  std::string_view keys() const { return std::string_view(keys_).substr(keys_taken_); }
  bool ReadKeys();
  void ShowNodeEvents();
  bool IsTabPasted();
  unsigned char InsertTab();
  unsigned char Complete();
  unsigned char CompleteKey(const std::string& typed);
  Input TakeLine(const char* text, int length);
  std::string WhyNotAsTyped(const std::string& line) const;
  void LoadHistory();
  void Remember(const std::string& line);
  void CheckHistory(const absl::Status& status);

  PromptLoop* const prompt_loop_;
  std::string history_file_;  // empty after a failure
  Host* host_ = nullptr;      // only set during Next
  std::string prompt_;
  std::string keys_;        // raw input bytes, in the locale's encoding
  size_t keys_taken_ = 0;   // how many bytes of `keys_` are processed
  size_t keys_before_ = 0;  // how many bytes were removed from the front of `keys_`
  // The tabs after which the user has paused, by their positions among all bytes of input.
  std::set<size_t> typed_tabs_;
  std::chrono::steady_clock::time_point keys_read_at_;
  std::string escape_;         // an escape sequence to pass to libedit before keys()
  std::string_view unusable_;  // describes the invalid input in this line; empty if none
  BracketedPaste bracketed_paste_;
  bool pasting_ = false;
  Stopped stopped_ = Stopped::kNo;
  std::unique_ptr<History, void (*)(History*)> history_;
  std::unique_ptr<EditLine, void (*)(EditLine*)> edit_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_
