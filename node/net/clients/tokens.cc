#include "node/net/clients/tokens.h"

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

bool IsHash(std::string_view text) {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

// Returns the first of `words` that looks like a misplaced key prefix. `words` follow the hash on a
// line of the tokens file, where a prefix restricts nothing.
std::optional<std::string> FindStrayPrefix(const std::vector<std::string>& words) {
  const auto comment = std::ranges::find_if(words, [](const std::string& word) {
    return word.starts_with('#') || word.starts_with("//");
  });
  for (auto word = words.begin(); word != comment; ++word) {
    if (word->find("://") != std::string::npos) continue;
    // A word such as "users:" or "app." looks like a key prefix only if it is the only word.
    const bool is_alone = comment == words.begin() + 1;
    if (word->find_first_of(is_alone ? "/*:" : "/*") != std::string::npos ||
        (is_alone && word->find_last_of("._-") == word->size() - 1) || word->starts_with("read:") ||
        word->starts_with("write:")) {
      return *word;
    }
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Tokens>> Tokens::Load(const std::string& path) {
  KeepIfPiped(path);
  std::unique_ptr<Tokens> tokens(new Tokens(path));
  if (absl::Status status = tokens->Reload(); !status.ok()) return status;
  return tokens;
}

absl::Status Tokens::Reload() {
  const absl::StatusOr<std::string> text = ReadTextOrKept(path_);
  if (!text.ok()) return text.status();
  std::vector<std::string> warnings;
  absl::StatusOr<Table> parsed = Parse(*text, path_, &warnings);
  if (!parsed.ok()) return parsed.status();
  const std::shared_ptr<const Table> former = table();
  for (auto& [id, token] : *parsed) {
    if (const auto old = former->find(id); old != former->end())
      token.requests = old->second.requests;
  }
  auto shared = std::make_shared<const Table>(*std::move(parsed));
  const MutexLock lock(mutex_);
  table_.swap(shared);
  warnings_.swap(warnings);
  return absl::OkStatus();
}

absl::StatusOr<Tokens::Table> Tokens::Parse(const std::string& text, const std::string& path,
                                            std::vector<std::string>* warnings) {
  Table table;
  for (const TextLine& line : TextLines(text)) {
    // Treat no-break spaces, as pasted from a web page, as spaces. Otherwise they would become part
    // of the id.
    std::istringstream words(absl::StrReplaceAll(std::string(line.text), {{"\u00A0", " "}}));
    std::string id;
    std::string access;
    std::string hash;
    words >> id >> access >> hash;
    if (id.empty() || id.starts_with('#')) continue;
    const auto malformed = [&](std::string_view why) {
      return absl::InvalidArgumentError(Concat(path, ", line ", line.number, ": ", why));
    };
    if (!IsHash(hash) || id.find('.') != std::string::npos) {
      return malformed(
          "expected ID read|write|admin HASH, where HASH is the SHA-256 of the secret in "
          "lower-case hexadecimal digits. In place of the access there may be a list without "
          "spaces, such as write:shop/,read:flags/");
    }
    absl::StatusOr<Rights> rights = Rights::Parse(access);
    if (!rights.ok()) return malformed(MessageOf(rights.status()));
    const std::vector<std::string> rest(std::istream_iterator<std::string>(words), {});
    // Words after the hash are normally ignored. Reject a rights list there, because ignoring it
    // would grant more than intended.
    if (!rest.empty() && rest[0].find(':') != std::string::npos && Rights::Parse(rest[0]).ok()) {
      return malformed("prefixes belong before the hash, in place of the access");
    }
    const auto warn = [&](const auto&... parts) {
      if (warnings != nullptr)
        warnings->push_back(Concat(path, ", line ", line.number, ": ", parts...));
    };
    if (const std::optional<std::string> prefix = FindStrayPrefix(rest)) {
      warn("\"", OneLine(*prefix, 100),
           "\" looks like a prefix, but words after the hash are ignored",
           rights->Allows(Access::kRead, "") ? ", and this token has access to all keys" : "",
           ". Put a prefix before the hash, as in write:shop/, or begin a comment with #");
    }
    if (const auto earlier = table.find(id); earlier != table.end()) {
      warn("the id \"", OneLine(id, 100), "\" is repeated. Remove line ", earlier->second.line,
           ": its token is ignored now, but would be valid again without this line");
    }
    table[id] = {*std::move(rights), hash, line.number};
  }
  return table;
}

std::optional<Tokens::Holder> Tokens::Check(std::string_view token) const {
  const size_t dot = token.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const std::string hash = Sha256(token.substr(dot + 1));
  const MutexLock lock(mutex_);
  const auto found = table_->find(token.substr(0, dot));
  if (found == table_->end() || found->second.hash != hash) return std::nullopt;
  return Holder{found->first, hash, found->second.rights, found->second.requests};
}

Rights Tokens::RightsOf(const Holder& holder) const {
  const MutexLock lock(mutex_);
  const auto found = table_->find(holder.id);
  const bool valid = found != table_->end() && found->second.hash == holder.hash;
  return valid ? found->second.rights : Rights();
}

std::vector<std::string> Tokens::Warnings() const {
  const MutexLock lock(mutex_);
  return warnings_;
}

std::shared_ptr<const Tokens::Table> Tokens::table() const {
  const MutexLock lock(mutex_);
  return table_;
}

}  // namespace tidemark::net
