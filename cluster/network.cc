#include "cluster/network.h"

#include <algorithm>
#include <variant>

namespace tidemark::cluster {

void Network::Apply(const Fault& fault, Time now) {
  faults_.Apply(fault, now);
  if (const auto* const hold = std::get_if<HoldEntries>(&fault)) {
    entry_holds_.Begin(hold->node, hold->until_read);
  }
  if (faults_.state().entry_holds().empty()) entry_holds_.EndAll();
  // Released messages become due at once, in their original order.
  for (auto held = held_.begin(); held != held_.end();) {
    if (faults_.state().HoldStateOf(held->first) == FaultState::HoldState::kNone) {
      in_flight_.merge(held->second);
      held = held_.erase(held);
    } else {
      ++held;
    }
  }
}

void Network::LoseHeld(Time now) {
  for (const auto& [link, messages] : std::exchange(held_, {})) {
    for (const auto& [key, message] : messages) {
      if (observer_ != nullptr) observer_->Lost(key.second, message.delivery, now);
    }
  }
}

void Network::EndStart(const std::string& node) {
  if (auto starting = starting_.extract(node)) in_flight_.merge(starting.mapped().waiting);
}

bool Network::Intercepted(const Link& link) const {
  return Holds(link) && !IsCut(link) ? held_.contains(link) : intercepts_ != link;
}

void Network::Send(std::string_view from, std::string_view to, std::string_view line, Time now) {
  Link link{from, to};
  ++traffic_[link];
  if (observer_ != nullptr) observer_->Sent(sent_, now);
  if (tap_) tap_(link, line);
  entry_holds_.bypasses().OnPeerMessage(link.first, link.second, line);
  if (intercepts_ == link) {
    intercepts_.reset();
  } else if (IsCut(link)) {
    if (observer_ != nullptr) {
      observer_->Lost(sent_, {link.first, link.second, std::string(line)}, now);
    }
    return;
  }
  Time& last_arrival = last_arrival_.try_emplace(link, now).first->second;
  last_arrival = std::max(last_arrival, now + faults_.state().DelayOf(link));
  in_flight_.try_emplace(
      {last_arrival, sent_++},
      Message{{std::move(link.first), std::move(link.second), std::string(line)}});
}

uint64_t Network::Traffic(const Link& link) const {
  const auto traffic = traffic_.find(link);
  return traffic == traffic_.end() ? 0 : traffic->second;
}

Time Network::NextDelivery() const {
  Time next = in_flight_.empty() ? Time::Never() : in_flight_.begin()->first.first;
  for (const auto& [node, starting] : starting_) next = std::min(next, starting.until);
  return std::min(next, entry_holds_.NextDue());
}

std::optional<Network::Delivery> Network::TakeDue(Time now) {
  std::optional<Delivery> released = TakeReleasedEntries(now);
  for (const auto& [node, until_read] : std::map(faults_.state().entry_holds())) {
    if (!entry_holds_.Has(node)) faults_.EndEntryHold(node, now);  // a read has ended the hold
  }
  if (released) return released;
  for (auto next = starting_.begin(); next != starting_.end();) {
    const auto starting = next++;
    if (starting->second.until <= now) EndStart(std::string(starting->first));
  }
  constexpr size_t kMaxHeld = 100'000;  // the most held messages per link
  while (!in_flight_.empty() && in_flight_.begin()->first.first <= now) {
    auto due = in_flight_.extract(in_flight_.begin());
    const uint64_t number = due.key().second;
    Delivery& delivery = due.mapped().delivery;
    const Link link = {delivery.from, delivery.to};
    ++traffic_[link];
    const bool holds = Holds(link) && !due.mapped().was_held;
    if (IsCut(link) || (holds && held_[link].size() >= kMaxHeld)) {
      if (observer_ != nullptr) observer_->Lost(number, delivery, now);
    } else if (holds) {
      due.mapped().was_held = true;
      held_[link].insert(std::move(due));
    } else if (starting_.contains(link.second) &&
               !faults_.state().services().contains(link.first)) {
      Starting& starting = starting_[link.second];
      starting.until = std::min(starting.until, now + kMaxStartWait);
      starting.waiting.insert(std::move(due));
    } else if (std::optional<Delivery> arrived = Arrive(number, std::move(delivery), now)) {
      return arrived;
    }
  }
  return std::nullopt;
}

std::optional<Network::Delivery> Network::Arrive(uint64_t number, Delivery delivery, Time now) {
  if (entry_holds_.Affects(delivery.from) || entry_holds_.Affects(delivery.to)) {
    EntryHolds::Message message{delivery.from, delivery.to, delivery.line, number};
    if (!entry_holds_.Admit(&message, now)) return std::nullopt;
    // The entries were removed, so report this as a new message.
    if (message.line != delivery.line) {
      delivery.line = std::move(message.line);
      number = sent_++;
      if (observer_ != nullptr) observer_->Sent(number, now);
    }
  }
  if (observer_ != nullptr) observer_->Arrived(number, delivery, now);
  return delivery;
}

std::optional<Network::Delivery> Network::TakeReleasedEntries(Time now) {
  while (std::optional<EntryHolds::Message> kept = entry_holds_.TakeDue(now)) {
    Delivery delivery{kept->from, kept->to, std::move(kept->line)};
    if (!IsCut({delivery.from, delivery.to})) {
      if (observer_ != nullptr) observer_->Arrived(kept->number, delivery, now);
      return delivery;
    }
    if (observer_ != nullptr) observer_->Lost(kept->number, delivery, now);
  }
  return std::nullopt;
}

}  // namespace tidemark::cluster
