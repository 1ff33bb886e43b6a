#include "node/serve/memory_control.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/writers/outcome_eviction.h"
#include "node/serve/guarded_server.h"
#include "protocol/error_phrases.h"

namespace tidemark::net {
namespace {

// Client names for the memory guard's own requests. No real connection has a name of these lengths.
constexpr std::string_view kMemoryGuardClient = "memory guard";
constexpr std::string_view kKeptReadsClient = "kept reads";
constexpr std::string_view kOutcomesClient = "old outcomes";
// The leader drops at most this many stored write outcomes at once, so that the event loop is
// blocked for only a few milliseconds.
constexpr uint64_t kOutcomesPerDrop = 16'384;
constexpr Duration kMemoryWarningInterval = Duration::Millis(600'000);
constexpr Duration kLimitRetryInterval = Duration::Millis(10);

}  // namespace

MemoryControl::MemoryControl(const NetworkOptions* options, const SharedLimits* limits,
                             monitoring::MetricsObserver* observer, logging::Log* log)
    : options_(*options), observer_(*observer), logger_(log) {
  if (options->data_capacity) {
    guard_.emplace(
        [options, limits] { return options->data_capacity(limits->extra_message_bytes()); });
  }
}

std::optional<uint64_t> MemoryControl::BeforeStep(Time now, host::LocalNode* node,
                                                  const Links& links,
                                                  std::vector<server::Input>* inputs) {
  const server::Server& server = node->server();
  if (!guard_) {
    // The memory guard is off, so remove any limit that it set earlier on the read results stored
    // for retries. Operators have no command to do so.
    if (server.machine().max_kept_read_bytes() != 0) {
      RequestLimit(now, server, kKeptReadsClient, protocol::LimitKeptReads{0}, inputs);
    }
    return std::nullopt;
  }
  std::optional<MemoryGuard::Usage> known_usage =
      MemoryUsageOf(server, options_.server.change_history_bytes);
  if (!known_usage) return 0;
  MemoryGuard::Usage& usage = *known_usage;
  // This comes before UpdateAndCheckLimit, which changes the guard's capacity.
  const uint64_t client_bytes = guard_->MemoryForClients(usage, node->loading_bytes());
  usage.all_load_in_place = links.AllLoadInPlace();
  const bool needs_limit = guard_->UpdateAndCheckLimit(now, usage);
  observer_.set_data_capacity(guard_->capacity());
  if (options_.loads_in_place()) node->set_spare_memory(guard_->SpareMemory(usage));
  AddGuardInputs(*guard_, usage, server, options_.history_may_grow, inputs);
  if (const std::optional<uint64_t> bytes = guard_->NewKeptReadLimit(usage)) {
    RequestLimit(now, server, kKeptReadsClient, protocol::LimitKeptReads{*bytes}, inputs);
  }
  DropOutcomes(now, guard_->OutcomeBytesToDrop(usage), server, inputs);
  if (needs_limit) LimitData(now, usage, server, inputs);
  return client_bytes;
}

void MemoryControl::RequestLimit(Time now, const server::Server& server, std::string_view client,
                                 protocol::Operation limit, std::vector<server::Input>* inputs) {
  if (!server.raft().is_leader() || now < next_limit_request_at_) return;
  next_limit_request_at_ = now + options_.server.request_timeout;
  inputs->insert(
      inputs->begin(),
      protocol::ClientRequest{{std::string(client)}, protocol::WriteRequest{std::move(limit)}});
}

void MemoryControl::LimitData(Time now, const MemoryGuard::Usage& usage,
                              const server::Server& server, std::vector<server::Input>* inputs) {
  const raft::Raft& raft = server.raft();
  const uint64_t capacity = guard_->capacity();
  const std::optional<uint64_t> bytes =
      guard_->NewDataLimit(usage, raft.log().BytesAfter(server.applied_index()));
  if (!bytes) return;
  const protocol::Operation limit = protocol::SetLimit{*bytes};
  if (raft.is_leader() && raft.HasFeatureLevel(raft::FeatureLevel(kv::RequiredLevel(limit)))) {
    RequestLimit(now, server, kMemoryGuardClient, limit, inputs);
  } else if (usage.data_bytes > capacity && now >= next_warning_at_) {
    next_warning_at_ = now + kMemoryWarningInterval;
    Log(logging::Level::kWarning,
        Concat("the data has grown to ", usage.data_bytes, " bytes, and the memory of ",
               options_.id, " safely holds ", capacity,
               ". Give it more memory, or set a lower limit with `", NameOf(Program::kClient),
               " limit BYTES`"));
  }
}

void MemoryControl::DropOutcomes(Time now, uint64_t bytes, const server::Server& server,
                                 std::vector<server::Input>* inputs) {
  if (bytes == 0 || !server.raft().is_leader() || now < next_drop_at_) return;
  next_drop_at_ = now + options_.server.request_timeout;
  const uint64_t count = std::min(bytes / kv::kOutcomeOverheadBytes + 1, kOutcomesPerDrop);
  for (const protocol::WriteId& id :
       kv::ChooseEvictionWriteIds(server.machine().writers().clients(), count)) {
    inputs->insert(inputs->begin(),
                   protocol::ClientRequest{{std::string(kOutcomesClient)},
                                           protocol::WriteRequest{protocol::Txn(), id}});
  }
  if (now < next_drop_report_at_) return;
  next_drop_report_at_ = now + kMemoryWarningInterval;
  Log(logging::Level::kInfo,
      Concat(options_.id,
             " is short of memory (--memory-guard), so the cluster forgets the oldest outcomes of "
             "clients that keep many. Clients free their outcomes by sending first_unanswered"));
}

bool MemoryControl::HandleReply(const protocol::Reply& reply, const kv::StateMachine& state) {
  if (reply.to.client == kMemoryGuardClient || reply.to.client == kKeptReadsClient) {
    HandleLimitReply(reply, state);
    return true;
  }
  if (reply.to.client != kOutcomesClient) return false;
  next_drop_at_ = Now() + kLimitRetryInterval;
  return true;
}

void MemoryControl::HandleLimitReply(const protocol::Reply& reply, const kv::StateMachine& state) {
  next_limit_request_at_ = Now() + kLimitRetryInterval;
  if (!std::holds_alternative<protocol::SetLimitOk>(reply.body)) return;
  if (reply.to.client == kKeptReadsClient) {
    if (state.max_kept_read_bytes() == 0) return;
    return Log(
        logging::Level::kInfo,
        Concat(options_.id, " is short of memory (--memory-guard), so the cluster keeps only ",
               state.max_kept_read_bytes(),
               " bytes of the values that transactions have read, for their retries"));
  }
  observer_.OnMemoryGuardLimitSet();
  Log(logging::Level::kWarning,
      Concat(options_.id, " has limited the cluster's data to ", state.max_data_bytes(),
             " bytes, because more could exhaust its memory "
             "(--memory-guard). Reads and deletions go on. "
             "Delete keys, or give all nodes more memory and run `",
             NameOf(Program::kClient), " limit none`"));
}

void MemoryControl::AddAdvice(const kv::StateMachine& state, protocol::Error* error) const {
  if (error->reason != protocol::Reason::kDataFull) return;
  ConcatTo(&error->text, " (`", NameOf(Program::kClient), protocol::phrases::kLimitCommand, ")");
  if (!guard_) return;
  const uint64_t capacity = guard_->capacity();
  const uint64_t needed_bytes = std::max(state.max_data_bytes(), state.data_bytes());
  ConcatTo(&error->text, ". The data takes ", state.data_bytes(),
           " bytes, and the outcomes that are remembered for ", state.writers().clients().size(),
           " client ids take ", guard_->unevictable_outcome_bytes());
  ConcatTo(&error->text, ". The memory of ", options_.id, " safely holds ", capacity,
           capacity > needed_bytes + needed_bytes / 8
               ? " bytes of data; if the other nodes have as much, you can remove the limit with `"
               : " bytes of data; for more, give all nodes more memory and then run `",
           NameOf(Program::kClient), " limit none`");
}

void MemoryControl::Log(logging::Level level, std::string text) {
  logger_->Emit(Now(), {level, std::move(text)});
}

}  // namespace tidemark::net
