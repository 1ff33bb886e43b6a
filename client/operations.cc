// The Session methods that are built on top of reads, scans and writes.
#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <random>
#include <thread>
#include <utility>
#include <variant>

#include "client/client.h"
#include "client/client_impl.h"
#include "client/prefix_deletion.h"
#include "client/request_text.h"
#include "common/base/overloaded.h"
#include "common/net/clock.h"
#include "protocol/command_fields.h"

namespace tidemark::client {
namespace {

// Applies `convert` to a successful write's result. Returns a Failure or Unsettled unchanged.
template <typename Result>
Result IfWritten(WriteResult written, const auto& convert) {
  return std::visit(Overloaded{[&](WriteOk& ok) -> Result { return convert(ok); },
                               [](Failure& failure) -> Result { return std::move(failure); },
                               [](Unsettled& open) -> Result { return std::move(open); }},
                    written);
}

Json FirstResultOf(const WriteOk& ok) {
  return ok.operations.empty() ? Json::Missing() : ok.operations.front().value;
}

// Sleeps for a random backoff, so that conflicting clients do not collide again.
void PauseAfterConflict(int conflicts) {
  thread_local std::minstd_rand random(std::random_device{}());
  const int max_us = 2'000 << std::min(conflicts, 6);
  std::this_thread::sleep_for(
      std::chrono::microseconds(std::uniform_int_distribution(0, max_us)(random)));
}

// Returns false if a node reports that the cluster's level lacks the operation "w_keep_ttl". The
// client would retry that operation until its timeout, so it asks first.
bool MayKeepTtl(ClientImpl* client, std::chrono::milliseconds timeout) {
  constexpr uint32_t kNeeded = protocol::LevelOf(protocol::TxnOp::Kind::kWriteKeepTtl);
  if (client->known_level() < kNeeded) {
    const auto level = std::make_shared<std::promise<uint32_t>>();
    const auto done = [level](const CallResult& result) {
      const auto& reply = result.attempts.reply;
      const auto* const ok = reply ? std::get_if<protocol::StatusOk>(&reply->typed.body) : nullptr;
      level->set_value(ok == nullptr ? 0 : ok->level);
    };
    client->Start({.body = R"({"type": "status", "meta": true})"}, timeout, nullptr,
                  {done, [level](const Failure&) { level->set_value(0); }});
    client->set_known_level(level->get_future().get());
  }
  const uint32_t known = client->known_level();
  return known == 0 || known >= kNeeded;
}

bool IsInvalid(const WriteResult& written) {
  const auto* const failure = std::get_if<Failure>(&written);
  return failure != nullptr && failure->kind == Failure::Kind::kInvalid;
}

}  // namespace

IncrementResult Session::Increment(Json key, int64_t by,
                                   std::optional<std::chrono::milliseconds> ttl,
                                   std::chrono::milliseconds timeout) {
  return IfWritten<IncrementResult>(
      Call(IncrementOf(std::move(key), by, ttl), timeout), [](const WriteOk& ok) {
        return IncrementOk{FirstResultOf(ok).AsInteger().value_or(0), ok.commit_index};
      });
}

TakeResult Session::Take(Json key, std::chrono::milliseconds timeout) {
  const Txn txn{{{"delete", std::move(key)}}};
  return IfWritten<TakeResult>(Call(txn, timeout), [](const WriteOk& ok) {
    const Json old = FirstResultOf(ok);
    return TakeOk{old.is_missing() ? std::nullopt : std::optional(old), ok.commit_index};
  });
}

UpdateResult Session::Update(
    const Json& key, const std::function<std::optional<Json>(std::optional<Json>)>& function,
    std::optional<std::chrono::milliseconds> ttl, std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + client_->TimeFor(timeout);
  for (int conflicts = 0;; ++conflicts) {
    // Use a linearizable read. If `function` decides to write nothing, no later check would notice
    // a stale value.
    ReadResult read = Call(Read{.key = key, .meta = true}, timeout);
    if (auto* failure = std::get_if<Failure>(&read)) return std::move(*failure);
    auto& old = std::get<ReadOk>(read);
    const Time read_at = net::Now();
    const std::optional<Json> value = function(std::move(old.value));
    if (!value) return UpdateOk{};
    const Meta meta = old.meta.value_or(Meta{});
    const bool keeps_ttl = !ttl && meta.ttl;
    const auto write = [&]() -> WriteResult {
      if (keeps_ttl && MayKeepTtl(client_, timeout)) {
        const Txn txn{{{"if_index", key, meta.mod_index}, {"w_keep_ttl", key, *value}}};
        // During an upgrade, an older read replica refuses the operation as invalid.
        if (WriteResult kept = Call(txn, timeout); !IsInvalid(kept)) return kept;
      }
      Write plain{key, *value, meta.mod_index, ttl};
      // Write back the remaining TTL, but at least 1 ms: an overdue key may still exist, and a
      // write cannot set a TTL of zero.
      const std::chrono::milliseconds passed((net::Now() - read_at).ToMillis());
      if (keeps_ttl) plain.ttl = std::max(*meta.ttl - passed, std::chrono::milliseconds(1));
      return Call(std::move(plain), timeout);
    };
    WriteResult written = write();
    const auto* const failure = std::get_if<Failure>(&written);
    if (failure == nullptr || failure->reason != "index_mismatch" ||
        std::chrono::steady_clock::now() >= deadline) {
      return IfWritten<UpdateResult>(std::move(written), [&value](const WriteOk& ok) {
        return UpdateOk{value, ok.commit_index};
      });
    }
    PauseAfterConflict(conflicts);
  }
}

DeletePrefixResult Session::DeletePrefix(const std::string& prefix,
                                         std::chrono::milliseconds timeout) {
  return DeleteByPages(
      prefix, [&](const Scan& scan) { return Call(scan, timeout); },
      [&](const WriteRequest& write) { return Call(write, timeout); });
}

}  // namespace tidemark::client
