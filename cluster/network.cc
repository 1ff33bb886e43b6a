#include "cluster/network.h"

#include <algorithm>
#include <variant>

namespace tidemark::cluster {

void Network::Apply(const Fault& fault, Time now) {
  faults_.Apply(fault, now);
  if (const auto* const hold = std::get_if<HoldEntries>(&fault)) {
    entry_holds_.BeginHold(hold->node, hold->until_read);
  }
  if (faults_.state().entry_holds().empty()) entry_holds_.EndAllHolds();
  // Released messages become due at once, in their original order.
  for (auto held_link = held_by_link_.begin(); held_link != held_by_link_.end();) {
    if (faults_.state().HoldStateOf(held_link->first) == FaultState::HoldState::kNone) {
      in_flight_.merge(held_link->second);
      held_link = held_by_link_.erase(held_link);
    } else {
      ++held_link;
    }
  }
}

void Network::DropHeldMessages(Time now) {
  for (const auto& [link, messages] : std::exchange(held_by_link_, {})) {
    for (const auto& [key, message] : messages) {
      if (observer_ != nullptr) observer_->OnLost(key.second, message.delivery, now);
    }
  }
}

void Network::EndNodeStart(const std::string& node) {
  if (auto starting_node = starting_nodes_.extract(node)) {
    in_flight_.merge(starting_node.mapped().queued_messages);
  }
}

bool Network::HasIntercepted(const Link& link) const {
  return IsHeld(link) && !IsCut(link) ? held_by_link_.contains(link) : intercepted_link_ != link;
}

void Network::Send(std::string_view from, std::string_view to, std::string_view line, Time now) {
  Link link{from, to};
  ++traffic_by_link_[link];
  if (observer_ != nullptr) observer_->OnSent(next_message_id_, now);
  if (tap_) tap_(link, line);
  entry_holds_.bypass_detector().OnPeerMessage(link.first, link.second, line);
  if (intercepted_link_ == link) {
    intercepted_link_.reset();
  } else if (IsCut(link)) {
    if (observer_ != nullptr) {
      observer_->OnLost(next_message_id_, {link.first, link.second, std::string(line)}, now);
    }
    return;
  }
  Time& last_arrival = last_arrival_by_link_.try_emplace(link, now).first->second;
  last_arrival = std::max(last_arrival, now + faults_.state().DelayOf(link));
  in_flight_.try_emplace(
      {last_arrival, next_message_id_++},
      Message{{std::move(link.first), std::move(link.second), std::string(line)}});
}

uint64_t Network::TrafficCount(const Link& link) const {
  const auto traffic = traffic_by_link_.find(link);
  return traffic == traffic_by_link_.end() ? 0 : traffic->second;
}

Time Network::NextDeliveryTime() const {
  Time earliest = in_flight_.empty() ? Time::Never() : in_flight_.begin()->first.first;
  for (const auto& [node, starting_node] : starting_nodes_) {
    earliest = std::min(earliest, starting_node.wait_until);
  }
  return std::min(earliest, entry_holds_.NextDeadline());
}

std::optional<Network::Delivery> Network::TakeDue(Time now) {
  std::optional<Delivery> released_delivery = TakeReleasedEntries(now);
  for (const auto& [node, until_read] : std::map(faults_.state().entry_holds())) {
    if (!entry_holds_.IsHolding(node)) {
      faults_.EndEntryHold(node, now);  // a read has ended the hold
    }
  }
  if (released_delivery) return released_delivery;
  for (auto next = starting_nodes_.begin(); next != starting_nodes_.end();) {
    const auto starting_node = next++;
    if (starting_node->second.wait_until <= now) EndNodeStart(std::string(starting_node->first));
  }
  constexpr size_t kMaxHeldPerLink = 100'000;
  while (!in_flight_.empty() && in_flight_.begin()->first.first <= now) {
    auto due_message = in_flight_.extract(in_flight_.begin());
    const uint64_t message_id = due_message.key().second;
    Delivery& delivery = due_message.mapped().delivery;
    const Link link = {delivery.from, delivery.to};
    ++traffic_by_link_[link];
    const bool should_hold = IsHeld(link) && !due_message.mapped().was_held;
    if (IsCut(link) || (should_hold && held_by_link_[link].size() >= kMaxHeldPerLink)) {
      if (observer_ != nullptr) observer_->OnLost(message_id, delivery, now);
    } else if (should_hold) {
      due_message.mapped().was_held = true;
      held_by_link_[link].insert(std::move(due_message));
    } else if (starting_nodes_.contains(link.second) &&
               !faults_.state().services().contains(link.first)) {
      StartingNode& starting_node = starting_nodes_[link.second];
      starting_node.wait_until = std::min(starting_node.wait_until, now + kMaxStartWait);
      starting_node.queued_messages.insert(std::move(due_message));
    } else if (std::optional<Delivery> arrived =
                   CompleteDelivery(message_id, std::move(delivery), now)) {
      return arrived;
    }
  }
  return std::nullopt;
}

std::optional<Network::Delivery> Network::CompleteDelivery(uint64_t message_id, Delivery delivery,
                                                           Time now) {
  if (entry_holds_.Affects(delivery.from) || entry_holds_.Affects(delivery.to)) {
    EntryHolds::Message message{delivery.from, delivery.to, delivery.line, message_id};
    if (!entry_holds_.FilterMessage(&message, now)) return std::nullopt;
    // The entries were removed, so report this as a new message.
    if (message.line != delivery.line) {
      delivery.line = std::move(message.line);
      message_id = next_message_id_++;
      if (observer_ != nullptr) observer_->OnSent(message_id, now);
    }
  }
  if (observer_ != nullptr) observer_->OnArrived(message_id, delivery, now);
  return delivery;
}

std::optional<Network::Delivery> Network::TakeReleasedEntries(Time now) {
  while (std::optional<EntryHolds::Message> withheld_message = entry_holds_.TakeDue(now)) {
    Delivery delivery{withheld_message->from, withheld_message->to,
                      std::move(withheld_message->line)};
    if (!IsCut({delivery.from, delivery.to})) {
      if (observer_ != nullptr) observer_->OnArrived(withheld_message->id, delivery, now);
      return delivery;
    }
    if (observer_ != nullptr) observer_->OnLost(withheld_message->id, delivery, now);
  }
  return std::nullopt;
}

}  // namespace tidemark::cluster
