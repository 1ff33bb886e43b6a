// Rare situations of a run, each with a name and a predicate. If a campaign never reached a
// situation, it cannot have found bugs there.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_POINTS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_POINTS_H_

#include <cstddef>
#include <cstdint>
#include <span>

#include "verification/simulation/campaign/coverage_observer.h"

namespace tidemark::simulation {

// When a coverage point's predicate is checked.
enum class CheckMoment : uint8_t {
  kMessageArrives,     // a message is at a node, but not delivered yet
  kElected,            // a node has become leader
  kDeposed,            // a node has stopped leading
  kLogTruncated,       // entries of a log were replaced by others
  kSnapshotInstalled,  // a log was replaced by a snapshot
  kAfterStep,     // after a step of a leader, of several inputs, or that stored or told something
  kReplySent,     // a client gets an answer
  kNodeStarted,   // after the first step of a node
  kNodeStopping,  // a running node is about to be stopped
};

struct CoveragePoint {
  const char* name;  // a sentence that says what happened
  CheckMoment moment;
  bool (*is_reached)(const Observation& observation);
  size_t body_type_index = 0;  // for kMessageArrives: see kBodyTypeIndex in message_kind.h
};

// Returns all coverage points in the order of their numbers. At most kMaxCoveragePoints.
std::span<const CoveragePoint> CoveragePoints();
// These two functions return the last parts of the list in CoveragePoints(). They are defined in
// store_coverage_points.cc and serve_coverage_points.cc.
std::span<const CoveragePoint> StoreCoveragePoints();
std::span<const CoveragePoint> ServeCoveragePoints();

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_COVERAGE_POINTS_H_
