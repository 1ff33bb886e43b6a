#include "harness/transcript/checked/probe_value_tracker.h"

#include <algorithm>
#include <utility>

#include "harness/workload/probes.h"

namespace tidemark::transcript {

void WriteMarks::Arrived(const cluster::Link& link, std::string_view line) {
  const std::vector<std::string> marks = workload::MarksIn(line);
  if (marks.empty()) without_writes_.insert(link);
  for (const std::string& mark : marks) {
    std::set<cluster::Link>& links = links_[mark];
    links.insert(link);
    // Only a leader sends the same write to several nodes, so this proves that written values can
    // be recognized in replicated log entries. A write sent to just one node proves nothing,
    // because a follower may have forwarded a client's request.
    visible_ = visible_ || std::ranges::count(links, link.first, &cluster::Link::first) > 1;
  }
}

void WriteMarks::NoteBurst(const std::string& node, std::vector<std::string> marks,
                           const std::vector<std::string>& earlier,
                           const std::vector<std::string>& nodes) {
  bursts_[node] = std::move(marks);
  for (const std::string& peer : nodes) {
    without_writes_.erase({node, peer});
    first_missed_.erase({node, peer});
    const auto missed = std::ranges::find_if_not(
        earlier, [&](const std::string& mark) { return HasSeen(peer, mark); });
    if (visible_ && missed != earlier.end()) first_missed_[{node, peer}] = *missed;
  }
}

bool WriteMarks::ShowsNewWrite(std::string_view line, const std::string& node) const {
  return std::ranges::any_of(workload::MarksIn(line),
                             [&](const std::string& mark) { return !HasSeen(node, mark); });
}

bool WriteMarks::ShowsBurst(std::string_view line, const std::string& node) const {
  const auto burst = bursts_.find(node);
  return burst != bursts_.end() && std::ranges::any_of(burst->second, [&](const std::string& mark) {
           return line.find(mark) != line.npos;
         });
}

std::vector<std::string> WriteMarks::Needed(const cluster::Link& link, int64_t count) const {
  const auto burst = bursts_.find(link.first);
  if (burst == bursts_.end()) return {};
  std::vector<std::string> marks = burst->second;
  marks.resize(std::min(marks.size(), static_cast<size_t>(count)));
  const auto missed = first_missed_.find(link);
  if (missed == first_missed_.end()) return marks;
  // The receiving node missed an earlier write. This link must deliver that write first, unless
  // another node has delivered it in the meantime. An earlier delivery over this link does not
  // count, because the receiving node may have refused that message.
  const auto links = links_.find(missed->second);
  const bool from_another =
      links != links_.end() && std::ranges::any_of(links->second, [&](const cluster::Link& one) {
        return one.second == link.second && one != link;
      });
  if (!from_another) marks.insert(marks.begin(), missed->second);
  return marks;
}

bool WriteMarks::HasSeen(const std::string& node, const std::string& mark) const {
  const auto links = links_.find(mark);
  return links != links_.end() && std::ranges::any_of(links->second, [&](const cluster::Link& one) {
           return one.first == node || one.second == node;
         });
}

}  // namespace tidemark::transcript
