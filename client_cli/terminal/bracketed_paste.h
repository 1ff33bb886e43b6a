// Asks the terminal to put kPasteStartMarker and kPasteEndMarker (escapes.h) around pasted text.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_BRACKETED_PASTE_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_BRACKETED_PASTE_H_

namespace tidemark::cli {

// Enables bracketed paste while this object lives, except while Ctrl-Z has stopped the client.
class BracketedPaste {
 public:
  BracketedPaste();
  ~BracketedPaste();
  BracketedPaste(const BracketedPaste&) = delete;
  BracketedPaste& operator=(const BracketedPaste&) = delete;

  // Re-enables bracketed paste, after another program may have used the terminal.
  void Reenable() const;

 private:
  const bool is_supported_;
  void (*previous_stop_handler_)(int) = nullptr;  // for SIGTSTP
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_BRACKETED_PASTE_H_
