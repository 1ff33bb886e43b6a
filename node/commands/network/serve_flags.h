// The flags of `node serve`, and their conversion to NetworkOptions.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_SERVE_FLAGS_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_SERVE_FLAGS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/process/cli_app.h"
#include "node/commands/network/client_flags.h"
#include "node/commands/network/usage.h"
#include "node/flags/node_flags.h"
#include "node/flags/serve_options.h"
#include "node/serve/network_driver.h"

namespace tidemark::net {

struct ServeFlags {
  flags::NodeFlags node = flags::DefaultServeFlags();
  ClientFlags clients;
  bool dev = false;
  size_t node_count = 0;  // --nodes for --dev; zero if not given
  size_t replica_count = 0;
  size_t lazy_replica_count = 0;
  std::string id;
  std::string peer_listen = "127.0.0.1";
  std::string advertise_client;
  std::string advertise_peer;
  std::vector<std::string> cluster;
  bool in_memory = false;
  bool bootstrap = false;
  std::string bootstrap_until;
  std::string memory_guard = "auto";
  // The --max-open-bytes option, kept to tell whether it was given. Set by AddServeFlags().
  const CLI::Option* max_open_bytes_option = nullptr;
  uint64_t snapshot_send_bytes_per_s = PeerOptions().snapshot_bytes_per_s;
};

// `flags` must outlive `app`.
void AddServeFlags(CLI::App* app, ServeFlags* flags);

Problem ToOptions(const ServeFlags& flags, NetworkOptions* options);
// Validates the flags without touching the ports or the data, because the node may be running.
Problem CheckWithoutStarting(const ServeFlags& flags);

// Sets the peer and client addresses that this node advertises to the cluster: for each, the first
// candidate that is not a wildcard. Returns a warning, or an empty string.
std::string SetAdvertisedAddresses(const ServeFlags& flags, NetworkOptions* options);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_SERVE_FLAGS_H_
