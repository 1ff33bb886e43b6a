#include "node/net/clients/tokens.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "common/tls/sha256.h"

namespace tidemark::net {
namespace {

bool IsHash(std::string_view text) {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Tokens>> Tokens::Load(const std::string& path) {
  std::unique_ptr<Tokens> tokens(new Tokens(path));
  if (absl::Status status = tokens->Reload(); !status.ok()) return status;
  return tokens;
}

absl::Status Tokens::Reload() {
  const absl::StatusOr<std::string> text = ReadTextFile(path_);
  if (!text.ok()) return text.status();
  absl::StatusOr<Table> table = Parse(*text, path_);
  if (!table.ok()) return table.status();
  auto shared = std::make_shared<const Table>(*std::move(table));
  const std::lock_guard lock(mutex_);
  table_.swap(shared);
  return absl::OkStatus();
}

absl::StatusOr<Tokens::Table> Tokens::Parse(const std::string& text, const std::string& path) {
  Table table;
  for (const TextLine& line : TextLines(text)) {
    // Pasted from a page, a no-break space would become a part of the id.
    std::istringstream words(absl::StrReplaceAll(std::string(line.text), {{"\u00A0", " "}}));
    std::string id;
    std::string access;
    std::string hash;
    std::string comment;
    words >> id >> access >> hash >> comment;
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
    // Other words after the hash are ignored. With these, the token would get more than was meant.
    if (comment.find(':') != std::string::npos && Rights::Parse(comment).ok()) {
      return malformed("prefixes belong before the hash, in place of the access");
    }
    table[id] = {*std::move(rights), hash};
  }
  return table;
}

std::optional<Tokens::Holder> Tokens::Check(std::string_view token) const {
  const size_t dot = token.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const std::string hash = Sha256(token.substr(dot + 1));
  const std::lock_guard lock(mutex_);
  const auto found = table_->find(token.substr(0, dot));
  if (found == table_->end() || found->second.hash != hash) return std::nullopt;
  return Holder{found->first, hash, found->second.rights};
}

Rights Tokens::RightsOf(const Holder& holder) const {
  const std::lock_guard lock(mutex_);
  const auto found = table_->find(holder.id);
  const bool valid = found != table_->end() && found->second.hash == holder.hash;
  return valid ? found->second.rights : Rights();
}

}  // namespace tidemark::net
