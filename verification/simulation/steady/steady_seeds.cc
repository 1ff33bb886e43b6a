// Runs seeds under steady load as a test: steady_seeds COUNT [FIRST].
#include <cstdio>
#include <cstdlib>

#include "verification/simulation/steady/steady_campaign.h"

int main(int argc, char** argv) {
  if (argc < 2) {
    std::fprintf(stderr, "usage: steady_seeds COUNT [FIRST]\n");
    return 2;
  }
  const absl::StatusOr<uint64_t> failed_count = tidemark::simulation::steady::RunCampaign(
      {.first_seed = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 1,
       .seed_count = std::strtoull(argv[1], nullptr, 10),
       .keep_going = true});
  if (!failed_count.ok()) std::fprintf(stderr, "%s\n", failed_count.status().ToString().c_str());
  return failed_count.ok() && *failed_count == 0 ? 0 : 1;
}
