// Notices that a write was replicated past a hold (entry_holds.h), because the nodes have another
// name or form for their list of entries.
//
// It is not enough that the hold has kept nothing: the held node may lead, or the leader may
// replicate later. So no message may ever have had the list, and there must be one of two signs:
// - A node has written to the held node, and has heard from a peer, before the write_ok.
// - The held node has served a value itself.
#ifndef TIDEMARK_CLUSTER_HOLD_BYPASSES_H_
#define TIDEMARK_CLUSTER_HOLD_BYPASSES_H_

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

class HoldBypasses {
 public:
  void Begin(const std::string& node) { holds_[node] = {}; }
  void End(const std::string& node) { holds_.erase(node); }

  // Each takes a line: of a client, between two nodes, and to a client.
  void OnRequest(std::string_view line);
  void OnPeerMessage(const std::string& from, const std::string& to, std::string_view line);
  void OnReply(const std::string& from, std::string_view line);

  // Whether some message has had entries in a form that a hold recognises.
  bool has_seen_entries() const { return has_seen_entries_; }
  // How many holds of this node were bypassed.
  uint64_t Count(const std::string& node) const {
    return counts_.contains(node) ? counts_.at(node) : 0;
  }
  // Returns the nodes whose holds were bypassed since the last call, once for each hold.
  std::vector<std::string> TakeNew() { return std::exchange(new_, {}); }

 private:
  // What has happened since the last write of a hold was requested.
  struct Progress {
    bool has_write = false;
    std::set<std::string> senders = {};  // of messages to the held node
    bool sender_was_answered = false;
  };

  bool has_seen_entries_ = false;
  std::map<std::string, Progress> holds_;  // those that are not known to be bypassed
  std::map<std::string, uint64_t> counts_;
  std::vector<std::string> new_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_HOLD_BYPASSES_H_
