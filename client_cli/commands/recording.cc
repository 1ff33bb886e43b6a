#include "client_cli/commands/recording.h"

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunRecord(const Record& record, ClusterControl* cluster, Printer* out) {
  if (!out->ClaimOutput(record.file, /*is_backup=*/false)) return;
  if (const absl::Status done = cluster->Record(record.file); !done.ok()) {
    return out->Fail("cannot_record", done);
  }
  out->Print(Concat("this session is recorded from its beginning to its end in ", record.file),
             {TypeMember("record_ok"), TextMember("file", record.file)});
}

void RunDiagram(const Diagram& diagram, ClusterControl* cluster, Printer* out) {
  if (!out->ClaimOutput(diagram.file, /*is_backup=*/false)) return;
  if (const absl::Status done = cluster->Draw(diagram.file); !done.ok()) {
    return out->Fail("cannot_draw", done);
  }
  out->Print(Concat("a picture of this session, for a browser: ", diagram.file),
             {TypeMember("diagram_ok"), TextMember("file", diagram.file)});
}

}  // namespace tidemark::cli
