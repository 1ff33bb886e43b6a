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

bool IsShown(const std::FILE* stream) {
  static const bool out = isatty(STDOUT_FILENO) != 0;
  static const bool errors = isatty(STDERR_FILENO) != 0;
  return stream == stdout ? out : errors;
}

std::string_view ColourOf(Tone tone) {
  static const bool wanted = ShowsColours(STDOUT_FILENO) || ShowsColours(STDERR_FILENO);
  if (!wanted) return "";
  switch (tone) {
    case Tone::kPlain:
      break;
    case Tone::kAnswer:
      return "\033[32m";
    case Tone::kRemark:
      return "\033[33m";
    case Tone::kError:
      return "\033[31m";
  }
  return "";
}

void PutLine(std::string text, Tone tone, std::FILE* stream) {
  if (stream != stdout) std::fflush(stdout);  // keep the order if both streams go to one file
  if (IsShown(stream) && !ColourOf(tone).empty()) text = Concat(ColourOf(tone), text, "\033[0m");
  text += '\n';
  std::fwrite(text.data(), 1, text.size(), stream);
}

// Unquotes the JSON strings in `lines`, whose fields are separated by tabs.
std::string WithoutQuotes(std::string_view lines) {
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

Json::Member TypeMember(std::string_view type) { return {"type", Json::String(std::string(type))}; }

Json::Member TextMember(std::string name, std::string text) {
  return {std::move(name), Json::String(std::move(text))};
}

void PrintError(std::string_view text) {
  PutLine(Concat(NameOf(Program::kClient), ": ", ManyLines(text)), Tone::kError, stderr);
}

bool StdoutHasReader() { return std::ferror(stdout) == 0; }

void Printer::set_buffers(bool buffers) {
  if (std::exchange(buffers_, buffers) && !buffers) std::fflush(stdout);
}

void Printer::Print(std::string_view text, Members own) const {
  PrintLine(format_ == OutputFormat::kJson ? RenderOwn(std::move(own)) : text);
}

void Printer::PrintLine(std::string_view line, Tone tone) const {
  std::string safe = format_ == OutputFormat::kJson ? OneLineOfJson(line) : ManyLines(line);
  if (is_raw()) safe = IsShown(stdout) ? ManyLines(WithoutQuotes(safe)) : WithoutQuotes(safe);
  PutLine(std::move(safe), format_ == OutputFormat::kText ? tone : Tone::kPlain, stdout);
  ++printed_;
  if (!buffers_) std::fflush(stdout);
}

void Printer::PrintNote(std::string_view line) const {
  PutLine(OneLine(line), Tone::kRemark, terminal_ ? stdout : stderr);
  std::fflush(stdout);
}

void Printer::Hint(std::string_view line) const { PutLine(OneLine(line), Tone::kRemark, stderr); }

void Printer::Fail(std::string_view reason, const std::string& text) {
  RaiseExitStatus(kFailed);
  ReportError(reason, text, {});
}

void Printer::ReportError(std::string_view reason, const std::string& text, Members more) const {
  Members own = {TypeMember("client_error"), TextMember("reason", std::string(reason))};
  if (!Where().empty()) own.emplace_back("line", Json::Number(int64_t{line_number_}));
  own.insert(own.end(), more.begin(), more.end());
  own.push_back(TextMember("text", text));
  if (format_ == OutputFormat::kBare) {
    PrintError(Where() + OneLine(text));
  } else if (format_ == OutputFormat::kJson) {
    PrintLine(RenderOwn(std::move(own)));
  } else {
    PrintLine(Where() + OneLine(text), Tone::kError);
  }
}

void Printer::Fail(std::string_view reason, const absl::Status& status) {
  Fail(absl::IsUnimplemented(status) ? "not_possible" : reason, MessageOf(status));
}

std::string Printer::Where() const {
  if (terminal_ || line_number_ == 0) return "";  // 0: before the first line
  return Concat("line ", line_number_, ": ");
}

bool Printer::ClaimOutput(const std::string& path, bool is_backup) {
  if (!SharesStdout(path) || (!IsStdoutReserved() && isatty(STDOUT_FILENO) != 0)) return true;
  const bool has_lines = printed() > 0 && !IsStdoutReserved();
  if (has_lines || stdout_has_ == Streamed::kBackup ||
      (is_backup && stdout_has_ != Streamed::kNothing)) {
    RefuseStdout();
    return false;
  }
  ReserveStdoutFor(path);
  stdout_has_ = is_backup ? Streamed::kBackup : Streamed::kText;
  return true;
}

bool Printer::ShareStdout() {
  if (stdout_has_ == Streamed::kBackup) {
    RefuseStdout();
    return false;
  }
  stdout_has_ = Streamed::kText;
  return true;
}

void Printer::RefuseStdout() {
  Fail("cannot_write",
       "stdout has the output of an earlier command, and the two would spoil each other: name "
       "a file, or run this command alone");
}

}  // namespace tidemark::cli
