// Withholds log entries from chosen nodes, to simulate lag. Implements the interactive command
// `hold` and the transcript directive `hold_entries`.
//
// Such a node still gets the leader's messages, but without entries, so that it knows where to
// forward reads. For third-party node programs, the whole message is withheld, because their leader
// may treat any reply as acknowledging the entries.
#ifndef TIDEMARK_CLUSTER_ENTRY_HOLDS_H_
#define TIDEMARK_CLUSTER_ENTRY_HOLDS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/hold_bypass_detector.h"
#include "common/base/time.h"

namespace tidemark::cluster {

class EntryHolds {
 public:
  struct Message {
    std::string from;
    std::string to;
    std::string line;
    uint64_t number = 0;  // the message's id for Network::Observer
  };

  // If a hold is to end with a client's read, it ends this long after the node starts working on
  // the read. This is shorter than a node waits for missing entries.
  static constexpr Duration kAfterRead = Duration::Millis(50);

  // Starts withholding entries from `node`, replacing an earlier hold. With `until_read`, the hold
  // ends shortly after a client's read.
  void Begin(const std::string& node, bool until_read);
  // Ends all holds. The withheld messages become due at once.
  void EndAll();
  bool Has(const std::string& node) const { return held_.contains(node); }
  // Returns whether whole messages of a third-party node program wait for the node's next read.
  bool KeepsMessagesUntilRead(const std::string& node) const;
  // Returns whether Admit may withhold or change a message from or to this node.
  bool Affects(const std::string& node) const { return Has(node) || answers_at_.contains(node); }

  // Returns how many messages with entries or a snapshot have been withheld from this node in
  // total.
  uint64_t Kept(const std::string& node) const { return kept_.contains(node) ? kept_.at(node) : 0; }
  // Returns the nodes that started an election because their leader's heartbeats were withheld.
  // That happens if the heartbeats repeat the withheld entries. Each node is returned once per
  // hold.
  std::vector<std::string> TakeCutOff() { return std::exchange(cut_off_, {}); }
  HoldBypasses& bypasses() { return bypasses_; }

  // Reports that a client has sent `line`, possibly a read, to this node.
  void Asked(const std::string& node, std::string_view line, Time now, bool in_real_time);
  // Reports that the node has sent a message to a client.
  void Answered(const std::string& node, Time now);

  // Call this when a message between nodes arrives. Returns whether to deliver it now, and may
  // remove its entries.
  bool Admit(Message* message, Time now);
  // Returns when TakeDue must be called next, or Never if nothing is scheduled.
  Time NextDue() const;
  // Returns the next withheld message that is now due for delivery.
  std::optional<Message> TakeDue(Time now);

 private:
  struct Held {
    bool until_read = false;
    bool asked = false;
    // A client's read has not been answered yet. Tracked only in real time.
    bool read_is_open = false;
    Time ends = Time::Never();
    // The withheld messages, keyed by prev_index, so that a retransmission needs no extra memory.
    std::map<int64_t, Message> entries;
    // Messages of third-party node programs, which are withheld as a whole.
    std::vector<Message> whole;
    // The leader's withheld replies to the node's catch-up requests and forwarded reads.
    std::vector<Message> answers;
    std::string last_entries;  // the entries of the last message in `whole`
    // The leader whose heartbeats do not reach the node, because they repeat the withheld entries.
    // Empty if there is none.
    std::string unheard_leader;
    bool is_cut_off = false;
  };

  void Release(Held* held, Time entries_at, Time answers_at);
  void NoteReaction(const std::string& node, Time now);
  void NoteElection(const Message& message);

  std::map<std::string, Held> held_;
  HoldBypasses bypasses_;
  std::vector<std::string> cut_off_;
  std::map<std::string, uint64_t> kept_;
  // For each node whose hold ended during a read, until when to delay the leader's reply about that
  // read. The delay lets the node serve the read from the released entries, even on a busy machine.
  std::map<std::string, Time> answers_at_;
  std::multimap<Time, Message> later_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_ENTRY_HOLDS_H_
