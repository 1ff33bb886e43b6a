#include "harness/transcript/tracer.h"

namespace tidemark::transcript {

void Tracer::Sent(uint64_t number, Time now) {
  sent_[number] = now;
  if (recording_ != nullptr) recording_->Sent(number, now);
}

void Tracer::Arrived(uint64_t number, const Delivery& delivery, Time now) {
  const bool dead = world_.Owns(delivery.to) && !world_.Running(delivery.to);
  AddToTrace(number, delivery, dead ? Time::Never() : now);
  if (recording_ != nullptr) recording_->Arrived(number, delivery, now);
  if (on_arrival) on_arrival(delivery);
}

void Tracer::Lost(uint64_t number, const Delivery& delivery, Time now) {
  AddToTrace(number, delivery, Time::Never());
  if (recording_ != nullptr) recording_->Lost(number, delivery, now);
}

void Tracer::AddToTrace(uint64_t number, const Delivery& delivery, Time arrived) {
  trace_.Add(sent_[number], arrived, delivery.line);
  sent_.erase(number);
}

}  // namespace tidemark::transcript
