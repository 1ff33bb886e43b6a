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

constexpr std::string_view kHeaderPrefix = R"({"tidemark_recording")";

struct PathParts {
  std::string folder;  // with a trailing slash
  std::string name;
};

PathParts SplitPath(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return {"./", path};
  return {path.substr(0, slash + 1), path.substr(slash + 1)};
}

// Returns N if `name` is "<base_name>.N", the name of a file of that recording.
std::optional<uint64_t> ParseFileNumber(std::string_view name, std::string_view base_name) {
  if (!name.starts_with(base_name) || name.size() < base_name.size() + 2 ||
      name[base_name.size()] != '.') {
    return {};
  }
  return ParseNumber<uint64_t>(name.substr(base_name.size() + 1));
}

absl::StatusOr<uint32_t> ParseFormatVersion(const std::string& path, const json::Json& header) {
  const json::Json* const format = header.Find("tidemark_recording");
  if (format == nullptr) return absl::DataLossError(Concat(path, " is no recording of a node"));
  const std::string format_text = format->Canonical();
  for (uint32_t version = kOldestReadableFormat; version <= kFormatVersion; ++version) {
    if (format_text == Concat(version)) return version;
  }
  const json::Json* const writer_version = header.Find("version");
  return absl::FailedPreconditionError(
      Concat(path, " has format ", format_text, " of recordings, and this program reads formats ",
             kOldestReadableFormat, " to ", kFormatVersion,
             ". Use the program of the version that wrote it, ",
             writer_version != nullptr ? writer_version->Canonical() : "which it does not name"));
}

std::optional<StdioContext> ParseStdioContext(const json::Json& header) {
  const json::Json* const maelstrom_fields_only = header.Find("stock_replies");
  if (maelstrom_fields_only == nullptr || !maelstrom_fields_only->is_bool()) return std::nullopt;
  const json::Json* const init_id = header.Find("init_id");
  return StdioContext{
      maelstrom_fields_only->bool_value(),
      init_id != nullptr && init_id->is_number() ? init_id->AsUint64() : std::nullopt};
}

void SplitIntoParts(size_t begin, RecordedFile* file) {
  const std::string_view bytes = file->bytes;
  uint64_t end = begin;
  while (end < bytes.size()) {
    const uint64_t offset = storage::NextFramePosition(end);
    if (offset >= bytes.size()) break;
    const std::optional<storage::RecordFrame> frame =
        storage::DecodeFrame(offset, bytes.substr(offset));
    if (!frame) break;
    const std::string_view record = bytes.substr(offset, frame->RecordBytes());
    if (!storage::IsIntact(offset, *frame, record)) break;
    end = offset + record.size();
    const std::string_view part = storage::PayloadOf(record);
    if (static_cast<PartType>(part.front()) == PartType::kEnd) {
      file->is_complete = end == bytes.size();
      break;
    }
    file->parts.push_back(part);
  }
  file->torn_bytes = bytes.size() - end;
}

}  // namespace

bool CanBeRecording(std::string_view bytes) {
  return bytes.substr(0, kHeaderPrefix.size()) == kHeaderPrefix.substr(0, bytes.size());
}

NodeId ParseNodeFromHeader(std::string_view first_line) {
  const absl::StatusOr<json::Json> line = json::ParseJson(first_line);
  const json::Json* const node = line.ok() ? line->Find("node") : nullptr;
  return node != nullptr && node->is_string() ? node->string_value() : "";
}

std::string RecordingPathFor(const storage::FileSystem& files, const std::string& path,
                             const NodeId& node) {
  const bool is_folder = path.ends_with('/') || files.Exists(path + "/.");
  if (!is_folder) return path;
  return Concat(path, path.ends_with('/') ? "" : "/", storage::DirectoryName(node));
}

absl::StatusOr<std::map<uint64_t, std::string>> FindRecordingFiles(const storage::FileSystem& files,
                                                                   const std::string& path) {
  const PathParts parts = SplitPath(path);
  const absl::StatusOr<std::vector<std::string>> names = files.List(parts.folder);
  if (!names.ok()) return names.status();
  std::map<uint64_t, std::string> paths_by_number;
  for (const std::string& name : *names) {
    if (const auto number = ParseFileNumber(name, parts.name)) {
      paths_by_number[*number] = parts.folder + name;
    }
  }
  return paths_by_number;
}

std::string FormatHeaderLine(const NodeId& node, int64_t unix_us,
                             const StdioContext& stdio_context) {
  std::string line;
  json::ObjectWriter object(&line);
  object.Integer("tidemark_recording", kFormatVersion);
  object.String("node", node);
  object.String("version", protocol::kVersion);
  object.Integer("unix_us", unix_us);
  object.Bool("stock_replies", stdio_context.maelstrom_fields_only);
  if (stdio_context.init_id) object.Integer("init_id", *stdio_context.init_id);
  object.Close();
  return line + "\n";
}

absl::StatusOr<std::unique_ptr<RecordedFile>> ReadRecordedFile(storage::FileSystem* files,
                                                               const std::string& path) {
  const auto opened_file = files->Open(path, storage::FileSystem::OpenMode::kRead);
  if (!opened_file.ok()) return opened_file.status();
  const absl::StatusOr<uint64_t> size = (*opened_file)->Size();
  if (!size.ok()) return size.status();
  auto file = std::make_unique<RecordedFile>();
  file->bytes.resize(*size);
  absl::Status read_status = (*opened_file)->ReadAt(0, *size, file->bytes.data());
  if (!read_status.ok()) return read_status;
  const size_t header_end = file->bytes.find('\n');
  if (header_end == std::string::npos && CanBeRecording(file->bytes)) {
    file->torn_bytes = *size;
    return file;
  }
  const absl::StatusOr<json::Json> header = json::ParseJson(file->bytes.substr(0, header_end));
  if (!header.ok() || !header->is_object()) {
    return absl::DataLossError(Concat(path, " is no recording of a node"));
  }
  const absl::StatusOr<uint32_t> format = ParseFormatVersion(path, *header);
  if (!format.ok()) return format.status();
  file->format = *format;
  const json::Json* const node = header->Find("node");
  if (node == nullptr || !node->is_string()) {
    return absl::DataLossError(Concat(path, " does not name its node"));
  }
  file->node = node->string_value();
  const json::Json* const release = header->Find("version");
  if (release != nullptr && release->is_string()) file->release = release->string_value();
  // Releases 0.2 and 0.3 call themselves 0.1.0, whose own format cannot be read.
  if (file->release == "0.1.0") file->release = file->format == 3 ? "0.2.0" : "0.3.0";
  const json::Json* const unix_us = header->Find("unix_us");
  if (unix_us != nullptr && unix_us->is_number()) file->unix_us = unix_us->AsInt64().value_or(0);
  file->stdio_context = ParseStdioContext(*header);
  SplitIntoParts(header_end + 1, file.get());
  return file;
}

}  // namespace tidemark::recorder
