#include "harness/workload/peer_traffic.h"

#include <algorithm>
#include <set>

#include "cluster/service.h"

namespace tidemark::workload {

bool ReasonIsRedirect(const Call& read) {
  return read.ReplyString("reason").contains("redirected");
}

bool ClaimsRedirect(const Call& read) {
  const std::string served_by = read.ReplyString("served_by");
  return (!served_by.empty() && served_by != read.node) || ReasonIsRedirect(read);
}

PeerTraffic::PeerTraffic(const TrialResult& result) {
  const std::set<std::string> nodes(result.node_names.begin(), result.node_names.end());
  const auto is_peer = [&](const std::string& name) {
    return nodes.contains(name) || cluster::IsServiceName(name);
  };
  for (const Trace::Message& message : result.trace.messages()) {
    if (message.arrived_at == Time::Never()) continue;
    if (!result.trace.has_all_messages() && trace_complete_since_ == Time()) {
      trace_complete_since_ = message.arrived_at;
    }
    if (message.from == message.to || !is_peer(message.from) || !is_peer(message.to)) continue;
    messages_by_sender_[message.from].push_back(&message);
    messages_by_receiver_[message.to].push_back(&message);
  }
}

PeerTraffic::~PeerTraffic() = default;

std::span<const Trace::Message* const> PeerTraffic::MessagesDuring(const MessagesByNode& messages,
                                                                   const std::string& node,
                                                                   const Call& call) {
  const auto found = messages.find(node);
  if (found == messages.end()) return {};
  return {std::ranges::lower_bound(found->second, call.invoked_at, {}, &Trace::Message::arrived_at),
          std::ranges::upper_bound(found->second, call.ended_at, {}, &Trace::Message::arrived_at)};
}

bool PeerTraffic::ShowsRedirect(const Call& read) const {
  return read.reply &&
         (read.replying_node != read.node ||
          (ClaimsRedirect(read) && ForwardedKey(read) && !ReceivedFromNoPeer(read.node, read)));
}

bool PeerTraffic::RulesOutRedirect(const Call& read) const {
  return read.replying_node == read.node &&
         (ReachedNoPeer(read.node, read) || ReceivedFromNoPeer(read.node, read));
}

bool PeerTraffic::ForwardedKey(const Call& read) const {
  const std::string key = read.key().ToMessageText();
  return std::ranges::any_of(MessagesDuring(messages_by_sender_, read.node, read),
                             [&](const Trace::Message* message) {
                               return message->sent_at >= read.invoked_at &&
                                      message->body.contains(key) && message->body.contains("read");
                             });
}

bool PeerTraffic::ReachedNoPeer(const std::string& node, const Call& call) const {
  return call.invoked_at >= trace_complete_since_ &&
         MessagesDuring(messages_by_sender_, node, call).empty();
}

bool PeerTraffic::ReceivedFromNoPeer(const std::string& node, const Call& call) const {
  return call.invoked_at >= trace_complete_since_ &&
         MessagesDuring(messages_by_receiver_, node, call).empty();
}

}  // namespace tidemark::workload
