#include "node/kv/snapshot/state_builder.h"

#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::CommandResult;
using protocol::DataFull;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::kMaxTtlMs;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::Registered;
using protocol::RegisterWriter;
using protocol::RegistrationOutdated;
using protocol::SeqReused;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::Verdict;
using protocol::WriteFate;
using protocol::WriterClosed;

namespace {

absl::Status InvalidStateError(const std::string& message) {
  return absl::InvalidArgumentError(message);
}

// Whether results of this kind are stored to answer retries. A refusal that concerns only one
// attempt is not stored.
bool IsStorableResult(const CommandResult& result) {
  return std::visit(
      Overloaded{
          [](const Done&) { return true; }, [](const TxnDone&) { return true; },
          [](const KeyMissing&) { return true; }, [](const CasMismatch&) { return true; },
          [](const NotAList&) { return true; }, [](const Registered&) { return true; },
          [](const Cancelled&) { return true; }, [](const WriteFate&) { return true; },
          [](const TooLarge&) { return true; }, [](const MemberRefused&) { return true; },
          [](const ReadsForgotten&) { return true; }, [](const IndexMismatch&) { return true; },
          [](const DataFull&) { return true; }, [](const protocol::AddRefused&) { return true; },
          [](const SessionRefused& refused) { return refused.verdict != Verdict::kValid; },
          [](const RegistrationOutdated&) { return false; },
          [](const WriterClosed&) { return false; }, [](const OutcomeForgotten&) { return false; },
          [](const SeqReused&) { return false; }},
      result);
}

}  // namespace

StateBuilder::StateBuilder(WriterLimits limits) : machine_(std::make_shared<StateMachine>(limits)) {
  machine_->data_.BeginLoad();
}

absl::Status StateBuilder::Add(const StatePart& part) {
  TM_ASSERT(machine_ != nullptr);
  if (!header_.has_value() && !std::holds_alternative<StateHeader>(part)) {
    return InvalidStateError("a state begins with its head");
  }
  return std::visit([this](const auto& alternative) { return AddPart(alternative); }, part);
}

absl::StatusOr<std::shared_ptr<StateMachine>> StateBuilder::Finish() {
  absl::StatusOr<std::shared_ptr<StateMachine>> machine = FinishUnsorted(RunSequentially);
  if (machine.ok()) (*machine)->EndLoad();
  return machine;
}

absl::StatusOr<std::shared_ptr<StateMachine>> StateBuilder::FinishUnsorted(RunBoth run_both) {
  TM_ASSERT(machine_ != nullptr);
  if (!header_.has_value()) {
    return InvalidStateError("the state is empty: not even its head is there");
  }
  const auto check_count = [](uint64_t received, uint64_t expected, const char* noun) {
    if (received == expected) return absl::OkStatus();
    return InvalidStateError(
        Concat("the state has ", received, " ", noun, ", and its head promises ", expected));
  };
  absl::Status status = check_count(writer_count_, header_->writer_count, "writers");
  if (status.ok()) status = check_count(outcome_count_, header_->outcome_count, "outcomes");
  if (status.ok()) status = check_count(machine_->data_.size(), header_->key_count, "keys");
  if (!status.ok()) return status;
  if (machine_->Hash() != header_->hash) {
    return InvalidStateError(
        "the state is not the one that its head promises: its hash is another one");
  }
  machine_->data_.BuildExpiryQueues(run_both);
  return std::move(machine_);
}

uint64_t StateBuilder::PeakMemoryBytes() const {
  const MemoryUse key_memory = machine_->data_.memory_use();
  return key_memory.live_bytes + key_memory.sorting_bytes + machine_->writers_.clients().bytes();
}

absl::Status StateBuilder::AddPart(const StateHeader& header) {
  if (header_.has_value()) return InvalidStateError("the state has a second head");
  header_ = header;
  machine_->history_.SetCluster(header.cluster);
  machine_->limits_ = header.limits;
  machine_->SetMembership(header.membership);
  machine_->last_applied_ = header.last_applied;
  machine_->versioning_ = header.versioning;
  if (header.versioning && (header.versioning->enabled_at_index == 0 ||
                            header.versioning->enabled_at_index > header.last_applied)) {
    return InvalidStateError(Concat("versions begin at ", header.versioning->enabled_at_index,
                                    ", which is no entry of the state"));
  }
  if (machine_->clock_ms() > kMaxClockMs) {
    return InvalidStateError("its clock is further than any can be");
  }
  return AddTerms(header);
}

absl::Status StateBuilder::AddTerms(const StateHeader& header) {
  for (const ParentCluster& parent : header.parents) machine_->history_.AddParent(parent);
  TermRun previous_run;
  for (const TermRun& run : header.terms) {
    if (run.first_index <= previous_run.first_index || run.term <= previous_run.term) {
      return InvalidStateError(Concat("term ", run.term, " begins at ", run.first_index,
                                      ", after term ", previous_run.term, " at ",
                                      previous_run.first_index, ": both must rise"));
    }
    machine_->history_.BeginTerm(run.first_index, run.term, run.stamp);
    previous_run = run;
  }
  if (previous_run.first_index <= header.last_applied) return absl::OkStatus();
  return InvalidStateError(Concat("term ", previous_run.term, " begins at ",
                                  previous_run.first_index, ", but the state ends at ",
                                  header.last_applied));
}

absl::Status StateBuilder::AddPart(const WriterPart& writer) {
  if (const char* problem = FindProblem(writer)) {
    return InvalidStateError(Concat("writer ", writer.index, ": ", problem));
  }
  machine_->writers_.Restore(writer);
  current_writer_ = writer;
  last_seq_ = writer.last_dropped_seq;
  ++writer_count_;
  return absl::OkStatus();
}

absl::Status StateBuilder::AddPart(const OutcomePart& outcome) {
  if (const char* problem = FindProblem(outcome)) {
    return InvalidStateError(Concat("outcome ", outcome.seq, " of writer ",
                                    current_writer_.has_value() ? current_writer_->index : 0, ": ",
                                    problem));
  }
  machine_->writers_.Restore(current_writer_->is_client, current_writer_->index, outcome);
  last_seq_ = outcome.seq;
  ++outcome_count_;
  const WriterSet& writers = machine_->writers_.WriterSetFor(current_writer_->is_client);
  if (writers.bytes() <= writers.limits().max_bytes) return absl::OkStatus();
  return InvalidStateError(Concat("the outcomes up to ", outcome.seq, " of writer ",
                                  current_writer_->index, " take more than the ",
                                  writers.limits().max_bytes, " bytes that are allowed"));
}

absl::Status StateBuilder::QueueKey(const KeyPart& key) {
  if (!header_.has_value()) return Add(key);
  queued_keys_.push_back(key);
  return ValidateKey(key);
}

absl::Status StateBuilder::AddQueuedKeys(RunBoth run_both) {
  const bool are_keys_distinct = machine_->data_.LoadKeys(queued_keys_, run_both);
  queued_keys_.clear();
  return are_keys_distinct ? absl::OkStatus() : InvalidStateError("a key comes twice");
}

absl::Status StateBuilder::ValidateKey(const KeyPart& key) {
  has_seen_key_ = true;
  if (const char* problem = FindProblem(key.version)) {
    return InvalidStateError(
        Concat("a key with the mod_index ", key.version.mod_index, ": ", problem));
  }
  return absl::OkStatus();
}

absl::Status StateBuilder::AddPart(const KeyPart& key) {
  if (absl::Status status = ValidateKey(key); !status.ok()) return status;
  const size_t old_size = machine_->data_.size();
  machine_->data_.Put(key.key, key.value, key.version);
  if (machine_->data_.size() > old_size) return absl::OkStatus();
  return InvalidStateError(Concat("a key comes twice, of ", key.key.size(), " bytes"));
}

const char* StateBuilder::FindProblem(const KeyVersion& version) const {
  if (version == KeyVersion()) return nullptr;
  if (!header_->versioning) return "the state has no versions";
  if (version.mod_index <= header_->versioning->enabled_at_index) {
    return "it is older than the versions";
  }
  if (version.mod_index > header_->last_applied) return "it lies behind the end of the state";
  if (version.ttl_ms != 0 && version.deadline_ms != 0) return "its deadline is fixed, and is not";
  if (version.ttl_ms > kMaxTtlMs || version.deadline_ms > machine_->clock_ms() + kMaxTtlMs) {
    return "it lives longer than any key that expires";
  }
  return nullptr;
}

const char* StateBuilder::FindProblem(const WriterPart& writer) const {
  const WriterSet& writers = machine_->writers_.WriterSetFor(writer.is_client);
  const bool is_same_kind =
      current_writer_.has_value() && current_writer_->is_client == writer.is_client;
  if (has_seen_key_) return "it comes behind keys";
  if (current_writer_.has_value() && current_writer_->is_client && !writer.is_client) {
    return "it comes behind clients'";
  }
  if (writer.index <= (is_same_kind ? current_writer_->index : 0)) {
    return "the indexes of writers must rise";
  }
  if (writer.index > header_->last_applied) return "it was opened behind the end of the state";
  if (machine_->writers_.nodes().Find(writer.index) != nullptr) return "it is there twice";
  const RegisterWriter client_registration{.secret = writer.registration.secret};
  if (writer.is_client && (writer.is_closed || writer.registration != client_registration)) {
    return "a client's has no name and is never closed";
  }
  if (writers.size() >= writers.limits().max_writers) {
    return "there are more than this node remembers";
  }
  return nullptr;
}

const char* StateBuilder::FindProblem(const OutcomePart& part) const {
  if (!current_writer_.has_value()) return "it has no writer";
  const WriterSet& writers = machine_->writers_.WriterSetFor(current_writer_->is_client);
  const LogIndex index = part.outcome.index;
  if (has_seen_key_) return "it comes behind keys";
  if (last_seq_.has_value() && part.seq <= *last_seq_) {
    return "seqs must rise, from the last dropped one on";
  }
  if (index <= current_writer_->index) return "it is older than its writer";
  if (index > header_->last_applied) return "it lies behind the end of the state";
  if (!IsStorableResult(part.outcome.result)) return "no writer keeps such a result";
  if (std::holds_alternative<TxnDone>(part.outcome.result) && writers.HasTxnReads(index)) {
    return "another transaction was executed at its index";
  }
  if (part.operation_hash.has_value() == std::holds_alternative<Cancelled>(part.outcome.result)) {
    return "what was cancelled is no operation's, and everything else is one's";
  }
  if (writers.Find(current_writer_->index)->outcomes.size() >=
      writers.limits().max_outcomes_per_writer) {
    return "its writer has more than this node keeps";
  }
  return nullptr;
}

}  // namespace tidemark::kv
