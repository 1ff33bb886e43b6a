#include "client_cli/remote/remote_nodes.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "common/net/clock.h"

namespace tidemark::cli {
namespace {

int NewEventFd() {
  const int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (fd < 0) {
    throw std::system_error(errno, std::generic_category(),
                            "cannot create a file descriptor for events");
  }
  return fd;
}

}  // namespace

RemoteNodes::RemoteNodes(ClusterControl* cluster) : cluster_(cluster), wake_fd_(NewEventFd()) {}

RemoteNodes::~RemoteNodes() {
  thread_.Stop();
  close(wake_fd_);
}

absl::StatusOr<std::unique_ptr<RemoteNodes>> RemoteNodes::Create(const client::Options& options,
                                                                 const std::string& token_file,
                                                                 ClusterControl* cluster) {
  std::unique_ptr<RemoteNodes> nodes(new RemoteNodes(cluster));
  absl::StatusOr<std::unique_ptr<client::Network>> network = client::Network::Create(
      nodes->thread_.io(), options,
      [self = nodes.get()](client::Event event) { self->OnEvent(std::move(event)); },
      [self = nodes.get()](size_t link, std::string_view line) {
        self->OnEvent(client::LineReceived{link, std::string(line)});
      },
      token_file);
  if (!network.ok()) return network.status();
  nodes->network_ = *std::move(network);
  return nodes;
}

void RemoteNodes::OnEvent(client::Event event) {
  const MutexLock lock(mutex_);
  if (events_.empty()) eventfd_write(wake_fd_, 1);
  events_.push_back(std::move(event));
}

Time RemoteNodes::Now() const { return net::Now(); }

void RemoteNodes::AppendPollFds(std::vector<pollfd>* fds) const {
  fds->push_back({wake_fd_, POLLIN, 0});
}

std::vector<client::Event> RemoteNodes::TakeEvents() {
  const MutexLock lock(mutex_);
  if (events_.empty()) return {};
  eventfd_t count = 0;
  eventfd_read(wake_fd_, &count);
  for (const client::Event& event : events_) {
    const auto* found = std::get_if<client::EndpointFound>(&event);
    if (found != nullptr) cluster_->SetNodeName(found->endpoint, found->name);
  }
  return std::exchange(events_, {});
}

void RemoteNodes::AddAddress(net::Address address) {
  thread_.loop()->Post([this, address = std::move(address)] { network_->AddHost(address); });
}

void RemoteNodes::Connect(size_t endpoint) {
  thread_.loop()->Post([this, endpoint] { network_->Connect(endpoint); });
}

void RemoteNodes::Disconnect(size_t endpoint) {
  thread_.loop()->Post([this, endpoint] { network_->Disconnect(endpoint); });
}

void RemoteNodes::Send(std::vector<client::ClientCore::Message> messages) {
  thread_.loop()->Post([this, messages = std::move(messages)] {
    for (const client::ClientCore::Message& message : messages) network_->Send(message);
  });
}

}  // namespace tidemark::cli
