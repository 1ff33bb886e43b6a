// Keeps log entries from nodes, for the command `hold`. Does no I/O.
//
// A held node gets the leader's messages without their entries. If it got none at all, it would
// forget who leads, and could not forward a read.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_HOLDS_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_HOLDS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/network.h"
#include "common/base/time.h"

namespace tidemark::cli {

class Holds {
 public:
  using Message = cluster::Network::Delivery;

  // How long a hold lasts after the read that ends it. Less than a node waits for entries.
  static constexpr Duration kAfterRead = Duration::Millis(50);

  // Replaces an earlier hold of this node.
  void Begin(const std::string& node, bool until_read);
  void EndAll(Time now);
  bool Has(const std::string& node) const { return held_.contains(node); }

  // The client has sent this node a read.
  void AskedToRead(const std::string& node);
  // The node has said something to the client.
  void Answered(const std::string& node, Time now);

  // To be called for each message between nodes when it arrives. Returns whether to deliver it, and
  // may change it.
  bool Admit(Message* message, Time now);
  // Returns when TakeDue has something to do; Never if that is not foreseen.
  Time NextDue() const;
  // Returns the messages that were kept and are to be delivered now, in their order.
  std::vector<Message> TakeDue(Time now);

 private:
  struct Held {
    bool until_read = false;
    bool asked = false;
    Time ends = Time::Never();
    // By the index before their first entry, so that a repeated message needs no more memory.
    std::map<int64_t, Message> entries;
    std::vector<Message> answers;  // of the leader, about the read
  };

  void NoteReaction(const std::string& node, Time now);

  std::map<std::string, Held> held_;
  std::multimap<Time, Message> later_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_HOLDS_H_
