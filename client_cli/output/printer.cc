#include "client_cli/output/printer.h"

#include <cstdint>
#include <cstdio>
#include <utility>

#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/text/one_line.h"

namespace tidemark::cli {

using wire::Json;

Json::Member TypeMember(std::string_view type) { return {"type", Json::String(std::string(type))}; }

Json::Member TextMember(std::string name, std::string text) {
  return {std::move(name), Json::String(std::move(text))};
}

void PrintError(std::string_view text) {
  std::fprintf(stderr, "%s: %s\n", NameOf(Program::kClient), ManyLines(text).c_str());
}

void Printer::Print(std::string_view text, Members own) const {
  PrintLine(format_ == OutputFormat::kJson ? RenderOwn(std::move(own)) : text);
}

void Printer::PrintLine(std::string_view line) const {
  const std::string safe = format_ == OutputFormat::kJson ? OneLineOfJson(line) : ManyLines(line);
  std::printf("%s\n", safe.c_str());
  std::fflush(stdout);
}

void Printer::Remark(std::string_view line) const {
  std::fprintf(terminal_ ? stdout : stderr, "%s\n", OneLine(line).c_str());
  std::fflush(stdout);
}

void Printer::Fail(std::string_view reason, const std::string& text) {
  Worsen(kFailed);
  Complain(reason, text, {});
}

void Printer::Complain(std::string_view reason, const std::string& text, Members more) const {
  Members own = {TypeMember("client_error"), TextMember("reason", std::string(reason))};
  if (!Where().empty()) own.emplace_back("line", Json::Number(int64_t{line_number_}));
  own.insert(own.end(), more.begin(), more.end());
  own.push_back(TextMember("text", text));
  if (format_ == OutputFormat::kBare) {
    PrintError(OneLine(text));
  } else {
    Print(Where() + OneLine(text), std::move(own));
  }
}

void Printer::Fail(std::string_view reason, const absl::Status& status) {
  Fail(absl::IsUnimplemented(status) ? "not_possible" : reason, MessageOf(status));
}

std::string Printer::Where() const {
  if (terminal_ || line_number_ == 0) return "";  // 0: before the first line
  return Concat("line ", line_number_, ": ");
}

}  // namespace tidemark::cli
