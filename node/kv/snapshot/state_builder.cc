#include "node/kv/snapshot/state_builder.h"

#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::DataFull;
using protocol::Done;
using protocol::Fated;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::kMaxTtlMs;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Opened;
using protocol::OpeningVoid;
using protocol::OpenWriter;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::Result;
using protocol::SeqReused;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::Verdict;
using protocol::WriterClosed;

namespace {

absl::Status Wrong(const std::string& what) { return absl::InvalidArgumentError(what); }

// Whether results of this kind are stored to answer retries. A refusal that concerns only one
// attempt is not stored.
bool IsKept(const Result& result) {
  return std::visit(
      Overloaded{
          [](const Done&) { return true; }, [](const TxnDone&) { return true; },
          [](const KeyMissing&) { return true; }, [](const CasMismatch&) { return true; },
          [](const NotAList&) { return true; }, [](const Opened&) { return true; },
          [](const Cancelled&) { return true; }, [](const Fated&) { return true; },
          [](const TooLarge&) { return true; }, [](const MemberRefused&) { return true; },
          [](const ReadsForgotten&) { return true; }, [](const IndexMismatch&) { return true; },
          [](const DataFull&) { return true; }, [](const protocol::AddRefused&) { return true; },
          [](const SessionRefused& refused) { return refused.verdict != Verdict::kHolds; },
          [](const OpeningVoid&) { return false; }, [](const WriterClosed&) { return false; },
          [](const OutcomeForgotten&) { return false; }, [](const SeqReused&) { return false; }},
      result);
}

}  // namespace

StateBuilder::StateBuilder(WriterLimits limits) : machine_(std::make_shared<StateMachine>(limits)) {
  machine_->data_.BeginLoad();
}

absl::Status StateBuilder::Add(const StatePart& part) {
  TM_ASSERT(machine_ != nullptr);
  if (!head_.has_value() && !std::holds_alternative<StateHead>(part)) {
    return Wrong("a state begins with its head");
  }
  return std::visit([this](const auto& one) { return Take(one); }, part);
}

absl::StatusOr<std::shared_ptr<StateMachine>> StateBuilder::Finish() {
  absl::StatusOr<std::shared_ptr<StateMachine>> machine = FinishUnsorted(RunInTurn);
  if (machine.ok()) (*machine)->EndLoad();
  return machine;
}

absl::StatusOr<std::shared_ptr<StateMachine>> StateBuilder::FinishUnsorted(RunBoth run_both) {
  TM_ASSERT(machine_ != nullptr);
  if (!head_.has_value()) return Wrong("the state is empty: not even its head is there");
  const auto all = [](uint64_t received, uint64_t promised, const char* what) {
    if (received == promised) return absl::OkStatus();
    return Wrong(
        Concat("the state has ", received, " ", what, ", and its head promises ", promised));
  };
  absl::Status status = all(writers_, head_->writers, "writers");
  if (status.ok()) status = all(outcomes_, head_->outcomes, "outcomes");
  if (status.ok()) status = all(machine_->data_.size(), head_->keys, "keys");
  if (!status.ok()) return status;
  if (machine_->Hash() != head_->hash) {
    return Wrong("the state is not the one that its head promises: its hash is another one");
  }
  machine_->data_.QueueLoaded(run_both);
  return std::move(machine_);
}

uint64_t StateBuilder::PeakMemory() const {
  const MemoryUse keys = machine_->data_.memory();
  return keys.present + keys.sorting + machine_->writers_.clients().bytes();
}

absl::Status StateBuilder::Take(const StateHead& head) {
  if (head_.has_value()) return Wrong("the state has a second head");
  head_ = head;
  machine_->history_.SetCluster(head.cluster);
  machine_->limits_ = head.limits;
  machine_->SetMembership(head.membership);
  machine_->last_applied_ = head.last_applied;
  machine_->versions_ = head.versions;
  if (head.versions && (head.versions->from == 0 || head.versions->from > head.last_applied)) {
    return Wrong(
        Concat("versions begin at ", head.versions->from, ", which is no entry of the state"));
  }
  if (machine_->clock_ms() > kMaxClockMs) return Wrong("its clock is further than any can be");
  return TakeTerms(head);
}

absl::Status StateBuilder::TakeTerms(const StateHead& head) {
  for (const Parent& parent : head.parents) machine_->history_.AddParent(parent);
  TermRun last;
  for (const TermRun& run : head.terms) {
    if (run.first <= last.first || run.term <= last.term) {
      return Wrong(Concat("term ", run.term, " begins at ", run.first, ", after term ", last.term,
                          " at ", last.first, ": both must rise"));
    }
    machine_->history_.BeginTerm(run.first, run.term, run.stamp);
    last = run;
  }
  if (last.first <= head.last_applied) return absl::OkStatus();
  return Wrong(Concat("term ", last.term, " begins at ", last.first, ", but the state ends at ",
                      head.last_applied));
}

absl::Status StateBuilder::Take(const WriterPart& writer) {
  if (const char* problem = Problem(writer)) {
    return Wrong(Concat("writer ", writer.index, ": ", problem));
  }
  machine_->writers_.Restore(writer);
  writer_ = writer;
  seq_ = writer.last_dropped;
  ++writers_;
  return absl::OkStatus();
}

absl::Status StateBuilder::Take(const OutcomePart& outcome) {
  if (const char* problem = Problem(outcome)) {
    return Wrong(Concat("outcome ", outcome.seq, " of writer ",
                        writer_.has_value() ? writer_->index : 0, ": ", problem));
  }
  machine_->writers_.Restore(writer_->client, writer_->index, outcome);
  seq_ = outcome.seq;
  ++outcomes_;
  const WriterSet& set = machine_->writers_.Of(writer_->client);
  if (set.bytes() <= set.limits().max_bytes) return absl::OkStatus();
  return Wrong(Concat("the outcomes up to ", outcome.seq, " of writer ", writer_->index,
                      " take more than the ", set.limits().max_bytes, " bytes that are allowed"));
}

absl::Status StateBuilder::Queue(const KeyPart& key) {
  if (!head_.has_value()) return Add(key);
  queued_.push_back(key);
  return Check(key);
}

absl::Status StateBuilder::AddQueued(RunBoth run_both) {
  const bool distinct = machine_->data_.Load(queued_, run_both);
  queued_.clear();
  return distinct ? absl::OkStatus() : Wrong("a key comes twice");
}

absl::Status StateBuilder::Check(const KeyPart& key) {
  keys_begun_ = true;
  if (const char* problem = Problem(key.version)) {
    return Wrong(Concat("a key with the mod_index ", key.version.mod_index, ": ", problem));
  }
  return absl::OkStatus();
}

absl::Status StateBuilder::Take(const KeyPart& key) {
  if (absl::Status valid = Check(key); !valid.ok()) return valid;
  const size_t before = machine_->data_.size();
  machine_->data_.Put(key.key, key.value, key.version);
  if (machine_->data_.size() > before) return absl::OkStatus();
  return Wrong(Concat("a key comes twice, of ", key.key.size(), " bytes"));
}

const char* StateBuilder::Problem(const KeyVersion& version) const {
  if (version == KeyVersion()) return nullptr;
  if (!head_->versions) return "the state has no versions";
  if (version.mod_index <= head_->versions->from) return "it is older than the versions";
  if (version.mod_index > head_->last_applied) return "it lies behind the end of the state";
  if (version.ttl_ms != 0 && version.deadline_ms != 0) return "its deadline is fixed, and is not";
  if (version.ttl_ms > kMaxTtlMs || version.deadline_ms > machine_->clock_ms() + kMaxTtlMs) {
    return "it lives longer than any key that expires";
  }
  return nullptr;
}

const char* StateBuilder::Problem(const WriterPart& writer) const {
  const WriterSet& set = machine_->writers_.Of(writer.client);
  const bool same_kind = writer_.has_value() && writer_->client == writer.client;
  if (keys_begun_) return "it comes behind keys";
  if (writer_.has_value() && writer_->client && !writer.client) return "it comes behind clients'";
  if (writer.index <= (same_kind ? writer_->index : 0)) return "the indexes of writers must rise";
  if (writer.index > head_->last_applied) return "it was opened behind the end of the state";
  if (machine_->writers_.nodes().Find(writer.index) != nullptr) return "it is there twice";
  const OpenWriter unnamed{.bits = writer.opened_as.bits};
  if (writer.client && (writer.closed || writer.opened_as != unnamed)) {
    return "a client's has no name and is never closed";
  }
  if (set.size() >= set.limits().max_writers) return "there are more than this node remembers";
  return nullptr;
}

const char* StateBuilder::Problem(const OutcomePart& part) const {
  if (!writer_.has_value()) return "it has no writer";
  const WriterSet& set = machine_->writers_.Of(writer_->client);
  const LogIndex index = part.outcome.index;
  if (keys_begun_) return "it comes behind keys";
  if (seq_.has_value() && part.seq <= *seq_) return "seqs must rise, from the last dropped one on";
  if (index <= writer_->index) return "it is older than its writer";
  if (index > head_->last_applied) return "it lies behind the end of the state";
  if (!IsKept(part.outcome.result)) return "no writer keeps such a result";
  if (std::holds_alternative<TxnDone>(part.outcome.result) && set.KeepsReadsOf(index)) {
    return "another transaction was executed at its index";
  }
  if (part.operation_hash.has_value() == std::holds_alternative<Cancelled>(part.outcome.result)) {
    return "what was cancelled is no operation's, and everything else is one's";
  }
  if (set.Find(writer_->index)->outcomes.size() >= set.limits().max_outcomes) {
    return "its writer has more than this node keeps";
  }
  return nullptr;
}

}  // namespace tidemark::kv
