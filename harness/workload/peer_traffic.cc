#include "harness/workload/peer_traffic.h"

#include <algorithm>
#include <set>

#include "cluster/service.h"

namespace tidemark::workload {

bool ReasonIsRedirect(const Call& read) {
  return read.Text("reason").find("redirected") != std::string::npos;
}

bool ClaimsRedirect(const Call& read) {
  const std::string server = read.Text("served_by");
  return (!server.empty() && server != read.node) || ReasonIsRedirect(read);
}

Traffic::Traffic(const Result& result) {
  const std::set<std::string> nodes(result.names.begin(), result.names.end());
  const auto is_peer = [&](const std::string& name) {
    return nodes.contains(name) || cluster::IsServiceName(name);
  };
  for (const Trace::Message& message : result.trace.messages()) {
    if (message.arrived == Time::Never()) continue;
    if (!result.trace.has_all_messages() && complete_from_ == Time())
      complete_from_ = message.arrived;
    if (message.from == message.to || !is_peer(message.from) || !is_peer(message.to)) continue;
    from_[message.from].push_back(&message);
    to_[message.to].push_back(&message);
  }
}

Traffic::~Traffic() = default;

std::span<const Trace::Message* const> Traffic::During(const Messages& messages,
                                                       const std::string& node, const Call& call) {
  const auto found = messages.find(node);
  if (found == messages.end()) return {};
  return {std::ranges::lower_bound(found->second, call.invoked, {}, &Trace::Message::arrived),
          std::ranges::upper_bound(found->second, call.ended, {}, &Trace::Message::arrived)};
}

bool Traffic::ShowsRedirect(const Call& read) const {
  return read.reply && (read.replier != read.node || (ClaimsRedirect(read) && PassedKeyOn(read) &&
                                                      !HeardNobody(read.node, read)));
}

bool Traffic::RulesOutRedirect(const Call& read) const {
  return read.replier == read.node &&
         (ReachedNobody(read.node, read) || HeardNobody(read.node, read));
}

bool Traffic::PassedKeyOn(const Call& read) const {
  const std::string key = read.key().Spaced();
  return std::ranges::any_of(During(from_, read.node, read), [&](const Trace::Message* message) {
    return message->sent >= read.invoked && message->body.find(key) != std::string::npos &&
           message->body.find("read") != std::string::npos;
  });
}

bool Traffic::ReachedNobody(const std::string& node, const Call& call) const {
  return call.invoked >= complete_from_ && During(from_, node, call).empty();
}

bool Traffic::HeardNobody(const std::string& node, const Call& call) const {
  return call.invoked >= complete_from_ && During(to_, node, call).empty();
}

}  // namespace tidemark::workload
