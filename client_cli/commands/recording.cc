#include "client_cli/commands/recording.h"

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunRecord(const RecordSession& record, ClusterControl* cluster, Printer* out) {
  if (!out->ClaimOutputFile(record.file, /*is_backup=*/false)) return;
  const absl::StatusOr<std::string> replay_command = cluster->RecordTranscript(record.file);
  if (!replay_command.ok()) return out->Fail("cannot_record", replay_command.status());
  out->PrintResult(Concat("this session is recorded from its beginning to its end in ", record.file,
                          "\nto run it as a test: ", *replay_command),
                   {TypeField("record_ok"), TextField("file", record.file),
                    TextField("replay", *replay_command)});
}

void RunDiagram(const SaveDiagram& diagram, ClusterControl* cluster, Printer* out) {
  if (!out->ClaimOutputFile(diagram.file, /*is_backup=*/false)) return;
  if (const absl::Status status = cluster->DrawDiagram(diagram.file); !status.ok()) {
    return out->Fail("cannot_draw", status);
  }
  out->PrintResult(Concat("a picture of this session, for a browser: ", diagram.file),
                   {TypeField("diagram_ok"), TextField("file", diagram.file)});
}

}  // namespace tidemark::cli
