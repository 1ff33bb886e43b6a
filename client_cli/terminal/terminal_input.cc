#include "client_cli/terminal/terminal_input.h"

#include <fcntl.h>
#include <langinfo.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <cwchar>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "client_cli/commands/words.h"
#include "client_cli/terminal/completion.h"
#include "client_cli/terminal/escapes.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

constexpr int kHistoryLines = 1000;

constexpr std::pair<const char*, const char*> kBindings[] = {
    {"^I", "tidemark-complete"},         {"^R", "em-inc-search-prev"},
    {"^W", "ed-delete-prev-word"},       {"^U", "vi-kill-line-prev"},
    {kUpKey, "ed-prev-history"},         {kDownKey, "ed-next-history"},
    {kLeftKey, "ed-prev-char"},          {kRightKey, "ed-next-char"},
    {kHomeKey, "ed-move-to-beg"},        {kEndKey, "ed-move-to-end"},
    {kWordLeftKey, "ed-prev-word"},      {kWordRightKey, "em-next-word"},
    {kDeleteKey, "ed-delete-next-char"}, {kDeleteWordKey, "em-delete-next-word"}};

// Keys and values are UTF-8 in every locale.
void UseUtf8() {
  std::setlocale(LC_CTYPE, "");
  if (std::strcmp(nl_langinfo(CODESET), "UTF-8") != 0) std::setlocale(LC_CTYPE, "C.UTF-8");
}

bool HungUp() {
  pollfd terminal = {STDIN_FILENO, 0, 0};
  return poll(&terminal, 1, 0) > 0 && (terminal.revents & POLLHUP) != 0;
}

// libedit can only save a whole history, so the line gets one of its own.
void AppendToHistory(const std::string& path, const std::string& line) {
  const int fd = open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return;
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fdopen(fd, "a"), std::fclose);
  const std::unique_ptr<History, void (*)(History*)> one(history_init(), history_end);
  HistEvent event;
  history(one.get(), &event, H_SETSIZE, 1);
  history(one.get(), &event, H_ENTER, line.c_str());
  std::fseek(file.get(), 0, SEEK_END);  // the heading is written at position 0 only
  history(one.get(), &event, H_SAVE_FP, file.get());
}

// libedit tells this only by the second line that it shows during a search of the history.
bool IsSearching(EditLine* edit) {
  const LineInfoW* const info = el_wline(edit);
  const std::wstring_view line(info->buffer, info->lastchar);
  return line.find(L"\nbck") != line.npos || line.find(L"\nfwd") != line.npos;
}

unsigned char ShowChoices(const std::vector<std::string>& choices) {
  constexpr size_t kMax = 200;
  std::string line = "\n";
  for (const std::string& one : choices) ConcatTo(&line, OneLine(one, kMax), "  ");
  std::printf("%s\n", line.c_str());
  return CC_REDISPLAY;
}

}  // namespace

TerminalInput::TerminalInput(Pump* pump, std::string history_file)
    : pump_(pump),
      history_file_(std::move(history_file)),
      history_(history_init(), history_end),
      edit_(nullptr, el_end) {
  UseUtf8();
  edit_.reset(el_init("tidemark", stdin, stdout, stderr));
  EditLine* edit = edit_.get();
  el_set(edit, EL_CLIENTDATA, this);
  el_set(edit, EL_PROMPT, PromptHook);
  el_set(edit, EL_GETCFN, KeyHook);
  el_set(edit, EL_EDITOR, "emacs");
  el_set(edit, EL_SIGNAL, 1);  // restores the terminal at Ctrl-Z and when it is resized
  // While a command runs, the terminal would drop all but the first 4 KiB of a line.
  el_set(edit, EL_SETTY, "-x", "-icanon", nullptr);
  // el_set would copy these two texts and never free the copies.
  el_wset(edit, EL_ADDFN, L"tidemark-complete", L"Complete a command, a node or a key", TabHook);
  for (const auto& [key, action] : kBindings) el_set(edit, EL_BIND, key, action, nullptr);
  LoadHistory();
  el_set(edit, EL_HIST, history, history_.get());
  el_source(edit, nullptr);  // ~/.editrc
  pump_->set_type_ahead(this);
}

TerminalInput::~TerminalInput() { pump_->set_type_ahead(nullptr); }

void TerminalInput::LoadHistory() {
  HistEvent event;
  history(history_.get(), &event, H_SETSIZE, kHistoryLines);
  history(history_.get(), &event, H_SETUNIQUE, 1);
  if (history_file_.empty()) return;
  const int lines = history(history_.get(), &event, H_LOAD, history_file_.c_str());
  // This is done seldom, because another prompt may add a line at the same time.
  if (lines > 2 * kHistoryLines) history(history_.get(), &event, H_SAVE, history_file_.c_str());
}

Input TerminalInput::Next(Host* host) {
  host_ = host;
  stopped_ = Stopped::kNo;
  // el_gets would do this too, but only after it has shown the prompt, and a Ctrl-D typed in
  // between would be lost.
  el_set(edit_.get(), EL_PREP_TERM, 1);
  int length = 0;
  const char* text = el_gets(edit_.get(), &length);
  Input input = TakeLine(text, length);
  host_ = nullptr;
  return input;
}

Input TerminalInput::TakeLine(const char* text, int length) {
  if (stopped_ == Stopped::kInterrupted) {
    std::fputs("^C\n", stdout);
    return {Input::Kind::kDropped, ""};
  }
  if (text == nullptr || length <= 0) {  // Ctrl-D, a hang-up or a signal
    std::fputs("\n", stdout);
    return {};
  }
  std::string line(text, static_cast<size_t>(length));
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) line.pop_back();
  Remember(line);
  return {Input::Kind::kLine, std::move(line)};
}

void TerminalInput::Remember(const std::string& line) {
  if (line.find_first_not_of(" \t") == std::string::npos) return;
  HistEvent event;
  history(history_.get(), &event, H_ENTER, line.c_str());
  if (!history_file_.empty()) AppendToHistory(history_file_, line);
}

TerminalInput* TerminalInput::Self(EditLine* edit) {
  void* self = nullptr;
  el_get(edit, EL_CLIENTDATA, &self);
  return static_cast<TerminalInput*>(self);
}

char* TerminalInput::PromptHook(EditLine* edit) {
  TerminalInput* self = Self(edit);
  if (self->host_ != nullptr) self->prompt_ = OneLine(self->host_->Prompt());
  return self->prompt_.data();
}

int TerminalInput::KeyHook(EditLine* edit, wchar_t* key) { return Self(edit)->NextKey(key); }

unsigned char TerminalInput::TabHook(EditLine* edit, int /*key*/) { return Self(edit)->Complete(); }

// Returns 1 if there is a key, 0 at the end of the input, -1 if the user or a signal has ended the
// line.
int TerminalInput::NextKey(wchar_t* key) {
  while (!TakeKey(key)) {
    switch (pump_->Wait(STDIN_FILENO, Time::Never())) {
      case Pump::Woken::kReadable:
        if (ReadKeys()) break;
        if (!HungUp()) return 0;  // a Ctrl-D typed before there was a prompt
        pump_->HangUp();
        break;
      case Pump::Woken::kBackground:
        ShowNodeEvents();
        break;
      case Pump::Woken::kResumed:  // the shell has used the terminal in the meantime
        bracketed_paste_.Renew();
        el_set(edit_.get(), EL_PREP_TERM, 1);
        el_set(edit_.get(), EL_REFRESH);
        break;
      case Pump::Woken::kInterrupted:
        stopped_ = Stopped::kInterrupted;
        errno = EINTR;
        return -1;
      case Pump::Woken::kEnding:
        stopped_ = Stopped::kEnding;
        errno = EINTR;
        return -1;
      case Pump::Woken::kDeadline:
        break;
    }
  }
  return 1;
}

// Takes the next character out of `keys_`. Returns false if it is not complete yet.
bool TerminalInput::TakeKey(wchar_t* key) {
  while (!keys_.empty() || !escape_.empty()) {
    if (!escape_.empty()) {
      *key = static_cast<unsigned char>(escape_.front());
      escape_.erase(0, 1);
      return true;
    }
    if (keys_.front() == '\033') {
      if (!TakeEscape()) return false;
      continue;
    }
    std::mbstate_t state = {};
    const size_t length = std::mbrtowc(key, keys_.data(), keys_.size(), &state);
    if (length == static_cast<size_t>(-2)) return false;
    const bool valid = length != static_cast<size_t>(-1);
    keys_.erase(0, valid && length > 0 ? length : 1);  // 0: a NUL, typed as Ctrl-Space
    if (valid) return true;
  }
  return false;
}

// Returns false if the sequence at the beginning of `keys_` is not complete yet.
bool TerminalInput::TakeEscape() {
  const std::optional<Escape> escape = ReadEscape(keys_);
  // A search ends with an ESC and uses it up, so the rest of a sequence would be typed.
  const bool searching = IsSearching(edit_.get());
  if (searching && keys_.size() == 1) {  // the Escape key itself
    escape_ = std::exchange(keys_, "");
    return true;
  }
  if (!escape) return false;
  if (escape->key == kPasteBegins || escape->key == kPasteEnds) {
    pasting_ = escape->key == kPasteBegins;
  } else {
    escape_ = Concat(searching ? "\033" : "", escape->key);
  }
  keys_.erase(0, escape->length);
  return true;
}

void TerminalInput::Drop() {
  keys_.clear();
  escape_.clear();
  pasting_ = false;
}

bool TerminalInput::ReadKeys() {
  char bytes[4096];
  const ssize_t got = ReadStdinNow(bytes, sizeof bytes);
  if (got > 0) keys_.append(bytes, static_cast<size_t>(got));
  return got > 0 || (got < 0 && (errno == EINTR || errno == EAGAIN));
}

void TerminalInput::ShowNodeEvents() {
  const std::vector<std::string> news = host_->TakeNodeEvents();
  if (news.empty()) return;
  for (const std::string& line : news) std::printf("\r\033[K%s\n", OneLine(line).c_str());
  std::fflush(stdout);
  el_set(edit_.get(), EL_REFRESH);
}

// Not every terminal marks pasted text. But whoever wants a completion waits to see it.
bool TerminalInput::IsTabPasted() {
  constexpr int kFasterThanTypingMs = 10;
  const auto text_follows = [this] { return keys_.find_first_not_of('\t') != std::string::npos; };
  if (pasting_ || text_follows()) return true;
  pollfd terminal = {STDIN_FILENO, POLLIN, 0};
  return poll(&terminal, 1, kFasterThanTypingMs) > 0 && ReadKeys() && text_follows();
}

unsigned char TerminalInput::Complete() {
  const LineInfo* info = el_line(edit_.get());
  const std::string_view before(info->buffer, static_cast<size_t>(info->cursor - info->buffer));
  const bool in_quotes = !SplitWords(before).ok();
  if (in_quotes || IsTabPasted())
    return el_insertstr(edit_.get(), "\t") == 0 ? CC_REFRESH : CC_ERROR;
  if (const std::optional<std::string> key = KeyBefore(before)) return CompleteKey(*key);
  const std::vector<std::string> found = Completions(before, host_->nodes(), host_->mode());
  if (found.empty()) return CC_ERROR;
  const size_t typed = WordBefore(before).size();
  std::string rest = CommonBeginning(found).substr(typed);
  if (found.size() == 1) rest += ' ';
  if (rest.empty()) return ShowChoices(found);
  return el_insertstr(edit_.get(), rest.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
}

unsigned char TerminalInput::CompleteKey(const std::string& typed) {
  const std::optional<KeyPage> page = host_->KeysWith(typed);
  if (!page || page->keys.empty()) return CC_ERROR;
  const KeyCompletion completion = cli::CompleteKey(typed, *page);
  if (!completion.shown.empty()) return ShowChoices(completion.shown);
  const auto characters =
      std::count_if(typed.begin(), typed.end(), [](char c) { return (c & 0xc0) != 0x80; });
  el_deletestr(edit_.get(), static_cast<int>(characters));
  return el_insertstr(edit_.get(), completion.word.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
}

std::string HistoryFile() {
  constexpr char kName[] = "tidemark_history";
  if (const char* state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state != '\0') {
    return Concat(state, "/", kName);
  }
  if (const char* home = std::getenv("HOME"); home != nullptr && *home != '\0') {
    return Concat(home, "/.", kName);
  }
  return "";
}

}  // namespace tidemark::cli
