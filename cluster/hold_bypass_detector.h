// Detects that log entries have reached a node although they were to be withheld (entry_holds.h).
// That happens if the node program uses another name or format for its list of entries.
//
// Such a bypass is reported only if no message so far had an "entries" list, and a client's write
// seems to have reached the node in one of two ways:
// - Before the write_ok, a peer sent the node a message, and that peer then received one.
// - The node got a message from a peer, and then served a value itself.
//
// That nothing was withheld is no proof: the node may be the leader, or be replicated to later.
#ifndef TIDEMARK_CLUSTER_HOLD_BYPASS_DETECTOR_H_
#define TIDEMARK_CLUSTER_HOLD_BYPASS_DETECTOR_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tidemark::cluster {

inline constexpr char kBypassAdvice[] =
    R"(a write was replicated, but no message between the nodes had a list named "entries" )"
    R"(directly in its body. Rename the list of log entries to "entries", in lower case)";

class HoldBypassDetector {
 public:
  void OnHoldBegun(const std::string& node) { progress_by_node_[node] = {}; }
  void OnHoldEnded(const std::string& node) { progress_by_node_.erase(node); }

  // These three methods report a message from a client, between two nodes, and to a client,
  // respectively.
  void OnClientRequest(std::string_view line);
  void OnPeerMessage(const std::string& from, const std::string& to, std::string_view line);
  void OnClientReply(const std::string& from, std::string_view line);

  // Whether any message so far had a non-empty "entries" list.
  bool has_seen_entries() const { return has_seen_entries_; }
  // Returns how often a write was replicated to this node although its entries were to be withheld.
  uint64_t BypassCount(const std::string& node) const {
    return bypass_counts_by_node_.contains(node) ? bypass_counts_by_node_.at(node) : 0;
  }
  // Returns the nodes that newly received a write although their entries were to be withheld. Each
  // is returned once per hold.
  std::vector<std::string> TakeNewlyBypassed() { return std::exchange(newly_bypassed_nodes_, {}); }

 private:
  // The messages seen since a client's last write, while a node's entries are withheld.
  struct WriteProgress {
    bool has_write = false;
    std::set<std::string> senders = {};  // the nodes that sent messages to the held node
    bool sender_was_answered = false;
  };

  bool has_seen_entries_ = false;
  // The active holds with no bypass detected yet.
  std::map<std::string, WriteProgress> progress_by_node_;
  std::map<std::string, uint64_t> bypass_counts_by_node_;
  std::vector<std::string> newly_bypassed_nodes_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_HOLD_BYPASS_DETECTOR_H_
