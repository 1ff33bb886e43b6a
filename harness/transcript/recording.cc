#include "harness/transcript/recording.h"

#include <algorithm>

#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

constexpr int64_t kMinEventGapUs = 20;

}  // namespace

void Recording::RecordDirective(Time now, std::string_view line) {
  const int64_t ms = NextTimestampUs(now) / 1000;
  if (ms > last_directive_ms_) {
    ConcatTo(&text_, R"({"advance_ms": )", ms - last_directive_ms_, "}\n");
  }
  last_directive_ms_ = ms;
  ConcatTo(&text_, line, "\n");
}

void Recording::RecordMessage(Time now, std::string_view line) {
  AppendWithTimestamp(line, Concat(NextTimestampUs(now)));
}

void Recording::OnSent(uint64_t message_id, Time now) {
  send_times_us_[message_id] = NextTimestampUs(now);
}

void Recording::OnArrived(uint64_t message_id, const cluster::Network::Delivery& delivery,
                          Time now) {
  AppendWithTimestamp(delivery.line,
                      Concat("[", send_times_us_[message_id], ", ", NextTimestampUs(now), "]"));
  send_times_us_.erase(message_id);
}

void Recording::OnLost(uint64_t message_id, const cluster::Network::Delivery& delivery,
                       Time /*now*/) {
  AppendWithTimestamp(delivery.line, Concat("[", send_times_us_[message_id], ", null]"));
  send_times_us_.erase(message_id);
}

int64_t Recording::NextTimestampUs(Time now) {
  last_timestamp_us_ = std::max(now.us, last_timestamp_us_ + kMinEventGapUs);
  return last_timestamp_us_;
}

void Recording::AppendWithTimestamp(std::string_view line, std::string_view timestamp_json) {
  const size_t brace = line.rfind('}');
  if (brace == line.npos) return;  // not a JSON message
  ConcatTo(&text_, line.substr(0, brace), R"(, "us": )", timestamp_json, "}\n");
}

}  // namespace tidemark::transcript
