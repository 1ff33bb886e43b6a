// Runs a recording of a node again with a mutant of the state machine, and prints the first step
// that has another output. Exits with 0 if there is none, with 1 if there is one, and with 2 if
// there is no such mutant or recording.
//
//   rerun cas_ignores_value RECORDING    or, without a mutant: rerun none RECORDING
#include "harness/recording/rerun.h"

#include <algorithm>
#include <cstdio>
#include <string>

#include "common/base/concat.h"
#include "node/storage/files/file_system.h"
#include "verification/mutants/active.h"
#include "verification/mutants/mutant.h"

namespace tidemark::mutants {
namespace {

constexpr int kDiffersExitCode = 1;
constexpr int kUnusableExitCode = 2;

int Fail(const std::string& problem) {
  std::fprintf(stderr, "rerun: %s\n", problem.c_str());
  return kUnusableExitCode;
}

int Main(const std::string& name, const std::string& recording) {
  const auto& all_mutants = AllMutants();
  const auto mutant = std::ranges::find(all_mutants, name, &Mutant::name);
  if (mutant != all_mutants.end()) {
    active = mutant->number;
  } else if (name != "none") {
    return Fail(Concat("there is no mutant ", name));
  }
  const auto result = recording::Rerun(storage::PosixFileSystem(), recording, /*colour=*/false);
  if (!result.ok()) return Fail(std::string(result.status().message()));
  std::fputs(result->difference.c_str(), stdout);
  return result->difference.empty() ? 0 : kDiffersExitCode;
}

}  // namespace
}  // namespace tidemark::mutants

int main(int argc, char** argv) {
  namespace mutants = tidemark::mutants;
  return argc == 3 ? mutants::Main(argv[1], argv[2])
                   : mutants::Fail("it needs a mutant and a recording");
}
