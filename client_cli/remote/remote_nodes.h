// Connects over TCP to the nodes of a cluster that the client did not start.
#ifndef TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_NODES_H_
#define TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_NODES_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/network.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_links.h"
#include "common/base/mutex.h"
#include "common/net/io_thread.h"

namespace tidemark::cli {

class RemoteNodes final : public NodeLinks {
 public:
  // `cluster` is notified of discovered endpoints, and must outlive the result. Errors: as for
  // client::Network::Create.
  static absl::StatusOr<std::unique_ptr<RemoteNodes>> Create(const client::Options& options,
                                                             const std::string& token_file,
                                                             ClusterControl* cluster);
  ~RemoteNodes() override;
  RemoteNodes(const RemoteNodes&) = delete;
  RemoteNodes& operator=(const RemoteNodes&) = delete;

  Time Now() const override;
  void AppendPollFds(std::vector<pollfd>* fds) const override;
  Time NextDeadline() const override { return Time::Never(); }
  bool is_remote() const override { return true; }
  void AddAddress(net::Address address) override;
  std::vector<client::Event> TakeEvents() override;
  void Connect(size_t endpoint) override;
  void Disconnect(size_t endpoint) override;
  void Send(std::vector<client::ClientCore::Message> messages) override;

 private:
  explicit RemoteNodes(ClusterControl* cluster);
  void OnEvent(client::Event event);

  ClusterControl* const cluster_;
  const int wake_fd_;  // readable when there are events
  Mutex mutex_;
  std::vector<client::Event> events_ TM_GUARDED_BY(mutex_);
  net::IoThread thread_;
  std::unique_ptr<client::Network> network_;  // used only on `thread_`
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_NODES_H_
