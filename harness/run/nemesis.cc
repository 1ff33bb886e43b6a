#include "harness/run/nemesis.h"

#include <algorithm>
#include <utility>

namespace tidemark::run {

Nemesis::Nemesis(const RunOptions& options, Testbed* testbed)
    : options_(options), testbed_(*testbed), random_(~options.seed) {
  for (const FaultKind fault : options.faults) {
    if (fault != FaultKind::kKill) {
      due_time_by_fault_[fault] = testbed_.Now() + Duration::Millis(random_.Between(150, 550));
    }
  }
}

void Nemesis::ApplyDueFaults() {
  for (auto& [fault, due_at] : due_time_by_fault_) {
    if (due_at > testbed_.Now()) continue;
    due_at = testbed_.Now() + Duration{random_.Between(0, 2 * options_.fault_interval.us)};
    if (active_faults_.erase(fault) != 0) {
      EndFault(fault);
    } else if (options_.like_maelstrom || active_faults_.empty()) {
      active_faults_.insert(fault);
      BeginFault(fault);
    }
  }
}

Time Nemesis::NextDueTime() const {
  Time next_due_at = Time::Never();
  for (const auto& [fault, due_at] : due_time_by_fault_) {
    next_due_at = std::min(next_due_at, due_at);
  }
  return next_due_at;
}

void Nemesis::EndAllFaults() {
  for (const FaultKind fault : std::exchange(active_faults_, {})) EndFault(fault);
}

void Nemesis::BeginFault(FaultKind fault) {
  switch (fault) {
    case FaultKind::kPartition:
      return InjectRandomPartition();
    case FaultKind::kLag:
      if (random_.Between(0, 1) == 0) return Inject(cluster::Hold{PickRandomNodes(1)});
      return Inject(cluster::Delay{{testbed_.world().faults().normal_delay().us +
                                    Duration::Millis(random_.Between(5, 60)).us}});
    case FaultKind::kPause:
      for (const std::string& name : PickRandomSubset()) Inject(cluster::Pause{name});
      return;
    case FaultKind::kKill:
    case FaultKind::kRestart:
      for (const std::string& name : PickRandomSubset()) Inject(cluster::Kill{name});
      return;
  }
}

void Nemesis::EndFault(FaultKind fault) {
  switch (fault) {
    case FaultKind::kPartition:
      return Inject(cluster::Heal{});
    case FaultKind::kLag:
      if (const cluster::FaultLog& faults = testbed_.world().faults();
          faults.state().default_delay() != faults.normal_delay()) {
        return Inject(cluster::Delay{faults.normal_delay()});
      }
      return Inject(cluster::Release{});
    case FaultKind::kPause:
      for (const std::string& name : testbed_.node_names()) {
        if (testbed_.world().IsPaused(name)) Inject(cluster::Resume{name});
      }
      return;
    case FaultKind::kKill:
    case FaultKind::kRestart:
      for (const std::string& name : testbed_.node_names()) {
        if (!testbed_.IsRunning(name)) testbed_.LaunchNode(name);
      }
      return;
  }
}

void Nemesis::Inject(const cluster::Fault& fault) {
  // Ignore errors: another fault may already have killed the node.
  testbed_.world().Inject(fault).IgnoreError();
}

void Nemesis::InjectRandomPartition() {
  const size_t node_count = testbed_.node_names().size();
  const size_t majority = node_count / 2 + 1;
  const size_t sizes[] = {1, std::max<size_t>(1, node_count / 3), node_count - majority, 0};
  if (const size_t size = sizes[random_.Between(0, 3)]; size > 0) {
    return Inject(cluster::Partition{{PickRandomNodes(size)}});
  }
  const std::vector<std::string> ring = PickRandomNodes(node_count);
  std::set<cluster::Link> cut_links;
  for (size_t first = 0; first < node_count; ++first) {
    for (size_t offset = majority; offset < node_count; ++offset) {
      cut_links.emplace(ring[(first + offset) % node_count],
                        ring[(first + majority / 2) % node_count]);
    }
  }
  testbed_.world().SetCutLinks(cut_links);  // each node receives from a different bare majority
}

std::vector<std::string> Nemesis::PickRandomNodes(size_t count) {
  std::vector<std::string> names = testbed_.node_names();
  for (size_t i = 0; i < count; ++i) {
    std::swap(names[i], names[i + random_.Next() % (names.size() - i)]);
  }
  names.resize(count);
  return names;
}

std::vector<std::string> Nemesis::PickRandomSubset() {
  const size_t node_count = testbed_.node_names().size();
  const size_t minority = (node_count - 1) / 2;
  const size_t sizes[] = {1, std::max<size_t>(1, minority), minority + 1, node_count};
  return PickRandomNodes(sizes[random_.Between(0, 3)]);
}

}  // namespace tidemark::run
