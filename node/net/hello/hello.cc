#include "node/net/hello/hello.h"

#include <algorithm>
#include <iterator>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "common/base/assert.h"
#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "common/base/concat.h"
#include "common/net/address.h"
#include "common/text/one_line.h"

namespace tidemark::net {
namespace {

// The magic number and the length of the fields.
constexpr size_t kHeaderBytes = kHelloMagic.size() + 4;
// The size limit for a hello's fields. It suffices for 100 nodes with the longest names.
constexpr size_t kMaxFieldBytes = size_t{128} << 10;
// Refusals are truncated to this size, because they may quote a whole hello from the other side.
constexpr size_t kMaxRefusalBytes = 4'096;
constexpr size_t kMaxMemberBytes = size_t{16} << 10;
// The same limit as for node names in a membership.
constexpr size_t kMaxNameBytes = 255;
// The size of the fields that follow the members in the hello of every supported release.
constexpr size_t kBytesAfterMembers = 14;

std::string FormatVersions(const VersionRange& versions) {
  return versions.oldest == versions.newest
             ? Concat("version ", versions.newest)
             : Concat("versions ", versions.oldest, " to ", versions.newest);
}

bool HaveCommonVersion(const VersionRange& a, const VersionRange& b) {
  return std::max(a.oldest, b.oldest) <= std::min(a.newest, b.newest);
}

// Validates the sender's name and addresses, because they end up in the configuration and in
// replies to clients.
std::string ProblemWithNameAndAddresses(const Hello& hello) {
  const std::string problem = ProblemWithName(hello.node.id);
  if (!problem.empty()) return Concat("the name of the other node ", problem);
  for (const std::string* text : {&hello.peer_address, &hello.client_address}) {
    const absl::StatusOr<Address> address = ParseAddress(*text, kPeerPort);
    if (text->empty() || address.ok()) continue;
    return Concat(hello.node.id,
                  " was started with a wrong address: ", std::string(address.status().message()));
  }
  return "";
}

// Returns why `node`'s release is too old for the cluster of `other`, or an empty string.
std::string ProblemWithLevel(const Hello& node, const Hello& other) {
  if (node.newest_level >= other.level) return "";
  return Concat("the program of ", node.node.id, " knows levels up to ", node.newest_level.value(),
                ", and the cluster of ", other.node.id, " has reached level ", other.level.value(),
                ": update ", node.node.id);
}

// Returns why the two nodes cannot bootstrap a cluster together, or an empty string. Their
// --cluster names and --learners must match.
std::string ProblemWithBootstrap(const Hello& own_hello, const Hello& peer_hello) {
  const NodeId& self = own_hello.node.id;
  const NodeId& peer = peer_hello.node.id;
  if (own_hello.node_ids != peer_hello.node_ids) {
    return Concat(peer, " was started with the nodes ", absl::StrJoin(peer_hello.node_ids, ", "),
                  ", and ", self, " with ", absl::StrJoin(own_hello.node_ids, ", "),
                  ": give all nodes the same --cluster");
  }
  if (!std::ranges::contains(own_hello.node_ids, peer)) {
    return Concat(peer, " is none of the nodes ", absl::StrJoin(own_hello.node_ids, ", "),
                  ": start it with its own name and --cluster");
  }
  if (own_hello.learners == peer_hello.learners) return "";
  const auto describe_learners = [](const Hello& hello) {
    return hello.learners.empty() ? std::string("none") : absl::StrJoin(hello.learners, ", ");
  };
  return Concat(peer, " was started with the learners ", describe_learners(peer_hello), ", and ",
                self, " with ", describe_learners(own_hello),
                ": give all nodes the same --learners");
}

// Returns an error message if both nodes may bootstrap a cluster, but were not restored from the
// same backup. Otherwise returns an empty string. A node with a log cannot bootstrap, and its hello
// has a nonzero `level`. The hello's `cluster` is no sign of a log: an empty node may set it too.
std::string ProblemWithBackup(const Hello& own_hello, const Hello& peer_hello) {
  const bool both_may_bootstrap =
      own_hello.may_bootstrap && peer_hello.may_bootstrap && !own_hello.level && !peer_hello.level;
  if (!both_may_bootstrap || own_hello.backup_checksum == peer_hello.backup_checksum) return "";
  const auto describe_backup = [](const Hello& hello) {
    if (hello.backup_checksum == 0) return Concat(hello.node.id, " has no backup");
    std::string text = Concat(hello.node.id, " was restored from the backup with checksum ");
    AppendHex(hello.backup_checksum, 16, &text);
    return text;
  };
  return Concat(describe_backup(peer_hello), ", and ", describe_backup(own_hello),
                ": restore the same file for all nodes, each into an empty directory");
}

std::string_view DescribeNonHello(std::string_view bytes) {
  if (bytes.starts_with('\x16')) {
    return "this is a TLS connection, and the node was started without --peer-cert";
  }
  return "this is not the hello of a Tidemark node";
}

std::vector<NodeId> ReadNames(ByteReader* in) {
  std::vector<NodeId> names;
  const size_t count = in->Count("names", 4);
  for (size_t i = 0; i < count; ++i) names.push_back(in->String("name"));
  return names;
}

void AppendNames(const std::vector<NodeId>& names, ByteWriter* out) {
  out->Size(names.size());
  for (const NodeId& name : names) out->String(name);
}

std::map<NodeId, std::string> ReadMembers(ByteReader* in) {
  std::map<NodeId, std::string> members;
  const size_t count = in->Count("members", 8);
  for (size_t i = 0; i < count; ++i) {
    const NodeId node = in->String("member");
    members[node] = in->String("address");
  }
  return members;
}

void AppendMembers(const std::map<NodeId, std::string>& members, ByteWriter* out) {
  size_t bytes = 0;
  auto end = members.begin();
  for (; end != members.end(); ++end) {
    bytes += 8 + end->first.size() + end->second.size();
    if (bytes > kMaxMemberBytes) break;
  }
  out->Size(static_cast<size_t>(std::distance(members.begin(), end)));
  for (auto member = members.begin(); member != end; ++member) {
    out->String(member->first);
    out->String(member->second);
  }
}

Hello ReadHelloFields(ByteReader* in) {
  Hello hello;
  hello.versions.oldest = in->U32("oldest version");
  hello.versions.newest = in->U32("newest version");
  hello.purpose = in->Tag<ConnectionPurpose>("purpose");
  hello.node.id = in->String("node");
  hello.node.incarnation = Incarnation(in->U64("incarnation"));
  hello.boot_id = raft::BootId(in->U64("boot id"));
  hello.cluster = ClusterId(in->U32("cluster"));
  hello.to = in->String("to");
  hello.node_ids = ReadNames(in);
  hello.peer_address = in->String("peer address");
  hello.client_address = in->String("client address");
  hello.may_bootstrap = in->Bool("bootstraps");
  hello.level = raft::FeatureLevel(in->U32("level"));
  hello.newest_level = raft::FeatureLevel(in->U32("newest level"));
  hello.refusal = in->String("refusal");
  hello.learners = ReadNames(in);
  hello.member_addresses = ReadMembers(in);
  hello.lacks_newer_fields = in->left() < kBytesAfterMembers;
  if (hello.lacks_newer_fields) return hello;
  hello.backup_checksum = in->U64("backup");
  hello.loads_in_place = in->Bool("loads in place");
  hello.replaced_cluster = ClusterId(in->U32("replaced cluster"));
  if (!in->Bool("has clock report")) return hello;
  // A release that is too old may set that byte, and end its hello there.
  hello.lacks_newer_fields = in->left() == 0;
  if (hello.lacks_newer_fields) return hello;
  server::ClockReport& report = hello.clock_report.emplace();
  report.time_of_day_us = in->U64("time of day");
  report.log_age_us = in->U64("log age");
  return hello;
}

}  // namespace

std::string FormatClusterId(ClusterId cluster) {
  std::string text;
  AppendHex(cluster.value(), 8, &text);
  return text;
}

std::string ProblemWithName(std::string_view name) {
  if (name.empty()) return "is empty";
  if (name.size() > kMaxNameBytes) {
    return Concat("has ", name.size(), " bytes, and may have ", kMaxNameBytes, " at most");
  }
  return OneLine(name) == name ? "" : "contains control characters or invalid UTF-8";
}

void AppendHello(const Hello& hello, std::string* out) {
  std::string fields;
  ByteWriter writer(&fields);
  writer.U32(hello.versions.oldest);
  writer.U32(hello.versions.newest);
  writer.Tag(hello.purpose);
  writer.String(hello.node.id);
  writer.U64(hello.node.incarnation.value());
  writer.U64(hello.boot_id.value());
  writer.U32(hello.cluster.value());
  writer.String(hello.to);
  AppendNames(hello.node_ids, &writer);
  writer.String(hello.peer_address);
  writer.String(hello.client_address);
  writer.Bool(hello.may_bootstrap);
  writer.U32(hello.level.value());
  writer.U32(hello.newest_level.value());
  writer.String(OneLine(hello.refusal, kMaxRefusalBytes));
  AppendNames(hello.learners, &writer);
  AppendMembers(hello.member_addresses, &writer);
  writer.U64(hello.backup_checksum);
  writer.Bool(hello.loads_in_place);
  writer.U32(hello.replaced_cluster.value());
  writer.Bool(hello.clock_report.has_value());
  if (hello.clock_report) {
    writer.U64(hello.clock_report->time_of_day_us);
    writer.U64(hello.clock_report->log_age_us);
  }
  TM_ASSERT(fields.size() <= kMaxFieldBytes);
  out->append(kHelloMagic);
  ByteWriter(out).String(fields);
}

absl::StatusOr<std::optional<ParsedHello>> ParseHello(std::string_view bytes) {
  if (!bytes.starts_with(kHelloMagic.substr(0, bytes.size()))) {
    return absl::InvalidArgumentError(std::string(DescribeNonHello(bytes)));
  }
  if (bytes.size() < kHeaderBytes) return std::nullopt;
  const size_t length = ByteReader(bytes.substr(kHelloMagic.size())).U32("length");
  if (length > kMaxFieldBytes) {
    return absl::InvalidArgumentError(Concat("its hello claims to have ", length, " bytes"));
  }
  if (bytes.size() < kHeaderBytes + length) return std::nullopt;
  ByteReader in(bytes.substr(kHeaderBytes, length));
  ParsedHello parsed{ReadHelloFields(&in), kHeaderBytes + length};
  if (!in.ok()) return absl::InvalidArgumentError("its hello is malformed");
  return parsed;
}

std::string ReasonToRefuse(const Hello& own_hello, const Hello& peer_hello) {
  const NodeId& self = own_hello.node.id;
  const NodeId& peer = peer_hello.node.id;
  std::string problem = ProblemWithNameAndAddresses(peer_hello);
  if (!problem.empty()) return problem;
  if (peer_hello.versions == kProbeVersions) {
    return Concat(peer, " was started with --force-new-cluster, and only checks whether ", self,
                  " still runs");
  }
  if (peer_hello.lacks_newer_fields) {
    return Concat(peer, " runs a release that is too old for ", self,
                  ": stop all nodes and start them with the release of ", self,
                  ", or follow \"From an older release\" in docs/upgrading.md");
  }
  if (!HaveCommonVersion(own_hello.versions, peer_hello.versions)) {
    return Concat(peer, " supports ", FormatVersions(peer_hello.versions),
                  " of the protocol between nodes, and ", self, " ",
                  FormatVersions(own_hello.versions),
                  ": update the older node, if necessary to a release in between first");
  }
  if (!peer_hello.to.empty() && peer_hello.to != self) {
    return Concat(peer, " tried to reach ", peer_hello.to, " at the address of ", self,
                  ": correct the address of ", peer_hello.to, " in --cluster, or start it");
  }
  if (peer == self) {
    return Concat("two processes use the name ", self, ": give each its own --id");
  }
  // Compare the two nodes' --cluster flags only before a bootstrap. An existing cluster has its own
  // member list, and --cluster then only says which nodes to contact first.
  const bool is_bootstrapping = own_hello.may_bootstrap && peer_hello.may_bootstrap &&
                                !own_hello.cluster && !peer_hello.cluster;
  problem = is_bootstrapping ? ProblemWithBootstrap(own_hello, peer_hello) : "";
  if (problem.empty()) problem = ProblemWithBackup(own_hello, peer_hello);
  if (!problem.empty()) return problem;
  if (own_hello.cluster && peer_hello.cluster && own_hello.cluster != peer_hello.cluster) {
    return Concat(peer, " is in cluster ", FormatClusterId(peer_hello.cluster),
                  " or is to join it, and ", self, " in cluster ",
                  FormatClusterId(own_hello.cluster),
                  ": empty the data directory of the one that is in the wrong cluster, or start it "
                  "with --join and the id of the right one");
  }
  problem = ProblemWithLevel(own_hello, peer_hello);
  return problem.empty() ? ProblemWithLevel(peer_hello, own_hello) : problem;
}

uint32_t CommonVersion(const VersionRange& a, const VersionRange& b) {
  TM_ASSERT(HaveCommonVersion(a, b));
  return std::min(a.newest, b.newest);
}

}  // namespace tidemark::net
