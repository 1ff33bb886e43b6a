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

constexpr unsigned kMaxSeconds = 60;
// Limits the records used from a recording, because every attempt replays it from the start.
constexpr size_t kMaxParts = 1'500;

using Parts = std::vector<std::string>;

size_t Below(size_t limit, Random* random) { return static_cast<size_t>(random->Next() % limit); }

// Returns the index of a random record. Every kind of record is equally likely, however rare it is.
size_t AnyPart(const Parts& parts, Random* random) {
  std::map<char, std::vector<size_t>> kinds;
  for (size_t i = 0; i < parts.size(); ++i) kinds[parts[i].front()].push_back(i);
  const auto kind = std::next(kinds.begin(), static_cast<ptrdiff_t>(Below(kinds.size(), random)));
  return kind->second[Below(kind->second.size(), random)];
}

// Corrupts a number at a random offset in `part`, since the field boundaries are unknown here.
void ChangeField(std::string* part, Random* random) {
  constexpr std::array<uint64_t, 6> kNumbers = {0, 1, 2, 0xffffffff, INT64_MAX, UINT64_MAX};
  const size_t at = 1 + Below(part->size() - 1, random);
  const auto byte = static_cast<uint8_t>((*part)[at]);
  switch (random->Next() % 4) {
    case 0:
      (*part)[at] = static_cast<char>(byte + 1);
      break;
    case 1:
      (*part)[at] = static_cast<char>(byte - 1);
      break;
    case 2:
      (*part)[at] = static_cast<char>(random->Next());
      break;
    default: {
      const uint64_t number = kNumbers[Below(kNumbers.size(), random)];
      for (size_t i = 0; i < 8 && at + i < part->size(); ++i) {
        (*part)[at + i] = static_cast<char>(number >> (8 * i));
      }
    }
  }
}

void Change(Parts* parts, Random* random) {
  const size_t at = AnyPart(*parts, random);
  const auto place = parts->begin() + static_cast<ptrdiff_t>(at);
  switch (random->Next() % 16) {
    case 0:
      parts->erase(place);
      break;
    case 1:
      parts->insert(place, std::string(*place));
      break;
    case 2:
      std::swap(*place, (*parts)[AnyPart(*parts, random)]);
      break;
    default:
      if (place->size() > 1) ChangeField(&*place, random);
  }
}

std::string FileOf(const std::string& first_line, const Parts& parts) {
  std::string file = first_line;
  for (const std::string& part : parts) {
    file.resize(storage::PlaceForFrame(file.size()));
    const size_t at = file.size();
    file.append(storage::kFrameBytes, '\0').append(part);
    storage::SealRecord(at, /*synced=*/0, at, &file);
  }
  return file;
}

// Merges or reruns the recording in a child process, and returns its waitpid status.
int Try(const std::string& path, bool merges) {
  std::fflush(nullptr);
  const pid_t child = fork();
  if (child == 0) {
    alarm(kMaxSeconds);
    if (merges) {
      const auto read = ReadBoots({path});
      if (!read.ok()) _exit(2);
      const std::vector<Timeline> tests = TimelinesOf(read->boots);
      (void)Merge(tests);
      (void)RequestsOnly(ScheduleOf(tests.back()));
      _exit(0);
    }
    const auto result = Rerun(storage::PosixFileSystem(), path, /*colour=*/false);
    _exit(!result.ok() ? 2 : result->difference.empty() ? 0 : 1);
  }
  int status = 0;
  waitpid(child, &status, 0);
  return status;
}

int Main(const std::string& path, int count, uint64_t seed) {
  const auto file = ReadRecordedFile(storage::PosixFileSystem(), path);
  if (!file.ok()) {
    std::fprintf(stderr, "%s\n", std::string(file.status().message()).c_str());
    return 2;
  }
  const std::string first_line = (*file)->bytes.substr(0, (*file)->bytes.find('\n') + 1);
  Parts genuine((*file)->parts.begin(), (*file)->parts.end());
  genuine.resize(std::min(genuine.size(), kMaxParts));
  const auto folder = cluster::TempDir::Create();
  if (!folder.ok()) {
    std::fprintf(stderr, "%s\n", std::string(folder.status().message()).c_str());
    return 2;
  }
  const std::string forged = Concat(folder->path(), "/forged.", getpid());
  std::map<std::string, int> results;
  int crashes = 0;
  for (int i = 0; i < count; ++i) {
    Random random(seed + static_cast<uint64_t>(i));
    Parts parts = genuine;
    Change(&parts, &random);
    TM_ASSERT(WriteFileAtomically(forged, FileOf(first_line, parts)).ok());
    for (const bool merges : {false, true}) {
      const int status = Try(forged, merges);
      const std::string name = merges ? "merge" : "rerun";
      if (WIFEXITED(status)) {
        ++results[Concat(name, " ends with ", WEXITSTATUS(status))];
        continue;
      }
      ++crashes;
      std::printf("%s crashes with signal %d: forged %s 1 %lu\n", name.c_str(), WTERMSIG(status),
                  path.c_str(), seed + static_cast<uint64_t>(i));
    }
  }
  for (const auto& [result, times] : results) std::printf("%s: %d times\n", result.c_str(), times);
  return crashes == 0 ? 0 : 1;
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
