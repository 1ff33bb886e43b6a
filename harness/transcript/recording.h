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
  void RecordDirective(Time now, std::string_view line);
  // Records a message to or from a node. Messages between nodes use OnSent, OnArrived and OnLost
  // instead.
  void RecordMessage(Time now, std::string_view line);

  void OnSent(uint64_t message_id, Time now) override;
  void OnArrived(uint64_t message_id, const cluster::Network::Delivery& delivery,
                 Time now) override;
  void OnLost(uint64_t message_id, const cluster::Network::Delivery& delivery, Time now) override;

  const std::string& text() const { return text_; }

 private:
  // Returns an event's timestamp in microseconds. Timestamps are kept at least 20 us apart, so that
  // simultaneous events show their order.
  int64_t NextTimestampUs(Time now);
  void AppendWithTimestamp(std::string_view line, std::string_view timestamp_json);

  std::string text_;
  int64_t last_timestamp_us_ = 0;
  int64_t last_directive_ms_ = 0;
  std::map<uint64_t, int64_t> send_times_us_;  // of the messages in flight
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECORDING_H_
