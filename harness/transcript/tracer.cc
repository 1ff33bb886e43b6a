#include "harness/transcript/tracer.h"

namespace tidemark::transcript {

void NetworkTracer::OnSent(uint64_t message_id, Time now) {
  send_times_[message_id] = now;
  if (recording_ != nullptr) recording_->OnSent(message_id, now);
}

void NetworkTracer::OnArrived(uint64_t message_id, const Delivery& delivery, Time now) {
  const bool is_receiver_down = world_.HasStarted(delivery.to) && !world_.IsRunning(delivery.to);
  AddToTrace(message_id, delivery, is_receiver_down ? Time::Never() : now);
  if (recording_ != nullptr) recording_->OnArrived(message_id, delivery, now);
  if (on_arrival) on_arrival(delivery);
}

void NetworkTracer::OnLost(uint64_t message_id, const Delivery& delivery, Time now) {
  AddToTrace(message_id, delivery, Time::Never());
  if (recording_ != nullptr) recording_->OnLost(message_id, delivery, now);
}

void NetworkTracer::AddToTrace(uint64_t message_id, const Delivery& delivery, Time arrived_at) {
  trace_.Add(send_times_[message_id], arrived_at, delivery.line);
  send_times_.erase(message_id);
}

}  // namespace tidemark::transcript
