#include "harness/transcript/faults.h"

#include <string>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"

namespace tidemark::transcript {

using workload::Fault;

Faults::Faults(const Script& script, cluster::World* world, Resolve resolve,
               cluster::Network::Observer* recording)
    : script_(script), world_(*world), resolve_(std::move(resolve)), recording_(recording) {
  world_.network().set_observer(script.check ? this : recording);
}

Faults::~Faults() = default;

absl::Status Faults::Inject(const DelayMs& delay) {
  const Duration span = Duration::Millis(delay.ms);
  if (delay.link.empty()) {
    world_.network().SetDelay(span);
  } else {
    world_.network().SetDelay(resolve_(delay.link[0]), resolve_(delay.link[1]), span);
  }
  const std::string words = MessagesOf(delay.link) + " take ";
  trace_.End(Fault::kLag, world_.Now(), delay.link.empty() ? " take " : words);
  if (delay.ms > 1) trace_.Begin(Fault::kLag, world_.Now(), "", Concat(words, delay.ms, " ms"));
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Partition& partition) {
  trace_.End(Fault::kPartition, world_.Now(), "the other nodes");
  std::vector<std::vector<std::string>> groups = partition.groups;
  for (std::vector<std::string>& group : groups) {
    for (std::string& node : group) node = resolve_(node);
    trace_.Begin(
        Fault::kPartition, world_.Now(), group.size() == 1 ? group[0] : "",
        Concat("messages between ", absl::StrJoin(group, ", "), " and the other nodes are lost"));
  }
  world_.network().Partition(groups);
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Drop& drop) {
  world_.network().Drop(resolve_(drop.from), resolve_(drop.to));
  trace_.Begin(Fault::kPartition, world_.Now(), "", MessagesOf({drop.from, drop.to}) + " are lost");
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Heal& /*heal*/) {
  world_.network().Heal();
  trace_.End(Fault::kPartition, world_.Now());
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Hold& hold) {
  for (const auto& link : LinksOf(hold.link)) world_.network().Hold(link);
  trace_.Begin(Fault::kLag, world_.Now(), hold.link.size() == 1 ? resolve_(hold.link[0]) : "",
               MessagesOf(hold.link) + " are held back");
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Overtake& overtake) {
  for (const auto& link : LinksOf(overtake.link)) world_.network().LetOvertake(link);
  const std::string held = MessagesOf(overtake.link) + " are held back";
  trace_.End(Fault::kLag, world_.Now(), held);
  trace_.Begin(Fault::kLag, world_.Now(), "",
               Concat("some ", held, ", and later ones overtake them"));
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Release& release) {
  if (release.link.empty()) {
    world_.network().ReleaseAll();
    trace_.End(Fault::kLag, world_.Now(), " are held");
    return absl::OkStatus();
  }
  for (const auto& link : LinksOf(release.link)) world_.network().Release(link);
  trace_.End(Fault::kLag, world_.Now(), MessagesOf(release.link) + " are held");
  // It may end only a part of a hold.
  trace_.Begin(Fault::kLag, world_.Now(), "", MessagesOf(release.link) + " are released");
  trace_.End(Fault::kLag, world_.Now(), " are released");
  return absl::OkStatus();
}

absl::Status Faults::Inject(const Pause& pause) {
  const std::string node = resolve_(pause.node);
  trace_.Begin(Fault::kPause, world_.Now(), node, node + " is paused");
  return world_.Pause(node);
}

absl::Status Faults::Inject(const Resume& resume) {
  const std::string node = resolve_(resume.node);
  trace_.End(Fault::kPause, world_.Now(), node + " is paused");
  return world_.Resume(node);
}

absl::Status Faults::Inject(const Kill& kill) {
  const std::string node = resolve_(kill.node);
  trace_.Begin(Fault::kKill, world_.Now(), node, node + " is killed");
  return world_.Kill(node);
}

absl::Status Faults::Inject(const Restart& restart) {
  using Data = cluster::World::Data;
  const std::string node = resolve_(restart.node);
  trace_.End(Fault::kKill, world_.Now(), node + " is killed");
  trace_.Begin(
      Fault::kRestart, world_.Now(), node,
      node + (world_.Running(node) ? " is killed and started again" : " is started again"));
  trace_.End(Fault::kRestart, world_.Now());
  return world_.Restart(node, restart.wipe ? Data::kWipe : Data::kKeep);
}

absl::Status Faults::EndAll(Conversation* conversation) {
  conversation->RecordDirective(world_.Now(), R"({"heal": true})");
  conversation->RecordDirective(world_.Now(), R"({"release": true})");
  absl::Status status = Inject(Heal{});
  status.Update(Inject(Release{}));
  for (const std::string& node : script_.run) {
    if (!world_.Paused(node)) continue;
    conversation->RecordDirective(
        world_.Now(), json::Json::Object({{"resume", json::Json::String(node)}}).Spaced());
    status.Update(Inject(Resume{node}));
  }
  return status;
}

std::vector<cluster::Network::Link> Faults::LinksOf(const std::vector<std::string>& link) const {
  if (link.size() == 2) return {{resolve_(link[0]), resolve_(link[1])}};
  const std::string node = link.empty() ? "" : resolve_(link[0]);
  std::vector<cluster::Network::Link> links;
  for (const std::string& from : script_.run) {
    for (const std::string& to : script_.run) {
      if (from != to && (link.empty() || from == node || to == node)) links.emplace_back(from, to);
    }
  }
  return links;
}

std::string Faults::MessagesOf(const std::vector<std::string>& link) const {
  if (link.empty()) return "messages between nodes";
  if (link.size() == 1)
    return Concat("messages between ", resolve_(link[0]), " and the other nodes");
  return Concat("messages from ", resolve_(link[0]), " to ", resolve_(link[1]));
}

void Faults::Sent(uint64_t number, Time now) {
  sent_[number] = now;
  if (recording_ != nullptr) recording_->Sent(number, now);
}

void Faults::Arrived(uint64_t number, const Delivery& delivery, Time now) {
  const bool dead = world_.Owns(delivery.to) && !world_.Running(delivery.to);
  AddToTrace(number, delivery, dead ? Time::Never() : now);
  if (recording_ != nullptr) recording_->Arrived(number, delivery, now);
}

void Faults::Lost(uint64_t number, const Delivery& delivery, Time now) {
  AddToTrace(number, delivery, Time::Never());
  if (recording_ != nullptr) recording_->Lost(number, delivery, now);
}

void Faults::AddToTrace(uint64_t number, const Delivery& delivery, Time arrived) {
  trace_.Add(sent_[number], arrived, delivery.line);
  sent_.erase(number);
}

}  // namespace tidemark::transcript
