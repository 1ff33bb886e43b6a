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
std::optional<std::chrono::milliseconds> ParseDuration(const std::string& text) {
  const std::optional<uint64_t> ms = ParseWithUnit(text, BaseUnit::kMilliseconds);
  if (!ms || *ms > uint64_t{json::kMaxSafeInteger}) return std::nullopt;
  return std::chrono::milliseconds(*ms);
}

// Recognizes URLs, the targets of scp and rclone, and Windows shares. A colon before a digit is
// usually part of a time in a file's name.
bool LooksRemote(std::string_view path) {
  const std::string_view first_component = path.substr(0, path.find('/'));
  const size_t colon = first_component.rfind(':');
  if (colon == std::string_view::npos) return path.starts_with("\\\\");
  const size_t after_first_colon = first_component.find(':') + 1;
  return colon + 1 == first_component.size() ||
         first_component.find_first_of("0123456789", after_first_colon) != after_first_colon;
}

// Guesses what the user meant by a word after the command's last argument.
std::string_view HintForExtraWord(const CommandHelp& help, const std::string& word) {
  const auto usage_mentions = [&help](std::string_view description) {
    return help.usage.contains(description);
  };
  if (word.starts_with("--")) return "";
  if (uint64_t index = 0;
      (help.name == "get" || help.name == "read") && absl::SimpleAtoi(word, &index)) {
    return " (to give an index, write get KEY --last-write-index N)";
  }
  if (usage_mentions("VALUE") || usage_mentions("FROM TO")) {
    return " (a value with blanks needs quotes)";
  }
  if (usage_mentions("KEY")) return " (a key with blanks needs quotes)";
  return usage_mentions("PREFIX") ? " (a prefix with blanks needs quotes)" : "";
}

// Explains an option that the command does not take.
std::string HintForUnknownOption(const CommandHelp& help, std::string_view word,
                                 WordSource source) {
  const std::string_view name = word.substr(0, word.find('='));
  if (help.name == "get" && (name == "--prefer-follower" || name == "--prefer_follower")) {
    return " (get prefers a follower unless you add --leader)";
  }
  if (help.name == "cas" || help.name == "mget") {
    return Concat(" (to use it as a string, write ", TypedFormOfString(word, source), ")");
  }
  if (!IsGlobalFlag(name)) return "";
  return Concat(" (give flags of ", NameOf(Program::kClient),
                " when you start it, before any command)");
}

}  // namespace

bool IsGlobalFlag(std::string_view name) {
  // A test compares this list with --help.
  constexpr std::string_view kGlobalFlags[] = {"--ca",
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
  return std::ranges::count(kGlobalFlags, name) > 0;
}

void Arguments::TakeDashesBeforeValue(std::initializer_list<std::string_view> later_options) {
  if (words_.size() < 3 || words_[1] != Word{"--"}) return;
  words_.erase(words_.begin() + 1);
  Word& key = words_[0];
  Word& value = words_[1];
  key.is_positional = value.is_positional = true;
  const std::string_view name = std::string_view(value.text).substr(0, value.text.find('='));
  const bool may_follow_a_value = IsGlobalFlag(name) || std::ranges::count(later_options, name) > 0;
  value.is_single_quoted |= name.starts_with('-') && !may_follow_a_value;
}

void Arguments::TreatFirstAsValues(size_t count, std::initializer_list<std::string_view> options) {
  if (words_.size() < count) return;
  const auto is_option = [](const Word& word) { return word.text.starts_with("--"); };
  const auto rest = words_.begin() + static_cast<ptrdiff_t>(count);
  // If options follow the first `count` words, treat a word such as --ttl=1s among those first
  // words as a value.
  if (std::any_of(rest, words_.end(), is_option)) {
    for (auto word = words_.begin(); word != rest; ++word) {
      word->is_positional |= is_option(*word) && word->text.contains('=');
    }
  }
  for (size_t i = count; i < words_.size(); ++i) {
    const std::string& text = words_[i].text;
    const std::string_view name = std::string_view(text).substr(0, text.find('='));
    if (!std::ranges::contains(options, name)) return;
    if (name == text) ++i;  // its value is the next word
  }
  for (size_t i = 0; i < count; ++i) words_[i].is_positional |= is_option(words_[i]);
}

bool Arguments::TakeFlag(std::string_view name) {
  auto flag = std::ranges::find(words_, Word{std::string(name)});
  if (flag == words_.end()) return false;
  words_.erase(flag);
  return true;
}

std::optional<Word> Arguments::TakeOption(std::string_view name, std::string_view description) {
  auto option = std::ranges::find(words_, Word{std::string(name)});
  if (option == words_.end()) return TakeJoinedOption(name);
  if (option + 1 == words_.end()) {
    ReportError(Concat("there must be ", description, " after ", name));
    return std::nullopt;
  }
  Word value = std::move(*(option + 1));
  words_.erase(option, option + 2);
  return value;
}

std::optional<Word> Arguments::TakeJoinedOption(std::string_view name) {
  const std::string prefix = Concat(name, "=");
  const auto option = std::ranges::find_if(words_, [&](const Word& word) {
    return word.may_be_option() && word.text.starts_with(prefix);
  });
  if (option == words_.end()) return std::nullopt;
  std::string text = option->text.substr(prefix.size());
  words_.erase(option);
  const bool is_single_quoted = text.size() >= 2 && text.front() == '\'' && text.back() == '\'';
  return Word{is_single_quoted ? text.substr(1, text.size() - 2) : std::move(text),
              is_single_quoted};
}

std::optional<uint64_t> Arguments::TakeNumberOption(std::string_view name,
                                                    std::string_view description, uint64_t max,
                                                    std::optional<BaseUnit> unit) {
  const std::optional<Word> word = TakeOption(name, "a number");
  if (!word) return std::nullopt;
  return ToNumber(unit ? ToText(*word) : word->text, description, max, unit);
}

std::optional<std::chrono::milliseconds> Arguments::TakeDurationOption(std::string_view name) {
  const std::optional<Word> word = TakeOption(name, "a time");
  return word ? ToDuration(ToText(*word), name) : std::nullopt;
}

std::optional<client::Json> Arguments::TakeKeyOption(std::string_view name) {
  std::optional<Word> word = TakeOption(name, "a key");
  if (!word) return std::nullopt;
  return ToOperand(*std::move(word), &operands_.keys);
}

std::optional<std::string> Arguments::TakeTextOption(std::string_view name,
                                                     std::string_view description) {
  std::optional<Word> word = TakeOption(name, description);
  if (!word) return std::nullopt;
  return ToText(*std::move(word));
}

void Arguments::RejectUnknownOptions() {
  for (const Word& word : words_) {
    if (word.may_be_option() && word.text.starts_with("--") &&
        (word.text == "--" || absl::ascii_isalpha(static_cast<unsigned char>(word.text[2])))) {
      ReportError(Concat("unknown option ", word.text,
                         HintForUnknownOption(command_help_, word.text, source_)));
    }
  }
}

std::string Arguments::TakeText(std::string_view description) {
  if (words_.empty()) {
    ReportError(Concat(description, " is missing"));
    return "";
  }
  std::string text = ToText(TakeWord());
  if (text.empty()) ReportError(Concat(description, " must not be empty"));
  return text;
}

std::string Arguments::TakePrefix() { return ToText(TakeWord()); }

client::Json Arguments::TakeKey() {
  if (!words_.empty()) return ToOperand(TakeWord(), &operands_.keys);
  ReportError("the key is missing");
  return "";
}

client::Json Arguments::TakeValue(std::string_view description) {
  if (!words_.empty()) return ToOperand(TakeWord(), &operands_.values);
  ReportError(Concat(description, " is missing"));
  return "";
}

uint64_t Arguments::TakeNumber(std::string_view description, std::string_view expected,
                               uint64_t max, std::optional<BaseUnit> unit) {
  return ToNumber(TakeText(description), expected, max, unit);
}

int64_t Arguments::TakeInteger(std::string_view description) {
  const std::string text = TakeText(description);
  std::string digits = text;
  int64_t number = 0;
  if (!MakeDecimal(&digits, /*is_signed=*/true).empty() || !absl::SimpleAtoi(digits, &number)) {
    ReportError(Concat(description, " must be a whole number that fits into 64 bits, not ", text));
  }
  return number;
}

std::chrono::milliseconds Arguments::TakeDuration(std::string_view name) {
  return ToDuration(TakeText("the time"), name).value_or(std::chrono::milliseconds(0));
}

std::vector<std::string> Arguments::TakeProgram() {
  const auto dashes = std::ranges::find(words_, Word{"--"});
  std::vector<std::string> program;
  for (auto word = dashes; word != words_.end(); ++word) {
    if (word != dashes) program.push_back(word->text);
  }
  words_.erase(dashes, words_.end());
  if (program.empty()) ReportError("there must be a command after --");
  return program;
}

void Arguments::RejectRemotePath(const std::string& path) {
  if (!LooksRemote(path)) return;
  ReportError(
      Concat(path,
             " seems to be on another machine, but only local paths work. Mount that "
             "storage, or write to - and pipe the output to a program that uploads it. For a "
             "local file with this name, put ./ before it"));
}

void Arguments::ReportError(std::string message) {
  if (first_error_.empty()) first_error_ = std::move(message);
}

absl::StatusOr<Command> Arguments::Finish(Command command) {
  if (!words_.empty()) {
    const std::string& word = words_.front().text;
    ReportError(Concat("unexpected argument ", word, HintForExtraWord(command_help_, word)));
  }
  if (first_error_.empty()) return command;
  return absl::InvalidArgumentError(Concat(first_error_, "; usage: ", command_help_.usage));
}

Word Arguments::TakeWord() {
  Word word = std::move(words_.front());
  words_.pop_front();
  return word;
}

client::Json Arguments::ToOperand(Word word, std::vector<Word>* taken_words) {
  taken_words->push_back(std::move(word));
  return client::Json::FromText(ToValue(taken_words->back()).Canonical());
}

std::string Arguments::ToText(Word word) {
  const bool is_double_quoted = !word.is_single_quoted && word.text.starts_with('"');
  if (is_double_quoted) return ToValue(word).string_value();
  return std::move(word.text);
}

json::Json Arguments::ToValue(const Word& word) {
  absl::StatusOr<json::Json> json = ToJson(word, source_);
  if (json.ok()) return *std::move(json);
  ReportError(MessageOf(json.status()));
  return json::Json::String("");
}

std::optional<std::chrono::milliseconds> Arguments::ToDuration(const std::string& text,
                                                               std::string_view name) {
  const std::optional<std::chrono::milliseconds> time = ParseDuration(text);
  if (!time) {
    ReportError(Concat(name, " needs a time with a unit, such as 500ms, 30s, 5m, 2h or 7d, not ",
                       text, RemarkOnDuration(text)));
  }
  return time;
}

uint64_t Arguments::ToNumber(const std::string& text, std::string_view description, uint64_t max,
                             std::optional<BaseUnit> unit) {
  uint64_t number = 0;
  std::string digits = text;
  if (std::string problem = unit ? RemoveUnit(&digits, *unit) : ""; !problem.empty()) {
    ReportError(std::move(problem));
  }
  if (!MakeDecimal(&digits, /*is_signed=*/false).empty() || !absl::SimpleAtoi(digits, &number) ||
      number > max) {
    const std::string max_text = max == client::kMaxIndex ? "2^53-1" : Concat(max);
    ReportError(
        Concat(description, " must be a whole number from 0 to ", max_text, ", not ", text));
  }
  return number;
}

}  // namespace tidemark::cli
