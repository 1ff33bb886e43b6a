#include "node/recorder/files.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "node/recorder/codec.h"
#include "node/storage/wal/frame.h"
#include "node/storage/wal/identity.h"
#include "protocol/version.h"

namespace tidemark::recorder {
namespace {

constexpr std::string_view kFirstBytes = R"({"tidemark_recording")";

struct Place {
  std::string folder;  // with a trailing slash
  std::string name;
};

Place Split(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return {"./", path};
  return {path.substr(0, slash + 1), path.substr(slash + 1)};
}

// Returns N if `name` is "<of>.N", the name of a file of the recording `of`.
std::optional<uint64_t> NumberOf(std::string_view name, std::string_view of) {
  if (!name.starts_with(of) || name.size() < of.size() + 2 || name[of.size()] != '.') return {};
  return ParseNumber<uint64_t>(name.substr(of.size() + 1));
}

absl::StatusOr<uint32_t> FormatOf(const std::string& path, const json::Json& line) {
  const json::Json* const format = line.Find("tidemark_recording");
  if (format == nullptr) return absl::DataLossError(Concat(path, " is no recording of a node"));
  const std::string found = format->Canonical();
  for (uint32_t known = kOldestFormat; known <= kFormatVersion; ++known) {
    if (found == Concat(known)) return known;
  }
  const json::Json* const by = line.Find("version");
  return absl::FailedPreconditionError(Concat(
      path, " has format ", found, " of recordings, and this program reads formats ", kOldestFormat,
      " to ", kFormatVersion, ". Use the program of the version that wrote it, ",
      by != nullptr ? by->Canonical() : "which it does not name"));
}

std::optional<StdioContext> StdioContextIn(const json::Json& line) {
  const json::Json* const stock = line.Find("stock_replies");
  if (stock == nullptr || !stock->is_bool()) return std::nullopt;
  const json::Json* const id = line.Find("init_id");
  return StdioContext{stock->bool_value(),
                      id != nullptr && id->is_number() ? id->AsUint64() : std::nullopt};
}

void FindParts(size_t begin, RecordedFile* file) {
  const std::string_view bytes = file->bytes;
  uint64_t end = begin;
  while (end < bytes.size()) {
    const uint64_t place = storage::PlaceForFrame(end);
    if (place >= bytes.size()) break;
    const std::optional<storage::Frame> frame = storage::DecodeFrame(place, bytes.substr(place));
    if (!frame) break;
    const std::string_view record = bytes.substr(place, frame->RecordBytes());
    if (!storage::IsWhole(place, *frame, record)) break;
    end = place + record.size();
    const std::string_view part = storage::PayloadOf(record);
    if (static_cast<Part>(part.front()) == Part::kEnd) {
      file->complete = end == bytes.size();
      break;
    }
    file->parts.push_back(part);
  }
  file->torn_bytes = bytes.size() - end;
}

}  // namespace

bool CanBeRecording(std::string_view bytes) {
  return bytes.substr(0, kFirstBytes.size()) == kFirstBytes.substr(0, bytes.size());
}

NodeId NodeOf(std::string_view first_line) {
  const absl::StatusOr<json::Json> line = json::ParseJson(first_line);
  const json::Json* const node = line.ok() ? line->Find("node") : nullptr;
  return node != nullptr && node->is_string() ? node->string_value() : "";
}

std::string PathFor(const storage::FileSystem& files, const std::string& path, const NodeId& node) {
  const bool is_folder = path.ends_with('/') || files.Exists(path + "/.");
  if (!is_folder) return path;
  return Concat(path, path.ends_with('/') ? "" : "/", storage::DirectoryName(node));
}

absl::StatusOr<std::map<uint64_t, std::string>> FindFiles(const storage::FileSystem& files,
                                                          const std::string& path) {
  const Place place = Split(path);
  const absl::StatusOr<std::vector<std::string>> names = files.List(place.folder);
  if (!names.ok()) return names.status();
  std::map<uint64_t, std::string> found;
  for (const std::string& name : *names) {
    if (const auto number = NumberOf(name, place.name)) found[*number] = place.folder + name;
  }
  return found;
}

std::string FirstLine(const NodeId& node, int64_t unix_us, const StdioContext& stdio_context) {
  std::string line;
  json::ObjectWriter object(&line);
  object.Integer("tidemark_recording", kFormatVersion);
  object.String("node", node);
  object.String("version", protocol::kVersion);
  object.Integer("unix_us", unix_us);
  object.Bool("stock_replies", stdio_context.stock_replies);
  if (stdio_context.init_id) object.Integer("init_id", *stdio_context.init_id);
  object.Close();
  return line + "\n";
}

absl::StatusOr<std::unique_ptr<RecordedFile>> ReadRecordedFile(storage::FileSystem* files,
                                                               const std::string& path) {
  const auto opened = files->Open(path, storage::FileSystem::Mode::kRead);
  if (!opened.ok()) return opened.status();
  const absl::StatusOr<uint64_t> size = (*opened)->Size();
  if (!size.ok()) return size.status();
  auto file = std::make_unique<RecordedFile>();
  file->bytes.resize(*size);
  absl::Status read = (*opened)->ReadAt(0, *size, file->bytes.data());
  if (!read.ok()) return read;
  const size_t end = file->bytes.find('\n');
  if (end == std::string::npos && CanBeRecording(file->bytes)) {
    file->torn_bytes = *size;
    return file;
  }
  const absl::StatusOr<json::Json> line = json::ParseJson(file->bytes.substr(0, end));
  if (!line.ok() || !line->is_object()) {
    return absl::DataLossError(Concat(path, " is no recording of a node"));
  }
  const absl::StatusOr<uint32_t> format = FormatOf(path, *line);
  if (!format.ok()) return format.status();
  file->format = *format;
  const json::Json* const node = line->Find("node");
  if (node == nullptr || !node->is_string()) {
    return absl::DataLossError(Concat(path, " does not name its node"));
  }
  file->node = node->string_value();
  const json::Json* const release = line->Find("version");
  if (release != nullptr && release->is_string()) file->release = release->string_value();
  // Releases 0.2 and 0.3 call themselves 0.1.0, whose own format cannot be read.
  if (file->release == "0.1.0") file->release = file->format == 3 ? "0.2.0" : "0.3.0";
  const json::Json* const unix_us = line->Find("unix_us");
  if (unix_us != nullptr && unix_us->is_number()) file->unix_us = unix_us->AsInt64().value_or(0);
  file->stdio_context = StdioContextIn(*line);
  FindParts(end + 1, file.get());
  return file;
}

}  // namespace tidemark::recorder
