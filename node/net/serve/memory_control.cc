#include "node/net/serve/memory_control.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/writers/outcome_eviction.h"
#include "node/net/serve/guarded_server.h"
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
                             monitoring::Observer* observer, logging::Log* log)
    : options_(*options), observer_(*observer), log_(log) {
  if (options->data_capacity)
    guard_.emplace([options, limits] { return options->data_capacity(limits->extra_bytes()); });
}

std::optional<uint64_t> MemoryControl::BeforeStep(Time now, host::LocalNode* node,
                                                  const Links& links,
                                                  std::vector<server::Input>* inputs) {
  const server::Server& server = node->server();
  if (!guard_) {
    // The memory guard is off, so remove any limit that it set earlier on the read results stored
    // for retries. Operators have no command to do so.
    if (server.machine().max_kept_read_bytes() != 0)
      RequestLimit(now, server, kKeptReadsClient, protocol::LimitKeptReads{0}, inputs);
    return std::nullopt;
  }
  std::optional<MemoryGuard::Usage> known = UsageOf(server, options_.server.change_history_bytes);
  if (!known) return 0;
  MemoryGuard::Usage& usage = *known;
  // This comes before NeedsLimit, which changes the guard's capacity.
  const uint64_t for_clients = guard_->MemoryForClients(usage, node->loading_bytes());
  usage.all_load_in_place = links.AllLoadInPlace();
  const bool needs_limit = guard_->NeedsLimit(now, usage);
  observer_.set_data_capacity(guard_->capacity());
  if (options_.loads_in_place()) node->set_spare_memory(guard_->SpareMemory(usage));
  AddGuardInputs(*guard_, usage, server, options_.history_grows, inputs);
  if (const std::optional<uint64_t> bytes = guard_->LimitForKeptReads(usage))
    RequestLimit(now, server, kKeptReadsClient, protocol::LimitKeptReads{*bytes}, inputs);
  DropOutcomes(now, guard_->OutcomeBytesToDrop(usage), server, inputs);
  if (needs_limit) LimitData(now, usage, server, inputs);
  return for_clients;
}

void MemoryControl::RequestLimit(Time now, const server::Server& server, std::string_view client,
                                 protocol::Operation limit, std::vector<server::Input>* inputs) {
  if (!server.raft().leads() || now < guard_again_at_) return;
  guard_again_at_ = now + options_.server.request_timeout;
  inputs->insert(
      inputs->begin(),
      protocol::ClientRequest{{std::string(client)}, protocol::WriteRequest{std::move(limit)}});
}

void MemoryControl::LimitData(Time now, const MemoryGuard::Usage& usage,
                              const server::Server& server, std::vector<server::Input>* inputs) {
  const raft::Raft& raft = server.raft();
  const uint64_t capacity = guard_->capacity();
  const std::optional<uint64_t> bytes =
      guard_->Limit(usage, raft.log().BytesAfter(server.applied()));
  if (!bytes) return;
  const protocol::Operation limit = protocol::SetLimit{*bytes};
  if (raft.leads() && raft.Allows(raft::Level(kv::LevelOf(limit)))) {
    RequestLimit(now, server, kMemoryGuardClient, limit, inputs);
  } else if (usage.data_bytes > capacity && now >= warn_again_at_) {
    warn_again_at_ = now + kMemoryWarningInterval;
    Log(logging::Level::kWarning,
        Concat("the data has grown to ", usage.data_bytes, " bytes, and the memory of ",
               options_.id, " safely holds ", capacity,
               ". Give it more memory, or set a lower limit with `", NameOf(Program::kClient),
               " limit BYTES`"));
  }
}

void MemoryControl::DropOutcomes(Time now, uint64_t bytes, const server::Server& server,
                                 std::vector<server::Input>* inputs) {
  if (bytes == 0 || !server.raft().leads() || now < drop_again_at_) return;
  drop_again_at_ = now + options_.server.request_timeout;
  const uint64_t count = std::min(bytes / kv::kOutcomeBytes + 1, kOutcomesPerDrop);
  for (const protocol::WriteId& id :
       kv::IdsThatDropSurplus(server.machine().writers().clients(), count)) {
    inputs->insert(inputs->begin(),
                   protocol::ClientRequest{{std::string(kOutcomesClient)},
                                           protocol::WriteRequest{protocol::Txn(), id}});
  }
  if (now < report_drops_at_) return;
  report_drops_at_ = now + kMemoryWarningInterval;
  Log(logging::Level::kInfo,
      Concat(options_.id,
             " is short of memory (--memory-guard), so the cluster forgets the oldest outcomes of "
             "clients that keep many. Clients free their outcomes by sending first_unanswered"));
}

bool MemoryControl::TakeReply(const protocol::Reply& reply, const kv::StateMachine& state) {
  if (reply.to.client == kMemoryGuardClient || reply.to.client == kKeptReadsClient) {
    LimitAnswered(reply, state);
    return true;
  }
  if (reply.to.client != kOutcomesClient) return false;
  drop_again_at_ = Now() + kLimitRetryInterval;
  return true;
}

void MemoryControl::LimitAnswered(const protocol::Reply& reply, const kv::StateMachine& state) {
  guard_again_at_ = Now() + kLimitRetryInterval;
  if (!std::holds_alternative<protocol::SetLimitOk>(reply.body)) return;
  if (reply.to.client == kKeptReadsClient) {
    if (state.max_kept_read_bytes() == 0) return;
    return Log(
        logging::Level::kInfo,
        Concat(options_.id, " is short of memory (--memory-guard), so the cluster keeps only ",
               state.max_kept_read_bytes(),
               " bytes of the values that transactions have read, for their retries"));
  }
  observer_.CountGuardLimit();
  Log(logging::Level::kWarning,
      Concat(options_.id, " has limited the cluster's data to ", state.max_data_bytes(),
             " bytes, because more could exhaust its memory "
             "(--memory-guard). Reads and deletions go on. "
             "Delete keys, or give all nodes more memory and run `",
             NameOf(Program::kClient), " limit none`"));
}

void MemoryControl::Advise(const kv::StateMachine& state, protocol::Error* error) const {
  if (error->reason != protocol::Reason::kDataFull) return;
  ConcatTo(&error->text, " (`", NameOf(Program::kClient), protocol::phrases::kLimitCommand, ")");
  if (!guard_) return;
  const uint64_t capacity = guard_->capacity();
  const uint64_t needed = std::max(state.max_data_bytes(), state.data_bytes());
  ConcatTo(&error->text, ". The data takes ", state.data_bytes(),
           " bytes, and the outcomes that are remembered for ", state.writers().clients().size(),
           " client ids take ", guard_->lasting_outcome_bytes());
  ConcatTo(&error->text, ". The memory of ", options_.id, " safely holds ", capacity,
           capacity > needed + needed / 8
               ? " bytes of data; if the other nodes have as much, you can remove the limit with `"
               : " bytes of data; for more, give all nodes more memory and then run `",
           NameOf(Program::kClient), " limit none`");
}

void MemoryControl::Log(logging::Level level, std::string text) {
  log_->Emit(Now(), {level, std::move(text)});
}

}  // namespace tidemark::net
