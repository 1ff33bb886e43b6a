// Changes fields of a node's recording, with valid checksums, then runs it again and merges it.
// Whatever is in a file, both must end with a result or with an error, and not with a crash.
//
//   forged FILE [COUNT [SEED]]    FILE is one of the files of a recording
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/text/atomic_file.h"
#include "harness/recording/golden/schedule.h"
#include "harness/recording/merge.h"
#include "harness/recording/read_boots.h"
#include "harness/recording/rerun.h"
#include "node/recorder/codec.h"
#include "node/recorder/files.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/frame.h"

namespace tidemark::recording {

using recorder::ReadRecordedFile;

namespace {

constexpr unsigned kTimeoutSeconds = 60;
// Limits the parts used from a recording, because every attempt replays it from the start.
constexpr size_t kMaxParts = 1'500;

using Parts = std::vector<std::string>;

size_t RandomBelow(size_t limit, Random* random) {
  return static_cast<size_t>(random->Next() % limit);
}

// Returns the index of a random part. Every kind of part is equally likely, however rare it is.
size_t PickRandomPart(const Parts& parts, Random* random) {
  std::map<char, std::vector<size_t>> indexes_by_kind;
  for (size_t i = 0; i < parts.size(); ++i) indexes_by_kind[parts[i].front()].push_back(i);
  const auto kind = std::next(indexes_by_kind.begin(),
                              static_cast<ptrdiff_t>(RandomBelow(indexes_by_kind.size(), random)));
  return kind->second[RandomBelow(kind->second.size(), random)];
}

// Corrupts a number at a random offset in `part`, since the field boundaries are unknown here.
void CorruptField(std::string* part, Random* random) {
  constexpr std::array<uint64_t, 6> kEdgeValues = {0, 1, 2, 0xffffffff, INT64_MAX, UINT64_MAX};
  const size_t offset = 1 + RandomBelow(part->size() - 1, random);
  const auto byte = static_cast<uint8_t>((*part)[offset]);
  switch (random->Next() % 4) {
    case 0:
      (*part)[offset] = static_cast<char>(byte + 1);
      break;
    case 1:
      (*part)[offset] = static_cast<char>(byte - 1);
      break;
    case 2:
      (*part)[offset] = static_cast<char>(random->Next());
      break;
    default: {
      const uint64_t number = kEdgeValues[RandomBelow(kEdgeValues.size(), random)];
      for (size_t i = 0; i < 8 && offset + i < part->size(); ++i) {
        (*part)[offset + i] = static_cast<char>(number >> (8 * i));
      }
    }
  }
}

void CorruptParts(Parts* parts, Random* random) {
  const size_t index = PickRandomPart(*parts, random);
  const auto position = parts->begin() + static_cast<ptrdiff_t>(index);
  switch (random->Next() % 16) {
    case 0:
      parts->erase(position);
      break;
    case 1:
      parts->insert(position, std::string(*position));
      break;
    case 2:
      std::swap(*position, (*parts)[PickRandomPart(*parts, random)]);
      break;
    default:
      if (position->size() > 1) CorruptField(&*position, random);
  }
}

std::string EncodeFile(const std::string& first_line, const Parts& parts) {
  std::string file = first_line;
  for (const std::string& part : parts) {
    file.resize(storage::NextFramePosition(file.size()));
    const size_t offset = file.size();
    file.append(storage::kFrameBytes, '\0').append(part);
    storage::SealRecord(offset, /*synced_position=*/0, offset, &file);
  }
  return file;
}

// Merges or reruns the recording in a child process, and returns its waitpid status.
int RunInChild(const std::string& path, bool should_merge) {
  std::fflush(nullptr);
  const pid_t child = fork();
  if (child == 0) {
    alarm(kTimeoutSeconds);
    if (should_merge) {
      const auto recordings = ReadBoots({path});
      if (!recordings.ok()) _exit(2);
      const std::vector<Timeline> timelines = BuildTimelines(recordings->boots);
      (void)MergeToTranscript(timelines);
      (void)FormatRequestsAndFaults(BuildSchedule(timelines.back()));
      _exit(0);
    }
    const auto result = Rerun(storage::PosixFileSystem(), path, /*colour=*/false);
    _exit(!result.ok() ? 2 : result->difference.empty() ? 0 : 1);
  }
  int status = 0;
  waitpid(child, &status, 0);
  return status;
}

int Main(const std::string& path, int attempt_count, uint64_t seed) {
  const auto file = ReadRecordedFile(storage::PosixFileSystem(), path);
  if (!file.ok()) {
    std::fprintf(stderr, "%s\n", std::string(file.status().message()).c_str());
    return 2;
  }
  const std::string first_line = (*file)->bytes.substr(0, (*file)->bytes.find('\n') + 1);
  Parts original_parts((*file)->parts.begin(), (*file)->parts.end());
  original_parts.resize(std::min(original_parts.size(), kMaxParts));
  const auto folder = cluster::TempDir::Create();
  if (!folder.ok()) {
    std::fprintf(stderr, "%s\n", std::string(folder.status().message()).c_str());
    return 2;
  }
  const std::string forged_path = Concat(folder->path(), "/forged.", getpid());
  std::map<std::string, int> counts_by_result;
  int crash_count = 0;
  for (int i = 0; i < attempt_count; ++i) {
    Random random(seed + static_cast<uint64_t>(i));
    Parts parts = original_parts;
    CorruptParts(&parts, &random);
    TM_ASSERT(WriteFileAtomically(forged_path, EncodeFile(first_line, parts)).ok());
    for (const bool should_merge : {false, true}) {
      const int status = RunInChild(forged_path, should_merge);
      const std::string action_name = should_merge ? "merge" : "rerun";
      if (WIFEXITED(status)) {
        ++counts_by_result[Concat(action_name, " ends with ", WEXITSTATUS(status))];
        continue;
      }
      ++crash_count;
      std::printf("%s crashes with signal %d: forged %s 1 %lu\n", action_name.c_str(),
                  WTERMSIG(status), path.c_str(), seed + static_cast<uint64_t>(i));
    }
  }
  for (const auto& [result, times] : counts_by_result) {
    std::printf("%s: %d times\n", result.c_str(), times);
  }
  return crash_count == 0 ? 0 : 1;
}

}  // namespace
}  // namespace tidemark::recording

int main(int argc, char** argv) {
  if (argc < 2) {
    std::fputs("usage: forged FILE [COUNT [SEED]]\n", stderr);
    return 2;
  }
  const int count = argc > 2 ? std::atoi(argv[2]) : 100;
  const uint64_t seed = argc > 3 ? std::strtoull(argv[3], nullptr, 10) : 1;
  return tidemark::recording::Main(argv[1], count, seed);
}
