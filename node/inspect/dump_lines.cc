#include "node/inspect/dump_lines.h"

#include <algorithm>

#include "common/json/fields.h"
#include "common/json/object_writer.h"
#include "node/wire/disk/record_text.h"
#include "node/wire/disk/state_fields.h"

namespace tidemark::inspect {
namespace {

using json::ObjectWriter;

// Returns the JSON line {<fields>}.
template <typename Fields>
std::string JsonLine(Fields write_fields) {
  std::string line;
  ObjectWriter object(&line);
  write_fields(&object);
  object.Close();
  return line;
}

// Returns the JSON line {"<kind>": {<fields>}}.
template <typename Fields>
std::string JsonLine(std::string_view kind, Fields write_fields) {
  return JsonLine([&](ObjectWriter* object) { *object->Begin(kind) += JsonLine(write_fields); });
}

}  // namespace

std::string IdentityLine(std::string_view directory, const storage::Identity& identity) {
  return JsonLine("identity", [&](ObjectWriter* fields) {
    fields->String("directory", directory);
    fields->String("node_id", identity.owner.id);
    fields->Strings("node_ids", identity.node_ids);
    fields->Hex("incarnation", identity.owner.incarnation.value(), 16);
    fields->HexOrNull("cluster", identity.cluster.value(), 8);
  });
}

std::string SnapshotLine(std::string_view file, const raft::Snapshot& snapshot,
                         const kv::StateHeader& header) {
  return JsonLine("snapshot", [&](ObjectWriter* fields) {
    fields->String("file", file);
    fields->Integer("term", snapshot.last_included.term.value());
    fields->Integer("index", snapshot.last_included.index.value());
    fields->Integer("bytes", snapshot.file_bytes);
    fields->Hex("checksum", snapshot.checksum, 16);
    ObjectWriter configuration(fields->Begin("configuration"));
    wire::AppendConfigurationText(snapshot.configuration, &configuration);
    configuration.Close();
    json::JsonFieldWriter(fields).Object("state", header);
  });
}

std::string KeyLine(const kv::KeyPart& key, protocol::LogIndex versions_start_index) {
  return JsonLine([&](ObjectWriter* object) {
    object->Value("key", key.key);
    object->Value("value", key.value);
    const auto& [mod_index, ttl_ms, deadline_ms] = key.version;
    if (versions_start_index != 0) {
      object->Integer("mod_index", std::max(mod_index, versions_start_index));
    }
    if (ttl_ms != 0) object->Integer("ttl_ms", ttl_ms);
    if (deadline_ms != 0) object->Integer("deadline_ms", deadline_ms);
  });
}

std::string RecordLine(std::string_view file, uint64_t offset, bool in_snapshot,
                       const server::Record& record) {
  return JsonLine([&](ObjectWriter* object) {
    object->String("file", file);
    object->Integer("offset", offset);
    if (in_snapshot) object->Bool("in_snapshot", true);
    wire::AppendRecordText(record, object);
  });
}

std::string ProblemLine(std::string_view problem) {
  return JsonLine([&](ObjectWriter* object) { object->String("problem", problem); });
}

std::string NoteLine(std::string_view note) {
  return JsonLine([&](ObjectWriter* object) { object->String("note", note); });
}

}  // namespace tidemark::inspect
