#include "verification/explore/explorer.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <limits>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "common/base/abort_report.h"
#include "common/base/assert.h"
#include "verification/explore/layer.h"
#include "verification/explore/starts.h"
#include "verification/explore/visited.h"
#include "verification/explore/world.h"

namespace tidemark::explore {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kWorldsPerChunk = 64;  // worlds that a thread takes at a time

// What one thread finds in one layer.
struct ThreadResults {
  explicit ThreadResults(size_t node_count) : worlds(node_count) {}
  Layer worlds;
  std::vector<Origin> origins;
  uint64_t transition_count = 0;
};

class Explorer {
 public:
  Explorer(const WorldOptions& options, const SearchLimits& limits,
           const std::function<void(const SearchProgress&)>& progress)
      : limits_(limits), on_progress_(progress), world_store_(options) {}

  Report Run();

 private:
  Report MakeReport() const;
  void ExpandChunks(ThreadResults* results, bool reports_progress);
  void ExpandWorld(size_t parent, Successor* scratch_successor, ThreadResults* results);
  bool CheckRecovery(size_t parent, const Successor& successor);
  bool ExpandLayer();
  void BeginLayer(std::vector<std::unique_ptr<ThreadResults>> layer);
  void LoadWorld(size_t i, World* world) const;
  void RecordViolation(size_t parent, const Successor& successor);
  bool IsOverLimits() const;
  void MaybeReportProgress();
  double ElapsedSeconds() const {
    return std::chrono::duration<double>(Clock::now() - start_time_).count();
  }
  Report::StopReason DetermineStopReason() const;
  Origin OriginOf(size_t depth, size_t i) const;
  std::vector<std::string> PathTo(size_t parent);
  void ReportAbort(size_t parent, const TraceEvent& failing_event);
  size_t node_count() const { return world_store_.model().options().node_count; }

  const SearchLimits limits_;
  const std::function<void(const SearchProgress&)>& on_progress_;
  const Clock::time_point start_time_ = Clock::now();
  WorldStore world_store_;
  VisitedSet visited_;
  std::atomic<uint64_t> state_count_ = 0;
  uint64_t transition_count_ = 0;
  double last_report_seconds_ = 0;

  World start_world_;
  // The layer that is being expanded, divided by the threads that found its worlds, and the number
  // of its worlds.
  std::vector<std::unique_ptr<ThreadResults>> layer_;
  size_t layer_size_ = 0;
  std::atomic<size_t> next_world_ = 0;
  bool will_expand_next_layer_ = true;  // the worlds found now will be expanded too
  // How the worlds of each layer were reached, from layer 1 on, divided by the threads that found
  // them.
  std::vector<std::vector<std::vector<Origin>>> origins_;
  std::atomic<bool> is_stopped_ = false;

  std::mutex violation_mutex_;
  std::optional<check::Violation> violation_;
  std::vector<std::string> violation_path_;
};

Report Explorer::Run() {
  start_world_ = MakeStartWorld(&world_store_);
  visited_.Insert(world_store_.Fingerprint(start_world_));
  state_count_ = 1;
  layer_.push_back(std::make_unique<ThreadResults>(node_count()));
  layer_[0]->worlds.Add(start_world_);
  layer_size_ = 1;
  while (ExpandLayer()) continue;
  return MakeReport();
}

Report Explorer::MakeReport() const {
  Report report;
  report.stop_reason = DetermineStopReason();
  report.depth = static_cast<int>(origins_.size());
  report.states = state_count_;
  report.transitions = transition_count_;
  report.seconds = ElapsedSeconds();
  report.distinct_nodes = world_store_.model().distinct_nodes();
  report.distinct_messages = world_store_.model().distinct_messages();
  report.core_steps = world_store_.model().distinct_steps();
  report.violation = violation_;
  report.violation_path = violation_path_;
  return report;
}

// Expands the current layer. Returns whether there is another one to expand.
bool Explorer::ExpandLayer() {
  if (layer_size_ == 0 || static_cast<int>(origins_.size()) >= limits_.max_depth) return false;
  will_expand_next_layer_ = static_cast<int>(origins_.size()) + 1 < limits_.max_depth;
  std::vector<std::unique_ptr<ThreadResults>> next_layer;
  for (int job = 0; job < limits_.jobs; ++job) {
    next_layer.push_back(std::make_unique<ThreadResults>(node_count()));
  }
  next_world_ = 0;
  std::vector<std::thread> threads;
  for (size_t job = 1; job < next_layer.size(); ++job) {
    threads.emplace_back([this, results = next_layer[job].get()] { ExpandChunks(results, false); });
  }
  ExpandChunks(next_layer[0].get(), true);
  for (std::thread& thread : threads) thread.join();
  for (const auto& results : next_layer) transition_count_ += results->transition_count;
  if (is_stopped_) return false;
  BeginLayer(std::move(next_layer));
  return true;
}

void Explorer::BeginLayer(std::vector<std::unique_ptr<ThreadResults>> layer) {
  layer_ = std::move(layer);
  layer_size_ = 0;
  origins_.emplace_back();
  for (const auto& results : layer_) {
    layer_size_ += results->origins.size();
    origins_.back().push_back(std::move(results->origins));
  }
  TM_ASSERT(layer_size_ <= std::numeric_limits<uint32_t>::max());
}

void Explorer::ExpandChunks(ThreadResults* results, bool reports_progress) {
  Successor successor;
  size_t parent = 0;
  const AbortReport report([&] { ReportAbort(parent, successor.trace_event); });
  while (!is_stopped_) {
    const size_t begin = next_world_.fetch_add(kWorldsPerChunk);
    if (begin >= layer_size_) return;
    for (parent = begin; parent < std::min(begin + kWorldsPerChunk, layer_size_); ++parent) {
      ExpandWorld(parent, &successor, results);
    }
    if (IsOverLimits()) is_stopped_ = true;
    if (reports_progress) MaybeReportProgress();
  }
}

void Explorer::ExpandWorld(size_t parent, Successor* scratch_successor, ThreadResults* results) {
  World world;
  LoadWorld(parent, &world);
  uint16_t next_choice = 0;
  world_store_.ForEachSuccessor(world, scratch_successor, [&](const Successor& successor) {
    ++results->transition_count;
    const uint16_t chosen = next_choice++;
    if (successor.violation) {
      RecordViolation(parent, successor);
      return false;
    }
    if (visited_.Insert(world_store_.Fingerprint(successor.world))) {
      if (!CheckRecovery(parent, successor)) return false;
      state_count_.fetch_add(1, std::memory_order_relaxed);
      if (will_expand_next_layer_) results->worlds.Add(successor.world);
      results->origins.push_back({static_cast<uint32_t>(parent), chosen});
    }
    return true;
  });
}

bool Explorer::CheckRecovery(size_t parent, const Successor& successor) {
  if (!world_store_.model().options().must_recover) return true;
  std::optional<check::Violation> violation = world_store_.CheckRecovery(successor.world);
  if (!violation) return true;
  Successor stuck = successor;
  stuck.violation = std::move(violation);
  RecordViolation(parent, stuck);
  return false;
}

void Explorer::LoadWorld(size_t i, World* world) const {
  size_t job = 0;
  for (; i >= layer_[job]->worlds.size(); ++job) i -= layer_[job]->worlds.size();
  layer_[job]->worlds.Get(i, world);
}

void Explorer::RecordViolation(size_t parent, const Successor& successor) {
  std::lock_guard lock(violation_mutex_);
  is_stopped_ = true;
  if (violation_) return;
  violation_ = successor.violation;
  violation_path_ = PathTo(parent);
  violation_path_.push_back(world_store_.TextOf(successor.trace_event));
}

bool Explorer::IsOverLimits() const {
  return state_count_ >= limits_.max_states || ElapsedSeconds() >= limits_.max_seconds;
}

void Explorer::MaybeReportProgress() {
  const double seconds = ElapsedSeconds();
  if (on_progress_ == nullptr || seconds < last_report_seconds_ + 1) return;
  last_report_seconds_ = seconds;
  on_progress_({static_cast<int>(origins_.size()) + 1, state_count_, seconds});
}

Report::StopReason Explorer::DetermineStopReason() const {
  if (violation_) return Report::StopReason::kViolation;
  if (is_stopped_) return Report::StopReason::kLimit;
  return layer_size_ == 0 ? Report::StopReason::kComplete : Report::StopReason::kDepth;
}

Origin Explorer::OriginOf(size_t depth, size_t i) const {
  const auto& origins_by_thread = origins_[depth - 1];
  size_t job = 0;
  for (; i >= origins_by_thread[job].size(); ++job) i -= origins_by_thread[job].size();
  return origins_by_thread[job][i];
}

// Returns the steps that lead to a world of the current layer. It first follows the origins back to
// the start, and then repeats the choices from there, because a choice only has a meaning within
// its world.
std::vector<std::string> Explorer::PathTo(size_t parent) {
  std::vector<uint16_t> choices;
  for (size_t depth = origins_.size(); depth > 0; --depth) {
    const Origin origin = OriginOf(depth, parent);
    choices.push_back(origin.choice);
    parent = origin.parent;
  }
  std::ranges::reverse(choices);
  World world = start_world_;
  std::vector<std::string> path;
  for (const uint16_t choice : choices) {
    Successor successor;
    uint16_t choices_to_skip = choice;
    world_store_.ForEachSuccessor(world, &successor,
                                  [&](const Successor&) { return choices_to_skip-- > 0; });
    path.push_back(world_store_.TextOf(successor.trace_event));
    world = successor.world;
  }
  return path;
}

void Explorer::ReportAbort(size_t parent, const TraceEvent& failing_event) {
  std::vector<std::string> path = PathTo(parent);
  path.push_back(world_store_.TextOf(failing_event));
  std::fputs(FormatNumberedSteps(path).c_str(), stderr);
}

}  // namespace

Report Explore(const WorldOptions& options, const SearchLimits& limits,
               const std::function<void(const SearchProgress&)>& progress) {
  return std::make_unique<Explorer>(options, limits, progress)->Run();
}

}  // namespace tidemark::explore
