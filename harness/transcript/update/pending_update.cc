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

constexpr std::string_view kExtension = ".pending";

// Resolves `path` if it is a symbolic link.
std::string Target(const std::string& path) {
  std::error_code error;
  if (!fs::is_symlink(path, error)) return path;
  const fs::path target = fs::canonical(path, error);
  return error ? path : target.string();
}

// Returns the canonical absolute path. The file need not exist.
fs::path WholePath(const std::string& path) {
  std::error_code error;
  return fs::weakly_canonical(fs::absolute(path, error), error);
}

std::string Beside(const std::string& transcript) { return Concat(Target(transcript), kExtension); }

// Returns the transcript's file in PendingFolder(). The name encodes the full path, because
// transcripts of all folders share that folder.
std::string Outside(const std::string& transcript) {
  std::string name = WholePath(transcript);
  std::replace(name.begin(), name.end(), '/', '%');
  return Concat(PendingFolder(), "/", name, kExtension);
}

// Creates PendingFolder(). Fails unless this user owns it, so that other users cannot plant changes
// there.
absl::Status MakePendingFolder() {
  const std::string folder = PendingFolder();
  mkdir(folder.c_str(), 0700);
  struct stat found = {};
  if (lstat(folder.c_str(), &found) == 0 && S_ISDIR(found.st_mode) && found.st_uid == getuid()) {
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
std::string Stored(const Warning& warning) {
  const auto* const stored =
      std::ranges::find(kStoredKinds, SeverityOf(warning.kind),
                        [](const auto& one) { return SeverityOf(one.second); });
  return Concat(warning.line, stored->first, FullText(warning));
}

Warning ParseWarning(const std::string& stored) {
  const auto line = static_cast<int>(std::strtol(stored.c_str(), nullptr, 10));
  const std::string rest = stored.substr(std::min(stored.find(':'), stored.size()));
  for (const auto& [label, kind] : kStoredKinds) {
    if (rest.starts_with(label)) return {kind, line, rest.substr(label.size())};
  }
  return {WarningKind::kWeakerLine, line, stored};
}

std::optional<Pending> ReadPending(const std::string& file) {
  const absl::StatusOr<std::string> text = ReadTextFile(file);
  if (!text.ok()) return std::nullopt;
  const absl::StatusOr<Json> json = json::ParseJson(*text);
  if (!json.ok()) return std::nullopt;
  Pending pending{file, "", "", ""};
  for (const auto& [key, value] :
       {std::pair("transcript", &pending.transcript), std::pair("before", &pending.before),
        std::pair("after", &pending.after)}) {
    const Json* member = json->Find(key);
    if (member == nullptr || !member->is_string()) return std::nullopt;
    *value = member->string_value();
  }
  if (const Json* const warnings = json->Find("warnings")) {
    ForEachString(*warnings,
                  [&](const std::string& one) { pending.warnings.push_back(ParseWarning(one)); });
  }
  // If the file is stored next to its transcript, derive the transcript's path from it, since both
  // may have been moved.
  if (!IsInPendingFolder(file)) {
    pending.transcript = file.substr(0, file.size() - kExtension.size());
  }
  return pending;
}

// Lists the files with this extension recursively, without following linked folders such as
// Bazel's.
std::vector<std::string> FilesBelow(const std::string& folder, std::string_view extension) {
  std::vector<std::string> files;
  std::error_code error, ignored;
  fs::recursive_directory_iterator it(folder, fs::directory_options::skip_permission_denied, error);
  for (; !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (it->path().filename() == ".git") it.disable_recursion_pending();
    if (it->path().extension() == extension && it->is_regular_file(ignored))
      files.push_back(it->path().lexically_normal());
  }
  return files;
}

void AddBelow(const std::string& folder, std::vector<Pending>* found) {
  for (const std::string& file : FilesBelow(folder, kExtension)) {
    if (std::optional<Pending> pending = ReadPending(file)) found->push_back(*std::move(pending));
  }
}

bool IsBelow(const std::string& transcript, const std::vector<std::string>& folders) {
  return std::any_of(folders.begin(), folders.end(), [&](const std::string& folder) {
    std::error_code error;
    const std::string top = fs::canonical(folder, error).string() + "/";
    return !error && transcript.substr(0, top.size()) == top;
  });
}

bool IsNewer(const Pending& one, const Pending& other) {
  std::error_code error;
  return fs::last_write_time(one.file, error) > fs::last_write_time(other.file, error);
}

absl::Status WritePending(const std::string& file, const std::string& transcript,
                          std::string_view before, std::string_view after,
                          const std::vector<Warning>& warnings) {
  Json list = Json::Array();
  for (const Warning& warning : warnings)
    list.mutable_items().push_back(Json::String(Stored(warning)));
  // JSON cannot hold a non-UTF-8 path, so omit such a path. A file stored next to its transcript
  // does not need it.
  const bool fits = json::ParseJson(Json::String(transcript).Spaced()).ok();
  std::string text = Json::Object({{"transcript", Json::String(fits ? transcript : "")},
                                   {"before", Json::String(std::string(before))},
                                   {"after", Json::String(std::string(after))},
                                   {"warnings", std::move(list)}})
                         .Spaced();
  return WriteFileAtomically(file, text + "\n");
}

absl::Status Discard(const Pending& pending) {
  if (unlink(pending.file.c_str()) != 0 && errno != ENOENT) {
    return absl::ErrnoToStatus(errno, Concat("cannot remove ", pending.file));
  }
  // Also delete any older copy, either next to the transcript or in PendingFolder().
  ForgetPending(pending.transcript);
  return absl::OkStatus();
}

// Returns `found` plus the pending changes of `files` (which may be symbolic links), without
// duplicates.
std::vector<Pending> WithPendingOf(const std::vector<std::string>& files,
                                   std::vector<Pending> found) {
  std::set<fs::path> known;
  for (const Pending& pending : found) known.insert(WholePath(pending.transcript));
  for (const std::string& file : files) {
    if (!known.insert(WholePath(file)).second) continue;
    if (std::optional<Pending> pending = PendingOf(file)) found.push_back(*std::move(pending));
  }
  return found;
}

// Returns the pending changes of the transcript or folder at `path`. Returns nullopt if there is no
// transcript there, for example if `path` is a node's program that has a transcript's name.
std::optional<std::vector<Pending>> PendingAt(const std::string& path) {
  if (std::optional<Pending> pending = PendingOf(path)) return std::vector{*std::move(pending)};
  std::error_code error;
  std::vector<std::string> files = FindTranscripts({path}).value_or(std::vector<std::string>());
  std::erase_if(files, [&](const std::string& file) {
    return !file.ends_with(".jsonl") &&
           !(fs::is_regular_file(file, error) && BeginsLikeTranscript(file));
  });
  std::vector<Pending> found = WithPendingOf(files, FindPending({path}));
  if (files.empty() && found.empty()) return std::nullopt;
  return found;
}

// Returns the warnings, except those about requests whose changes were accepted or refused.
// `skipped` is `pending.before` with only the undecided changes applied.
std::vector<Warning> UndecidedWarnings(const Pending& pending, const std::string& skipped) {
  std::vector<Warning> warnings = pending.warnings;
  const absl::StatusOr<Script> before = ParseScript(pending.before),
                               after = ParseScript(pending.after), left = ParseScript(skipped);
  if (!before.ok() || !after.ok() || !left.ok()) return warnings;
  std::set<int> decided;
  for (const ChangedReply& reply : ChangedReplies(*before, *after))
    decided.insert(reply.request->number);
  for (const ChangedReply& reply : ChangedReplies(*before, *left))
    decided.erase(reply.request->number);
  std::erase_if(warnings, [&](const Warning& one) { return decided.contains(one.line); });
  return warnings;
}

}  // namespace

std::string PendingFolder() {
  const char* named = std::getenv("HARNESS_PENDING_DIR");
  return named != nullptr && *named != '\0' ? named : Concat("/tmp/harness-pending-", getuid());
}

absl::StatusOr<std::string> KeepPending(const std::string& transcript, std::string_view before,
                                        std::string_view after,
                                        const std::vector<Warning>& warnings) {
  std::error_code error;
  const std::string absolute = fs::canonical(transcript, error);
  std::string beside = Beside(transcript);
  const bool is_foreign = fs::exists(fs::symlink_status(beside, error)) && !ReadPending(beside);
  if (!is_foreign && WritePending(beside, absolute, before, after, warnings).ok()) return beside;
  if (absl::Status status = MakePendingFolder(); !status.ok()) return status;
  std::string outside = Outside(transcript);
  if (absl::Status status = WritePending(outside, absolute, before, after, warnings);
      !status.ok()) {
    return status;
  }
  return outside;
}

void ForgetPending(const std::string& transcript) {
  for (const std::string& file : {Beside(transcript), Outside(transcript)}) {
    if (ReadPending(file)) unlink(file.c_str());
  }
}

std::vector<Pending> FindPending(const std::vector<std::string>& folders) {
  std::vector<Pending> all;
  for (const std::string& folder : folders) AddBelow(folder, &all);
  AddBelow(PendingFolder(), &all);
  std::map<std::string, Pending> newest;  // by the whole path of the transcript
  for (Pending& pending : all) {
    const std::string path = WholePath(pending.transcript);
    if (!IsBelow(path, folders)) continue;
    const auto [known, is_new] = newest.try_emplace(path, pending);
    if (!is_new && IsNewer(pending, known->second)) known->second = std::move(pending);
  }
  std::vector<Pending> found;
  for (auto& [path, pending] : newest) found.push_back(std::move(pending));
  return found;
}

std::optional<Pending> PendingOf(const std::string& transcript) {
  std::optional<Pending> newest;
  for (const std::string& file : {Beside(transcript), Outside(transcript)}) {
    std::optional<Pending> one = ReadPending(file);
    if (one && (!newest || IsNewer(*one, *newest))) newest = std::move(one);
  }
  return newest;
}

std::vector<Pending> PendingNamed(const std::string& name, const std::string& top) {
  if (name.empty()) return FindPending({top});
  const std::string file = name.ends_with(".jsonl") ? name : name + ".jsonl";
  for (const std::string& path : {PathNamed(name), TranscriptPath(file)}) {
    if (std::optional<std::vector<Pending>> found = PendingAt(path)) return *std::move(found);
  }
  // A name of only dots and slashes would match nearly every path.
  if (name.find_first_not_of("./") == name.npos) return {};
  const auto has_name = [&](const std::string& below) {
    return ("/" + below).ends_with("/" + file);
  };
  std::vector<std::string> named = FilesBelow(top, ".jsonl");
  std::erase_if(named, [&](const std::string& path) {
    return !has_name(fs::path(path).lexically_relative(top));
  });
  std::vector<Pending> exact, partial;
  for (Pending& pending : FindPending({top})) {
    const fs::path whole = WholePath(pending.transcript);
    const std::string below = whole.lexically_relative(WholePath(top));
    if (has_name(below) || whole == WholePath(file)) {
      exact.push_back(std::move(pending));
    } else if (below.find(name) != std::string::npos) {
      partial.push_back(std::move(pending));
    }
  }
  return exact.empty() && named.empty() ? partial : WithPendingOf(named, std::move(exact));
}

absl::StatusOr<std::string> ReadUnchanged(const Pending& pending) {
  std::error_code error;
  const fs::file_status file = fs::status(pending.transcript, error);
  if (fs::status_known(file) && !fs::is_regular_file(file)) {
    return absl::FailedPreconditionError(
        Concat(pending.transcript,
               " has been moved or deleted: discard its changes with review --refuse"));
  }
  absl::StatusOr<std::string> now = ReadWholeFile(pending.transcript);
  if (!now.ok() || SplitLines(*now) == SplitLines(pending.before)) return now;
  return absl::FailedPreconditionError(
      Concat(pending.transcript, " has been changed since these changes came: replay it again"));
}

absl::Status Decide(const Pending& pending, const std::vector<Decision>& decisions) {
  if (std::ranges::count(decisions, Decision::kRefuse) == std::ssize(decisions))
    return Discard(pending);
  const absl::StatusOr<std::string> now = ReadUnchanged(pending);
  if (!now.ok()) return now.status();
  const std::vector<Change> changes = FindChanges(pending.before, pending.after);
  std::vector<Change> accepted, skipped, kept;
  for (size_t i = 0; i < changes.size() && i < decisions.size(); ++i) {
    if (decisions[i] == Decision::kAccept) accepted.push_back(changes[i]);
    if (decisions[i] == Decision::kSkip) skipped.push_back(changes[i]);
    if (decisions[i] != Decision::kRefuse) kept.push_back(changes[i]);
  }
  const std::string text = ApplyChanges(*now, accepted);
  for (const std::string& version : {text, ApplyChanges(*now, kept)}) {
    const absl::Status invalid = ParseScript(version).status();
    if (invalid.ok() || !ParseScript(*now).ok()) continue;
    return absl::FailedPreconditionError(
        Concat(pending.transcript,
               " was not updated, because these changes would make it invalid at line ",
               MessageOf(invalid)));
  }
  if (text != *now) {
    absl::Status status = WriteFileAtomically(pending.transcript, text);
    if (!status.ok()) return status;
  }
  if (!skipped.empty()) {
    return WritePending(
        pending.file, pending.transcript, text, ApplyChanges(*now, kept),
        Renumbered(UndecidedWarnings(pending, ApplyChanges(*now, skipped)), *now, text));
  }
  return Discard(pending);
}

}  // namespace tidemark::transcript
