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
  // Records a directive or a note.
  void Directive(Time now, std::string_view line);
  // Records a message to or from a node. Messages between nodes use Sent, Arrived and Lost instead.
  void Message(Time now, std::string_view line);

  void Sent(uint64_t number, Time now) override;
  void Arrived(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;
  void Lost(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;

  const std::string& text() const { return text_; }

 private:
  // Returns an event's timestamp in microseconds. Timestamps are kept at least 20 us apart, so that
  // simultaneous events show their order.
  int64_t Moment(Time now);
  void Print(std::string_view line, std::string_view us);

  std::string text_;
  int64_t last_us_ = 0;
  int64_t stated_ms_ = 0;
  std::map<uint64_t, int64_t> sent_us_;  // send times of the messages in flight
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECORDING_H_
