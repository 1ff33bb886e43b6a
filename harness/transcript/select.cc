#include "harness/transcript/select.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "common/text/text_file.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

using Contains = std::function<bool(const std::string& file, const std::string& text)>;

bool NameContains(const std::string& file, const std::string& text) {
  return file.find(text) != std::string::npos;
}

bool NoteContains(const std::string& file, const std::string& text) {
  const absl::StatusOr<std::string> content = ReadTextFile(file);
  if (!content.ok()) return false;
  const std::string wanted = absl::AsciiStrToLower(text);
  for (const std::string_view line : SplitLines(*content)) {
    if (line.find("\"note\"") == std::string_view::npos) continue;
    const absl::StatusOr<json::Json> json = json::ParseJson(line);
    const json::Json* note = json.ok() ? json->Find("note") : nullptr;
    if (note == nullptr) continue;
    const std::string output = note->is_string() ? note->string_value() : note->Spaced();
    if (absl::AsciiStrToLower(output).find(wanted) != std::string::npos) return true;
  }
  return false;
}

// Keeps the files that contain one of `texts`.
absl::Status Keep(std::string_view what, const std::vector<std::string>& texts,
                  const Contains& contains, std::vector<std::string>* files) {
  if (texts.empty()) return absl::OkStatus();
  std::vector<bool> kept(files->size());
  for (const std::string& text : texts) {
    bool found = false;
    for (size_t i = 0; i < files->size(); ++i) {
      if (!contains((*files)[i], text)) continue;
      found = true;
      kept[i] = true;
    }
    if (!found) {
      return absl::NotFoundError(
          Concat("none of the ", files->size(), " transcripts has \"", text, "\" in ", what));
    }
  }
  std::vector<std::string> chosen;
  for (size_t i = 0; i < files->size(); ++i) {
    if (kept[i]) chosen.push_back(std::move((*files)[i]));
  }
  *files = std::move(chosen);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Shard> ParseShard(std::string_view text) {
  const size_t slash = std::min(text.find('/'), text.size());
  const std::optional<size_t> number = ParseNumber<size_t>(text.substr(0, slash));
  const std::optional<size_t> count =
      ParseNumber<size_t>(text.substr(std::min(slash + 1, text.size())));
  if (number && count && *number >= 1 && *number <= *count) return Shard{*number, *count};
  return absl::InvalidArgumentError(
      Concat("\"", text, "\" is not a shard: write 2/5 for the second of five"));
}

absl::StatusOr<std::vector<std::string>> Select(const std::vector<std::string>& files,
                                                const Selection& selection) {
  std::vector<std::string> chosen = files;
  absl::Status status = Keep("its path", selection.names, NameContains, &chosen);
  if (status.ok()) status = Keep("a note", selection.notes, NoteContains, &chosen);
  if (!status.ok()) return status;
  std::vector<std::string> shard;
  for (size_t i = selection.shard.number - 1; i < chosen.size(); i += selection.shard.count) {
    shard.push_back(chosen[i]);
  }
  return shard;
}

}  // namespace tidemark::transcript
