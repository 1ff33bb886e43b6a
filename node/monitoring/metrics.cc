#include "node/monitoring/metrics.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string_view>

#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "protocol/version.h"

namespace tidemark::monitoring {
namespace {

std::string_view RoleOf(const raft::Raft& raft) {
  switch (raft.role()) {
    case raft::Raft::Role::kLeader:
      return "leader";
    case raft::Raft::Role::kCandidate:
      return "candidate";
    case raft::Raft::Role::kFollower:
      break;
  }
  return raft.IsVoter() ? "follower" : "learner";
}

void ExposeRaftState(const server::Server& server, Exposition* out) {
  const raft::Raft& raft = server.raft();
  ExposeInfo(server.node_id(), raft.cluster(), out);
  out->BeginMetric("tidemark_role", "1 for the role of this node. A learner has no vote.");
  for (const std::string_view role : {"leader", "follower", "candidate", "learner"}) {
    out->AddSample(role == RoleOf(raft), {{"role", role}});
  }
  out->BeginMetric("tidemark_term", "The term. It rises with each election.")
      .AddSample(raft.term().value());
  out->BeginMetric("tidemark_has_leader", "1 if this node leads or knows who does.")
      .AddSample(!raft.leader().empty());
  const bool is_removed(raft.removal_index());
  out->BeginMetric("tidemark_removed", "1 if this node was removed from its cluster.")
      .AddSample(is_removed);
  out->BeginMetric("tidemark_diverged",
                   "1 if this node's state may differ from that of the other nodes.")
      .AddSample(!server.is_state_trusted() && !is_removed);
  out->BeginMetric("tidemark_last_index", "The last entry in the log.")
      .AddSample(raft.log().last_index().value());
  out->BeginMetric("tidemark_commit_index", "The last entry that is known to be committed.")
      .AddSample(raft.commit_index().value());
  out->BeginMetric("tidemark_applied_index", "The last entry that reads at this node see.")
      .AddSample(server.applied_index().value());
  out->BeginMetric("tidemark_snapshot_index", "The last entry in the snapshot.")
      .AddSample(raft.snapshot() ? raft.snapshot()->last_included.index.value() : 0);
}

// Counts the entries after `after` up to `last`, without the indexes that a restore or a force has
// skipped. Those reach from a parent cluster's last entry to the next term.
uint64_t CountEntries(const kv::TermHistory& history, uint64_t after, uint64_t last) {
  if (last <= after) return 0;
  uint64_t count = last - after;
  for (const kv::ParentCluster& parent : history.parents()) {
    const auto next_term =
        std::ranges::upper_bound(history.terms(), parent.last_index, {}, &kv::TermRun::first_index);
    if (next_term == history.terms().end()) continue;
    count -= std::clamp(next_term->first_index - 1, after, last) -
             std::clamp(parent.last_index, after, last);
  }
  return count;
}

void ExposePeers(const server::Server& server, Time now, Exposition* out) {
  const raft::Raft& raft = server.raft();
  if (!raft.is_leader()) return;
  out->BeginMetric("tidemark_peer_match_index", "The last entry that a peer has acknowledged.");
  for (const raft::Progress& peer : raft.peers()) {
    out->AddSample(peer.match_index().value(), {{"peer", peer.member().id}});
  }
  out->BeginMetric("tidemark_peer_lag_entries",
                   "Committed entries that a peer has not acknowledged.");
  for (const raft::Progress& peer : raft.peers()) {
    out->AddSample(CountEntries(server.machine().history(), peer.match_index().value(),
                                raft.commit_index().value()),
                   {{"peer", peer.member().id}});
  }
  out->BeginMetric("tidemark_peer_silence_seconds", "The time since a peer has last answered.");
  for (const raft::Progress& peer : raft.peers()) {
    out->AddSample(now - peer.last_reply_at(), {{"peer", peer.member().id}});
  }
}

void ExposeProcess(Exposition* out) {
  timespec cpu_time = {};
  if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu_time) == 0) {
    out->BeginMetric("process_cpu_seconds_total", "The processor time of all threads.")
        .AddSample(Duration{cpu_time.tv_sec * 1'000'000 + cpu_time.tv_nsec / 1'000});
  }
  // The second number in statm is the count of resident pages.
  const absl::StatusOr<std::string> statm = ReadWholeFile("/proc/self/statm");
  if (!statm.ok() || !statm->contains(' ')) return;
  const uint64_t resident_pages = std::strtoull(statm->c_str() + statm->find(' '), nullptr, 10);
  out->BeginMetric("process_resident_memory_bytes", "The memory in use.")
      .AddSample(resident_pages * static_cast<uint64_t>(getpagesize()));
}

// Writes latency histograms for reads and writes only. The other request types are rare, or are
// meant to wait.
void ExposeRequestTimes(const net::ClientPort& client_port, Exposition* out) {
  using enum net::RequestType;
  for (const net::RequestType type :
       {kRead, kRywRead, kScan, kBatchRead, kWrite, kCas, kDelete, kTxn}) {
    const net::RequestTimes::Histogram histogram = client_port.LatencyHistogram(type);
    out->AddHistogram("tidemark_request_duration_seconds",
                      "The time from reading a request until its reply is ready.",
                      net::RequestTimes::kBucketBoundsUs, histogram.counts, histogram.sum,
                      Exposition::Label("type", net::kRequestTypeNames[static_cast<size_t>(type)]));
  }
}

void ExposeTokenRequests(const net::Tokens* tokens, Exposition* out) {
  out->BeginMetric("tidemark_token_requests_total", "The requests of each access token.");
  if (tokens == nullptr) return;
  const auto table = tokens->table();
  for (const auto& [id, token] : *table) {
    out->AddSample(token.request_count->load(), {{"token_id", id}});
  }
}

void ExposeCertificates(const net::Security& security, Exposition* out) {
  using Certificate = protocol::CertificateStatus;
  std::vector<Certificate> certificates = security.CertificatesAt(std::time(nullptr));
  const auto add_first_of_each_port = [&](int64_t Certificate::* seconds) {
    std::string_view port;
    for (const Certificate& certificate : certificates) {
      if (certificate.port == port) continue;
      port = certificate.port;
      out->AddSample(Duration::Millis(certificate.*seconds * 1'000), {{"port", certificate.port}});
    }
  };
  out->BeginMetric("tidemark_certificate_remaining_seconds",
                   "The time until the first certificate or CA of a port expires.");
  add_first_of_each_port(&Certificate::remaining_seconds);
  out->BeginMetric("tidemark_certificate_lifetime_seconds",
                   "The whole lifetime of the certificate or CA of a port that expires first.");
  add_first_of_each_port(&Certificate::lifetime_seconds);
  std::erase_if(certificates, [](const Certificate& certificate) {
    return !net::NeedsRenewal(certificate.remaining_seconds, certificate.lifetime_seconds);
  });
  out->BeginMetric(
      "tidemark_certificate_expiring_seconds",
      "The time until the first certificate or CA of a port that needs renewal expires.");
  add_first_of_each_port(&Certificate::remaining_seconds);
}

}  // namespace

void ExposeReads(const server::ReadCounters& reads, Exposition* out) {
  out->BeginMetric("tidemark_session_reads_total",
                   "Served ryw_reads and scans, by how they were served.");
  out->AddSample(reads.served_at_once, {{"served", "at_once"}});
  out->AddSample(reads.served_after_wait, {{"served", "waited"}});
  out->AddSample(reads.served_by_proof, {{"served", "proved"}});
  out->AddSample(reads.redirected, {{"served", "redirected"}});
  out->AddSample(reads.served_as_leader, {{"served", "as_leader"}});
  out->AddHistogram("tidemark_session_read_wait_seconds",
                    "How long served ryw_reads and scans waited.",
                    server::ReadCounters::kWaitBoundsUs, reads.wait_histogram,
                    Duration{static_cast<int64_t>(reads.total_wait_us)});
  out->BeginMetric("tidemark_outage_reads_total",
                   "Session reads that got old data because stale_if_error_ms allowed it.")
      .AddSample(reads.served_stale);
  out->BeginMetric("tidemark_session_reads_refused_total",
                   "Session reads that were refused, by the reason.");
  out->AddSample(reads.refused_as_stale, {{"reason", "stale"}});
  out->AddSample(reads.refused_as_behind, {{"reason", "behind"}});
  out->AddSample(reads.refused_sessions, {{"reason", "token"}});
  out->BeginMetric(
         "tidemark_stale_reads_prevented_total",
         "Session reads whose key had changed in entries that this node had not applied when they "
         "arrived. Always 0 at a read replica.")
      .AddSample(reads.stale_reads_prevented);
}

void ExposeLink(const server::LinkStatus& link, Exposition* out) {
  out->BeginMetric("tidemark_link_backlog",
                   "1 while the link from the leader or upstream has a backlog.")
      .AddSample(link.has_backlog);
  out->BeginMetric("tidemark_held_reads",
                   "Reads that are held back until the link from the leader or upstream has room.")
      .AddSample(link.throttled_read_count);
}

void ExposeLongestStep(Duration cpu_time, Exposition* out) {
  out->BeginMetric("tidemark_longest_step_cpu_seconds",
                   "The most processor time that a step has taken.")
      .AddSample(cpu_time);
}

void ExposeUptime(Duration uptime, Exposition* out) {
  out->BeginMetric("tidemark_uptime_seconds", "The time since the start.").AddSample(uptime);
}

void ExposeSecurity(const net::Security& security, Exposition* out) {
  out->BeginMetric("tidemark_reload_failed",
                   "1 while a file of certificates or tokens is unusable.")
      .AddSample(security.reload_failed());
}

void ExposeInfo(const NodeId& node_id, ClusterId cluster_id, Exposition* out) {
  std::string cluster_hex;
  if (cluster_id) AppendHex(cluster_id.value(), 8, &cluster_hex);
  out->BeginMetric("tidemark_info", "The names of this node and its cluster, and its release.")
      .AddSample(1,
                 {{"node", node_id}, {"cluster_id", cluster_hex}, {"version", protocol::kVersion}});
}

void ExposeKeys(const kv::Keyspace& keyspace, Exposition* out) {
  out->BeginMetric("tidemark_keys", "The keys in the state.").AddSample(keyspace.data().size());
  out->BeginMetric("tidemark_expiring_keys", "The keys that have a lifetime.")
      .AddSample(keyspace.expiring_count());
  out->BeginMetric("tidemark_state_bytes", "The size of all keys and values.")
      .AddSample(keyspace.bytes());
  out->BeginMetric("tidemark_data_bytes",
                   "The bytes that the keys and values here count towards the limit for the data.")
      .AddSample(keyspace.data_bytes());
}

void ExposeServer(const server::Server& server, Time now, Exposition* out) {
  ExposeRaftState(server, out);
  ExposePeers(server, now, out);
  ExposeReads(server.read_counters(), out);
  ExposeLink(server.link_status(), out);
  const kv::StateMachine& state = server.machine();
  ExposeKeys(state, out);
  out->BeginMetric("tidemark_max_data_bytes",
                   "The cluster's limit for the data, or 0 if there is none.")
      .AddSample(state.max_data_bytes());
  out->BeginMetric("tidemark_kept_read_bytes",
                   "The values that are kept for retries of transactions.")
      .AddSample(state.writers().clients().txn_read_bytes());
  out->BeginMetric(
         "tidemark_max_kept_read_bytes",
         "The memory guard's limit for the values that are kept for retries, or 0 if there is "
         "none.")
      .AddSample(state.max_kept_read_bytes());
  out->BeginMetric("tidemark_log_bytes", "The size of the entries in the log.")
      .AddSample(server.raft().log().bytes());
  out->BeginMetric("tidemark_open_requests", "Requests that wait for their answer.")
      .AddSample(server.pending_requests().total() - server.pending_requests().feeds);
  out->BeginMetric("tidemark_subscribers", "The read replicas that are fed from here.")
      .AddSample(server.subscriber_count());
}

void ExposeClients(const net::ClientPort& client_port, Exposition* out) {
  out->BeginMetric("tidemark_requests_total", "The answered requests of this node's clients.");
  for (size_t type = 0; type < net::kRequestTypeNames.size(); ++type) {
    for (size_t outcome = 0; outcome < net::kRequestOutcomeNames.size(); ++outcome) {
      out->AddSample(client_port.AnsweredCount(static_cast<net::RequestType>(type),
                                               static_cast<net::RequestOutcome>(outcome)),
                     {{"type", net::kRequestTypeNames[type]},
                      {"outcome", net::kRequestOutcomeNames[outcome]}});
    }
  }
  const net::ClientCounters& counters = client_port.counters();
  out->BeginMetric("tidemark_requests_rejected_total",
                   "Requests that were unreadable or lacked access.")
      .AddSample(counters.refused_requests.load());
  out->BeginMetric("tidemark_connections", "The open connections of clients.")
      .AddSample(counters.socket_count());
  out->BeginMetric("tidemark_max_connections",
                   "How many connections of clients may be open at present.")
      .AddSample(client_port.connection_limit());
  out->BeginMetric("tidemark_disconnects_total",
                   "Clients that were disconnected, as for being slow.")
      .AddSample(counters.disconnected_clients.load());
  // Skip the remaining metrics in the terse form: the live page does not show them, and the terse
  // form is sent between nodes, so it must stay short.
  if (out->form() == Exposition::Form::kTerse) return;
  out->BeginMetric("tidemark_data_full_total",
                   "Writes that were refused because of the data limit.")
      .AddSample(client_port.DataFullRefusals());
  ExposeRequestTimes(client_port, out);
  ExposeTokenRequests(client_port.tokens(), out);
}

void ExposeMachine(const std::string& directory, const net::Security& security, Exposition* out) {
  if (struct statvfs disk = {}; !directory.empty() && statvfs(directory.c_str(), &disk) == 0) {
    out->BeginMetric("tidemark_disk_free_bytes", "The free space for the data directory.")
        .AddSample(uint64_t{disk.f_bavail} * disk.f_frsize);
    out->BeginMetric("tidemark_disk_size_bytes",
                     "The size of the file system that holds the data directory.")
        .AddSample(uint64_t{disk.f_blocks} * disk.f_frsize);
  }
  ExposeCertificates(security, out);
  ExposeProcess(out);
}

}  // namespace tidemark::monitoring
