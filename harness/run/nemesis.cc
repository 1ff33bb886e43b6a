#include "harness/run/nemesis.h"

#include <algorithm>
#include <utility>

namespace tidemark::run {

Nemesis::Nemesis(const Options& options, Testbed* bed)
    : options_(options), bed_(*bed), random_(~options.seed) {
  for (const FaultKind fault : options.faults) {
    if (fault != FaultKind::kKill)
      due_[fault] = bed_.Now() + Duration::Millis(random_.Between(150, 550));
  }
}

void Nemesis::Act() {
  for (auto& [fault, due] : due_) {
    if (due > bed_.Now()) continue;
    due = bed_.Now() + Duration{random_.Between(0, 2 * options_.fault_interval.us)};
    if (active_.erase(fault) != 0) {
      End(fault);
    } else if (options_.like_maelstrom || active_.empty()) {
      active_.insert(fault);
      Begin(fault);
    }
  }
}

Time Nemesis::Next() const {
  Time next = Time::Never();
  for (const auto& [fault, due] : due_) next = std::min(next, due);
  return next;
}

void Nemesis::EndAll() {
  for (const FaultKind fault : std::exchange(active_, {})) End(fault);
}

void Nemesis::Begin(FaultKind fault) {
  switch (fault) {
    case FaultKind::kPartition:
      return Partition();
    case FaultKind::kLag:
      if (random_.Between(0, 1) == 0) return Inject(cluster::Hold{Shuffled(1)});
      return Inject(cluster::Delay{
          {bed_.world().faults().usual_delay().us + Duration::Millis(random_.Between(5, 60)).us}});
    case FaultKind::kPause:
      for (const std::string& name : Some()) Inject(cluster::Pause{name});
      return;
    case FaultKind::kKill:
    case FaultKind::kRestart:
      for (const std::string& name : Some()) Inject(cluster::Kill{name});
      return;
  }
}

void Nemesis::End(FaultKind fault) {
  switch (fault) {
    case FaultKind::kPartition:
      return Inject(cluster::Heal{});
    case FaultKind::kLag:
      if (const cluster::FaultLog& faults = bed_.world().faults();
          faults.state().delay() != faults.usual_delay()) {
        return Inject(cluster::Delay{faults.usual_delay()});
      }
      return Inject(cluster::Release{});
    case FaultKind::kPause:
      for (const std::string& name : bed_.names()) {
        if (bed_.world().Paused(name)) Inject(cluster::Resume{name});
      }
      return;
    case FaultKind::kKill:
    case FaultKind::kRestart:
      for (const std::string& name : bed_.names()) {
        if (!bed_.Running(name)) bed_.Launch(name);
      }
      return;
  }
}

void Nemesis::Inject(const cluster::Fault& fault) {
  // Ignore errors: another fault may already have killed the node.
  bed_.world().Inject(fault).IgnoreError();
}

void Nemesis::Partition() {
  const size_t count = bed_.names().size();
  const size_t majority = count / 2 + 1;
  const size_t sizes[] = {1, std::max<size_t>(1, count / 3), count - majority, 0};
  if (const size_t size = sizes[random_.Between(0, 3)]; size > 0) {
    return Inject(cluster::Partition{{Shuffled(size)}});
  }
  const std::vector<std::string> ring = Shuffled(count);
  std::set<cluster::Link> links;
  for (size_t first = 0; first < count; ++first) {
    for (size_t other = majority; other < count; ++other) {
      links.emplace(ring[(first + other) % count], ring[(first + majority / 2) % count]);
    }
  }
  bed_.world().CutOnly(links);  // each node receives from a different bare majority
}

std::vector<std::string> Nemesis::Shuffled(size_t count) {
  std::vector<std::string> names = bed_.names();
  for (size_t i = 0; i < count; ++i) {
    std::swap(names[i], names[i + random_.Next() % (names.size() - i)]);
  }
  names.resize(count);
  return names;
}

std::vector<std::string> Nemesis::Some() {
  const size_t count = bed_.names().size();
  const size_t minority = (count - 1) / 2;
  const size_t sizes[] = {1, std::max<size_t>(1, minority), minority + 1, count};
  return Shuffled(sizes[random_.Between(0, 3)]);
}

}  // namespace tidemark::run
