// Records what happens while a transcript is played, with its times, for `harness report`. The
// notation is described in harness/report/read_transcript.h.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_RECORDING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_RECORDING_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "cluster/network.h"
#include "common/base/time.h"

namespace tidemark::transcript {

class Recording final : public cluster::Network::Observer {
 public:
  // A directive, or a note.
  void Directive(Time now, std::string_view line);
  // A message to or from a node, except those between the nodes of the run.
  void Message(Time now, std::string_view line);

  void Sent(uint64_t number, Time now) override;
  void Arrived(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;
  void Lost(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;

  const std::string& text() const { return text_; }

 private:
  // Returns when this happened. In virtual time much happens in the same millisecond, so it is
  // drawn apart to show the order.
  int64_t Moment(Time now);
  void Print(std::string_view line, std::string_view us);

  std::string text_;
  int64_t last_us_ = 0;
  int64_t stated_ms_ = 0;
  std::map<uint64_t, int64_t> sent_us_;  // of the messages on their way
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECORDING_H_
