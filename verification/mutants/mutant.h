// The rows of the tables (*.toml), except for the code of the mutants.
#ifndef TIDEMARK_VERIFICATION_MUTANTS_MUTANT_H_
#define TIDEMARK_VERIFICATION_MUTANTS_MUTANT_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tidemark::mutants {

struct Mutant {
  std::string name;
  std::string area;  // the table that it is in
  uint32_t number = 0;
  // What catches it: a test, by gtest's name for it, or a search of the explorer, or one of these
  // checks in a seed.
  std::string script;
  std::string search;
  std::vector<std::string> expect;
  // How its seeds are run. The defaults apply where nothing is set.
  uint64_t first_seed = 0;
  std::string faults;
  int nodes = 0;
  int64_t seconds = 0;
  int64_t rate = 0;
  bool calm = false;
  bool storm = false;
  bool store = false;     // Workload::kStore; otherwise kRegisters
  bool replicas = false;  // Workload::kReplicas
};

// Returns all mutants, table by table.
const std::vector<Mutant>& AllMutants();

// Return the names of the checks that may catch mutants in a seed, and the conditions that a node
// asserts at each step.
const std::vector<std::string>& AllChecks();
const std::vector<std::string>& AllInvariants();

}  // namespace tidemark::mutants

#endif  // TIDEMARK_VERIFICATION_MUTANTS_MUTANT_H_
