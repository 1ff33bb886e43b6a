#include "harness/recording/timeline.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/process/progress.h"
#include "harness/recording/connections.h"
#include "harness/recording/message_text.h"

namespace tidemark::recording {
namespace {

// A node counts as stopped if its recording has ended, and other nodes' recordings continue this
// long past its next timer deadline.
constexpr int64_t kOverdueUs = 300'000;

// Returns whether the process `boot` starts a new test. `test` holds the current test's earlier
// processes.
bool BeginsAnotherTest(const std::vector<Boot>& test, const Boot& boot) {
  if (boot.virtual_seed) {
    // Within one replay every start has a different seed, so a repeated seed means a new test.
    return std::ranges::any_of(test, [&](const Boot& one) {
      return one.node == boot.node && one.virtual_seed == boot.virtual_seed;
    });
  }
  const Boot* former = nullptr;
  for (const Boot& one : test) {
    if (one.ended_us > boot.began_us) return false;
    if (one.node == boot.node) former = &one;
  }
  if (former != nullptr && !(boot.init_id && former->init_id)) {
    return boot.incarnation != 0 && former->incarnation != 0 &&
           boot.incarnation != former->incarnation;
  }
  // A node not seen before begins a new test if all nodes of the current test have started and its
  // init has a low id. With N nodes, Maelstrom uses a test's first 2 * N message ids for the inits
  // and their replies.
  if (former == nullptr) {
    const bool all_began = std::ranges::all_of(test.front().cluster, [&](const std::string& name) {
      return std::ranges::count(test, name, &Boot::node) > 0;
    });
    return all_began && boot.init_id && *boot.init_id < 2 * boot.cluster.size();
  }
  return *boot.init_id <= *former->init_id || *boot.init_id < 2 * boot.cluster.size();
}

struct Entry {
  Event event;
  size_t boot = 0;
  // Src, dest and body, to pair sends with arrivals; empty unless to a recorded node.
  std::string key = {};
  Entry* sending = nullptr;  // for an arrival: the matching send
  bool arrives = false;      // for a send: it has a matching arrival
  bool done = false;
};

class Merger {
 public:
  explicit Merger(std::vector<Boot> boots) : boots_(std::move(boots)) {
    timeline_.founders.insert(boots_.front().cluster.begin(), boots_.front().cluster.end());
    for (const Boot& boot : boots_) {
      const bool first = timeline_.recorded.insert(boot.node).second;
      if (first && boot.had_data) timeline_.had_data.insert(boot.node);
      timeline_.connects |= boot.connects;
      timeline_.launches.push_back(boot.launch);
    }
    if (timeline_.founders.empty()) timeline_.founders = timeline_.recorded;
    for (size_t boot = 0; boot < boots_.size(); ++boot) Add(boot);
  }

  Timeline Run() && {
    FindSendings();
    EndThoseOverdue();
    int64_t now_us = 0;
    while (Entry* const entry = Next()) {
      entry->done = true;
      ++next_[boots_[entry->boot].node];
      entry->event.us = now_us = std::max(now_us, entry->event.us);
      if (entry->arrives) continue;
      Event& event = timeline_.events.emplace_back(entry->event);
      if (entry->sending == nullptr) continue;
      event.kind = Event::Kind::kPassed;
      event.node = entry->sending->event.node;
      event.sent_us = entry->sending->event.us;
    }
    NameConnections(&timeline_);
    return std::move(timeline_);
  }

 private:
  void Add(size_t index) {
    Boot& boot = boots_[index];
    Progress::ReportPart(Concat("orders the messages of ", boot.node));
    std::deque<Entry>& entries = entries_[boot.node];
    const auto [former, first] = latest_.try_emplace(boot.node, index);
    if (!first) End(former->second);
    if (!first || !timeline_.founders.contains(boot.node)) {
      const uint64_t had = boots_[former->second].incarnation;
      const bool known = had != 0 && boot.incarnation != 0;
      const bool wipes = !first && (known ? boot.incarnation != had : boot.launch.in_memory);
      entries.push_back({{Event::Kind::kRestart, boot.began_us, boot.node}, index});
      entries.back().event.wipes = wipes;
    }
    if (!first) AtLeastAfter(former->second, boots_[former->second].ended_us, index, boot.began_us);
    former->second = index;
    for (const Boot::Line& line : std::exchange(boot.lines, {})) {
      entries.push_back(EntryOf(index, line));
    }
  }

  void End(size_t index) {
    const Boot& boot = boots_[index];
    const auto kind = boot.ended_itself ? Event::Kind::kEnd : Event::Kind::kKill;
    entries_[boot.node].push_back({{kind, boot.ended_us, boot.node}, index});
  }

  void EndThoseOverdue() {
    int64_t end_us = 0;
    for (const Boot& boot : boots_) end_us = std::max(end_us, boot.ended_us);
    for (const auto& [node, index] : latest_) {
      const Boot& boot = boots_[index];
      if (boot.due_us && *boot.due_us + kOverdueUs < end_us) End(index);
      if (boot.ended_itself || boot.due_us.value_or(end_us) < end_us)
        timeline_.gone_us[node] = boot.ended_us;
    }
  }

  Entry EntryOf(size_t boot, const Boot::Line& line) const {
    Entry entry{{.us = line.us, .node = boots_[boot].node, .text = line.text}, boot};
    const absl::StatusOr<json::Json> json = json::ParseJson(line.text, json::kNestedLimits);
    const json::Json* const body = json.ok() ? json->Find("body") : nullptr;
    if (body == nullptr || TextAt(*json, "src").empty()) return entry;
    Event& event = entry.event;
    event.src = TextAt(*json, "src");
    event.dest = TextAt(*json, "dest");
    event.type = TextAt(*body, "type");
    event.text = body->Spaced();
    const bool to_node = timeline_.recorded.contains(event.dest);
    event.kind = !line.sent ? Event::Kind::kHeard
                 : to_node  ? Event::Kind::kLost
                            : Event::Kind::kSaid;
    if (to_node) entry.key = Concat(event.src, "\n", event.dest, "\n", body->Canonical());
    return entry;
  }

  void FindSendings() {
    struct Equal {
      std::vector<Entry*> sendings;
      std::vector<Entry*> arrivals;
    };
    std::map<std::string, Equal> messages;
    for (auto& [node, entries] : entries_) {
      for (Entry& entry : entries) {
        if (entry.key.empty()) continue;
        Equal& equal = messages[std::move(entry.key)];
        (entry.event.kind == Event::Kind::kHeard ? equal.arrivals : equal.sendings)
            .push_back(&entry);
      }
    }
    // Align the clocks using unique messages first, so that identical messages can then be matched
    // by time.
    for (const auto& [key, equal] : messages) {
      if (equal.sendings.size() != 1 || equal.arrivals.size() != 1) continue;
      const Entry &sending = *equal.sendings[0], &arrival = *equal.arrivals[0];
      AtLeastAfter(sending.boot, sending.event.us, arrival.boot, arrival.event.us);
    }
    SetClocks();
    for (const auto& [key, equal] : messages) Pair(equal.sendings, equal.arrivals);
  }

  // Pairs the sends and arrivals of identical messages, such as heartbeats. Each arrival is matched
  // with the latest unused send before it. Matching first to first would make every message after a
  // lost one seem late.
  static void Pair(const std::vector<Entry*>& all, const std::vector<Entry*>& arrivals) {
    std::multimap<int64_t, Entry*> sendings, arrived;
    for (Entry* const sending : all) sendings.emplace(sending->event.us, sending);
    for (const Entry* arrival : arrivals) {
      if (sendings.empty()) break;
      const auto later = sendings.upper_bound(arrival->event.us);
      arrived.insert(sendings.extract(later == sendings.begin() ? later : std::prev(later)));
    }
    auto arrival = arrivals.begin();
    for (const auto& [us, sending] : arrived) {
      sending->arrives = true;
      (*arrival)->sending = sending;
      ++arrival;
    }
  }

  void AtLeastAfter(size_t first, int64_t first_us, size_t second, int64_t second_us) {
    const auto [lead, added] = leads_.try_emplace({first, second}, first_us - second_us);
    lead->second = std::max(lead->second, first_us - second_us);
  }

  // Shifts each lagging clock forward as little as possible, so that no message arrives before it
  // was sent. A clock may lag because it is on another machine, or because it is virtual and its
  // node restarted. Changes nothing if clock drift makes that impossible.
  void SetClocks() {
    std::vector<int64_t> forward(boots_.size());
    bool changed = true;
    for (size_t round = 0; round <= boots_.size() && changed; ++round) {
      changed = false;
      for (const auto& [pair, lead] : leads_) {
        const int64_t min = std::min(forward[pair.first] + lead, int64_t{1} << 58);
        changed |= forward[pair.second] < min;
        forward[pair.second] = std::max(forward[pair.second], min);
      }
    }
    if (changed) return;
    for (size_t i = 0; i < boots_.size(); ++i) {
      boots_[i].ended_us += forward[i];
      if (boots_[i].due_us) *boots_[i].due_us += forward[i];
    }
    for (auto& [node, entries] : entries_) {
      for (Entry& entry : entries) entry.event.us += forward[entry.boot];
    }
  }

  // Returns the earliest of the nodes' next events, skipping arrivals whose send has not been
  // emitted yet. If all are blocked, which means that messages were mismatched, returns the
  // earliest anyway.
  Entry* Next() {
    const auto rank = [](const Entry& entry) {
      return std::pair(entry.sending != nullptr && !entry.sending->done, entry.event.us);
    };
    Entry* next = nullptr;
    for (auto& [node, entries] : entries_) {
      const size_t at = next_[node];
      if (at == entries.size()) continue;
      if (next == nullptr || rank(entries[at]) < rank(*next)) next = &entries[at];
    }
    return next;
  }

  std::vector<Boot> boots_;
  Timeline timeline_;
  std::map<std::string, std::deque<Entry>> entries_;  // by node; a deque keeps pointers valid
  std::map<std::string, size_t> latest_;              // each node's latest index in `boots_`
  std::map<std::string, size_t> next_;                // each node's next index in `entries_`
  // For a pair of indexes into `boots_`: the minimum by which the first one's clock is ahead, in
  // microseconds.
  std::map<std::pair<size_t, size_t>, int64_t> leads_;
};

}  // namespace

std::vector<Timeline> TimelinesOf(std::vector<Boot> boots) {
  std::ranges::stable_sort(boots, {}, &Boot::began_us);
  std::vector<std::vector<Boot>> tests;
  for (Boot& boot : boots) {
    if (tests.empty() || BeginsAnotherTest(tests.back(), boot)) tests.emplace_back();
    tests.back().push_back(std::move(boot));
  }
  std::vector<Timeline> timelines;
  if (tests.empty()) return timelines;
  std::optional<int64_t> zero_us;
  for (const Boot& boot : tests.front()) {
    if (boot.lines.empty()) continue;
    zero_us = std::min(zero_us.value_or(boot.lines.front().us), boot.lines.front().us);
  }
  int64_t last_us = 0;
  for (std::vector<Boot>& test : tests) {
    std::vector<Event>& events = timelines.emplace_back(Merger(std::move(test)).Run()).events;
    if (events.empty()) continue;
    // Keep the tests from overlapping: a virtual clock may run past the next test's real start
    // time.
    zero_us = std::min(zero_us.value_or(events.front().us), events.front().us - last_us);
    for (Event& event : events) {
      event.us -= *zero_us;
      event.sent_us = std::clamp<int64_t>(event.sent_us - *zero_us, 0, event.us);
    }
    for (auto& [node, us] : timelines.back().gone_us) us -= *zero_us;
    last_us = events.back().us;
  }
  return timelines;
}

}  // namespace tidemark::recording
