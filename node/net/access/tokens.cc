#include "node/net/access/tokens.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"
#include "common/tls/piped_files.h"
#include "common/tls/sha256.h"

namespace tidemark::net {
namespace {

bool IsSha256Hex(std::string_view text) {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

// Returns the first of `words` that looks like a misplaced key prefix. `words` follow the hash on a
// line of the tokens file, where a prefix restricts nothing.
std::optional<std::string> FindStrayPrefix(const std::vector<std::string>& words) {
  const auto comment = std::ranges::find_if(words, [](const std::string& word) {
    return word.starts_with('#') || word.starts_with("//");
  });
  for (auto word = words.begin(); word != comment; ++word) {
    if (word->starts_with("read:") || word->starts_with("write:")) return *word;
    if (word->contains("://")) continue;
    // A word such as "users:" or "app." looks like a key prefix only if it is the only word.
    const bool is_alone = comment == words.begin() + 1;
    if (word->find_first_of(is_alone ? "/*:" : "/*") != std::string::npos ||
        (is_alone && word->find_last_of("._-") == word->size() - 1)) {
      return *word;
    }
  }
  return std::nullopt;
}

std::vector<std::string> SplitTokenLine(const TextLine& line) {
  // Treat no-break spaces, as pasted from a web page, as spaces. Otherwise they would become part
  // of the id.
  std::string text = absl::StrReplaceAll(std::string(line.text), {{"\u00A0", " "}});
  // A line in UTF-16 or UTF-32 is bad, but its id must still be recognized.
  if (!line.problem.empty()) {
    std::erase_if(text, [](char c) { return c == '\0' || c == '\xFE' || c == '\xFF'; });
  }
  std::istringstream words(text);
  return {std::istream_iterator<std::string>(words), {}};
}

absl::StatusOr<Tokens::Token> ParseToken(const std::vector<std::string>& words) {
  if (words.size() < 3 || !IsSha256Hex(words[2]) || words[0].contains('.')) {
    return absl::InvalidArgumentError(
        "expected ID read|write|admin HASH, where HASH is the SHA-256 of the secret in "
        "lower-case hexadecimal digits. In place of the access there may be a list without "
        "spaces, such as write:shop/,read:flags/");
  }
  absl::StatusOr<Rights> rights = Rights::Parse(words[1]);
  if (!rights.ok()) return rights.status();
  if (const std::optional<std::string> prefix = FindStrayPrefix({words.begin() + 3, words.end()})) {
    return absl::InvalidArgumentError(
        Concat("\"", OneLine(*prefix, 100),
               "\" looks like a prefix, but would restrict nothing after the hash. Put it in place "
               "of the access, as in write:shop/, or begin a comment with #"));
  }
  return Tokens::Token{*std::move(rights), words[2]};
}

absl::StatusOr<const Tokens::Token*> FindToken(const Tokens::ParsedFile& contents,
                                               std::string_view id, std::string_view hash) {
  if (contents.IsSuspended(id)) {
    return absl::UnavailableError(
        "the access token cannot be checked until this server's tokens file is repaired");
  }
  const auto found = contents.table.find(id);
  if (found == contents.table.end() || found->second.secret_hash != hash) {
    return absl::UnauthenticatedError("the token is not valid");
  }
  return &found->second;
}

}  // namespace

Tokens::ParsedFile Tokens::Parse(std::string_view bytes, const std::string& path) {
  ParsedFile contents;
  std::map<std::string, size_t> first_line_by_id;  // by id
  for (const TextLine& line : TextLines(bytes)) {
    const std::vector<std::string> words = SplitTokenLine(line);
    if (words.empty() || words[0].starts_with('#')) continue;
    const std::string& id = words[0];
    absl::StatusOr<Token> token = ParseToken(words);
    const size_t first_line = first_line_by_id.emplace(id, line.number).first->second;
    if (!line.problem.empty()) {
      token = absl::InvalidArgumentError(std::string(line.problem));
    } else if (token.ok() && first_line != line.number) {
      token = absl::InvalidArgumentError(Concat("the id \"", OneLine(id, 100),
                                                "\" is repeated. Remove line ", first_line,
                                                " to keep only the later token"));
    }
    if (token.ok()) {
      contents.table[id] = *std::move(token);
      continue;
    }
    contents.table.erase(id);
    contents.bad_ids.insert(id);
    contents.problem.Update(absl::InvalidArgumentError(
        Concat(path, ", line ", line.number, ": ", MessageOf(token.status()))));
  }
  return contents;
}

absl::StatusOr<std::unique_ptr<Tokens>> Tokens::Load(const std::string& path) {
  KeepIfPiped(path);
  std::unique_ptr<Tokens> tokens(new Tokens(path));
  FileSnapshot file = FileSnapshot::Read(path, Time());
  ParsedFile contents = tokens->ParseSnapshot(file);
  if (!contents.problem.ok()) return contents.problem;
  tokens->Activate(std::move(file), std::move(contents));
  return tokens;
}

Reloaded Tokens::Reload(bool force, Time now) {
  // Even `force` cannot read a pipe again. A pipe has no version.
  const std::string version = VersionOfFile(path_);
  if (!last_reload_failed_ && version == active_file_.version && (!force || version.empty())) {
    return {};
  }
  FileSnapshot file = FileSnapshot::Read(path_, now, std::exchange(pending_file_, std::nullopt));
  ParsedFile new_contents = ParseSnapshot(file);
  const auto report_problem = [this](bool taken, const std::string& problem_text,
                                     std::string_view effect) {
    last_reload_failed_ = true;
    return Reloaded{taken, {absl::InvalidArgumentError(Concat(problem_text, ". ", effect))}};
  };
  const std::string problem = MessageOf(new_contents.problem);
  // If an unchanged file cannot be read, the fault is this process's, such as a lack of
  // descriptors.
  if (new_contents.is_unreadable && active_file_.bytes.ok() &&
      file.version == active_file_.version) {
    return report_problem(/*taken=*/false, problem, "The former tokens stay in use");
  }
  const bool is_new = !file.IsUnchangedSince(active_file_);
  const bool may_be_half_written = !new_contents.problem.ok() || new_contents.table.empty();
  if (is_new && may_be_half_written && !file.IsStable(now)) {
    pending_file_ = std::move(file);
    return report_problem(
        /*taken=*/false, problem.empty() ? Concat(path_, " has no token") : problem,
        "The former tokens stay in use until the file has not changed for two seconds");
  }
  const std::string_view effect =
      new_contents.is_unreadable
          ? "No token works until the file can be read"
          : "Only the tokens on the file's good lines work until it is repaired";
  Activate(std::move(file), std::move(new_contents));
  if (!problem.empty()) return report_problem(/*taken=*/is_new, problem, effect);
  last_reload_failed_ = false;
  return {.taken = true};
}

Tokens::ParsedFile Tokens::ParseSnapshot(const FileSnapshot& file) const {
  if (file.bytes.ok()) return Parse(*file.bytes, path_);
  return {.is_unreadable = true, .problem = file.bytes.status()};
}

void Tokens::Activate(FileSnapshot file, ParsedFile new_contents) {
  active_file_ = std::move(file);
  const std::shared_ptr<const Table> old_table = table();
  for (auto& [id, token] : new_contents.table) {
    if (const auto old = old_table->find(id); old != old_table->end()) {
      token.request_count = old->second.request_count;
    }
  }
  auto shared = std::make_shared<const ParsedFile>(std::move(new_contents));
  const MutexLock lock(mutex_);
  contents_.swap(shared);
}

absl::StatusOr<Tokens::Holder> Tokens::Authenticate(std::string_view token) const {
  const std::string_view id = token.substr(0, token.find('.'));
  const std::string hash = id == token ? "" : Sha256(token.substr(id.size() + 1));
  const MutexLock lock(mutex_);
  const absl::StatusOr<const Token*> known_token = FindToken(*contents_, id, hash);
  if (!known_token.ok()) return known_token.status();
  return Holder{std::string(id), hash, (*known_token)->rights, (*known_token)->request_count};
}

absl::StatusOr<Rights> Tokens::RightsOf(const Holder& holder) const {
  const MutexLock lock(mutex_);
  const absl::StatusOr<const Token*> known_token =
      FindToken(*contents_, holder.id, holder.secret_hash);
  if (!known_token.ok()) return known_token.status();
  return (*known_token)->rights;
}

std::shared_ptr<const Tokens::Table> Tokens::table() const {
  const MutexLock lock(mutex_);
  return {contents_, &contents_->table};
}

}  // namespace tidemark::net
