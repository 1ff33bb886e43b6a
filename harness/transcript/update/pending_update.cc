#include "harness/transcript/update/pending_update.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>
#include <utility>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/process/workspace_path.h"
#include "common/text/text_file.h"
#include "common/text/whole_file.h"
#include "harness/transcript/files.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

namespace fs = std::filesystem;
using json::Json;

constexpr std::string_view kPendingExtension = ".pending";

// Resolves `path` if it is a symbolic link.
std::string ResolveSymlink(const std::string& path) {
  std::error_code error;
  if (!fs::is_symlink(path, error)) return path;
  const fs::path target = fs::canonical(path, error);
  return error ? path : target.string();
}

// Returns the canonical absolute path. The file need not exist.
fs::path CanonicalPath(const std::string& path) {
  std::error_code error;
  return fs::weakly_canonical(fs::absolute(path, error), error);
}

std::string AdjacentPendingPath(const std::string& transcript_path) {
  return Concat(ResolveSymlink(transcript_path), kPendingExtension);
}

// Returns the transcript's file in PendingFolder(). The name encodes the full path, because
// transcripts of all folders share that folder.
std::string FallbackPendingPath(const std::string& transcript_path) {
  std::string name = CanonicalPath(transcript_path);
  std::ranges::replace(name, '/', '%');
  return Concat(PendingFolder(), "/", name, kPendingExtension);
}

// Creates PendingFolder(). Fails unless this user owns it, so that other users cannot plant changes
// there.
absl::Status MakePendingFolder() {
  const std::string folder = PendingFolder();
  mkdir(folder.c_str(), 0700);
  struct stat info = {};
  if (lstat(folder.c_str(), &info) == 0 && S_ISDIR(info.st_mode) && info.st_uid == getuid()) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      Concat("cannot keep changes in ", folder,
             ": it is not a folder of yours; name another in HARNESS_PENDING_DIR"));
}

// Returns whether `file` is directly in PendingFolder(), however either path is spelled.
bool IsInPendingFolder(const fs::path& file) {
  std::error_code error;
  return fs::equivalent(file.parent_path(), PendingFolder(), error);
}

// A review treats all warnings of one severity alike, so a file stores only a label for it.
constexpr std::array<std::pair<std::string_view, WarningKind>, 3> kStoredKinds = {{
    {": advice: ", WarningKind::kUpdateNote},
    {": warning: ", WarningKind::kWeakerLine},
    {": wrong: ", WarningKind::kStaleRead},
}};

// Returns "LINE: LABEL: TEXT".
std::string SerializeWarning(const Warning& warning) {
  const auto* const stored_kind = std::ranges::find(
      kStoredKinds, SeverityOf(warning.kind),
      [](const auto& label_and_kind) { return SeverityOf(label_and_kind.second); });
  return Concat(warning.line_number, stored_kind->first, ExpandWarningText(warning));
}

Warning ParseWarning(const std::string& serialized) {
  const auto line = static_cast<int>(std::strtol(serialized.c_str(), nullptr, 10));
  const std::string rest = serialized.substr(std::min(serialized.find(':'), serialized.size()));
  for (const auto& [label, kind] : kStoredKinds) {
    if (rest.starts_with(label)) return {kind, line, rest.substr(label.size())};
  }
  return {WarningKind::kWeakerLine, line, serialized};
}

std::optional<PendingUpdate> ReadPendingFile(const std::string& file) {
  const absl::StatusOr<std::string> text = ReadTextFile(file);
  if (!text.ok()) return std::nullopt;
  const absl::StatusOr<Json> json = json::ParseJson(*text);
  if (!json.ok()) return std::nullopt;
  PendingUpdate pending{file, "", "", ""};
  for (const auto& [key, value] :
       {std::pair("transcript", &pending.transcript_path), std::pair("before", &pending.old_text),
        std::pair("after", &pending.new_text)}) {
    const Json* member = json->Find(key);
    if (member == nullptr || !member->is_string()) return std::nullopt;
    *value = member->string_value();
  }
  if (const Json* const warnings = json->Find("warnings")) {
    ForEachString(*warnings, [&](const std::string& warning_text) {
      pending.warnings.push_back(ParseWarning(warning_text));
    });
  }
  // If the file is stored next to its transcript, derive the transcript's path from it, since both
  // may have been moved.
  if (!IsInPendingFolder(file)) {
    pending.transcript_path = file.substr(0, file.size() - kPendingExtension.size());
  }
  return pending;
}

// Lists the files with this extension recursively, without following linked folders such as
// Bazel's.
std::vector<std::string> ListFilesRecursively(const std::string& folder,
                                              std::string_view extension) {
  std::vector<std::string> files;
  std::error_code error, ignored;
  fs::recursive_directory_iterator entry(folder, fs::directory_options::skip_permission_denied,
                                         error);
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    if (entry->path().filename() == ".git") entry.disable_recursion_pending();
    if (entry->path().extension() == extension && entry->is_regular_file(ignored)) {
      files.push_back(entry->path().lexically_normal());
    }
  }
  return files;
}

void CollectPendingUpdates(const std::string& folder, std::vector<PendingUpdate>* updates) {
  for (const std::string& file : ListFilesRecursively(folder, kPendingExtension)) {
    if (std::optional<PendingUpdate> pending = ReadPendingFile(file)) {
      updates->push_back(*std::move(pending));
    }
  }
}

bool IsInAnyFolder(const std::string& transcript_path, const std::vector<std::string>& folders) {
  return std::ranges::any_of(folders, [&](const std::string& folder) {
    std::error_code error;
    const std::string folder_prefix = fs::canonical(folder, error).string() + "/";
    return !error && transcript_path.substr(0, folder_prefix.size()) == folder_prefix;
  });
}

bool IsNewer(const PendingUpdate& first, const PendingUpdate& second) {
  std::error_code error;
  return fs::last_write_time(first.pending_path, error) >
         fs::last_write_time(second.pending_path, error);
}

absl::Status WritePendingFile(const std::string& file, const std::string& transcript_path,
                              std::string_view old_text, std::string_view new_text,
                              const std::vector<Warning>& warnings) {
  Json warning_list = Json::Array();
  for (const Warning& warning : warnings) {
    warning_list.mutable_items().push_back(Json::String(SerializeWarning(warning)));
  }
  // JSON cannot hold a non-UTF-8 path, so omit such a path. A file stored next to its transcript
  // does not need it.
  const bool is_utf8_path = json::ParseJson(Json::String(transcript_path).ToMessageText()).ok();
  std::string text =
      Json::Object({{"transcript", Json::String(is_utf8_path ? transcript_path : "")},
                    {"before", Json::String(std::string(old_text))},
                    {"after", Json::String(std::string(new_text))},
                    {"warnings", std::move(warning_list)}})
          .ToMessageText();
  return WriteFileAtomically(file, text + "\n");
}

absl::Status DiscardPendingUpdate(const PendingUpdate& pending) {
  if (unlink(pending.pending_path.c_str()) != 0 && errno != ENOENT) {
    return absl::ErrnoToStatus(errno, Concat("cannot remove ", pending.pending_path));
  }
  // Also delete any older copy, either next to the transcript or in PendingFolder().
  DeletePendingUpdate(pending.transcript_path);
  return absl::OkStatus();
}

// Returns `updates` plus the pending changes of `files` (which may be symbolic links), without
// duplicates.
std::vector<PendingUpdate> AddPendingUpdatesOf(const std::vector<std::string>& files,
                                               std::vector<PendingUpdate> updates) {
  std::set<fs::path> known_paths;
  for (const PendingUpdate& pending : updates) {
    known_paths.insert(CanonicalPath(pending.transcript_path));
  }
  for (const std::string& file : files) {
    if (!known_paths.insert(CanonicalPath(file)).second) continue;
    if (std::optional<PendingUpdate> pending = LoadPendingUpdate(file)) {
      updates.push_back(*std::move(pending));
    }
  }
  return updates;
}

// Returns the pending changes of the transcript or folder at `path`. Returns nullopt if there is no
// transcript there, for example if `path` is a node's program that has a transcript's name.
std::optional<std::vector<PendingUpdate>> FindPendingUpdatesAtPath(const std::string& path) {
  if (std::optional<PendingUpdate> pending = LoadPendingUpdate(path)) {
    return std::vector{*std::move(pending)};
  }
  std::error_code error;
  std::vector<std::string> files = FindTranscripts({path}).value_or(std::vector<std::string>());
  std::erase_if(files, [&](const std::string& file) {
    return !file.ends_with(".jsonl") &&
           !(fs::is_regular_file(file, error) && BeginsLikeTranscript(file));
  });
  std::vector<PendingUpdate> updates = AddPendingUpdatesOf(files, FindPendingUpdates({path}));
  if (files.empty() && updates.empty()) return std::nullopt;
  return updates;
}

// Returns the warnings, except those about requests whose changes were accepted or refused.
// `text_with_skipped` is `pending.old_text` with only the undecided changes applied.
std::vector<Warning> UndecidedWarnings(const PendingUpdate& pending,
                                       const std::string& text_with_skipped) {
  std::vector<Warning> warnings = pending.warnings;
  const absl::StatusOr<Script> before = ParseScript(pending.old_text),
                               after = ParseScript(pending.new_text),
                               undecided = ParseScript(text_with_skipped);
  if (!before.ok() || !after.ok() || !undecided.ok()) return warnings;
  std::set<int> decided_lines;
  for (const ChangedReply& reply : ChangedReplies(*before, *after)) {
    decided_lines.insert(reply.request->number);
  }
  for (const ChangedReply& reply : ChangedReplies(*before, *undecided)) {
    decided_lines.erase(reply.request->number);
  }
  std::erase_if(warnings, [&](const Warning& warning) {
    return decided_lines.contains(warning.line_number);
  });
  return warnings;
}

}  // namespace

std::string PendingFolder() {
  const char* from_environment = std::getenv("HARNESS_PENDING_DIR");
  return from_environment != nullptr && *from_environment != '\0'
             ? from_environment
             : Concat("/tmp/harness-pending-", getuid());
}

absl::StatusOr<std::string> SavePendingUpdate(const std::string& transcript_path,
                                              std::string_view old_text, std::string_view new_text,
                                              const std::vector<Warning>& warnings) {
  std::error_code error;
  const std::string absolute_path = fs::canonical(transcript_path, error);
  std::string adjacent_path = AdjacentPendingPath(transcript_path);
  const bool is_unrelated_file =
      fs::exists(fs::symlink_status(adjacent_path, error)) && !ReadPendingFile(adjacent_path);
  if (!is_unrelated_file &&
      WritePendingFile(adjacent_path, absolute_path, old_text, new_text, warnings).ok()) {
    return adjacent_path;
  }
  if (absl::Status status = MakePendingFolder(); !status.ok()) return status;
  std::string fallback_path = FallbackPendingPath(transcript_path);
  if (absl::Status status =
          WritePendingFile(fallback_path, absolute_path, old_text, new_text, warnings);
      !status.ok()) {
    return status;
  }
  return fallback_path;
}

void DeletePendingUpdate(const std::string& transcript_path) {
  for (const std::string& file :
       {AdjacentPendingPath(transcript_path), FallbackPendingPath(transcript_path)}) {
    if (ReadPendingFile(file)) unlink(file.c_str());
  }
}

std::vector<PendingUpdate> FindPendingUpdates(const std::vector<std::string>& folders) {
  std::vector<PendingUpdate> candidates;
  for (const std::string& folder : folders) CollectPendingUpdates(folder, &candidates);
  CollectPendingUpdates(PendingFolder(), &candidates);
  std::map<std::string, PendingUpdate> newest_by_path;  // by the whole path of the transcript
  for (PendingUpdate& pending : candidates) {
    const std::string path = CanonicalPath(pending.transcript_path);
    if (!IsInAnyFolder(path, folders)) continue;
    const auto [known, is_new] = newest_by_path.try_emplace(path, pending);
    if (!is_new && IsNewer(pending, known->second)) known->second = std::move(pending);
  }
  std::vector<PendingUpdate> updates;
  for (auto& [path, pending] : newest_by_path) updates.push_back(std::move(pending));
  return updates;
}

std::optional<PendingUpdate> LoadPendingUpdate(const std::string& transcript_path) {
  std::optional<PendingUpdate> newest;
  for (const std::string& file :
       {AdjacentPendingPath(transcript_path), FallbackPendingPath(transcript_path)}) {
    std::optional<PendingUpdate> candidate = ReadPendingFile(file);
    if (candidate && (!newest || IsNewer(*candidate, *newest))) newest = std::move(candidate);
  }
  return newest;
}

std::vector<PendingUpdate> FindPendingUpdatesByName(const std::string& name,
                                                    const std::string& root) {
  if (name.empty()) return FindPendingUpdates({root});
  const std::string file = name.ends_with(".jsonl") ? name : name + ".jsonl";
  for (const std::string& path : {ResolveTranscriptPath(name), TranscriptPath(file)}) {
    if (std::optional<std::vector<PendingUpdate>> updates = FindPendingUpdatesAtPath(path)) {
      return *std::move(updates);
    }
  }
  // A name of only dots and slashes would match nearly every path.
  if (name.find_first_not_of("./") == name.npos) return {};
  const auto has_name = [&](const std::string& relative_path) {
    return ("/" + relative_path).ends_with("/" + file);
  };
  std::vector<std::string> matching_files = ListFilesRecursively(root, ".jsonl");
  std::erase_if(matching_files, [&](const std::string& path) {
    return !has_name(fs::path(path).lexically_relative(root));
  });
  std::vector<PendingUpdate> exact_matches, partial_matches;
  for (PendingUpdate& pending : FindPendingUpdates({root})) {
    const fs::path full_path = CanonicalPath(pending.transcript_path);
    const std::string relative_path = full_path.lexically_relative(CanonicalPath(root));
    if (has_name(relative_path) || full_path == CanonicalPath(file)) {
      exact_matches.push_back(std::move(pending));
    } else if (relative_path.contains(name)) {
      partial_matches.push_back(std::move(pending));
    }
  }
  return exact_matches.empty() && matching_files.empty()
             ? partial_matches
             : AddPendingUpdatesOf(matching_files, std::move(exact_matches));
}

absl::StatusOr<std::string> ReadTranscriptIfUnchanged(const PendingUpdate& pending) {
  std::error_code error;
  const fs::file_status file = fs::status(pending.transcript_path, error);
  if (fs::status_known(file) && !fs::is_regular_file(file)) {
    return absl::FailedPreconditionError(
        Concat(pending.transcript_path,
               " has been moved or deleted: discard its changes with review --refuse"));
  }
  absl::StatusOr<std::string> current_text = ReadWholeFile(pending.transcript_path);
  if (!current_text.ok() || SplitLines(*current_text) == SplitLines(pending.old_text)) {
    return current_text;
  }
  return absl::FailedPreconditionError(Concat(
      pending.transcript_path, " has been changed since these changes came: replay it again"));
}

absl::Status ApplyDecisions(const PendingUpdate& pending, const std::vector<Decision>& decisions) {
  if (std::ranges::count(decisions, Decision::kRefuse) == std::ssize(decisions)) {
    return DiscardPendingUpdate(pending);
  }
  const absl::StatusOr<std::string> current_text = ReadTranscriptIfUnchanged(pending);
  if (!current_text.ok()) return current_text.status();
  const std::vector<LineChange> changes = FindChanges(pending.old_text, pending.new_text);
  std::vector<LineChange> accepted_changes, skipped_changes, unrefused_changes;
  for (size_t i = 0; i < changes.size() && i < decisions.size(); ++i) {
    if (decisions[i] == Decision::kAccept) accepted_changes.push_back(changes[i]);
    if (decisions[i] == Decision::kSkip) skipped_changes.push_back(changes[i]);
    if (decisions[i] != Decision::kRefuse) unrefused_changes.push_back(changes[i]);
  }
  const std::string accepted_text = ApplyChanges(*current_text, accepted_changes);
  for (const std::string& version :
       {accepted_text, ApplyChanges(*current_text, unrefused_changes)}) {
    const absl::Status parse_status = ParseScript(version).status();
    if (parse_status.ok() || !ParseScript(*current_text).ok()) continue;
    return absl::FailedPreconditionError(
        Concat(pending.transcript_path,
               " was not updated, because these changes would make it invalid at line ",
               MessageOf(parse_status)));
  }
  if (accepted_text != *current_text) {
    absl::Status status = WriteFileAtomically(pending.transcript_path, accepted_text);
    if (!status.ok()) return status;
  }
  if (!skipped_changes.empty()) {
    return WritePendingFile(
        pending.pending_path, pending.transcript_path, accepted_text,
        ApplyChanges(*current_text, unrefused_changes),
        RenumberWarnings(UndecidedWarnings(pending, ApplyChanges(*current_text, skipped_changes)),
                         *current_text, accepted_text));
  }
  return DiscardPendingUpdate(pending);
}

}  // namespace tidemark::transcript
