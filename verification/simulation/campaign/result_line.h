// Writes a run's result as one line of text, to be sent through a pipe.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RESULT_LINE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RESULT_LINE_H_

#include <string>

#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

std::string FormatResultLine(const RunResult& result);
// Returns false if the line is malformed.
bool ParseResultLine(const std::string& line, RunResult* result);

// Adds what the run `from` did and reached to `to`. The violation, hash and end time of `to` stay
// as they are.
void AddCounts(const RunResult& from, RunResult* to);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RESULT_LINE_H_
