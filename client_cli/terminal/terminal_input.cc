#include "client_cli/terminal/terminal_input.h"

#include <langinfo.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <clocale>
#include <cstdio>
#include <cstring>
#include <cwchar>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "client_cli/parse/completion.h"
#include "client_cli/parse/help.h"
#include "client_cli/parse/words.h"
#include "client_cli/terminal/escapes.h"
#include "client_cli/terminal/history_file.h"
#include "client_cli/terminal/key_bindings.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/base/utf8.h"
#include "common/text/character.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

constexpr std::chrono::milliseconds kMaxPasteGap{10};

bool LocaleIsUtf8() { return std::strcmp(nl_langinfo(CODESET), "UTF-8") == 0; }

// Switches to a UTF-8 locale, because keys and values are always UTF-8.
void UseUtf8() {
  std::setlocale(LC_CTYPE, "");
  if (!LocaleIsUtf8()) std::setlocale(LC_CTYPE, "C.UTF-8");
}

// Whether `key` is a control character that is meant as text, as in a paste. libedit would execute
// or drop it.
bool IsControlInText(wchar_t key, bool is_pasted) {
  if (key >= 0x80) return key < 0xA0;
  return is_pasted && (key < ' ' || key == 0x7F) && key != '\t' && key != '\r' && key != '\n';
}

// Whether the line may be an `auth` request or a part of one, however malformed.
bool MayHoldAccessToken(const std::string& line) {
  const std::string lower = absl::AsciiStrToLower(absl::StripAsciiWhitespace(line));
  if (FindCommand(lower.substr(0, lower.find_first_of(" \t"))) != nullptr) return false;
  return lower.contains("auth") || lower.contains("\"token\"");
}

bool HasTerminalHungUp() {
  pollfd terminal = {STDIN_FILENO, 0, 0};
  return poll(&terminal, 1, 0) > 0 && (terminal.revents & POLLHUP) != 0;
}

// Whether a history search is active. libedit reveals this only through the search prompt in its
// buffer.
bool IsSearching(EditLine* edit) {
  const LineInfoW* const info = el_wline(edit);
  const std::wstring_view line(info->buffer, info->lastchar);
  return line.contains(L"\nbck") || line.contains(L"\nfwd");
}

bool HasViKeys(EditLine* edit) {
  const char* editor = "";
  return el_get(edit, EL_EDITOR, &editor) == 0 && std::string_view(editor) == "vi";
}

unsigned char ShowChoices(const std::vector<std::string>& choices) {
  constexpr size_t kMaxChoiceLength = 200;
  std::string line = "\n";
  for (const std::string& choice : choices) {
    ConcatTo(&line, OneLine(choice, kMaxChoiceLength), "  ");
  }
  std::printf("%s\n", line.c_str());
  return CC_REDISPLAY;
}

}  // namespace

TerminalInput::TerminalInput(PromptLoop* prompt_loop, std::string history_file)
    : prompt_loop_(prompt_loop),
      history_file_(std::move(history_file)),
      history_(history_init(), history_end),
      edit_line_(nullptr, el_end) {
  UseUtf8();
  edit_line_.reset(el_init("tidemark", stdin, stdout, stderr));
  EditLine* edit = edit_line_.get();
  el_set(edit, EL_CLIENTDATA, this);
  el_set(edit, EL_PROMPT, OnPromptNeeded);
  el_set(edit, EL_GETCFN, OnKeyNeeded);
  el_set(edit, EL_EDITOR, "emacs");
  el_set(edit, EL_SIGNAL, 1);  // restores the terminal at Ctrl-Z and when it is resized
  // Keep canonical mode off while a command runs, or typed-ahead lines would be cut at 4 KiB.
  el_set(edit, EL_SETTY, "-x", "-icanon", nullptr);
  // Use el_wset, because el_set would leak copies of these two strings.
  el_wset(edit, EL_ADDFN, L"tidemark-complete", L"Complete a command, a node or a key",
          OnTabPressed);
  LoadHistory();
  el_set(edit, EL_HIST, history, history_.get());
  BindKeys(edit, "tidemark-complete");
  prompt_loop_->set_type_ahead(this);
}

TerminalInput::~TerminalInput() { prompt_loop_->set_type_ahead(nullptr); }

void TerminalInput::LoadHistory() {
  HistEvent event;
  history(history_.get(), &event, H_SETSIZE, static_cast<int>(kMaxHistoryLines));
  history(history_.get(), &event, H_SETUNIQUE, 1);
  std::vector<std::string> lines;
  DisableHistoryOnError(OpenHistory(history_file_, &lines));
  for (const std::string& line : lines) history(history_.get(), &event, H_ENTER, line.c_str());
}

void TerminalInput::DisableHistoryOnError(const absl::Status& status) {
  if (status.ok()) return;
  history_file_.clear();
  std::fflush(stdout);
  std::fprintf(stderr,
               "The history is not kept: %s.\nXDG_STATE_HOME can name another folder for it.\n",
               OneLine(MessageOf(status)).c_str());
}

InputLine TerminalInput::ReadLine(PromptHost* host) {
  host_ = host;
  stop_reason_ = StopReason::kNone;
  invalid_input_reason_ = "";
  // Enter raw mode now. el_gets does so only after showing the prompt, and would lose a Ctrl-D
  // typed in between.
  el_set(edit_line_.get(), EL_PREP_TERM, 1);
  int length = 0;
  const char* text = el_gets(edit_line_.get(), &length);
  InputLine input = TakeLine(text, length);
  host_ = nullptr;
  return input;
}

InputLine TerminalInput::TakeLine(const char* text, int length) {
  if (stop_reason_ == StopReason::kInterrupted) {
    std::fputs("^C\n", stdout);
    return {InputLine::Kind::kDropped, ""};
  }
  if (text == nullptr || length <= 0) {  // Ctrl-D, a hang-up or a signal
    std::fputs("\n", stdout);
    return {};
  }
  std::string line(text, static_cast<size_t>(length));
  if (const std::string reason = FindLineCorruption(line); !reason.empty()) {
    std::fflush(stdout);
    std::fprintf(stderr, "nothing was done, because %s\n", reason.c_str());
    return {InputLine::Kind::kDropped, ""};
  }
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) line.pop_back();
  AddToHistory(line);
  return {InputLine::Kind::kLine, std::move(line)};
}

// Returns why `line` differs from what the user typed, or an empty string if it does not.
std::string TerminalInput::FindLineCorruption(const std::string& line) const {
  // Check that the placeholder for invalid input is still there, since the user may have deleted
  // it.
  if (!invalid_input_reason_.empty() && (!LocaleIsUtf8() || line.contains("\uFFFD"))) {
    return Concat("the line has ", invalid_input_reason_);
  }
  return !line.contains('\0') ? "" : "libedit has lost a part of this long line";
}

void TerminalInput::AddToHistory(const std::string& line) {
  if (line.find_first_not_of(" \t") == std::string::npos) return;
  HistEvent event;
  history(history_.get(), &event, H_ENTER, line.c_str());
  if (history_file_.empty() || MayHoldAccessToken(line)) return;
  DisableHistoryOnError(AppendToHistory(history_file_, line));
}

TerminalInput* TerminalInput::FromEditLine(EditLine* edit) {
  void* self = nullptr;
  el_get(edit, EL_CLIENTDATA, &self);
  return static_cast<TerminalInput*>(self);
}

char* TerminalInput::OnPromptNeeded(EditLine* edit) {
  TerminalInput* self = FromEditLine(edit);
  if (self->host_ != nullptr) self->prompt_ = OneLine(self->host_->Prompt());
  return self->prompt_.data();
}

int TerminalInput::OnKeyNeeded(EditLine* edit, wchar_t* key) {
  return FromEditLine(edit)->WaitForKey(key);
}

unsigned char TerminalInput::OnTabPressed(EditLine* edit, int /*key*/) {
  return FromEditLine(edit)->CompleteAtCursor();
}

// Returns 1 if there is a key, 0 at the end of the input, -1 if the user or a signal has ended the
// line.
int TerminalInput::WaitForKey(wchar_t* key) {
  while (!TakeKey(key)) {
    switch (prompt_loop_->Wait(STDIN_FILENO, Time::Never())) {
      case PromptLoop::WakeReason::kReadable:
        if (ReadInput()) break;
        if (!HasTerminalHungUp()) return 0;  // a Ctrl-D typed before there was a prompt
        prompt_loop_->HangUp();
        break;
      case PromptLoop::WakeReason::kBackgroundEvent:
        ShowNodeEvents();
        break;
      case PromptLoop::WakeReason::kResumed:  // resumed after Ctrl-Z, so set up the terminal again
        bracketed_paste_.Reenable();
        el_set(edit_line_.get(), EL_PREP_TERM, 1);
        el_set(edit_line_.get(), EL_REFRESH);
        break;
      case PromptLoop::WakeReason::kInterrupted:
        stop_reason_ = StopReason::kInterrupted;
        errno = EINTR;
        return -1;
      case PromptLoop::WakeReason::kSessionEnding:
        stop_reason_ = StopReason::kEnding;
        errno = EINTR;
        return -1;
      case PromptLoop::WakeReason::kDeadline:
        break;
    }
  }
  return 1;
}

// Takes the next character out of unread_input(). Returns false if it is not complete yet.
bool TerminalInput::TakeKey(wchar_t* key) {
  while (pending_escape_.empty() && unread_input().starts_with('\033')) {
    if (is_pasting_ && !unread_input().starts_with(kPasteEndMarker)) {
      if (std::string_view(kPasteEndMarker).starts_with(unread_input())) return false;
      break;  // the ESC is part of the text
    }
    if (!TakeEscape()) return false;
  }
  if (!pending_escape_.empty()) {
    *key = static_cast<unsigned char>(pending_escape_.front());
    pending_escape_.erase(0, 1);
    return true;
  }
  if (unread_input().empty()) return false;
  std::mbstate_t state = {};
  const size_t length = std::mbrtowc(key, unread_input().data(), unread_input().size(), &state);
  if (length == static_cast<size_t>(-2)) return false;
  const bool is_valid = length != static_cast<size_t>(-1);
  // mbrtowc returns 0 for a NUL (Ctrl-Space).
  consumed_bytes_ += is_valid && length > 0 ? length : 1;
  if (!LocaleIsUtf8() && (!is_valid || *key >= 0x80)) {
    *key = MarkInvalidInput("other characters than ASCII, and no UTF-8 locale is installed");
  } else if (!is_valid) {
    *key = MarkInvalidInput("bytes that are not UTF-8: set the terminal to UTF-8");
  } else if (IsControlInText(*key, is_pasting_)) {
    *key = MarkInvalidInput(R"(a control character: write it as in "\u001b")");
  }
  return true;
}

// Records that the line has invalid input, and returns a placeholder character for it.
wchar_t TerminalInput::MarkInvalidInput(std::string_view description) {
  invalid_input_reason_ = description;
  return LocaleIsUtf8() ? L'\uFFFD' : L'?';
}

// Consumes the escape sequence at the start of unread_input(). Returns false if it is incomplete.
bool TerminalInput::TakeEscape() {
  const std::optional<EscapeSequence> escape = ParseEscapeSequence(unread_input());
  // During a history search, send an extra ESC first. The search consumes one ESC, so the rest of
  // the sequence would otherwise be inserted as text.
  const bool is_searching = IsSearching(edit_line_.get());
  // With vi keys, an ESC before a sequence is the Escape key, and not Alt.
  const bool precedes_sequence =
      unread_input().starts_with("\033\033[") || unread_input().starts_with("\033\033O");
  if ((is_searching && unread_input().size() == 1) ||
      (precedes_sequence && HasViKeys(edit_line_.get()))) {
    pending_escape_ = "\033";
    ++consumed_bytes_;
    return true;
  }
  if (!escape) return false;
  if (escape->key == kPasteStartMarker || escape->key == kPasteEndMarker) {
    is_pasting_ = escape->key == kPasteStartMarker;
  } else {
    pending_escape_ = Concat(is_searching ? "\033" : "", escape->key);
  }
  consumed_bytes_ += escape->length;
  return true;
}

void TerminalInput::DiscardInput() {
  consumed_bytes_ = input_buffer_.size();
  typed_tab_offsets_.clear();
  pending_escape_.clear();
  is_pasting_ = false;
}

bool TerminalInput::ReadInput() {
  // Compact the buffer only occasionally, or a long paste would take quadratic time.
  if (consumed_bytes_ > input_buffer_.size() / 2) {
    discarded_bytes_ += consumed_bytes_;
    input_buffer_.erase(0, std::exchange(consumed_bytes_, 0));
  }
  char bytes[4096];
  const ssize_t bytes_read = ReadNonBlocking(STDIN_FILENO, bytes, sizeof bytes);
  if (bytes_read > 0) {
    // Keys that are typed during a command pile up, so note now which tabs a pause has followed.
    const auto now = std::chrono::steady_clock::now();
    const bool has_paused = now - std::exchange(last_read_at_, now) > kMaxPasteGap;
    for (size_t end = input_buffer_.size();
         has_paused && end > consumed_bytes_ && input_buffer_[end - 1] == '\t';) {
      if (!typed_tab_offsets_.insert(discarded_bytes_ + --end).second) break;
    }
    input_buffer_.append(bytes, static_cast<size_t>(bytes_read));
  }
  return bytes_read > 0 || (bytes_read < 0 && (errno == EINTR || errno == EAGAIN));
}

void TerminalInput::ShowNodeEvents() {
  const std::vector<std::string> events = host_->TakeNodeEvents();
  if (events.empty()) return;
  for (const std::string& line : events) std::printf("\r\033[K%s\n", OneLine(line).c_str());
  std::fflush(stdout);
  el_set(edit_line_.get(), EL_REFRESH);
}

// Not all terminals mark pasted text, so also treat a tab as pasted if more text follows at once.
bool TerminalInput::IsTabPasted() {
  const bool was_typed = typed_tab_offsets_.erase(discarded_bytes_ + consumed_bytes_ - 1) > 0;
  if (was_typed && !is_pasting_) return false;
  const auto text_follows = [this] {
    return unread_input().find_first_not_of('\t') != std::string::npos;
  };
  if (is_pasting_ || text_follows()) return true;
  pollfd terminal = {STDIN_FILENO, POLLIN, 0};
  return poll(&terminal, 1, kMaxPasteGap.count()) > 0 && ReadInput() && text_follows();
}

// Inserts a tab together with the buffered text after it. libedit redraws the line after each tab,
// so a pasted table would otherwise take quadratic time.
unsigned char TerminalInput::InsertTab() {
  std::string text = "\t";
  for (std::string_view rest = unread_input(); !rest.empty() && LocaleIsUtf8();) {
    const Character character = TakeCharacter(&rest);
    if (!character.plain && character.code != '\t') break;
    text += character.bytes;
  }
  consumed_bytes_ += text.size() - 1;
  return el_insertstr(edit_line_.get(), text.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
}

unsigned char TerminalInput::CompleteAtCursor() {
  if (IsTabPasted()) return InsertTab();
  const LineInfo* info = el_line(edit_line_.get());
  const std::string_view line_before_cursor(info->buffer,
                                            static_cast<size_t>(info->cursor - info->buffer));
  const bool in_quotes = !SplitWords(line_before_cursor).ok();
  if (in_quotes) return InsertTab();
  if (const std::optional<std::string> key = KeyPrefixBeforeCursor(line_before_cursor)) {
    return CompleteKey(*key);
  }
  const std::vector<std::string> completions =
      FindCompletions(line_before_cursor, host_->node_names(), host_->mode());
  if (completions.empty()) return CC_ERROR;
  const size_t typed_length = WordBeforeCursor(line_before_cursor).size();
  std::string rest = LongestCommonPrefix(completions).substr(typed_length);
  if (completions.size() == 1) rest += ' ';
  if (rest.empty()) return ShowChoices(completions);
  return el_insertstr(edit_line_.get(), rest.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
}

unsigned char TerminalInput::CompleteKey(const std::string& typed) {
  const std::optional<KeyPage> page = host_->FetchKeysWithPrefix(typed);
  if (!page || page->keys.empty()) return CC_ERROR;
  const KeyCompletion completion = cli::CompleteKey(typed, *page);
  if (!completion.candidates.empty()) return ShowChoices(completion.candidates);
  el_deletestr(edit_line_.get(), static_cast<int>(CountCodePoints(typed)));
  return el_insertstr(edit_line_.get(), completion.word.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
}

}  // namespace tidemark::cli
