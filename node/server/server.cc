#include "node/server/server.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "common/base/short_text.h"
#include "node/server/apply.h"
#include "node/server/members/list_members.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// No chain of changes is nearly as long. Beyond this, two parts cause work for each other for ever.
constexpr int kMostRounds = 1'000;

// Returns whether a node must refuse this request if it cannot trust its state, or was removed. All
// answers that show something of the state are among these.
bool NeedsTrust(const RequestBody& body) {
  return std::visit(
      Overloaded{
          [](const ReadRequest&) { return true; }, [](const WriteRequest&) { return true; },
          [](const RywReadRequest&) { return true; }, [](const StatusRequest&) { return false; },
          [](const EchoRequest&) { return false; }, [](const TransferRequest&) { return true; },
          [](const MembersRequest&) { return true; }, [](const ScanRequest&) { return true; },
          [](const ChangesRequest&) { return true; }, [](const BackupRequest&) { return true; }},
      body);
}

// Returns whether the request is a write with an id of its client, who may have sent it before.
bool HasClientsId(const RequestBody& body) {
  return std::visit(
      Overloaded{
          [](const WriteRequest& write) { return write.once.has_value(); },
          [](const ReadRequest&) { return false; }, [](const RywReadRequest&) { return false; },
          [](const StatusRequest&) { return false; }, [](const EchoRequest&) { return false; },
          [](const TransferRequest&) { return false; }, [](const MembersRequest&) { return false; },
          [](const ScanRequest&) { return false; }, [](const ChangesRequest&) { return false; },
          [](const BackupRequest&) { return false; }},
      body);
}

// Empties a vector. Its memory is used again unless that is much.
template <typename T>
void Clear(std::vector<T>* used) {
  constexpr size_t kKept = 256;
  used->clear();
  if (used->capacity() > kKept) [[unlikely]] {
    *used = std::vector<T>();
  }
}

// The output of the next step needs most of the memory that this one has.
void Clear(Output* used) {
  auto& [records, sequence, send_now, send_durable, replies, slice, snapshot_pieces, snapshot_reads,
         kept_snapshots, replaced_state, log_first, committed, events, rolled_back, unfinished,
         deadline] = *used;
  Clear(&records);
  sequence = 0;
  Clear(&send_now);
  Clear(&send_durable);
  Clear(&replies);
  slice.reset();
  Clear(&snapshot_pieces);
  Clear(&snapshot_reads);
  kept_snapshots.reset();
  replaced_state.reset();
  log_first = committed = raft::Index();
  Clear(&events);
  rolled_back = unfinished = false;
  deadline = Time::Never();
}

template <typename... Times>
Time Earliest(Time first, Times... others) {
  ((first = std::min(first, others)), ...);
  return first;
}

template <typename From, typename To>
void MoveAppend(std::vector<From>* from, std::vector<To>* to) {
  if (from->empty()) return;
  to->reserve(to->size() + from->size());
  for (From& one : *from) to->emplace_back(std::move(one));
  Clear(from);
}

raft::TermHashes HashesOf(const kv::StateMachine* state) {
  raft::TermHashes hashes;
  if (state == nullptr) return hashes;
  for (const kv::TermRun& run : state->history().terms()) {
    hashes.Begin({raft::Term(run.term), raft::Index(run.first)}, raft::Stamp(run.stamp));
  }
  return hashes;
}

}  // namespace

Server::Server(const Options& options, const StartParameters& start_parameters, Recovered recovered,
               Time now)
    : options_(options),
      started_(now),
      random_(start_parameters.seed),
      consensus_(
          start_parameters.identity, options_.raft,
          raft::Restored{std::move(recovered.hard_state), recovered.snapshot, recovered.log_base,
                         std::move(recovered.log), recovered.committed, recovered.removal.index,
                         HashesOf(recovered.machine.get()), recovered.applied_early.configuration},
          &random_, now),
      state_(recovered.machine != nullptr ? std::move(recovered.machine)
                                          : std::make_shared<kv::StateMachine>()),
      node_(&options_, &raft_, state_.get()),
      budget_(options_.answer_bytes_per_step, /*interleaves=*/options_.applied_bytes_per_step > 0),
      clients_(&budget_, RequestClass::kRead, &out_),
      others_(&raft_, &out_),
      log_(&node_, &consensus_),
      read_index_(&node_, &consensus_),
      storage_(&node_, &consensus_, &out_),
      events_(&out_),
      opening_bits_(start_parameters.secret, start_parameters.identity.boot_id.value()),
      freshness_(&node_, &others_, &read_index_),
      history_(options_.change_history_bytes),
      writes_(&node_, &writers_, &others_, &log_, &storage_, &events_, &opening_bits_,
              recovered.writer_number),
      reads_(&node_, &writes_, &clients_, &others_, &read_index_),
      ryw_reads_(&node_, &clients_, &others_, &read_index_, &freshness_, &history_),
      transfers_(&node_, &clients_, &others_, &log_),
      forwarded_(&node_, &others_, &log_, &read_index_, &freshness_, &history_, &budget_),
      snapshots_(&node_, &events_),
      audit_(&node_, &others_, &storage_, &events_) {
  marked_ = static_cast<bool>(recovered.removal.index);
  if (recovered.quarantine.index) {
    audit_.Remember(recovered.quarantine);
    consensus_.Change()->Quarantine(now);
  }
  if (!recovered.applied()) return;
  node_.set_applied(recovered.applied());
  snapshots_.Replaced();
  snapshots_.Applied(recovered.applied_early.bytes);
  audit_.Replaced(node_.applied(), state_->Hash());
  history_.BeginAfter(node_.applied().value());
  if (const auto& changes = recovered.applied_early.changes) history_.TakeOver(changes.get());
  last_standing_.applied = node_.applied();
}

Server::~Server() = default;

Output& Server::Step(Time now, absl::Span<Input> inputs) {
  BeginStep(now);
  if (budget_.interleaves()) {
    // New requests must not use up the budget of those that have waited. Nor must a short read
    // wait for all long ones that came before it.
    AnswerPostponed();
    budget_.Refill(RequestClass::kRead);
  }
  for (Input& input : inputs) {
    std::visit([this](auto& one) { Handle(one); }, input);
  }
  RunUntilQuiet();
  UpdateBootstrapDeadline();
  out_.deadline = Deadline();
  if (out_.deadline <= now) {
    PassDeadlines();
    RunUntilQuiet();
    out_.deadline = Deadline();
  }
  EndStep();
  last_standing_ = CheckInvariants(*this, now, out_, requests_taken_, last_standing_);
  return out_;
}

void Server::BeginStep(Time now) {
  TM_ASSERT(now >= node_.now());
  node_.set_now(now);
  budget_.BeginStep(now);
  reads_.BeginStep();
  ryw_reads_.BeginStep();
  freshness_.BeginStep();
  applied_bytes_ = 0;
  if (options_.snapshot_state_percent) consensus_.SetRetention(snapshots_.retention());
  Clear(&out_);
  out_.sequence = sequence_ + 1;  // in case it gets records
}

void Server::EndStep() {
  if (budget_.interleaves()) {
    for (const RequestClass kind : kRequestClasses) {
      if (HasPostponed(kind)) out_.deadline = std::min(out_.deadline, budget_.NextStep(kind));
    }
  } else {
    const bool spent = budget_.spent(RequestClass::kRead);
    out_.unfinished = HasPostponed(RequestClass::kRead) || (HasUnapplied() && spent);
    TM_ASSERT(!out_.unfinished || spent);
  }
  if (HasUnapplied()) out_.deadline = node_.now() + Duration{1};
  if (raft_.lost_entry()) SayNothingMore();
  if (raft_.removed_at() && !std::exchange(marked_, true)) {
    out_.records.emplace_back(Removal{raft_.removed_at()});
  }
  if (!out_.records.empty()) ++sequence_;
  if (!out_.records.empty() && !timed_sync_) timed_sync_ = {sequence_, node_.now()};
  out_.sequence = sequence_;
  // What has only left memory is needed for the next start.
  out_.log_first = std::min(raft_.log().base().index, raft_.snapshot_index()).Next();
  // A leader may know entries to be committed that are not on its own disk yet.
  out_.committed = std::min(raft_.commit_index(), raft_.durable_index());
  backups_.EndStep();
  if (!raft_.lost_entry()) out_.slice = snapshots_.NextSlice(state_.get());
}

void Server::Handle(ClientRequest& request) {
  ++requests_taken_;
  Take(request);
}

void Server::Take(ClientRequest& request) {
  const bool has_clients_id = HasClientsId(request.body);
  if (NeedsTrust(request.body) && !sound()) {
    return clients_.Reply(std::move(request.from), OfThisTry(Untrusted(node_), has_clients_id));
  }
  if (Overloads(request)) {
    return clients_.Reply(std::move(request.from), OfThisTry(TooManyOpen(node_), has_clients_id));
  }
  if (!gate_.Admit(&request)) return;
  std::visit([&](auto& body) { Serve(&request, body); }, request.body);
}

bool Server::TakeAdmitted() {
  if (!gate_.HasNews()) return false;
  for (ClientRequest& request : gate_.TakeAdmitted()) Take(request);
  return true;
}

void Server::Serve(ClientRequest* request, ReadRequest& read) {
  reads_.Add(std::move(request->from), std::move(read), request->session);
}

void Server::Serve(ClientRequest* request, WriteRequest& write) {
  writes_.Add(std::move(request->from), std::move(write), request->session);
}

void Server::Serve(ClientRequest* request, RywReadRequest& read) {
  ryw_reads_.Add(std::move(request->from), std::move(read), request->session);
}

void Server::Serve(ClientRequest* request, StatusRequest& asked) {
  StatusOk status = Status();
  if (!asked.meta) status.level = status.knows_level = 0;
  status.max_data_bytes = state_->max_data_bytes();
  if (asked.meta || status.max_data_bytes != 0) status.data_bytes = state_->data_bytes();
  clients_.Reply(std::move(request->from), std::move(status));
}

void Server::Serve(ClientRequest* request, EchoRequest& echo) {
  clients_.Reply(std::move(request->from), EchoOk{std::move(echo.echo)});
}

void Server::Serve(ClientRequest* request, TransferRequest& transfer) {
  transfers_.Add(std::move(request->from), std::move(transfer.to));
}

void Server::Serve(ClientRequest* request, MembersRequest&) {
  clients_.Reply(std::move(request->from), ListMembers(node_));
}

void Server::Serve(ClientRequest* request, ScanRequest& scan) {
  ryw_reads_.Add(std::move(request->from), std::move(scan), request->session);
}

void Server::Serve(ClientRequest* request, ChangesRequest& changes) {
  ryw_reads_.Add(std::move(request->from), std::move(changes), request->session);
}

void Server::Serve(ClientRequest* request, BackupRequest& backup) {
  backups_.Add(std::move(request->from), backup);
}

// If no other request is open, one is accepted whatever its size.
bool Server::Overloads(const ClientRequest& request) const {
  const size_t held = held_bytes();
  return open_requests().limited() >= options_.max_open_requests ||
         (held > 0 && held + HeldBytes(request) > options_.max_open_bytes);
}

void Server::Handle(PeerMessage& message) {
  auto* consensus = std::get_if<raft::Body>(&message.body);
  if (consensus_.Change()->Admit(node_.now(), message.header, consensus) ==
      raft::Admission::kRefused) {
    // The heartbeat that comes with a Ping is counted.
    if (consensus == nullptr || !std::holds_alternative<raft::Ping>(*consensus))
      ++rejected_messages_;
    return;
  }
  std::visit([&](auto& body) { Receive(message.header, body); }, message.body);
}

void Server::Receive(const raft::Header& header, raft::Body& consensus) {
  consensus_.Change()->Receive(node_.now(), header, std::move(consensus));
}

void Server::Receive(const raft::Header& header, Question& question) {
  if (!sound()) return forwarded_.Decline(header.from.id, question);
  forwarded_.Asked(header.from.id, question);
}

void Server::Receive(const raft::Header& header, StateHash& hash) {
  audit_.Received(header.from, hash);
}

void Server::Handle(Persisted& persisted) {
  TM_ASSERT(persisted.sequence <= sequence_);
  if (timed_sync_ && timed_sync_->sequence <= persisted.sequence) {
    consensus_.Change()->SyncTook(node_.now(), node_.now() - timed_sync_->began);
    timed_sync_.reset();
  }
  consensus_.Change()->Persisted(node_.now(), persisted.sequence);
  writes_.Persisted(persisted.sequence);
}

void Server::Receive(const raft::Header& header, Answer& answer) {
  // The answer is to an earlier boot of this node, whose clients no longer wait.
  if (answer.boot_id != raft_.identity().boot_id.value() || !sound()) return;
  const raft::NodeId& from = header.from.id;
  const uint64_t number = answer.number;
  std::visit(
      Overloaded{
          [&](const kv::ApplyResult& applied) { writes_.Answered(number, applied); },
          [&](const CannotAppend& refused) { writes_.CannotAppend(number, refused.obstacle); },
          [&](ReadServed& served) { ryw_reads_.Served(number, from, std::move(served)); },
          [&](const ReadRefused& refused) { ryw_reads_.Refused(number, from, refused); },
          [&](const CatchUpReply& reply) { ryw_reads_.CatchUpAnswered(number, from, reply); },
          [&](const ReadIndexReply& confirmed) {
            reads_.ReadIndexKnown(number, confirmed.read_index, confirmed.read_hash);
            freshness_.ReadIndexKnown(number, confirmed.read_index, confirmed.read_hash);
            ryw_reads_.Freshened();
          },
          [&](const TransferRefused&) { transfers_.Refused(number); },
          // The request is repeated when it is due, or when there is another leader.
          [](const NotLeader&) {}},
      answer.result);
}

StatusOk Server::Status() const {
  StatusOk status{.node = raft_.self(),
                  .cluster = raft_.cluster(),
                  .role = static_cast<Role>(raft_.role()),
                  .unlisted = !raft_.IsCounted(),
                  .term = raft_.term(),
                  .leader = raft_.leader(),
                  .last_index = raft_.log().last_index(),
                  .commit_index = raft_.commit_index(),
                  .applied_index = node_.applied(),
                  .peers = {},
                  .uptime_ms = (node_.now() - started_).ToMillis(),
                  .rejected_messages = rejected_messages_,
                  .snapshot_index = raft_.snapshot_index(),
                  .diverged = !sound() && !raft_.removed_at(),
                  .bootstrap_awaits = raft_.bootstrap_awaits(),
                  .learner = !raft_.HasVote(),
                  .level = state_->history().empty() ? 0 : state_->level(),
                  .knows_level = options_.raft.newest_level.value()};
  if (raft_.leads()) {
    for (const raft::Progress& peer : raft_.peers()) {
      status.peers.push_back(
          {peer.peer(), peer.match_index(), raft_.Counts(peer), peer.lost_entry().has_value()});
    }
  }
  return status;
}

void Server::PassDeadlines() {
  const Time now = node_.now();
  if (raft_.deadline() <= now) consensus_.Change()->PassDeadlines(now);
  if (writes_.deadline() <= now) writes_.PassDeadlines();
  if (reads_.deadline() <= now) reads_.PassDeadlines();
  if (ryw_reads_.deadline() <= now) ryw_reads_.PassDeadlines();
  if (freshness_.deadline() <= now) freshness_.PassDeadlines();
  if (transfers_.deadline() <= now) transfers_.PassDeadlines();
  if (backups_.deadline() <= now) backups_.Expire(now);
  if (gate_.deadline() <= now) gate_.Expire(now);
  if (audit_.deadline() <= now) audit_.PassDeadlines();
  PassBootstrapDeadline();
}

// A new cluster is not bootstrapped before a request needs a leader. A ryw_read without a session
// does not, because no write can have happened. With a session it does, because the session must be
// compared with the cluster's.
void Server::UpdateBootstrapDeadline() {
  const auto asking = [this] {
    return writes_.size() + reads_.size() + ryw_reads_.need_cluster() + backups_.size() +
           gate_.size();
  };
  const bool wanted = raft_.log().empty() && (asking() > 0 || options_.bootstrap_after);
  if (!wanted) {
    bootstrap_at_ = Time::Never();
  } else if (bootstrap_at_ == Time::Never()) {
    bootstrap_at_ = options_.bootstrap_after
                        ? std::max(node_.now(), started_ + *options_.bootstrap_after)
                        : node_.now() + options_.bootstrap_delay;
  }
}

void Server::PassBootstrapDeadline() {
  if (bootstrap_at_ > node_.now()) return;
  consensus_.Change()->Bootstrap(node_.now());
  bootstrap_at_ = node_.now() + options_.raft.election_timeout_min;
}

// Repeats, because one change can lead to another: an applied entry opens a writer, which sends the
// writes that waited for it.
void Server::RunUntilQuiet() {
  UpdateServing();
  AnswerPostponed();
  bool progress = true;
  for (int rounds = 0; progress; ++rounds) {
    TM_ASSERT(rounds < kMostRounds);
    CollectReady();
    // Consensus may have found that this node was removed.
    progress = UpdateServing();
    progress = ApplyCommitted() || progress;
    ryw_reads_.LogChanged();
    progress = FinishReads() || progress;
    reads_.WritesFinished();
    progress = UpdateLeadership() || progress;
    progress = UpdateMayPropose() || progress;
    progress = UpdateMembership() || progress;
    progress = ticker_.Advance() || progress;
    progress = TakeAdmitted() || progress;
    progress = backups_.Advance() || progress;
    snapshots_.Advanced(state_.get(), backups_.wanted());
    audit_.Advanced();
    progress = UpdateServing() || progress;
    // Another round is needed only if this one has given consensus something to do.
    progress = progress && consensus_.changed();
  }
  TM_ASSERT(confirmed_reads_.empty() && lost_reads_.empty());
  writes_.ForwardNext();
}

// Gives the answers for which earlier steps had no room.
void Server::AnswerPostponed() {
  for (const RequestClass kind : kRequestClasses) {
    if (HasPostponed(kind)) AnswerPostponed(kind);
  }
}

// The queues take turns at being first, because the first one may use up the budget.
void Server::AnswerPostponed(RequestClass kind) {
  constexpr size_t kQueues = 4;
  for (size_t i = 0; i < kQueues; ++i) {
    const size_t queue = (budget_.turn(kind) + i) % kQueues;
    if (queue == 0 && kind == RequestClass::kRead) reads_.Advanced();
    if (queue == 1) ryw_reads_.AnswerPostponed(kind);
    if (queue == 2 && kind == budget_.Effective(RequestClass::kChanges)) ryw_reads_.DecideWoken();
    if (queue == 3) forwarded_.AnswerPostponed(kind);
  }
}

bool Server::HasPostponed(RequestClass kind) const {
  return (kind == RequestClass::kRead && reads_.HasPostponed()) || ryw_reads_.HasPostponed(kind) ||
         (kind == budget_.Effective(RequestClass::kChanges) && ryw_reads_.HasWoken()) ||
         forwarded_.HasPostponed(kind);
}

bool Server::HasUnapplied() const {
  return node_.applied() < raft_.commit_index() && !raft_.lost_entry();
}

void Server::CollectReady() {
  raft::Ready* const ready = consensus_.CollectReady(sequence_ + 1);
  if (ready == nullptr) return;
  auto& [records, send_now, send_durable, confirmed_reads, lost_reads, snapshot_pieces,
         snapshot_reads, kept_snapshots, contradicted, events] = *ready;
  for (auto& record : records) {
    std::visit([this](auto& one) { out_.records.emplace_back(std::move(one)); }, record);
  }
  Clear(&records);
  MoveAppend(&send_now, &out_.send_now);
  MoveAppend(&send_durable, &out_.send_durable);
  MoveAppend(&confirmed_reads, &confirmed_reads_);
  MoveAppend(&lost_reads, &lost_reads_);
  MoveAppend(&events, &out_.events);
  MoveAppend(&snapshot_pieces, &out_.snapshot_pieces);
  MoveAppend(&snapshot_reads, &out_.snapshot_reads);
  if (kept_snapshots) out_.kept_snapshots = std::exchange(kept_snapshots, {});
  if (contradicted) audit_.Contradicted(*std::exchange(contradicted, {}));
}

bool Server::ApplyCommitted() {
  if (!HasUnapplied()) return false;
  const raft::Index before = node_.applied();
  // At most so many clients are answered now. A vector that grows would move each reply several
  // times.
  const uint64_t committed = raft_.commit_index().value() - before.value();
  const size_t writes = std::min<uint64_t>(committed, writes_.size());
  out_.replies.reserve(out_.replies.size() + writes + (writes > 0 ? reads_.size() : 0));
  while (HasUnapplied() && MayApplyMore()) {
    const raft::Index index = node_.applied().Next();
    node_.set_applied(index);
    Apply(index);
  }
  if (node_.applied() == before) return false;
  budget_.NoteActive(RequestClass::kWrite);
  ServeApplied();
  return true;
}

// If new inputs come between the steps, applying has a budget that answers cannot take, or a node
// that is always asked for more would fall behind its log. If not, Output::unfinished brings the
// next step before any new input.
bool Server::MayApplyMore() const {
  if (budget_.interleaves()) return applied_bytes_ < options_.applied_bytes_per_step;
  return !budget_.spent(RequestClass::kWrite);
}

void Server::ServeApplied() {
  if (!sound()) return;
  writes_.Advanced();
  freshness_.Advanced();
  reads_.Advanced();
  ryw_reads_.Advanced();
  forwarded_.Advanced();
}

void Server::Apply(raft::Index index) {
  TM_ASSERT(index == node_.applied());
  std::optional<AppliedCommand> done = ApplyAt(raft_.log(), index, state_.get());
  // A node without peers compares its state with nobody's.
  if (!raft_.leads() || !raft_.peers().empty()) audit_.Applied(index, state_->Hash());
  const size_t bytes = raft_.log().At(index)->SizeBytes();
  applied_bytes_ += bytes;
  snapshots_.Applied(bytes);
  if (!done) return;
  // A short command may read much.
  applied_bytes_ += AnswerBytes(done->applied) + state_->tick_work();
  // This is also done while the node serves nothing, because the entry may open its own writer.
  // Nobody gets an answer then: all requests have been refused.
  TM_ASSERT(serving_ == sound());
  forwarded_.Applied(*done);
  writes_.Applied(*done);
  if (serving_) reads_.WritesFinished();
  RecordChanges(std::move(done->command.operation));
}

void Server::RecordChanges(kv::Operation&& operation) {
  if (!node_.has_versions()) return history_.BeginAfter(node_.applied().value());
  history_.Add(std::move(operation), *state_);
  Watchers& watchers = ryw_reads_.watchers();
  if (watchers.HasWaiting()) {
    for (const kv::ChangedKey& change : state_->changed()) watchers.Changed(change.key);
  }
  if (!history_.overfull()) return;
  // A step may apply more than the history holds.
  ryw_reads_.DecideWoken();
  history_.Trim();
}

bool Server::FinishReads() {
  if (confirmed_reads_.empty() && lost_reads_.empty()) return false;
  const auto confirmed = std::exchange(confirmed_reads_, {});
  const auto lost = std::exchange(lost_reads_, {});
  // Each read belongs to one of these. The others return false.
  for (const raft::ConfirmedRead& read : confirmed) {
    reads_.Confirmed(read.id, read.read_index) || ryw_reads_.Confirmed(read.id, read.read_index) ||
        forwarded_.Confirmed(read.id, read.read_index) ||
        freshness_.Confirmed(read.id, read.read_index);
  }
  for (const uint64_t id : lost) {
    reads_.Lost(id) || ryw_reads_.Lost(id) || forwarded_.Lost(id) || freshness_.Lost(id);
  }
  ryw_reads_.Freshened();
  return true;
}

bool Server::UpdateLeadership() {
  if (leadership_.term == raft_.term() && SameText(leadership_.leader, raft_.leader()))
    return false;
  leadership_ = {raft_.leader(), raft_.term()};
  forwarded_.LeaderChanged();
  writes_.LeaderChanged();
  if (options_.bootstrap_after) writes_.OpenAhead();
  reads_.LeaderChanged();
  freshness_.LeaderChanged();
  ryw_reads_.LeaderChanged();
  transfers_.LeaderChanged();
  return true;
}

// The entries of earlier leaders are committed, or a transfer of the leadership has failed. Writes
// that were waiting for that can be proposed.
bool Server::UpdateMayPropose() {
  const bool may = raft_.leads() && raft_.term_has_begun() && !raft_.transfers();
  if (std::exchange(may_propose_, may) == may || !may) return false;
  writes_.RetryAppending();
  forwarded_.RetryAppending();
  return true;
}

// Tells consensus which members the cluster is to have. An older membership would undo changes, so
// everything that is committed must be applied.
bool Server::UpdateMembership() {
  const bool knows =
      raft_.leads() && raft_.term_has_begun() && sound() && node_.applied() == raft_.commit_index();
  const uint64_t hash = state_->membership_hash();
  if (!knows || hash == 0) return false;
  if (membership_term_ == raft_.term() && membership_hash_ == hash) return false;
  TM_ASSERT(!state_->membership().members.empty());
  membership_term_ = raft_.term();
  membership_hash_ = hash;
  consensus_.Change()->SetMembership(node_.now(), state_->membership());
  return true;
}

void Server::Handle(Room& room) {
  consensus_.Change()->SetRoom(room.sequence, room.bytes, room.full);
  if (room.full != log_.disk_full()) {
    events_.Report(room.full ? Event(DiskIsFull{}) : Event(DiskHasRoom{}));
  }
  log_.set_disk_full(room.full);
  snapshots_.DiskHas(room);
  writes_.RetryAppending();
  forwarded_.RetryAppending();
}

void Server::Handle(SnapshotTaken& taken) {
  if (snapshots_.Written(taken.snapshot)) consensus_.Change()->AdoptSnapshot(*taken.snapshot);
  if (!taken.snapshot) backups_.SnapshotFailed();
}

void Server::Handle(SnapshotBytes& bytes) {
  if (!backups_.TakePiece(bytes.piece)) consensus_.Change()->SnapshotBytes(bytes.piece);
}

void Server::Handle(SnapshotReceived& received) {
  if (received.machine == nullptr) {
    events_.Report(
        SnapshotDamaged{received.snapshot.last_included.index, std::move(received.problem)});
    return consensus_.Change()->SnapshotRefused(received.snapshot);
  }
  // The log may already contain all of it, and be committed further than it is applied.
  const raft::TermHashes hashes = HashesOf(received.machine.get());
  const bool ahead = consensus_.Change()->SnapshotInstalled(node_.now(), received.snapshot, hashes);
  const raft::Index last = received.snapshot.last_included.index;
  const bool applies =
      last > node_.applied() && !raft::Differ(hashes.At(last), raft_.log().HashAt(last));
  TM_ASSERT(applies || !ahead);
  if (!applies) return;
  snapshots_.Abandon(state_.get());
  ryw_reads_.watchers().WakeAll();
  history_.BeginAfter(last.value());
  out_.replaced_state = std::exchange(state_, std::move(received.machine));
  node_.set_state(state_.get());
  node_.set_applied(received.snapshot.last_included.index);
  audit_.Replaced(node_.applied(), state_->Hash());
  snapshots_.Replaced();
  writes_.Replaced();
  ServeApplied();
}

void Server::Handle(TransferLeadership& transfer) {
  if (raft_.leads()) log_.HandOver(transfer.to);
}

void Server::Handle(Stopping&) {
  node_.set_stopping();
  writes_.Expire(Time::Never());
  reads_.Expire(Time::Never());
  ryw_reads_.Drain();
  ryw_reads_.DecideWoken();
  ryw_reads_.Expire(Time::Never());
  transfers_.Expire(Time::Never());
  backups_.Expire(Time::Never());
  gate_.Expire(Time::Never());
}

// The caller must also drop the promises of earlier steps that were not sent yet.
void Server::SayNothingMore() {
  TM_ASSERT(!serving_);
  out_.send_now.clear();
  out_.send_durable.clear();
  out_.rolled_back = true;
  out_.deadline = Time::Never();
  if (!std::exchange(marked_, true)) out_.records.emplace_back(RolledBack{*raft_.lost_entry()});
}

bool Server::UpdateServing() {
  if (sound() == serving_) return false;
  serving_ = sound();
  if (!serving_) RefuseAll();
  return true;
}

void Server::RefuseAll() {
  TM_ASSERT(!sound());
  writes_.Suspend();
  reads_.Suspend();
  ryw_reads_.Suspend();
  freshness_.Suspend();
  transfers_.Suspend();
  backups_.Suspend();
  gate_.Suspend();
  forwarded_.Suspend();
}

Time Server::Deadline() const {
  return Earliest(raft_.deadline(), writes_.deadline(), reads_.deadline(), ryw_reads_.deadline(),
                  freshness_.deadline(), transfers_.deadline(), backups_.deadline(),
                  gate_.deadline(), audit_.deadline(), ticker_.deadline(), snapshots_.deadline(),
                  bootstrap_at_);
}

}  // namespace tidemark::server
