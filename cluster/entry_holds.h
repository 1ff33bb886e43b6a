// Keeps log entries from nodes, for the prompt's `hold` and the directive `hold_entries`.
//
// A held node gets the leader's messages without their entries. If it got none at all, it would
// forget who leads, and could not forward a read. Nodes of other programs may take the reply to
// such a message for an acknowledgement of its entries, so their messages are kept whole.
#ifndef TIDEMARK_CLUSTER_ENTRY_HOLDS_H_
#define TIDEMARK_CLUSTER_ENTRY_HOLDS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/hold_bypasses.h"
#include "common/base/time.h"

namespace tidemark::cluster {

class EntryHolds {
 public:
  struct Message {
    std::string from;
    std::string to;
    std::string line;
    uint64_t number = 0;  // see Network::Observer
  };

  // How long a hold lasts after the read that ends it. Less than a node waits for entries.
  static constexpr Duration kAfterRead = Duration::Millis(50);

  // Replaces an earlier hold of this node.
  void Begin(const std::string& node, bool until_read);
  // All that was kept is due at once.
  void EndAll();
  bool Has(const std::string& node) const { return held_.contains(node); }
  // Whether Admit may keep or change a message from or to this node.
  bool Affects(const std::string& node) const { return Has(node) || answers_at_.contains(node); }

  // How many messages with entries or a snapshot have been kept from this node, in all its holds.
  uint64_t Kept(const std::string& node) const { return kept_.contains(node) ? kept_.at(node) : 0; }
  // Returns the nodes that have begun an election because their leader repeats the held entries in
  // its heartbeats. A node is returned once for each hold.
  std::vector<std::string> TakeCutOff() { return std::exchange(cut_off_, {}); }
  HoldBypasses& bypasses() { return bypasses_; }

  // A client has sent this node a line, which may be a read.
  void Asked(const std::string& node, std::string_view line, Time now, bool in_real_time);
  // The node has said something to the client.
  void Answered(const std::string& node, Time now);

  // To be called for each message between nodes when it arrives. Returns whether to deliver it, and
  // may change it.
  bool Admit(Message* message, Time now);
  // Returns when TakeDue has something to do; Never if that is not foreseen.
  Time NextDue() const;
  // Returns the next message that was kept and is to be delivered now.
  std::optional<Message> TakeDue(Time now);

 private:
  struct Held {
    bool until_read = false;
    bool asked = false;
    bool read_is_open = false;  // never in virtual time, which has no races
    Time ends = Time::Never();
    // By the index before their first entry, so that a repeated message needs no more memory.
    std::map<int64_t, Message> entries;
    std::vector<Message> whole;    // of another program
    std::vector<Message> answers;  // of the leader, about the read
    std::string last_entries;      // of the last message that was kept whole
    std::string unheard_leader;    // has repeated its entries, and got no message through since
    bool is_cut_off = false;
  };

  void Release(Held* held, Time entries_at, Time answers_at);
  void NoteReaction(const std::string& node, Time now);
  void NoteElection(const Message& message);

  std::map<std::string, Held> held_;
  HoldBypasses bypasses_;
  std::vector<std::string> cut_off_;
  std::map<std::string, uint64_t> kept_;
  // Nodes that have just got their entries, and have not answered the read yet. On a busy machine,
  // an answer of the leader that arrived right behind the entries would be used first.
  std::map<std::string, Time> answers_at_;
  std::multimap<Time, Message> later_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_ENTRY_HOLDS_H_
