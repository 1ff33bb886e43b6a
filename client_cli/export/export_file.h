// A file that is written in parts, and gets its name only when it is complete.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_EXPORT_FILE_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_EXPORT_FILE_H_

#include <cstdio>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tidemark::cli {

class ExportFile {
 public:
  // An empty `path` means stdout. A device or a pipe is written to, and not replaced.
  explicit ExportFile(std::string path);
  ~ExportFile();
  ExportFile(const ExportFile&) = delete;
  ExportFile& operator=(const ExportFile&) = delete;

  // The first error, after which the other functions do nothing.
  const absl::Status& status() const { return status_; }
  void Write(std::string_view text);
  void Complete();

 private:
  void Check(bool ok);

  const std::string path_;
  std::string target_;     // `path_` without symbolic links
  std::string temporary_;  // empty if there is none
  std::FILE* file_ = nullptr;
  absl::Status status_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_EXPORT_FILE_H_
