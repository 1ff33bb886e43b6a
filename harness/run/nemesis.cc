#include "harness/run/nemesis.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::run {
namespace {

// Loses the messages between these nodes and the others.
void CutOff(const std::vector<std::string>& nodes, Testbed* bed) {
  Testbed::Links links;
  std::string names;
  for (const std::string& node : nodes) {
    ConcatTo(&names, names.empty() ? "" : ", ", node);
    for (const std::string& other : bed->names()) {
      if (std::find(nodes.begin(), nodes.end(), other) != nodes.end()) continue;
      links.emplace(node, other);
      links.emplace(other, node);
    }
  }
  bed->Cut(links, nodes.size() == 1 ? names : "",
           Concat("messages between ", names, " and the other nodes are lost"));
}

}  // namespace

Nemesis::Nemesis(const Options& options, Testbed* bed)
    : options_(options), bed_(*bed), random_(~options.seed) {
  for (const Fault fault : options.faults) {
    if (fault != Fault::kKill)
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
  for (const Fault fault : std::exchange(active_, {})) End(fault);
}

void Nemesis::Begin(Fault fault) {
  switch (fault) {
    case Fault::kPartition:
      return Partition();
    case Fault::kLag:
      if (random_.Between(0, 1) == 0) return bed_.Hold(Shuffled(1)[0]);
      return bed_.Slow(Duration::Millis(random_.Between(5, 60)));
    case Fault::kPause:
      for (const std::string& name : Some()) bed_.Pause(name);
      return;
    case Fault::kKill:
    case Fault::kRestart:
      for (const std::string& name : Some()) bed_.Kill(name, fault);
      return;
  }
}

void Nemesis::End(Fault fault) {
  switch (fault) {
    case Fault::kPartition:
      return bed_.Heal();
    case Fault::kLag:
      return bed_.EndLag();
    case Fault::kPause:
      return bed_.ResumeAll();
    case Fault::kKill:
    case Fault::kRestart:
      return bed_.LaunchKilled();
  }
}

void Nemesis::Partition() {
  const size_t count = bed_.names().size();
  const size_t majority = count / 2 + 1;
  const size_t sizes[] = {1, std::max<size_t>(1, count / 3), count - majority, 0};
  if (const size_t size = sizes[random_.Between(0, 3)]; size > 0) {
    return CutOff(Shuffled(size), &bed_);
  }
  const std::vector<std::string> ring = Shuffled(count);
  Testbed::Links links;
  for (size_t first = 0; first < count; ++first) {
    for (size_t other = majority; other < count; ++other) {
      links.emplace(ring[(first + other) % count], ring[(first + majority / 2) % count]);
    }
  }
  bed_.Cut(links, "", "each node hears only a majority, and each another one");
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
