// Reads lines from a terminal, with line editing, history and completion by libedit.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_

#include <memory>
#include <string>

#include "client_cli/terminal/bracketed_paste.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/libedit.h"
#include "client_cli/terminal/pump.h"

namespace tidemark::cli {

class TerminalInput final : public LineSource, private TypeAhead {
 public:
  // Reads the history from `history_file` if the file exists, and adds each line to it. If the name
  // is empty, no history is kept. REQUIRES: LoadLibedit has succeeded.
  TerminalInput(Pump* pump, std::string history_file);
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
  bool ReadKeys();
  void ShowNodeEvents();
  bool IsTabPasted();
  unsigned char Complete();
  unsigned char CompleteKey(const std::string& typed);
  Input TakeLine(const char* text, int length);
  void LoadHistory();
  void Remember(const std::string& line);

  Pump* const pump_;
  const std::string history_file_;
  Host* host_ = nullptr;  // only set during Next
  std::string prompt_;
  std::string keys_;    // read but not yet processed, in the locale's encoding
  std::string escape_;  // the rest of a sequence for libedit, which comes before `keys_`
  BracketedPaste bracketed_paste_;
  bool pasting_ = false;
  Stopped stopped_ = Stopped::kNo;
  std::unique_ptr<History, void (*)(History*)> history_;
  std::unique_ptr<EditLine, void (*)(EditLine*)> edit_;
};

// Returns the path of the user's history: $XDG_STATE_HOME/tidemark_history if that is set, else
// ~/.tidemark_history. Empty if neither variable is set.
std::string HistoryFile();

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_TERMINAL_INPUT_H_
