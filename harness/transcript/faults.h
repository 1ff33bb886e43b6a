// Carries out the faults of a transcript, and keeps a trace of what they do to the messages.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_FAULTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_FAULTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cluster/world.h"
#include "harness/transcript/conversation.h"
#include "harness/transcript/script/script.h"
#include "harness/workload/trace.h"

namespace tidemark::transcript {

class Faults final : private cluster::Network::Observer {
 public:
  // Returns the node that a name or a capture stands for.
  using Resolve = std::function<std::string(const std::string&)>;

  // Becomes the network's observer, and passes everything on to `recording`, which may be null.
  Faults(const Script& script, cluster::World* world, Resolve resolve,
         cluster::Network::Observer* recording);
  ~Faults() override;

  // Errors: FailedPrecondition if the node does not run, and those of the world.
  absl::Status Inject(const DelayMs& delay);
  absl::Status Inject(const Partition& partition);
  absl::Status Inject(const Drop& drop);
  absl::Status Inject(const Heal& heal);
  absl::Status Inject(const Hold& hold);
  absl::Status Inject(const Overtake& overtake);
  absl::Status Inject(const Release& release);
  absl::Status Inject(const Pause& pause);
  absl::Status Inject(const Resume& resume);
  absl::Status Inject(const Kill& kill);
  absl::Status Inject(const Restart& restart);
  // Ends partitions, drops, holds and pauses, and records that.
  absl::Status EndAll(Conversation* conversation);

  // It has messages only if the script has a check.
  workload::Trace& trace() { return trace_; }

 private:
  using Delivery = cluster::Network::Delivery;

  void Sent(uint64_t number, Time now) override;
  void Arrived(uint64_t number, const Delivery& delivery, Time now) override;
  void Lost(uint64_t number, const Delivery& delivery, Time now) override;
  void AddToTrace(uint64_t number, const Delivery& delivery, Time arrived);

  std::vector<cluster::Network::Link> LinksOf(const std::vector<std::string>& link) const;
  std::string MessagesOf(const std::vector<std::string>& link) const;

  const Script& script_;
  cluster::World& world_;
  const Resolve resolve_;
  cluster::Network::Observer* const recording_;
  workload::Trace trace_;
  std::map<uint64_t, Time> sent_;  // of the messages in the network
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_FAULTS_H_
