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
constexpr int64_t kOverdueGraceUs = 300'000;

// Returns whether the process `boot` starts a new test. `test_boots` holds the current test's
// earlier processes.
bool BeginsAnotherTest(const std::vector<Boot>& test_boots, const Boot& boot) {
  if (boot.virtual_seed) {
    // Within one replay every start has a different seed, so a repeated seed means a new test.
    return std::ranges::any_of(test_boots, [&](const Boot& earlier) {
      return earlier.node == boot.node && earlier.virtual_seed == boot.virtual_seed;
    });
  }
  const Boot* previous = nullptr;
  for (const Boot& earlier : test_boots) {
    if (earlier.ended_at_us > boot.started_at_us) return false;
    if (earlier.node == boot.node) previous = &earlier;
  }
  if (previous != nullptr && !(boot.init_id && previous->init_id)) {
    return boot.incarnation != 0 && previous->incarnation != 0 &&
           boot.incarnation != previous->incarnation;
  }
  // A node not seen before begins a new test if all nodes of the current test have started and its
  // init has a low id. With N nodes, Maelstrom uses a test's first 2 * N message ids for the inits
  // and their replies.
  if (previous == nullptr) {
    const bool have_all_started =
        std::ranges::all_of(test_boots.front().node_ids, [&](const std::string& name) {
          return std::ranges::count(test_boots, name, &Boot::node) > 0;
        });
    return have_all_started && boot.init_id && *boot.init_id < 2 * boot.node_ids.size();
  }
  return *boot.init_id <= *previous->init_id || *boot.init_id < 2 * boot.node_ids.size();
}

struct MergeEntry {
  Event event;
  size_t boot_index = 0;
  // Src, dest and body, to pair sends with arrivals; empty unless to a recorded node.
  std::string pairing_text = {};
  MergeEntry* matching_send = nullptr;  // for an arrival: the matching send
  bool has_arrival = false;             // for a send: it has a matching arrival
  bool is_emitted = false;
};

class TimelineMerger {
 public:
  explicit TimelineMerger(std::vector<Boot> boots) : boots_(std::move(boots)) {
    timeline_.initial_nodes.insert(boots_.front().node_ids.begin(), boots_.front().node_ids.end());
    for (const Boot& boot : boots_) {
      const bool first = timeline_.recorded_nodes.insert(boot.node).second;
      if (first && boot.had_data) timeline_.nodes_with_data.insert(boot.node);
      timeline_.uses_connections |= boot.uses_connections;
      timeline_.launches.push_back(boot.launch);
    }
    if (timeline_.initial_nodes.empty()) timeline_.initial_nodes = timeline_.recorded_nodes;
    for (size_t boot = 0; boot < boots_.size(); ++boot) AddBoot(boot);
  }

  Timeline Merge() && {
    PairSendsWithArrivals();
    EndOverdueNodes();
    int64_t now_us = 0;
    while (MergeEntry* const entry = NextEntry()) {
      entry->is_emitted = true;
      ++next_entry_by_node_[boots_[entry->boot_index].node];
      entry->event.time_us = now_us = std::max(now_us, entry->event.time_us);
      if (entry->has_arrival) continue;
      Event& event = timeline_.events.emplace_back(entry->event);
      if (entry->matching_send == nullptr) continue;
      event.kind = Event::Kind::kDelivered;
      event.node = entry->matching_send->event.node;
      event.sent_us = entry->matching_send->event.time_us;
    }
    NameConnections(&timeline_);
    return std::move(timeline_);
  }

 private:
  void AddBoot(size_t boot_index) {
    Boot& boot = boots_[boot_index];
    Progress::ReportPart(Concat("orders the messages of ", boot.node));
    std::deque<MergeEntry>& entries = entries_by_node_[boot.node];
    const auto [previous_boot, is_first_boot] =
        latest_boot_by_node_.try_emplace(boot.node, boot_index);
    if (!is_first_boot) AddBootEnd(previous_boot->second);
    if (!is_first_boot || !timeline_.initial_nodes.contains(boot.node)) {
      const uint64_t old_incarnation = boots_[previous_boot->second].incarnation;
      const bool knows_incarnations = old_incarnation != 0 && boot.incarnation != 0;
      const bool is_wipe =
          !is_first_boot &&
          (knows_incarnations ? boot.incarnation != old_incarnation : boot.launch.is_in_memory);
      entries.push_back({{Event::Kind::kRestart, boot.started_at_us, boot.node}, boot_index});
      entries.back().event.is_wipe = is_wipe;
    }
    if (!is_first_boot) {
      RequireHappensBefore(previous_boot->second, boots_[previous_boot->second].ended_at_us,
                           boot_index, boot.started_at_us);
    }
    previous_boot->second = boot_index;
    for (const Boot::Line& line : std::exchange(boot.lines, {})) {
      entries.push_back(EntryOf(boot_index, line));
    }
  }

  void AddBootEnd(size_t boot_index) {
    const Boot& boot = boots_[boot_index];
    const auto kind = boot.exited_cleanly ? Event::Kind::kExit : Event::Kind::kKill;
    entries_by_node_[boot.node].push_back({{kind, boot.ended_at_us, boot.node}, boot_index});
  }

  void EndOverdueNodes() {
    int64_t end_us = 0;
    for (const Boot& boot : boots_) end_us = std::max(end_us, boot.ended_at_us);
    for (const auto& [node, index] : latest_boot_by_node_) {
      const Boot& boot = boots_[index];
      if (boot.next_deadline_us && *boot.next_deadline_us + kOverdueGraceUs < end_us) {
        AddBootEnd(index);
      }
      if (boot.exited_cleanly || boot.next_deadline_us.value_or(end_us) < end_us) {
        timeline_.stop_us_by_node[node] = boot.ended_at_us;
      }
    }
  }

  MergeEntry EntryOf(size_t boot_index, const Boot::Line& line) const {
    MergeEntry entry{{.time_us = line.time_us, .node = boots_[boot_index].node, .text = line.text},
                     boot_index};
    const absl::StatusOr<json::Json> json = json::ParseJson(line.text, json::kNestedLimits);
    const json::Json* const body = json.ok() ? json->Find("body") : nullptr;
    if (body == nullptr || StringField(*json, "src").empty()) return entry;
    Event& event = entry.event;
    event.src = StringField(*json, "src");
    event.dest = StringField(*json, "dest");
    event.type = StringField(*body, "type");
    event.text = body->ToMessageText();
    const bool is_to_recorded_node = timeline_.recorded_nodes.contains(event.dest);
    event.kind = !line.is_outgoing     ? Event::Kind::kFromOutside
                 : is_to_recorded_node ? Event::Kind::kLost
                                       : Event::Kind::kToOutside;
    if (is_to_recorded_node) {
      entry.pairing_text = Concat(event.src, "\n", event.dest, "\n", body->Canonical());
    }
    return entry;
  }

  void PairSendsWithArrivals() {
    struct IdenticalMessages {
      std::vector<MergeEntry*> sends;
      std::vector<MergeEntry*> arrivals;
    };
    std::map<std::string, IdenticalMessages> messages_by_text;
    for (auto& [node, entries] : entries_by_node_) {
      for (MergeEntry& entry : entries) {
        if (entry.pairing_text.empty()) continue;
        IdenticalMessages& identical = messages_by_text[std::move(entry.pairing_text)];
        (entry.event.kind == Event::Kind::kFromOutside ? identical.arrivals : identical.sends)
            .push_back(&entry);
      }
    }
    // Align the clocks using unique messages first, so that identical messages can then be matched
    // by time.
    for (const auto& [key, identical] : messages_by_text) {
      if (identical.sends.size() != 1 || identical.arrivals.size() != 1) continue;
      const MergeEntry &send_entry = *identical.sends[0], &arrival = *identical.arrivals[0];
      RequireHappensBefore(send_entry.boot_index, send_entry.event.time_us, arrival.boot_index,
                           arrival.event.time_us);
    }
    AlignClocks();
    for (const auto& [key, identical] : messages_by_text) {
      PairIdenticalMessages(identical.sends, identical.arrivals);
    }
  }

  // Pairs the sends and arrivals of identical messages, such as heartbeats. Each arrival is matched
  // with the latest unused send before it. Matching first to first would make every message after a
  // lost one seem late.
  static void PairIdenticalMessages(const std::vector<MergeEntry*>& all_sends,
                                    const std::vector<MergeEntry*>& arrivals) {
    std::multimap<int64_t, MergeEntry*> unpaired_sends, paired_sends;
    for (MergeEntry* const send_entry : all_sends) {
      unpaired_sends.emplace(send_entry->event.time_us, send_entry);
    }
    for (const MergeEntry* arrival : arrivals) {
      if (unpaired_sends.empty()) break;
      const auto first_later_send = unpaired_sends.upper_bound(arrival->event.time_us);
      paired_sends.insert(unpaired_sends.extract(first_later_send == unpaired_sends.begin()
                                                     ? first_later_send
                                                     : std::prev(first_later_send)));
    }
    auto arrival = arrivals.begin();
    for (const auto& [us, send_entry] : paired_sends) {
      send_entry->has_arrival = true;
      (*arrival)->matching_send = send_entry;
      ++arrival;
    }
  }

  void RequireHappensBefore(size_t earlier_boot, int64_t earlier_us, size_t later_boot,
                            int64_t later_us) {
    const auto [lead, added] =
        min_clock_leads_us_.try_emplace({earlier_boot, later_boot}, earlier_us - later_us);
    lead->second = std::max(lead->second, earlier_us - later_us);
  }

  // Shifts each lagging clock forward as little as possible, so that no message arrives before it
  // was sent. A clock may lag because it is on another machine, or because it is virtual and its
  // node restarted. Changes nothing if clock drift makes that impossible.
  void AlignClocks() {
    std::vector<int64_t> shift_us(boots_.size());
    bool changed = true;
    for (size_t round = 0; round <= boots_.size() && changed; ++round) {
      changed = false;
      for (const auto& [boot_pair, lead_us] : min_clock_leads_us_) {
        const int64_t min_shift_us =
            std::min(shift_us[boot_pair.first] + lead_us, int64_t{1} << 58);
        changed |= shift_us[boot_pair.second] < min_shift_us;
        shift_us[boot_pair.second] = std::max(shift_us[boot_pair.second], min_shift_us);
      }
    }
    if (changed) return;
    for (size_t i = 0; i < boots_.size(); ++i) {
      boots_[i].ended_at_us += shift_us[i];
      if (boots_[i].next_deadline_us) *boots_[i].next_deadline_us += shift_us[i];
    }
    for (auto& [node, entries] : entries_by_node_) {
      for (MergeEntry& entry : entries) entry.event.time_us += shift_us[entry.boot_index];
    }
  }

  // Returns the earliest of the nodes' next events, skipping arrivals whose send has not been
  // emitted yet. If all are blocked, which means that messages were mismatched, returns the
  // earliest anyway.
  MergeEntry* NextEntry() {
    const auto rank = [](const MergeEntry& entry) {
      return std::pair(entry.matching_send != nullptr && !entry.matching_send->is_emitted,
                       entry.event.time_us);
    };
    MergeEntry* earliest_entry = nullptr;
    for (auto& [node, entries] : entries_by_node_) {
      const size_t index = next_entry_by_node_[node];
      if (index == entries.size()) continue;
      if (earliest_entry == nullptr || rank(entries[index]) < rank(*earliest_entry)) {
        earliest_entry = &entries[index];
      }
    }
    return earliest_entry;
  }

  std::vector<Boot> boots_;
  Timeline timeline_;
  // A deque keeps pointers valid.
  std::map<std::string, std::deque<MergeEntry>> entries_by_node_;
  std::map<std::string, size_t> latest_boot_by_node_;  // indexes into `boots_`
  // Indexes into `entries_by_node_`.
  std::map<std::string, size_t> next_entry_by_node_;
  // For a pair of indexes into `boots_`: the minimum by which the first one's clock is ahead, in
  // microseconds.
  std::map<std::pair<size_t, size_t>, int64_t> min_clock_leads_us_;
};

}  // namespace

std::vector<Timeline> BuildTimelines(std::vector<Boot> boots) {
  std::ranges::stable_sort(boots, {}, &Boot::started_at_us);
  std::vector<std::vector<Boot>> boots_by_test;
  for (Boot& boot : boots) {
    if (boots_by_test.empty() || BeginsAnotherTest(boots_by_test.back(), boot)) {
      boots_by_test.emplace_back();
    }
    boots_by_test.back().push_back(std::move(boot));
  }
  std::vector<Timeline> timelines;
  if (boots_by_test.empty()) return timelines;
  std::optional<int64_t> origin_us;
  for (const Boot& boot : boots_by_test.front()) {
    if (boot.lines.empty()) continue;
    origin_us =
        std::min(origin_us.value_or(boot.lines.front().time_us), boot.lines.front().time_us);
  }
  int64_t last_us = 0;
  for (std::vector<Boot>& test_boots : boots_by_test) {
    std::vector<Event>& events =
        timelines.emplace_back(TimelineMerger(std::move(test_boots)).Merge()).events;
    if (events.empty()) continue;
    // Keep the tests from overlapping: a virtual clock may run past the next test's real start
    // time.
    origin_us =
        std::min(origin_us.value_or(events.front().time_us), events.front().time_us - last_us);
    for (Event& event : events) {
      event.time_us -= *origin_us;
      event.sent_us = std::clamp<int64_t>(event.sent_us - *origin_us, 0, event.time_us);
    }
    for (auto& [node, us] : timelines.back().stop_us_by_node) us -= *origin_us;
    last_us = events.back().time_us;
  }
  return timelines;
}

}  // namespace tidemark::recording
