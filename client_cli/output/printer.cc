#include "client_cli/output/printer.h"

#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <utility>

#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/posix/terminal.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"

namespace tidemark::cli {

using json::Json;

namespace {

bool IsTerminalStream(const std::FILE* stream) {
  static const bool is_stdout_terminal = isatty(STDOUT_FILENO) != 0;
  static const bool is_stderr_terminal = isatty(STDERR_FILENO) != 0;
  return stream == stdout ? is_stdout_terminal : is_stderr_terminal;
}

std::string_view ColourOf(TextStyle style) {
  static const bool uses_colours = ShowsColours(STDOUT_FILENO) || ShowsColours(STDERR_FILENO);
  if (!uses_colours) return "";
  switch (style) {
    case TextStyle::kDefault:
      break;
    case TextStyle::kAnswer:
      return "\033[32m";
    case TextStyle::kRemark:
      return "\033[33m";
    case TextStyle::kError:
      return "\033[31m";
  }
  return "";
}

void PutLine(std::string text, TextStyle style, std::FILE* stream) {
  if (stream != stdout) std::fflush(stdout);  // keep the order if both streams go to one file
  if (IsTerminalStream(stream) && !ColourOf(style).empty()) {
    text = Concat(ColourOf(style), text, "\033[0m");
  }
  text += '\n';
  std::fwrite(text.data(), 1, text.size(), stream);
}

// Unquotes the JSON strings in `lines`, whose fields are separated by tabs.
std::string UnquoteStrings(std::string_view lines) {
  std::string raw;
  while (true) {
    const std::string_view field = lines.substr(0, lines.find_first_of("\t\n"));
    const absl::StatusOr<Json> value = field.starts_with('"') ? json::ParseJson(field) : Json();
    raw += value.ok() && value->is_string() ? value->string_value() : field;
    if (field.size() == lines.size()) return raw;
    raw += lines[field.size()];
    lines.remove_prefix(field.size() + 1);
  }
}

}  // namespace

Json::Member TypeField(std::string_view type) { return {"type", Json::String(std::string(type))}; }

Json::Member TextField(std::string name, std::string text) {
  return {std::move(name), Json::String(std::move(text))};
}

void PrintError(std::string_view text) {
  PutLine(Concat(NameOf(Program::kClient), ": ", ManyLines(text)), TextStyle::kError, stderr);
}

bool IsStdoutWritable() { return std::ferror(stdout) == 0; }

void Printer::set_buffered(bool is_buffered) {
  if (std::exchange(is_buffered_, is_buffered) && !is_buffered) std::fflush(stdout);
}

void Printer::PrintResult(std::string_view text, JsonFields json_fields) const {
  PrintLine(format_ == OutputFormat::kJson ? RenderClientJson(std::move(json_fields)) : text);
}

void Printer::PrintLine(std::string_view line, TextStyle style) const {
  std::string escaped = format_ == OutputFormat::kJson ? OneLineOfJson(line) : ManyLines(line);
  if (is_raw()) {
    escaped =
        IsTerminalStream(stdout) ? ManyLines(UnquoteStrings(escaped)) : UnquoteStrings(escaped);
  }
  PutLine(std::move(escaped), format_ == OutputFormat::kText ? style : TextStyle::kDefault, stdout);
  ++printed_line_count_;
  if (!is_buffered_) std::fflush(stdout);
}

void Printer::PrintNote(std::string_view line) const {
  PutLine(OneLine(line), TextStyle::kRemark, is_interactive_ ? stdout : stderr);
  std::fflush(stdout);
}

void Printer::PrintHint(std::string_view line) const {
  PutLine(OneLine(line), TextStyle::kRemark, stderr);
}

void Printer::Fail(std::string_view reason, const std::string& text) {
  RaiseExitStatus(kFailed);
  ReportError(reason, text, {});
}

void Printer::ReportError(std::string_view reason, const std::string& text,
                          JsonFields extra_fields) const {
  JsonFields json_fields = {TypeField("client_error"), TextField("reason", std::string(reason))};
  if (!LinePrefix().empty()) json_fields.emplace_back("line", Json::Number(int64_t{line_number_}));
  json_fields.append_range(extra_fields);
  json_fields.push_back(TextField("text", text));
  if (format_ == OutputFormat::kBare) {
    PrintError(LinePrefix() + OneLine(text));
  } else if (format_ == OutputFormat::kJson) {
    PrintLine(RenderClientJson(std::move(json_fields)));
  } else {
    PrintLine(LinePrefix() + OneLine(text), TextStyle::kError);
  }
}

void Printer::Fail(std::string_view reason, const absl::Status& status) {
  Fail(absl::IsUnimplemented(status) ? "not_possible" : reason, MessageOf(status));
}

std::string Printer::LinePrefix() const {
  if (is_interactive_ || line_number_ == 0) return "";  // 0: before the first line
  return Concat("line ", line_number_, ": ");
}

bool Printer::ClaimOutputFile(const std::string& path, bool is_backup) {
  if (!SharesStdout(path) || (!IsStdoutReserved() && isatty(STDOUT_FILENO) != 0)) return true;
  const bool has_lines = printed_line_count() > 0 && !IsStdoutReserved();
  if (has_lines || streamed_output_ == StreamedOutput::kBackup ||
      (is_backup && streamed_output_ != StreamedOutput::kNothing)) {
    FailStdoutInUse();
    return false;
  }
  ReserveStdoutFor(path);
  streamed_output_ = is_backup ? StreamedOutput::kBackup : StreamedOutput::kText;
  return true;
}

bool Printer::BeginStreamingToStdout() {
  if (streamed_output_ == StreamedOutput::kBackup) {
    FailStdoutInUse();
    return false;
  }
  streamed_output_ = StreamedOutput::kText;
  return true;
}

void Printer::FailStdoutInUse() {
  Fail("cannot_write",
       "stdout has the output of an earlier command, and the two would spoil each other: name "
       "a file, or run this command alone");
}

}  // namespace tidemark::cli
