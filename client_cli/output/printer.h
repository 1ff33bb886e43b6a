// Prints the results and errors of commands, and tracks the exit status. Escapes terminal control
// characters in external text.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_PRINTER_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_PRINTER_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "client_cli/output/exit_status.h"
#include "common/json/json.h"

namespace tidemark::cli {

enum class OutputFormat {
  kText,
  kJson,  // JSON lines
  kBare,  // only the result, such as a read's value or a write's session token, for scripts
};

// Selects a text's colour on a terminal.
enum class TextStyle { kDefault, kAnswer, kRemark, kError };

// These functions build fields for the client's own JSON output.
json::Json::Member TypeField(std::string_view type);
json::Json::Member TextField(std::string name, std::string text);

// Prints to stderr, after the name of the program.
void PrintError(std::string_view text);

// Returns false once a write to stdout has failed, as when a pipe was closed.
bool IsStdoutWritable();

class Printer {
 public:
  using JsonFields = std::vector<json::Json::Member>;

  // `is_interactive`: a user types the commands and reads stdout.
  Printer(OutputFormat format, bool is_interactive)
      : format_(format), is_interactive_(is_interactive) {}

  OutputFormat format() const { return format_; }
  // With `raw`, the format kBare prints strings without quotes or escapes.
  void set_format(OutputFormat format, bool raw = false) {
    format_ = format;
    is_raw_ = raw;
  }
  bool is_raw() const { return is_raw_ && format_ == OutputFormat::kBare; }
  // If true, stdout is not flushed after each line.
  void set_buffered(bool is_buffered);

  // Advances the script's line number, which error messages show.
  void AdvanceLineNumber() { ++line_number_; }
  // Returns the position in the script, for errors: "line 3: ". Empty at a terminal and for a
  // single command.
  std::string LinePrefix() const;

  // Prints a result, as text or as JSON.
  void PrintResult(std::string_view text, JsonFields json_fields) const;
  void PrintLine(std::string_view line, TextStyle style = TextStyle::kDefault) const;
  // The number of PrintLine calls so far.
  size_t printed_line_count() const { return printed_line_count_; }
  // Prints a remark: to stdout if `is_interactive_` is set, and otherwise to stderr, so that
  // scripts do not read it as a result.
  void PrintNote(std::string_view line) const;
  // Prints a warning or hint on stderr.
  void PrintHint(std::string_view line) const;
  // Prints an error, and raises the exit status to kFailed.
  void Fail(std::string_view reason, const std::string& text);
  void Fail(std::string_view reason, const absl::Status& status);
  // Prints an error without changing the exit status.
  void ReportError(std::string_view reason, const std::string& text, JsonFields extra_fields) const;

  // Call this before a command writes the file `path`. If that is stdout, reserves stdout for the
  // file. Prints an error and returns false if earlier output would corrupt the file.
  bool ClaimOutputFile(const std::string& path, bool is_backup);
  // Call this before a command streams lines to stdout. Fails if stdout already carries a backup.
  bool BeginStreamingToStdout();

  void RaiseExitStatus(ExitStatus status) { exit_status_ = std::max(exit_status_, status); }
  ExitStatus exit_status() const { return exit_status_; }
  // Records that a command has changed the cluster, so rerunning the script is unsafe.
  void MarkClusterChanged() { has_changed_cluster_ = true; }
  bool has_changed_cluster() const { return has_changed_cluster_; }

 private:
  // What commands have written to stdout directly, bypassing this printer.
  enum class StreamedOutput { kNothing, kText, kBackup };

  void FailStdoutInUse();

  OutputFormat format_;
  bool is_raw_ = false;
  bool is_buffered_ = false;
  const bool is_interactive_;
  ExitStatus exit_status_ = kOk;
  bool has_changed_cluster_ = false;
  StreamedOutput streamed_output_ = StreamedOutput::kNothing;
  int line_number_ = 0;
  mutable size_t printed_line_count_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_PRINTER_H_
