#include "node/net/access/authorize.h"

#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/excerpt.h"
#include "protocol/error_phrases.h"

namespace tidemark::net {
namespace {

constexpr std::string_view kEmptyKey = R"("")";

Access RequiredAccessForOp(protocol::TxnOp::Kind kind) {
  using Kind = protocol::TxnOp::Kind;
  switch (kind) {
    case Kind::kRead:
    case Kind::kIfIndex:
      return Access::kRead;
    case Kind::kWrite:
    case Kind::kWriteKeepTtl:
    case Kind::kAppend:
    case Kind::kAdd:
    case Kind::kDelete:
    case Kind::kSetTtl:
    case Kind::kSetTtlIfNone:
      break;
  }
  return Access::kWrite;
}

// Checks a request's keys against rights that are limited to prefixes. The access level has already
// been checked.
class KeyAuthorizer {
 public:
  explicit KeyAuthorizer(const Rights* rights) : rights_(*rights) {}

  Permission operator()(const protocol::ReadRequest& read) const { return CheckRead(read.key); }
  Permission operator()(const protocol::RywReadRequest& read) const { return CheckRead(read.key); }
  Permission operator()(const protocol::ScanRequest& request) const {
    return std::visit(
        Overloaded{[&](const protocol::Scan& scan) { return CheckRange(scan); },
                   [&](const protocol::BatchRead& batch) { return CheckBatch(batch); }},
        request.selection);
  }
  Permission operator()(const protocol::ChangesRequest& request) const {
    const protocol::Watch& watch = request.watch;
    return watch.key.empty() ? CheckPrefix(watch.prefix) : CheckKey(Access::kRead, watch.key);
  }
  // Checks that a read replica may read the key prefix of its change feed. This covers flow-control
  // requests too: the server requires their prefix to match the subscription's.
  Permission operator()(const protocol::FeedRequest& feed) const {
    Permission permission = CheckPrefix(feed.prefix);
    if (!permission.is_allowed()) permission.refusal += ". A replica needs a --prefix within these";
    return permission;
  }
  Permission operator()(const protocol::WriteRequest& write) const {
    return std::visit(*this, write.operation);
  }
  // These requests reveal indexes and totals, but no keys.
  Permission operator()(const protocol::StatusRequest&) const { return {}; }
  Permission operator()(const protocol::EchoRequest&) const { return {}; }
  Permission operator()(const protocol::MembersRequest&) const { return {}; }
  Permission operator()(const protocol::TransferRequest&) const { return RefuseAsRestricted(); }
  Permission operator()(const protocol::BackupRequest&) const { return RefuseAsRestricted(); }

  // A retried write needs no extra check, because its stored result is returned only for the same
  // operation on the same keys.
  Permission operator()(const protocol::Write& operation) const {
    return CheckKey(Access::kWrite, operation.key);
  }
  Permission operator()(const protocol::Cas& operation) const {
    return CheckKey(Access::kWrite, operation.key);
  }
  Permission operator()(const protocol::Delete& operation) const {
    return CheckKey(Access::kWrite, operation.key);
  }
  Permission operator()(const protocol::Txn& txn) const {
    for (size_t i = 0; i < txn.ops.size(); ++i) {
      const protocol::TxnOp& op = txn.ops[i];
      const Access access = RequiredAccessForOp(op.kind);
      if (!rights_.Allows(access, op.key)) {
        return CheckKey(access, op.key, Concat("txn[", i, "]: "));
      }
    }
    return {};
  }
  Permission operator()(const protocol::RegisterClient&) const { return {}; }
  // A fate request (did a write take effect?) needs a secret that only the write's sender has, and
  // reveals no key or value.
  Permission operator()(const protocol::Fate&) const { return {}; }
  Permission operator()(const protocol::ChangeMember&) const { return RefuseAsRestricted(); }
  Permission operator()(const protocol::SetLimit&) const { return RefuseAsRestricted(); }
  Permission operator()(const protocol::RegisterWriter&) const { return RefuseAsRestricted(); }
  Permission operator()(const protocol::Tick&) const { return RefuseAsRestricted(); }
  Permission operator()(const protocol::LimitKeptReads&) const { return RefuseAsRestricted(); }

 private:
  Permission CheckRead(const std::string& key) const {
    if (key == kEmptyKey) return {.should_hide_value = !rights_.Allows(Access::kRead, key)};
    return CheckKey(Access::kRead, key);
  }

  Permission CheckRange(const protocol::Scan& scan) const {
    // `scan.after` needs no check, because it only narrows the range.
    if (scan.start.empty() && scan.end.empty()) return CheckPrefix(scan.prefix);
    if (rights_.AllowsRange(scan.start, scan.end)) return {};
    return RefuseAsOutsidePrefixes(Access::kRead, rights_.Allows(Access::kRead, scan.start)
                                                      ? "end: the range reaches"
                                                      : "start: the range begins");
  }

  Permission CheckBatch(const protocol::BatchRead& batch) const {
    for (const std::string& key : batch.keys) {
      if (!rights_.Allows(Access::kRead, key)) return CheckKey(Access::kRead, key, "keys: ");
    }
    return {};
  }

  Permission CheckKey(Access access, const std::string& key, std::string_view field = "") const {
    if (rights_.Allows(access, key)) return {};
    Permission refused =
        RefuseAsOutsidePrefixes(access, Concat(field, "key ", json::Shortened(key, 64), " is"));
    refused.denied_key = key;
    return refused;
  }

  Permission CheckPrefix(const std::string& prefix) const {
    if (rights_.Allows(Access::kRead, prefix)) return {};
    return RefuseAsOutsidePrefixes(
        Access::kRead, prefix.empty()
                           ? "prefix: a request without one reaches"
                           : Concat("prefix: ", json::Shortened(prefix, 64), " reaches"));
  }

  static Permission RefuseAsRestricted() {
    return {"this request needs an access token without prefixes"};
  }

  Permission RefuseAsOutsidePrefixes(Access access, std::string_view subject) const {
    return {Concat(subject, " ", protocol::phrases::kOutsidePrefixes, " that the access token may ",
                   NameOf(access), ": ",
                   json::Shortened(absl::StrJoin(rights_.GrantedPrefixes(access), ", "), 200))};
  }

  const Rights& rights_;
};

}  // namespace

protocol::Error Permission::error() const {
  return {.code = protocol::ErrorCode::kNotSupported,
          .text = refusal,
          .reason = protocol::Reason::kAccessDenied,
          .key = denied_key};
}

Permission Authorize(const Rights& rights, const protocol::RequestBody* request) {
  if (const Access required = RequiredAccess(*request); rights.access() < required) {
    return {Concat("this request needs the access \"", NameOf(required),
                   "\", and this connection has \"", NameOf(rights.access()),
                   "\": authenticate with a token or a certificate that has it")};
  }
  return rights.is_restricted() ? std::visit(KeyAuthorizer(&rights), *request) : Permission();
}

void HideValue(protocol::ReplyBody* reply) {
  protocol::Error missing{.code = protocol::ErrorCode::kKeyMissing,
                          .text = Concat("key ", kEmptyKey, " does not exist")};
  if (const auto* const read = std::get_if<protocol::ReadOk>(reply)) {
    if (read->meta) missing.mod_index = 0;
  } else if (const auto* const ryw = std::get_if<protocol::RywReadOk>(reply)) {
    if (ryw->meta) missing.mod_index = 0;
    missing.served = ryw->served;
    missing.bounds = ryw->bounds;
  } else {
    return;
  }
  *reply = std::move(missing);
}

}  // namespace tidemark::net
