#include "common/text/text_file.h"

#include <algorithm>
#include <fstream>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/text/packed_format.h"
#include "common/text/trimmed.h"
#include "common/text/whole_file.h"

namespace tidemark {
namespace {

using namespace std::string_view_literals;

std::string_view WithoutMarks(std::string_view line) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  while (line.starts_with(kMark)) line.remove_prefix(kMark.size());
  return line;
}

// Passes the lines in `raw`, which has no LF, to `handler`, and counts them in `*number`. If
// `whole` is true, the file has no LFs at all, so each CR ends a line. Otherwise a CR may be part
// of a comment or value.
template <typename Handler>
void Split(const LineSplitter::Line& raw, bool whole, size_t* number, const Handler& handler) {
  const std::string_view problem = WideEncodingProblem(raw.text);
  if (raw.truncated || !problem.empty()) {
    return handler({WithoutMarks(raw.text), raw.text, ++*number, raw.truncated, problem});
  }
  std::string_view rest = WithoutLastBlanks(raw.text);
  do {
    const size_t end = whole ? std::min(rest.find('\r'), rest.size()) : rest.size();
    const std::string_view line = WithoutLastBlanks(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
    handler({WithoutMarks(line), line, ++*number, false, ""});
  } while (!rest.empty());
}

void Hand(const LineSplitter::Line& raw, bool whole, size_t* number,
          const TextStream::Handler& handler) {
  Split(raw, whole, number, [&](const TextLine& line) {
    if (!line.text.empty() || line.truncated) handler(line);
  });
}

}  // namespace

// Judges by a byte-order mark or by zero bytes at the start. Each line of a file is checked,
// because PowerShell's >> appends UTF-16 to any file.
std::string_view WideEncodingProblem(std::string_view line) {
  if (line.size() < 2 || (line[0] > 0 && line[0] < 0x7F && line[1] != 0)) return "";
  std::string zeros(line.substr(0, 4));
  for (char& c : zeros) c = c == 0 ? '0' : 'x';
  if (line.starts_with("\xFF\xFE\0\0"sv) || line.starts_with("\0\0\xFE\xFF"sv) || zeros == "x000" ||
      zeros == "000x") {
    return "the text is UTF-32; save it as UTF-8";
  }
  if (line.starts_with("\xFF\xFE") || line.starts_with("\xFE\xFF") || zeros == "x0x0" ||
      zeros == "0x0x") {
    return "the text is UTF-16; save it as UTF-8";
  }
  return "";
}

TextStream::TextStream(size_t max_line_bytes, const LineSplitter::LimitOverride& limit_override)
    : lines_(max_line_bytes, [limit_override](std::string_view beginning) {
        return limit_override ? limit_override(WithoutMarks(beginning)) : 0;
      }) {}

void TextStream::Take(std::string_view bytes, const Handler& handler) {
  while (!bytes.empty()) {
    if (const auto line = lines_.Next(&bytes)) Hand(*line, /*whole=*/false, &number_, handler);
  }
}

void TextStream::End(const Handler& handler) {
  if (const auto line = lines_.Last()) Hand(*line, /*whole=*/number_ == 0, &number_, handler);
}

std::vector<TextLine> AllTextLines(std::string_view bytes) {
  std::vector<TextLine> lines;
  const bool whole = bytes.find('\n') == std::string_view::npos;
  for (size_t number = 0; !bytes.empty();) {
    const std::string_view raw = bytes.substr(0, bytes.find('\n'));
    bytes.remove_prefix(std::min(raw.size() + 1, bytes.size()));
    Split({raw}, whole, &number, [&](const TextLine& line) { lines.push_back(line); });
  }
  return lines;
}

std::vector<TextLine> TextLines(std::string_view bytes) {
  std::vector<TextLine> lines = AllTextLines(bytes);
  std::erase_if(lines, [](const TextLine& line) { return line.text.empty(); });
  return lines;
}

std::string_view FirstLineThatIsNoComment(std::string_view bytes) {
  for (const TextLine& line : TextLines(bytes)) {
    if (!Trimmed(line.text).starts_with('#')) return Trimmed(line.text);
  }
  return "";
}

absl::StatusOr<std::string> CleanText(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size() + 1);
  size_t last = 0;
  for (const TextLine& line : TextLines(bytes)) {
    if (!line.problem.empty()) {
      return absl::InvalidArgumentError(Concat(line.number, ": ", line.problem));
    }
    text.append(line.number - last - 1, '\n').append(line.text).push_back('\n');
    last = line.number;
  }
  return text;
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadWholeFile(path);
  if (!bytes.ok()) return bytes.status();
  absl::StatusOr<std::string> text = CleanText(*bytes);
  if (text.ok()) return text;
  return absl::InvalidArgumentError(Concat(path, ":", std::string(text.status().message())));
}

std::string ReadFileBeginning(const std::string& path) {
  std::string bytes(kFormatBytes, '\0');
  std::ifstream file(path);
  bytes.resize(static_cast<size_t>(file.read(bytes.data(), kFormatBytes).gcount()));
  return bytes;
}

}  // namespace tidemark
