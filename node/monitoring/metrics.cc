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
  return raft.HasVote() ? "follower" : "learner";
}

void ExposeRaftState(const server::Server& server, Exposition* out) {
  const raft::Raft& raft = server.raft();
  ExposeInfo(server.node_id(), raft.cluster(), out);
  out->Metric("tidemark_role", "1 for the role of this node. A learner has no vote.");
  for (const std::string_view role : {"leader", "follower", "candidate", "learner"}) {
    out->Add(role == RoleOf(raft), {{"role", role}});
  }
  out->Metric("tidemark_term", "The term. It rises with each election.").Add(raft.term().value());
  out->Metric("tidemark_has_leader", "1 if this node leads or knows who does.")
      .Add(!raft.leader().empty());
  const bool removed(raft.removed_at());
  out->Metric("tidemark_removed", "1 if this node was removed from its cluster.").Add(removed);
  out->Metric("tidemark_diverged",
              "1 if this node's state may differ from that of the other nodes.")
      .Add(!server.sound() && !removed);
  out->Metric("tidemark_last_index", "The last entry in the log.")
      .Add(raft.log().last_index().value());
  out->Metric("tidemark_commit_index", "The last entry that is known to be committed.")
      .Add(raft.commit_index().value());
  out->Metric("tidemark_applied_index", "The last entry that reads at this node see.")
      .Add(server.applied().value());
  out->Metric("tidemark_snapshot_index", "The last entry in the snapshot.")
      .Add(raft.snapshot() ? raft.snapshot()->last_included.index.value() : 0);
}

void ExposePeers(const raft::Raft& raft, Time now, Exposition* out) {
  if (!raft.leads()) return;
  out->Metric("tidemark_peer_match_index", "The last entry that a peer has acknowledged.");
  for (const raft::Progress& peer : raft.peers()) {
    out->Add(peer.match_index().value(), {{"peer", peer.peer().id}});
  }
  out->Metric("tidemark_peer_lag_entries", "Committed entries that a peer has not acknowledged.");
  for (const raft::Progress& peer : raft.peers()) {
    const uint64_t committed = raft.commit_index().value();
    out->Add(committed - std::min(committed, peer.match_index().value()),
             {{"peer", peer.peer().id}});
  }
  out->Metric("tidemark_peer_silence_seconds", "The time since a peer has last answered.");
  for (const raft::Progress& peer : raft.peers()) {
    out->Add(now - peer.last_answered(), {{"peer", peer.peer().id}});
  }
}

void ExposeProcess(Exposition* out) {
  timespec used = {};
  if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0) {
    out->Metric("process_cpu_seconds_total", "The processor time of all threads.")
        .Add(Duration{used.tv_sec * 1'000'000 + used.tv_nsec / 1'000});
  }
  // The second number in statm is the count of resident pages.
  const absl::StatusOr<std::string> sizes = ReadWholeFile("/proc/self/statm");
  if (!sizes.ok() || sizes->find(' ') == std::string::npos) return;
  const uint64_t pages = std::strtoull(sizes->c_str() + sizes->find(' '), nullptr, 10);
  out->Metric("process_resident_memory_bytes", "The memory in use.")
      .Add(pages * static_cast<uint64_t>(getpagesize()));
}

// Writes latency histograms for reads and writes only. The other request types are rare, or are
// meant to wait.
void ExposeRequestTimes(const net::ClientPort& clients, Exposition* out) {
  using enum net::RequestType;
  for (const net::RequestType type :
       {kRead, kRywRead, kScan, kBatchRead, kWrite, kCas, kDelete, kTxn}) {
    const net::RequestTimes::Histogram times = clients.TimesOf(type);
    out->Histogram("tidemark_request_duration_seconds",
                   "The time from reading a request until its reply is ready.",
                   net::RequestTimes::kBoundsUs, times.counts, times.sum,
                   Exposition::Label("type", net::kRequestTypeNames[static_cast<size_t>(type)]));
  }
}

void ExposeTokenRequests(const net::Tokens* tokens, Exposition* out) {
  out->Metric("tidemark_token_requests_total", "The requests of each access token.");
  if (tokens == nullptr) return;
  const auto table = tokens->table();
  for (const auto& [id, token] : *table) out->Add(token.requests->load(), {{"token_id", id}});
}

void ExposeCertificates(const net::Security& security, Exposition* out) {
  using Certificate = protocol::CertificateStatus;
  std::vector<Certificate> all = security.CertificatesAt(std::time(nullptr));
  const auto add_first_of_each_port = [&](int64_t Certificate::*seconds) {
    std::string_view port;
    for (const Certificate& one : all) {
      if (one.port == port) continue;
      port = one.port;
      out->Add(Duration::Millis(one.*seconds * 1'000), {{"port", one.port}});
    }
  };
  out->Metric("tidemark_certificate_remaining_seconds",
              "The time until the first certificate or CA of a port expires.");
  add_first_of_each_port(&Certificate::remaining_seconds);
  out->Metric("tidemark_certificate_lifetime_seconds",
              "The whole lifetime of the certificate or CA of a port that expires first.");
  add_first_of_each_port(&Certificate::lifetime_seconds);
  std::erase_if(all, [](const Certificate& one) {
    return !net::NeedsRenewal(one.remaining_seconds, one.lifetime_seconds);
  });
  out->Metric("tidemark_certificate_expiring_seconds",
              "The time until the first certificate or CA of a port that needs renewal expires.");
  add_first_of_each_port(&Certificate::remaining_seconds);
}

}  // namespace

void ExposeReads(const server::ReadCounters& reads, Exposition* out) {
  out->Metric("tidemark_session_reads_total",
              "Served ryw_reads and scans, by how they were served.");
  out->Add(reads.at_once, {{"served", "at_once"}});
  out->Add(reads.waited, {{"served", "waited"}});
  out->Add(reads.proved, {{"served", "proved"}});
  out->Add(reads.redirected, {{"served", "redirected"}});
  out->Add(reads.as_leader, {{"served", "as_leader"}});
  out->Histogram("tidemark_session_read_wait_seconds",
                 "How long served ryw_reads and scans waited.", server::ReadCounters::kWaitBoundsUs,
                 reads.waits, Duration{static_cast<int64_t>(reads.waited_us)});
  out->Metric("tidemark_outage_reads_total",
              "Session reads that got old data because stale_if_error_ms allowed it.")
      .Add(reads.served_stale);
  out->Metric("tidemark_session_reads_refused_total",
              "Session reads that were refused, by the reason.");
  out->Add(reads.stale, {{"reason", "stale"}});
  out->Add(reads.behind, {{"reason", "behind"}});
  out->Add(reads.verdicts, {{"reason", "token"}});
  out->Metric(
         "tidemark_stale_reads_prevented_total",
         "Session reads whose key had changed in entries that this node had not applied when they "
         "arrived. Always 0 at a read replica.")
      .Add(reads.stale_reads_prevented);
}

void ExposeLink(const server::LinkStatus& link, Exposition* out) {
  out->Metric("tidemark_link_backlog",
              "1 while the link from the leader or upstream has a backlog.")
      .Add(link.has_backlog);
  out->Metric("tidemark_held_reads",
              "Reads that are held back until the link from the leader or upstream has room.")
      .Add(link.held_reads);
}

void ExposeLongestStep(Duration cpu_time, Exposition* out) {
  out->Metric("tidemark_longest_step_cpu_seconds", "The most processor time that a step has taken.")
      .Add(cpu_time);
}

void ExposeUptime(Duration uptime, Exposition* out) {
  out->Metric("tidemark_uptime_seconds", "The time since the start.").Add(uptime);
}

void ExposeSecurity(const net::Security& security, Exposition* out) {
  out->Metric("tidemark_reload_failed", "1 while a file of certificates or tokens is unusable.")
      .Add(security.reload_failed());
}

void ExposeInfo(const NodeId& name, ClusterId id, Exposition* out) {
  std::string cluster;
  if (id) AppendHex(id.value(), 8, &cluster);
  out->Metric("tidemark_info", "The names of this node and its cluster, and its release.")
      .Add(1, {{"node", name}, {"cluster_id", cluster}, {"version", protocol::kVersion}});
}

void ExposeKeys(const kv::Keyspace& state, Exposition* out) {
  out->Metric("tidemark_keys", "The keys in the state.").Add(state.data().size());
  out->Metric("tidemark_expiring_keys", "The keys that have a lifetime.").Add(state.expiring());
  out->Metric("tidemark_state_bytes", "The size of all keys and values.").Add(state.bytes());
  out->Metric("tidemark_data_bytes",
              "The bytes that the keys and values here count towards the limit for the data.")
      .Add(state.data_bytes());
}

void ExposeServer(const server::Server& server, Time now, Exposition* out) {
  ExposeRaftState(server, out);
  ExposePeers(server.raft(), now, out);
  ExposeReads(server.read_counters(), out);
  ExposeLink(server.link_status(), out);
  const kv::StateMachine& state = server.machine();
  ExposeKeys(state, out);
  out->Metric("tidemark_max_data_bytes", "The cluster's limit for the data, or 0 if there is none.")
      .Add(state.max_data_bytes());
  out->Metric("tidemark_kept_read_bytes", "The values that are kept for retries of transactions.")
      .Add(state.writers().clients().read_bytes());
  out->Metric("tidemark_max_kept_read_bytes",
              "The memory guard's limit for the values that are kept for retries, or 0 if there is "
              "none.")
      .Add(state.max_kept_read_bytes());
  out->Metric("tidemark_log_bytes", "The size of the entries in the log.")
      .Add(server.raft().log().bytes());
  out->Metric("tidemark_open_requests", "Requests that wait for their answer.")
      .Add(server.open_requests().all() - server.open_requests().feeds);
  out->Metric("tidemark_subscribers", "The read replicas that are fed from here.")
      .Add(server.subscribers());
}

void ExposeClients(const net::ClientPort& clients, Exposition* out) {
  out->Metric("tidemark_requests_total", "The answered requests of this node's clients.");
  for (size_t type = 0; type < net::kRequestTypeNames.size(); ++type) {
    for (size_t outcome = 0; outcome < net::kRequestOutcomeNames.size(); ++outcome) {
      out->Add(clients.Answered(static_cast<net::RequestType>(type),
                                static_cast<net::RequestOutcome>(outcome)),
               {{"type", net::kRequestTypeNames[type]},
                {"outcome", net::kRequestOutcomeNames[outcome]}});
    }
  }
  const net::ClientCounts& counts = clients.counts();
  out->Metric("tidemark_requests_rejected_total", "Requests that were unreadable or lacked access.")
      .Add(counts.refused_lines.load());
  out->Metric("tidemark_connections", "The open connections of clients.").Add(counts.sockets());
  out->Metric("tidemark_max_connections", "How many connections of clients may be open at present.")
      .Add(clients.connection_limit());
  out->Metric("tidemark_disconnects_total", "Clients that were disconnected, as for being slow.")
      .Add(counts.disconnected.load());
  // Skip the remaining metrics in the terse form: the live page does not show them, and the terse
  // form is sent between nodes, so it must stay short.
  if (out->form() == Exposition::Form::kTerse) return;
  out->Metric("tidemark_data_full_total", "Writes that were refused because of the data limit.")
      .Add(clients.DataFullRefusals());
  ExposeRequestTimes(clients, out);
  ExposeTokenRequests(clients.tokens(), out);
}

void ExposeMachine(const std::string& directory, const net::Security& security, Exposition* out) {
  if (struct statvfs disk = {}; !directory.empty() && statvfs(directory.c_str(), &disk) == 0) {
    out->Metric("tidemark_disk_free_bytes", "The free space for the data directory.")
        .Add(uint64_t{disk.f_bavail} * disk.f_frsize);
    out->Metric("tidemark_disk_size_bytes",
                "The size of the file system that holds the data directory.")
        .Add(uint64_t{disk.f_blocks} * disk.f_frsize);
  }
  ExposeCertificates(security, out);
  ExposeProcess(out);
}

}  // namespace tidemark::monitoring
