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
#include "client_cli/exit_status.h"
#include "common/json/json.h"

namespace tidemark::cli {

enum class OutputFormat {
  kText,
  kJson,  // JSON lines
  kBare,  // only the result, such as a read's value or a write's session token, for scripts
};

// Selects a text's colour on a terminal.
enum class Tone { kPlain, kAnswer, kRemark, kError };

// These functions build fields for the client's own JSON output.
json::Json::Member TypeMember(std::string_view type);
json::Json::Member TextMember(std::string name, std::string text);

// Prints to stderr, after the name of the program.
void PrintError(std::string_view text);

// Returns false once a write to stdout has failed, as when a pipe was closed.
bool StdoutHasReader();

class Printer {
 public:
  using Members = std::vector<json::Json::Member>;

  // `terminal`: a user types the commands and reads stdout.
  Printer(OutputFormat format, bool terminal) : format_(format), terminal_(terminal) {}

  OutputFormat format() const { return format_; }
  // With `raw`, the format kBare prints strings without quotes or escapes.
  void set_format(OutputFormat format, bool raw = false) {
    format_ = format;
    raw_ = raw;
  }
  bool is_raw() const { return raw_ && format_ == OutputFormat::kBare; }
  // If true, stdout is not flushed after each line.
  void set_buffers(bool buffers);

  // Advances the script's line number, which error messages show.
  void NextLine() { ++line_number_; }
  // Returns the position in the script, for errors: "line 3: ". Empty at a terminal and for a
  // single command.
  std::string Where() const;

  // Prints a result, as text or as JSON.
  void Print(std::string_view text, Members own) const;
  void PrintLine(std::string_view line, Tone tone = Tone::kPlain) const;
  // The number of PrintLine calls so far.
  size_t printed() const { return printed_; }
  // Prints a remark: to stdout if `terminal_` is set, and otherwise to stderr, so that scripts do
  // not read it as a result.
  void PrintNote(std::string_view line) const;
  // Prints a warning or hint on stderr.
  void Hint(std::string_view line) const;
  // Prints an error, and raises the exit status to kFailed.
  void Fail(std::string_view reason, const std::string& text);
  void Fail(std::string_view reason, const absl::Status& status);
  // Prints an error without changing the exit status.
  void ReportError(std::string_view reason, const std::string& text, Members more) const;

  // Call this before a command writes the file `path`. If that is stdout, reserves stdout for the
  // file. Prints an error and returns false if earlier output would corrupt the file.
  bool ClaimOutput(const std::string& path, bool is_backup);
  // Call this before a command streams lines to stdout. Fails if stdout already carries a backup.
  bool ShareStdout();

  void RaiseExitStatus(ExitStatus status) { status_ = std::max(status_, status); }
  ExitStatus status() const { return status_; }
  // Records that a command has changed the cluster, so rerunning the script is unsafe.
  void NoteChange() { has_changed_ = true; }
  bool has_changed() const { return has_changed_; }

 private:
  // What commands have written to stdout directly, bypassing this printer.
  enum class Streamed { kNothing, kText, kBackup };

  void RefuseStdout();

  OutputFormat format_;
  bool raw_ = false;
  bool buffers_ = false;
  const bool terminal_;
  ExitStatus status_ = kOk;
  bool has_changed_ = false;
  Streamed stdout_has_ = Streamed::kNothing;
  int line_number_ = 0;
  mutable size_t printed_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_PRINTER_H_
