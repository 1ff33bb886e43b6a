#include "harness/transcript/update/pending.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>
#include <utility>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/text_file.h"
#include "common/text/whole_file.h"
#include "harness/transcript/files.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

namespace fs = std::filesystem;
using json::Json;

constexpr std::string_view kExtension = ".pending";

// Returns the path of the file itself, where `path` may be a symbolic link.
std::string Target(const std::string& path) {
  std::error_code error;
  if (!fs::is_symlink(path, error)) return path;
  const fs::path target = fs::canonical(path, error);
  return error ? path : target.string();
}

// The file need not exist any more.
fs::path WholePath(const std::string& path) {
  std::error_code error;
  return fs::weakly_canonical(fs::absolute(path, error), error);
}

std::string Beside(const std::string& transcript) { return Concat(Target(transcript), kExtension); }

// The whole path is part of the name, because transcripts of several folders meet here.
std::string Outside(const std::string& transcript) {
  std::string name = WholePath(transcript);
  std::replace(name.begin(), name.end(), '/', '%');
  return Concat(PendingFolder(), "/", name, kExtension);
}

// Others must not be able to put their changes in our way.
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

// The folder may have several names, for example with a slash at the end.
bool IsInPendingFolder(const fs::path& file) {
  std::error_code error;
  return fs::equivalent(file.parent_path(), PendingFolder(), error);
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
  // What lies beside its transcript may have been moved together with it.
  if (!IsInPendingFolder(file)) {
    pending.transcript = file.substr(0, file.size() - kExtension.size());
  }
  return pending;
}

void AddBelow(const std::string& folder, std::vector<Pending>* found) {
  std::error_code error;
  fs::recursive_directory_iterator it(folder, fs::directory_options::skip_permission_denied, error);
  for (; !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (it->path().filename() == ".git") it.disable_recursion_pending();
    if (it->path().extension() != kExtension || !it->is_regular_file(error)) continue;
    std::optional<Pending> pending = ReadPending(it->path().lexically_normal());
    if (pending) found->push_back(*std::move(pending));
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
                          std::string_view before, std::string_view after) {
  // JSON cannot hold a path that is not UTF-8. Beside its transcript, the file does not need it.
  const bool fits = json::ParseJson(Json::String(transcript).Spaced()).ok();
  std::string text = Json::Object({{"transcript", Json::String(fits ? transcript : "")},
                                   {"before", Json::String(std::string(before))},
                                   {"after", Json::String(std::string(after))}})
                         .Spaced();
  return WriteFileAtomically(file, text + "\n");
}

absl::Status Discard(const Pending& pending) {
  if (unlink(pending.file.c_str()) != 0 && errno != ENOENT) {
    return absl::ErrnoToStatus(errno, Concat("cannot remove ", pending.file));
  }
  ForgetPending(pending.transcript);  // there may be an older file in the other place
  return absl::OkStatus();
}

// Like a replay, this follows the links in the folder.
std::vector<Pending> PendingInFolder(const std::string& folder) {
  std::vector<Pending> found = FindPending({folder});
  std::set<fs::path> known;
  for (const Pending& pending : found) known.insert(WholePath(pending.transcript));
  for (const std::string& file : FindTranscripts({folder}).value_or(std::vector<std::string>())) {
    if (!known.insert(WholePath(file)).second) continue;
    if (std::optional<Pending> pending = PendingOf(file)) found.push_back(*std::move(pending));
  }
  return found;
}

}  // namespace

std::string PendingFolder() {
  const char* named = std::getenv("HARNESS_PENDING_DIR");
  return named != nullptr && *named != '\0' ? named : Concat("/tmp/harness-pending-", getuid());
}

absl::StatusOr<std::string> KeepPending(const std::string& transcript, std::string_view before,
                                        std::string_view after) {
  std::error_code error;
  const std::string absolute = fs::canonical(transcript, error);
  std::string beside = Beside(transcript);
  const bool is_foreign = fs::exists(fs::symlink_status(beside, error)) && !ReadPending(beside);
  if (!is_foreign && WritePending(beside, absolute, before, after).ok()) return beside;
  if (absl::Status status = MakePendingFolder(); !status.ok()) return status;
  std::string outside = Outside(transcript);
  if (absl::Status status = WritePending(outside, absolute, before, after); !status.ok()) {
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
  std::error_code error;
  const std::string path = PathNamed(name);
  if (fs::exists(path, error)) {
    if (std::optional<Pending> pending = PendingOf(path)) return {*std::move(pending)};
    return fs::is_directory(path, error) ? PendingInFolder(path) : std::vector<Pending>();
  }
  const std::string file = name.ends_with(".jsonl") ? name : name + ".jsonl";
  std::vector<Pending> exact, partial;
  for (Pending& pending : FindPending({top})) {
    const fs::path whole = WholePath(pending.transcript);
    const std::string below = whole.lexically_relative(WholePath(top));
    if (("/" + below).ends_with("/" + file) || whole == WholePath(file)) {
      exact.push_back(std::move(pending));
    } else if (below.find(name) != std::string::npos) {
      partial.push_back(std::move(pending));
    }
  }
  return exact.empty() ? partial : exact;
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
  std::vector<Change> accepted, kept;
  for (size_t i = 0; i < changes.size() && i < decisions.size(); ++i) {
    if (decisions[i] == Decision::kAccept) accepted.push_back(changes[i]);
    if (decisions[i] != Decision::kRefuse) kept.push_back(changes[i]);
  }
  const std::string text = ApplyChanges(*now, accepted);
  if (text != *now) {
    absl::Status status = WriteFileAtomically(pending.transcript, text);
    if (!status.ok()) return status;
  }
  if (kept.size() > accepted.size()) {
    return WritePending(pending.file, pending.transcript, text, ApplyChanges(*now, kept));
  }
  return Discard(pending);
}

}  // namespace tidemark::transcript
