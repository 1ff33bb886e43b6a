#include "node/net/testing/peer_node.h"

#include <unistd.h>

#include <utility>

namespace tidemark::net {

PeerNode::PeerNode(const NodeId& id)
    : node_{id, kIncarnation}, listening_(*Listen({"127.0.0.1", 0})) {
  context.limits = &limits_;
  context.core_mailbox = &core_mailbox_;
  context.urgent_mailbox = &urgent_mailbox_;
  context.accept_transport = context.connect_transport = NewPlainTransport;
}

PeerNode::~PeerNode() {
  should_stop_ = true;
  if (thread_.joinable()) thread_.join();
  shared_thread_.Stop();
  urgent_thread_.Stop();
  if (port_ == nullptr) close(listening_.fd);
}

void PeerNode::Start() {
  port_ = std::make_unique<PeerPort>(PeerThreads{{&shared_thread_}, &urgent_thread_}, listening_.fd,
                                     context, link_options);
  port_->Update({.node = node_});
  thread_ = std::thread([this] { Run(); });
}

void PeerNode::Run() {
  constexpr int kPollIntervalMs = 5;
  while (!should_stop_) {
    doorbell_.Wait(kPollIntervalMs);
    const std::lock_guard lock(mutex_);
    for (Mailbox* mailbox : {&core_mailbox_, &urgent_mailbox_}) {
      MailboxContents contents = mailbox->TakeAll();
      port_->ProcessMailbox(&contents);
      if (contents.was_full) port_->ResumeReading();
      for (server::Input& input : contents.inputs) inputs_.push_back(std::move(input));
      for (const LogMessage& message : contents.log_messages) log_ += message.notice.text + "\n";
    }
  }
}

void PeerNode::Send(const std::vector<server::PeerMessage>& messages) {
  const std::lock_guard lock(mutex_);
  for (const server::PeerMessage& message : messages) port_->Send(message);
  port_->Flush();
}

void PeerNode::RecheckCertificates() {
  const std::lock_guard lock(mutex_);
  port_->RecheckCertificates();
}

void PeerNode::BecomeAnotherIncarnation() {
  const std::lock_guard lock(mutex_);
  node_.incarnation = node_.incarnation.Next();
  port_->Update({.node = node_});
}

bool PeerNode::AwaitLog(std::string_view text) {
  return Await([&] {
    const std::lock_guard lock(mutex_);
    const size_t found = log_.find(text);
    if (found != std::string::npos) log_.erase(0, found + text.size());
    return found != std::string::npos;
  });
}

}  // namespace tidemark::net
