#include "cluster/testing/served_cluster.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <system_error>
#include <utility>

#include "cluster/node_program.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/testing/await.h"

namespace tidemark::cluster {
namespace {

bool IsTrue(const json::Json& object, const std::string& member) {
  const json::Json* const found = object.Find(member);
  return found != nullptr && found->bool_value();
}

std::string NewDirectoryIn(const std::string& base_dir) {
  std::string directory = base_dir + "/tidemark-data.XXXXXX";
  TM_ASSERT(mkdtemp(directory.data()) != nullptr);
  return directory;
}

}  // namespace

ReservedPort::ReservedPort() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  const int yes = 1;
  TM_ASSERT(setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  TM_ASSERT(bind(fd_, reinterpret_cast<const sockaddr*>(&address), size) == 0);
  TM_ASSERT(getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  number_ = ntohs(address.sin_port);
}

ReservedPort::~ReservedPort() { close(fd_); }

ServedCluster::ServedCluster(const std::vector<std::string>& names, const std::string& base_dir)
    : dir_(*cluster::TempDir::Create()),
      data_dir_(base_dir.empty() ? dir_.path() + "/data" : NewDirectoryIn(base_dir)),
      program_(*FindNodeProgram("")) {
  for (const std::string& name : names) {
    nodes_[name] = {name, data_dir_, std::make_unique<ReservedPort>(),
                    std::make_unique<ReservedPort>(), nullptr};
  }
}

ServedCluster::~ServedCluster() {
  nodes_.clear();
  std::error_code ignored;
  std::filesystem::remove_all(data_dir_, ignored);
}

std::string ServedCluster::ClusterFlagFor(const std::vector<std::string>& names) const {
  std::string cluster;
  for (const std::string& name : names) {
    const uint16_t port = nodes_.at(name).port_for_peers->number();
    ConcatTo(&cluster, cluster.empty() ? "" : ",", nodes_.at(name).id, "=127.0.0.1:", port);
  }
  return cluster;
}

std::vector<std::string> ServedCluster::EndpointsOf(const std::vector<std::string>& names) const {
  std::vector<std::string> endpoints;
  for (const std::string& name : names) {
    endpoints.push_back(Concat("127.0.0.1:", client_port(name)));
  }
  return endpoints;
}

void ServedCluster::Start(const std::string& name, const std::vector<std::string>& args) {
  Node& node = nodes_.at(name);
  std::vector<std::string> command = {program_,
                                      "serve",
                                      "--id",
                                      node.id,
                                      "--client-listen",
                                      Concat("127.0.0.1:", node.port_for_clients->number()),
                                      "--peer-listen",
                                      Concat("127.0.0.1:", node.port_for_peers->number())};
  command.append_range(args);
  const auto lacks_flag = [&args](const char* flag) { return !std::ranges::contains(args, flag); };
  if (lacks_flag("--data-dir")) command.insert(command.end(), {"--data-dir", node.data_dir});
  if (lacks_flag("--cluster")) {
    std::vector<std::string> machines;
    for (const auto& [machine, other] : nodes_) {
      if (other.id == node.id ? machine == name : machine == other.id) machines.push_back(machine);
    }
    command.insert(command.end(), {"--cluster", ClusterFlagFor(machines)});
  }
  auto process = cluster::Process::Spawn({command, Concat(dir_.path(), "/", name, ".stderr")});
  TM_ASSERT(process.ok());
  node.process = *std::move(process);
}

void ServedCluster::StartAll(const std::vector<std::string>& args) {
  for (const auto& [name, node] : nodes_) Start(name, args);
}

void ServedCluster::AddMachine(const std::string& machine, const std::string& name) {
  TM_ASSERT(!nodes_.contains(machine));
  nodes_[machine] = {name, Concat(data_dir_, "/", machine), std::make_unique<ReservedPort>(),
                     std::make_unique<ReservedPort>(), nullptr};
}

void ServedCluster::Wipe(const std::string& name) {
  std::error_code error;
  std::filesystem::remove_all(Concat(nodes_.at(name).data_dir, "/", nodes_.at(name).id), error);
  TM_ASSERT(!error);
}

void ServedCluster::ChangePeerPort(const std::string& name) {
  nodes_.at(name).port_for_peers = std::make_unique<ReservedPort>();
}

std::string ServedCluster::LogOf(const std::string& name) const {
  std::ifstream file(Concat(dir_.path(), "/", name, ".stderr"));
  return std::string(std::istreambuf_iterator<char>(file), {});
}

absl::StatusOr<std::string> ServedCluster::AwaitInLog(const std::string& name,
                                                      const std::string& text,
                                                      Duration timeout) const {
  std::string log;
  size_t begin = 0;
  size_t end = 0;
  const bool was_found = net::Await(
      [&] {
        log = LogOf(name);
        begin = log.find(text);
        end = begin == log.npos ? log.npos : log.find('\n', begin);
        return end != log.npos;
      },
      timeout);
  if (was_found) return log.substr(begin, end - begin);
  return absl::UnavailableError(Concat("no \"", text, "\" in the log of ", name, ":\n", log));
}

absl::StatusOr<json::Json> ServedCluster::Ask(const std::string& name, const std::string& body) {
  net::Client client(client_port(name), tls_);
  const std::optional<std::string> line =
      client.SendAndReadLine(Concat(R"({"body": {"msg_id": 1, )", body, "}}"));
  if (!line) {
    return absl::UnavailableError(Concat(name, " does not answer ", body, ": ", client.problem()));
  }
  absl::StatusOr<json::Json> message = json::ParseJson(*line);
  if (!message.ok()) return message;
  const json::Json* reply = message->Find("body");
  if (reply == nullptr) return absl::UnavailableError(*line);
  return *reply;
}

absl::Status ServedCluster::AwaitReply(const std::string& name, const std::string& body,
                                       absl::FunctionRef<bool(const json::Json& reply)> condition) {
  absl::StatusOr<json::Json> reply;
  const auto is_condition_met = [&] {
    reply = Ask(name, body);
    return reply.ok() && condition(*reply);
  };
  if (net::Await(is_condition_met, kTimeout)) return absl::OkStatus();
  return absl::UnavailableError(Concat(name, " still answers ",
                                       reply.ok() ? reply->Canonical() : reply.status().ToString(),
                                       " to ", body, ". Its log:\n", LogOf(name)));
}

absl::Status ServedCluster::AwaitMembers(const std::vector<std::string>& names) {
  return AwaitReply(names.front(), R"("type": "members")", [&names](const json::Json& reply) {
    const json::Json* const members = reply.Find("members");
    if (members == nullptr || IsTrue(reply, "changing")) return false;
    return std::equal(members->items().begin(), members->items().end(), names.begin(), names.end(),
                      [](const json::Json& member, const std::string& name) {
                        return StringMember(member, "node") == name &&
                               StringMember(member, "role") == "voter";
                      });
  });
}

absl::Status ServedCluster::AwaitReadmission(const std::string& name) {
  absl::Status listed_status =
      AwaitReply(name, R"("type": "status")", [](const json::Json& status) {
        const json::Json* const last = status.Find("last_index");
        return last != nullptr && last->AsUint64().value_or(0) > 0 && !IsTrue(status, "unlisted");
      });
  if (!listed_status.ok()) return listed_status;
  return AwaitReply(name, R"("type": "members")", [](const json::Json& members) {
    return members.Find("changing") != nullptr && !IsTrue(members, "changing");
  });
}

absl::StatusOr<std::string> ServedCluster::AwaitLeader(const std::vector<std::string>& names) {
  const Time deadline = net::Now() + kTimeout;
  while (net::Now() < deadline) {
    for (const std::string& name : names) {
      const absl::StatusOr<json::Json> status = Ask(name, R"("type": "status")");
      if (!status.ok()) return status.status();
      if (StringMember(*status, "role") == "leader") return name;
    }
  }
  return absl::UnavailableError(
      Concat("no leader was elected in time. The log of ", names[0], ":\n", LogOf(names[0])));
}

std::string StringMember(const json::Json& object, const std::string& member) {
  const json::Json* found = object.Find(member);
  return found != nullptr && found->is_string() ? found->string_value() : "";
}

}  // namespace tidemark::cluster
