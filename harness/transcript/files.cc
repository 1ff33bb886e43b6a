#include "harness/transcript/files.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>

#include "common/base/concat.h"
#include "common/process/workspace_path.h"
#include "common/text/whole_file.h"

namespace tidemark::transcript {
namespace {

namespace fs = std::filesystem;

absl::Status AddFolder(const std::string& folder, std::vector<std::string>* files) {
  std::vector<std::string> found;
  std::error_code error;
  fs::recursive_directory_iterator it(folder, fs::directory_options::follow_directory_symlink,
                                      error);
  for (; !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (it->path().extension() != ".jsonl") continue;
    // A file of an unknown type is tried, so that the error is shown.
    std::error_code ignored;
    const fs::file_status status = it->status(ignored);
    if (fs::is_regular_file(status) || !fs::status_known(status)) {
      found.push_back(it->path().lexically_normal());
    }
  }
  if (error) return absl::NotFoundError(Concat("cannot list ", folder, ": ", error.message()));
  std::sort(found.begin(), found.end());
  std::move(found.begin(), found.end(), std::back_inserter(*files));
  return absl::OkStatus();
}

}  // namespace

std::string PathNamed(const std::string& name) {
  std::error_code error;
  // The current folder comes before the top of the workspace, which has names such as "client".
  const bool is_here = !fs::exists(name, error) && fs::exists(name + ".jsonl", error);
  const std::string typed = TranscriptPath(name), completed = TranscriptPath(name + ".jsonl");
  return is_here || (!fs::exists(typed, error) && fs::exists(completed, error)) ? completed : typed;
}

absl::StatusOr<std::vector<std::string>> FindTranscripts(const std::vector<std::string>& paths) {
  std::vector<std::string> files;
  for (const std::string& path : paths) {
    std::error_code error;
    if (fs::is_directory(path, error)) {
      if (absl::Status status = AddFolder(path, &files); !status.ok()) return status;
    } else if (fs::exists(path, error)) {
      files.push_back(path);
    } else if (error) {
      return absl::NotFoundError(Concat("cannot read ", path, ": ", error.message()));
    } else {
      return absl::NotFoundError(Concat("there is no ", path));
    }
  }
  return files;
}

absl::Status CheckSparesInputs(const std::string& output, const std::vector<std::string>& inputs) {
  for (const std::string& input : inputs) {
    std::error_code error;
    if (output == "-" || !fs::is_regular_file(input, error)) continue;
    for (fs::path path = fs::canonical(input, error); path.has_relative_path();
         path = path.parent_path()) {
      if (!fs::equivalent(path, output, error)) continue;
      return absl::InvalidArgumentError(
          Concat("writing ", output, " would destroy ", input, ", which this command reads"));
    }
  }
  return absl::OkStatus();
}

std::string TailOf(const std::string& path, int lines) {
  absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return "";
  while (!text->empty() && text->back() == '\n') text->pop_back();
  size_t begin = text->size();
  while (begin > 0 && ((*text)[begin - 1] != '\n' || --lines > 0)) --begin;
  return text->substr(begin);
}

}  // namespace tidemark::transcript
