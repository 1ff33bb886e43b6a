#include "harness/report/read_replay.h"

#include "cluster/temp_dir.h"
#include "harness/report/read_transcript.h"
#include "harness/transcript/recording.h"
#include "harness/transcript/script/script.h"

namespace tidemark::report {

absl::StatusOr<Run> ReadReplay(std::string_view transcript, transcript::PlayOptions options) {
  const absl::StatusOr<transcript::Script> script = transcript::ParseScript(transcript);
  if (!script.ok()) return script.status();
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  transcript::Recording recording;
  options.dir = dir->path();
  options.recording = &recording;
  Play(*script, options);
  absl::StatusOr<Run> run = ReadTranscript(recording.text());
  if (!run.ok()) return run;
  if (const absl::StatusOr<Run> written = ReadTranscript(transcript); written.ok()) {
    run->title = written->title;
  }
  return run;
}

}  // namespace tidemark::report
