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

using ContainsFn = std::function<bool(const std::string& file, const std::string& text)>;

bool PathContains(const std::string& file, const std::string& text) { return file.contains(text); }

bool NoteContains(const std::string& file, const std::string& text) {
  const absl::StatusOr<std::string> content = ReadTextFile(file);
  if (!content.ok()) return false;
  const std::string lower_text = absl::AsciiStrToLower(text);
  for (const std::string_view line : SplitLines(*content)) {
    if (!line.contains("\"note\"")) continue;
    const absl::StatusOr<json::Json> json = json::ParseJson(line);
    const json::Json* note = json.ok() ? json->Find("note") : nullptr;
    if (note == nullptr) continue;
    const std::string note_text = note->is_string() ? note->string_value() : note->ToMessageText();
    if (absl::AsciiStrToLower(note_text).contains(lower_text)) return true;
  }
  return false;
}

// Keeps the files that contain one of `substrings`.
absl::Status FilterFiles(std::string_view searched_part, const std::vector<std::string>& substrings,
                         const ContainsFn& contains, std::vector<std::string>* files) {
  if (substrings.empty()) return absl::OkStatus();
  std::vector<bool> is_selected(files->size());
  for (const std::string& text : substrings) {
    bool has_match = false;
    for (size_t i = 0; i < files->size(); ++i) {
      if (!contains((*files)[i], text)) continue;
      has_match = true;
      is_selected[i] = true;
    }
    if (!has_match) {
      return absl::NotFoundError(Concat("none of the ", files->size(), " transcripts has \"", text,
                                        "\" in ", searched_part));
    }
  }
  std::vector<std::string> selected_files;
  for (size_t i = 0; i < files->size(); ++i) {
    if (is_selected[i]) selected_files.push_back(std::move((*files)[i]));
  }
  *files = std::move(selected_files);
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

absl::StatusOr<std::vector<std::string>> SelectTranscripts(const std::vector<std::string>& files,
                                                           const TranscriptFilter& selection) {
  std::vector<std::string> selected_files = files;
  absl::Status status =
      FilterFiles("its path", selection.path_substrings, PathContains, &selected_files);
  if (status.ok()) {
    status = FilterFiles("a note", selection.note_substrings, NoteContains, &selected_files);
  }
  if (!status.ok()) return status;
  std::vector<std::string> shard_files;
  for (size_t i = selection.shard.number - 1; i < selected_files.size();
       i += selection.shard.count) {
    shard_files.push_back(selected_files[i]);
  }
  return shard_files;
}

}  // namespace tidemark::transcript
