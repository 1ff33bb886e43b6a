// Prints the results and failures of a session's commands, and keeps its exit status. No text
// from outside that is printed here can control a terminal.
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
  kBare,  // the value of a read and the token of a write alone, for other programs
};

// Gives a text its colour on a terminal.
enum class Tone { kPlain, kAnswer, kRemark, kError };

// Members of the client's own JSON results.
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
  // `raw`: in the format kBare, strings have no quotes and no escapes.
  void set_format(OutputFormat format, bool raw = false) {
    format_ = format;
    raw_ = raw;
  }
  bool is_raw() const { return raw_ && format_ == OutputFormat::kBare; }
  // While this is true, lines may stay in the buffer.
  void set_buffers(bool buffers);

  // The next line of the script begins.
  void NextLine() { ++line_number_; }
  // Returns the position in the script, for errors: "line 3: "; empty at a terminal.
  std::string Where() const;

  // Prints a result, as text or as JSON.
  void Print(std::string_view text, Members own) const;
  void PrintLine(std::string_view line, Tone tone = Tone::kPlain) const;
  // How often that was called.
  size_t printed() const { return printed_; }
  // Prints what is no result, so that a program which reads stdout does not get it.
  void PrintNote(std::string_view line) const;
  // Tells a user on stderr that the command may not have done what was meant.
  void Hint(std::string_view line) const;
  // The command has failed.
  void Fail(std::string_view reason, const std::string& text);
  void Fail(std::string_view reason, const absl::Status& status);
  // Prints a failure, which need not be that of the command.
  void ReportError(std::string_view reason, const std::string& text, Members more) const;

  // A command is about to write a file. If `path` is stdout, nothing else is printed there from now
  // on. Returns false if earlier output would spoil the file, which is reported.
  bool ClaimOutput(const std::string& path, bool is_backup);
  // The same for lines that a command writes to stdout itself, among the results of other commands.
  bool ShareStdout();

  void RaiseExitStatus(ExitStatus status) { status_ = std::max(status_, status); }
  ExitStatus status() const { return status_; }
  // A command has changed something in the cluster, so a script cannot simply be repeated.
  void NoteChange() { has_changed_ = true; }
  bool has_changed() const { return has_changed_; }

 private:
  // What commands have written to stdout, beside the printer's lines.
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
