// Compares what random faults do to messages with what verdicts and pictures say about them.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/envelope.h"
#include "cluster/testing/fake_node_path.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "harness/report/read_transcript.h"
#include "harness/transcript/script/script.h"

namespace tidemark::report {
namespace {

using cluster::Link;
using Names = std::vector<std::string>;

cluster::Fault RandomFault(Names names, Random* random) {
  for (size_t i = 0; i < names.size(); ++i) {
    std::swap(names[i], names[i + random->Next() % (names.size() - i)]);
  }
  const auto first = [&](int64_t count) { return Names(names.begin(), names.begin() + count); };
  const Names some = first(random->Between(0, 2));
  const std::vector<cluster::Fault> faults = {
      cluster::Delay{Duration::Millis(random->Between(1, 9)), first(2 * random->Between(0, 1))},
      cluster::Partition{{first(random->Between(1, std::ssize(names)))}},
      cluster::Partition{{{names[0]}, {names[1]}}},
      cluster::Drop{names[0], names[1]},
      cluster::Heal{},
      cluster::Heal{},
      cluster::Hold{some},
      cluster::Overtake{some},
      cluster::Release{some},
      cluster::Release{some},
      cluster::Pause{names[0]},
      cluster::Resume{names[0]},
      cluster::Kill{names[0]},
      cluster::Restart{names[0]},
      cluster::Restart{names[0], true}};
  return faults[random->Next() % faults.size()];
}

// Returns whether the names that follow `words` in `text` include this one.
bool Lists(const std::string& text, const std::string& words, const std::string& name) {
  size_t at = text.find(words);
  if (at == text.npos) return false;
  at += words.size();
  while (text.compare(at, name.size(), name) != 0) {
    if (text.compare(at + name.size(), 2, ", ") != 0) return false;
    at += name.size() + 2;
  }
  return true;
}

// Returns what a reader of these sentences expects of a message on the link.
std::string FateInWords(const std::set<std::string>& sentences, const Link& link) {
  const std::string &from = link.first, &to = link.second;
  bool lost = false, held = false;
  std::string usual = "1 ms", own;
  for (const std::string& text : sentences) {
    const auto says = [&](const std::string& node, const char* words, const std::string& other) {
      return text.starts_with(node) && Lists(text, words, other);
    };
    lost |= says(from, "cut off from ", to) || says(to, "cut off from ", from) ||
            says(from, "cannot reach ", to) || says(to, "cannot hear ", from);
    held |= says("messages", "between ", from) || says("messages", "between ", to) ||
            (says("messages", "from ", from) && text.ends_with(to + " are held"));
    const auto rest = [&](const std::string& words, std::string* span) {
      if (text.starts_with(words)) *span = text.substr(words.size());
    };
    rest("messages between nodes take ", &usual);
    rest(Concat("messages from ", from, " to ", to, " take "), &own);
  }
  if (lost) return "lost";
  if (held) return "held";
  if (sentences.contains(to + " is paused") || sentences.contains(to + " is killed")) {
    return "unanswered";
  }
  return Concat("answered after ", own.empty() ? usual : own);
}

// Sends a request over each link, and sees what becomes of it.
class LinkProbes final : private cluster::Network::Observer {
 public:
  explicit LinkProbes(cluster::World* world) : world_(*world) {
    world_.network().set_observer(this);
  }

  std::map<Link, std::string> Fates(const Names& names) {
    links_.clear();
    fates_.clear();
    const Time began = world_.Now();
    for (const std::string& from : names) {
      for (const std::string& to : names) {
        if (from == to) continue;
        links_[++id_] = {from, to};
        fates_[{from, to}] = "held";
        world_.network().Send(
            from, to,
            Concat(R"({"src": "c1", "dest": ")", to,
                   R"(", "body": {"type": "echo", "echo": 0, "msg_id": )", id_, "}}"),
            began);
      }
    }
    EXPECT_EQ(world_.AdvanceTime(Duration::Millis(10)), absl::OkStatus());
    for (const cluster::NodeOutput& seen : world_.TakeOutputs()) {
      const auto& line = std::get<cluster::OutputLine>(seen);
      Set(line.text, "in_reply_to",
          Concat("answered after ", (line.time - began).ToMillis(), " ms"));
    }
    return fates_;
  }

 private:
  using Delivery = cluster::Network::Delivery;

  void OnSent(uint64_t /*message_id*/, Time /*now*/) override {}
  void OnArrived(uint64_t /*message_id*/, const Delivery& delivery, Time /*now*/) override {
    Set(delivery.line, "msg_id", "unanswered");
  }
  void OnLost(uint64_t /*message_id*/, const Delivery& delivery, Time /*now*/) override {
    Set(delivery.line, "msg_id", "lost");
  }
  void Set(const std::string& line, const char* member, const std::string& fate) {
    const auto link = links_.find(cluster::ParseEnvelope(line)->IntegerField(member).value_or(0));
    if (link != links_.end()) fates_[link->second] = fate;
  }

  cluster::World& world_;
  int64_t id_ = 0;
  std::map<int64_t, Link> links_;  // of this round's requests
  std::map<Link, std::string> fates_;
};

TEST(RandomFaults, TheNetworkDoesWhatVerdictsAndPicturesSay) {
  std::set<char> fates_seen;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    Random random(seed);
    cluster::WorldOptions options;
    options.command = {cluster::FakeNodePath()};
    std::string file;
    for (uint64_t i = 1; i <= 2 + seed % 4; ++i) {
      options.node_names.push_back(Concat("n", i));
      ConcatTo(&file, R"({"start": ["n)", i, "\"]}\n");
    }
    cluster::VirtualWorld world(options);
    ASSERT_EQ(world.StartAndInit(options.node_names), absl::OkStatus());
    LinkProbes probes(&world);
    for (int step = 0; step < 40; ++step) {
      const cluster::Fault fault = RandomFault(options.node_names, &random);
      const std::string line = FormatFault(fault);
      const auto parsed = std::get<cluster::Fault>(transcript::ParseStep(line, {}).value());
      ASSERT_EQ(FormatFault(parsed), line);
      if (absl::IsFailedPrecondition(world.Inject(parsed))) continue;  // the node is dead
      if (std::holds_alternative<cluster::Restart>(fault)) {
        ASSERT_EQ(world.Init(*NodeOf(fault)), absl::OkStatus());
      }
      ConcatTo(&file, line, "\n");
      SCOPED_TRACE(Concat("seed ", seed, ":\n", file));

      const std::map<Link, std::string> fates = probes.Fates(options.node_names);
      std::set<std::string> sentences, labels, drawn;
      for (const auto* period : world.faults().PeriodsDuring(world.Now(), world.Now())) {
        sentences.insert(period->description);
        if (!period->label.empty()) labels.insert(Concat(period->node, ": ", period->label));
      }
      for (const auto& [link, fate] : fates) {
        ASSERT_EQ(FateInWords(sentences, link), fate) << link.first << " to " << link.second;
        fates_seen.insert(fate[0]);
      }
      const report::Run picture = ReadTranscript(file).value();
      for (const FaultBand& band : picture.fault_bands) {
        if (band.to_us != kNone) continue;
        drawn.insert(Concat(picture.lanes[static_cast<size_t>(band.lane)].name, ": ", band.text));
      }
      ASSERT_EQ(drawn, labels);
    }
  }
  EXPECT_EQ(fates_seen.size(), 4u);
}

}  // namespace
}  // namespace tidemark::report
