#include "client_cli/parse/arguments.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/process/typed_values.h"

namespace tidemark::cli {
namespace {

// Parses a duration with a unit. Returns nullopt unless it is a whole number of milliseconds.
std::optional<std::chrono::milliseconds> ParseTime(const std::string& text) {
  const std::optional<uint64_t> ms = ParseWithUnit(text, BaseUnit::kMilliseconds);
  if (!ms || *ms > uint64_t{json::kMaxSafeInteger}) return std::nullopt;
  return std::chrono::milliseconds(*ms);
}

// Recognizes URLs, the targets of scp and rclone, and Windows shares. A colon before a digit is
// usually part of a time in a file's name.
bool LooksRemote(std::string_view path) {
  const std::string_view first = path.substr(0, path.find('/'));
  const size_t colon = first.rfind(':');
  if (colon == std::string_view::npos) return path.starts_with("\\\\");
  const size_t after = first.find(':') + 1;
  return colon + 1 == first.size() || first.find_first_of("0123456789", after) != after;
}

// Guesses what the user meant by a word after the command's last argument.
std::string_view HintAtExtraWord(const CommandHelp& help, const std::string& word) {
  const auto takes = [&help](std::string_view what) {
    return help.usage.find(what) != std::string_view::npos;
  };
  if (word.starts_with("--")) return "";
  if (uint64_t index = 0;
      (help.name == "get" || help.name == "read") && absl::SimpleAtoi(word, &index))
    return " (to give an index, write get KEY --last-write-index N)";
  if (takes("VALUE") || takes("FROM TO")) return " (a value with blanks needs quotes)";
  if (takes("KEY")) return " (a key with blanks needs quotes)";
  return takes("PREFIX") ? " (a prefix with blanks needs quotes)" : "";
}

// Explains an option that the command does not take.
std::string HintAtOption(const CommandHelp& help, std::string_view word) {
  // The client's global flags. A test compares this list with --help.
  constexpr std::string_view kFlagsOfClient[] = {"--ca",
                                                 "--cert",
                                                 "--connect",
                                                 "--data-dir",
                                                 "--delay-ms",
                                                 "--fail-on-missing",
                                                 "--insecure-network",
                                                 "--json",
                                                 "--key",
                                                 "--key-password-file",
                                                 "--log",
                                                 "--node",
                                                 "--nodes",
                                                 "--raw",
                                                 "--replayable",
                                                 "--route",
                                                 "--session",
                                                 "--session-file",
                                                 "--stale-if-error-ms",
                                                 "--stop-on-error",
                                                 "--timeout-ms",
                                                 "--token-file",
                                                 "--trace",
                                                 "--version"};
  const std::string_view name = word.substr(0, word.find('='));
  if (help.name == "get" && (name == "--prefer-follower" || name == "--prefer_follower"))
    return " (get prefers a follower unless you add --leader)";
  if (std::ranges::count(kFlagsOfClient, name) == 0) return "";
  return Concat(" (give flags of ", NameOf(Program::kClient),
                " when you start it, before any command)");
}

}  // namespace

void Arguments::KeepAsValues(size_t count, std::initializer_list<std::string_view> options) {
  if (words_.size() < count) return;
  const auto is_option = [](const Word& word) { return word.text.starts_with("--"); };
  const auto rest = words_.begin() + static_cast<ptrdiff_t>(count);
  // If options follow the first `count` words, treat a word such as --ttl=1s among those first
  // words as a value.
  if (std::any_of(rest, words_.end(), is_option)) {
    for (auto word = words_.begin(); word != rest; ++word) {
      word->single |= is_option(*word) && word->text.find('=') != std::string::npos;
    }
  }
  for (size_t i = count; i < words_.size(); ++i) {
    const std::string& text = words_[i].text;
    const std::string_view name = std::string_view(text).substr(0, text.find('='));
    if (std::find(options.begin(), options.end(), name) == options.end()) return;
    if (name == text) ++i;  // its value is the next word
  }
  for (size_t i = 0; i < count; ++i) words_[i].single |= is_option(words_[i]);
}

bool Arguments::TakeFlag(std::string_view name) {
  auto flag = std::find(words_.begin(), words_.end(), Word{std::string(name)});
  if (flag == words_.end()) return false;
  words_.erase(flag);
  return true;
}

std::optional<Word> Arguments::TakeOption(std::string_view name, std::string_view what) {
  auto option = std::find(words_.begin(), words_.end(), Word{std::string(name)});
  if (option == words_.end()) return TakeJoinedOption(name);
  if (option + 1 == words_.end()) {
    ReportError(Concat("there must be ", what, " after ", name));
    return std::nullopt;
  }
  Word value = std::move(*(option + 1));
  words_.erase(option, option + 2);
  return value;
}

std::optional<Word> Arguments::TakeJoinedOption(std::string_view name) {
  const std::string beginning = Concat(name, "=");
  const auto option = std::ranges::find_if(
      words_, [&](const Word& word) { return !word.single && word.text.starts_with(beginning); });
  if (option == words_.end()) return std::nullopt;
  std::string text = option->text.substr(beginning.size());
  words_.erase(option);
  const bool single = text.size() >= 2 && text.front() == '\'' && text.back() == '\'';
  return Word{single ? text.substr(1, text.size() - 2) : std::move(text), single};
}

std::optional<uint64_t> Arguments::TakeNumberOption(std::string_view name, std::string_view what,
                                                    uint64_t max, std::optional<BaseUnit> unit) {
  const std::optional<Word> word = TakeOption(name, "a number");
  if (!word) return std::nullopt;
  return ToNumber(unit ? ToText(*word) : word->text, what, max, unit);
}

std::optional<std::chrono::milliseconds> Arguments::TakeTimeOption(std::string_view name) {
  const std::optional<Word> word = TakeOption(name, "a time");
  return word ? ToTime(ToText(*word), name) : std::nullopt;
}

std::optional<client::Json> Arguments::TakeKeyOption(std::string_view name) {
  const std::optional<Word> word = TakeOption(name, "a key");
  if (!word) return std::nullopt;
  return client::Json::FromText(ToValue(*word).Canonical());
}

std::optional<std::string> Arguments::TakeTextOption(std::string_view name, std::string_view what) {
  std::optional<Word> word = TakeOption(name, what);
  if (!word) return std::nullopt;
  return ToText(*std::move(word));
}

void Arguments::RefuseOtherOptions() {
  for (const Word& word : words_) {
    if (!word.single && word.text.starts_with("--") &&
        (word.text == "--" || absl::ascii_isalpha(static_cast<unsigned char>(word.text[2])))) {
      ReportError(Concat("unknown option ", word.text, HintAtOption(help_, word.text)));
    }
  }
}

std::string Arguments::Text(std::string_view what) {
  if (words_.empty()) {
    ReportError(Concat(what, " is missing"));
    return "";
  }
  std::string text = ToText(TakeWord());
  if (text.empty()) ReportError(Concat(what, " must not be empty"));
  return text;
}

std::string Arguments::Prefix() { return ToText(TakeWord()); }

client::Json Arguments::Value(std::string_view what) {
  if (!words_.empty()) return client::Json::FromText(ToValue(TakeWord()).Canonical());
  ReportError(Concat(what, " is missing"));
  return "";
}

uint64_t Arguments::Number(std::string_view what, std::string_view kind, uint64_t max,
                           std::optional<BaseUnit> unit) {
  return ToNumber(Text(what), kind, max, unit);
}

int64_t Arguments::Integer(std::string_view what) {
  const std::string text = Text(what);
  std::string digits = text;
  int64_t number = 0;
  if (!MakeDecimal(&digits, /*is_signed=*/true).empty() || !absl::SimpleAtoi(digits, &number)) {
    ReportError(Concat(what, " must be a whole number that fits into 64 bits, not ", text));
  }
  return number;
}

std::chrono::milliseconds Arguments::Time(std::string_view name) {
  return ToTime(Text("the time"), name).value_or(std::chrono::milliseconds(0));
}

std::vector<std::string> Arguments::TakeProgram() {
  const auto dashes = std::find(words_.begin(), words_.end(), Word{"--"});
  std::vector<std::string> program;
  for (auto word = dashes; word != words_.end(); ++word) {
    if (word != dashes) program.push_back(word->text);
  }
  words_.erase(dashes, words_.end());
  if (program.empty()) ReportError("there must be a command after --");
  return program;
}

void Arguments::RefuseRemotePath(const std::string& path) {
  if (!LooksRemote(path)) return;
  ReportError(
      Concat(path,
             " seems to be on another machine, but only local paths work. Mount that "
             "storage, or write to - and pipe the output to a program that uploads it. For a "
             "local file with this name, put ./ before it"));
}

void Arguments::ReportError(std::string what) {
  if (wrong_.empty()) wrong_ = std::move(what);
}

absl::StatusOr<Command> Arguments::Finish(Command command) {
  if (!words_.empty()) {
    const std::string& word = words_.front().text;
    ReportError(Concat("unexpected argument ", word, HintAtExtraWord(help_, word)));
  }
  if (wrong_.empty()) return command;
  return absl::InvalidArgumentError(Concat(wrong_, "; usage: ", help_.usage));
}

Word Arguments::TakeWord() {
  Word word = std::move(words_.front());
  words_.pop_front();
  return word;
}

std::string Arguments::ToText(Word word) {
  const bool quoted = !word.single && word.text.starts_with('"');
  if (quoted) return ToValue(word).string_value();
  return std::move(word.text);
}

json::Json Arguments::ToValue(const Word& word) {
  absl::StatusOr<json::Json> json = ToJson(word);
  if (json.ok()) return *std::move(json);
  ReportError(MessageOf(json.status()));
  return json::Json::String("");
}

std::optional<std::chrono::milliseconds> Arguments::ToTime(const std::string& text,
                                                           std::string_view name) {
  const std::optional<std::chrono::milliseconds> time = ParseTime(text);
  if (!time) {
    ReportError(Concat(name, " needs a time with a unit, such as 500ms, 30s, 5m, 2h or 7d, not ",
                       text, RemarkOnDuration(text)));
  }
  return time;
}

uint64_t Arguments::ToNumber(const std::string& text, std::string_view what, uint64_t max,
                             std::optional<BaseUnit> unit) {
  uint64_t number = 0;
  std::string digits = text;
  if (std::string problem = unit ? RemoveUnit(&digits, *unit) : ""; !problem.empty()) {
    ReportError(std::move(problem));
  }
  if (!MakeDecimal(&digits, /*is_signed=*/false).empty() || !absl::SimpleAtoi(digits, &number) ||
      number > max) {
    const std::string max_text = max == client::kMaxIndex ? "2^53-1" : Concat(max);
    ReportError(Concat(what, " must be a whole number from 0 to ", max_text, ", not ", text));
  }
  return number;
}

}  // namespace tidemark::cli
