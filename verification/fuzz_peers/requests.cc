#include "verification/fuzz_peers/requests.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace tidemark::fuzz_peers {
namespace {

constexpr size_t kRemembered = 32;

template <typename T>
void Remember(std::deque<T>* all, T one) {
  all->push_back(std::move(one));
  if (all->size() > kRemembered) all->pop_front();
}

}  // namespace

std::string Requests::Key() {
  return Below(4) == 0 ? absl::StrCat("\"k", Below(20), "\"") : std::to_string(Below(20));
}

protocol::Condition Requests::Condition() {
  if (Below(4) != 0) return {};
  if (Below(4) == 0) return {.exists = true};
  const std::optional<protocol::Session> token = Token();
  if (!token) return {.index = 0};
  return {token->index, Below(2) == 0 ? std::optional(token->stamp) : std::nullopt};
}

protocol::ReadBounds Requests::Bounds() {
  protocol::ReadBounds bounds;
  if (Below(3) == 0) bounds.max_staleness = Duration::Millis(Below(3) * Below(500));
  if (Below(3) == 0) bounds.if_behind = static_cast<protocol::IfBehind>(Below(3));
  return bounds;
}

protocol::Scan Requests::Scan() {
  protocol::Scan scan;
  if (Below(2) == 0) (Below(2) == 0 ? scan.prefix : scan.start) = R"("k1")";
  if (Below(3) == 0) scan.after = Key();
  scan.limit = static_cast<uint64_t>(1 + Below(10));
  scan.reverse = Below(2) == 0;
  scan.count_only = Below(5) == 0;
  scan.meta = !scan.count_only && Below(2) == 0;
  return scan;
}

protocol::Watch Requests::Watch() {
  protocol::Watch watch;
  if (Below(2) == 0) (Below(2) == 0 ? watch.prefix : watch.key) = R"("k1")";
  watch.since = Token();
  watch.from_start = !watch.since && Below(2) == 0;
  watch.limit = static_cast<uint64_t>(1 + Below(10));
  watch.meta = Below(2) == 0;
  return watch;
}

std::string Requests::Value() {
  if (Below(50) == 0) return absl::StrCat("\"", std::string(Below(8'000), 'v'), "\"");
  return std::to_string(Below(1'000));
}

protocol::Txn Requests::Transaction() {
  protocol::Txn txn;
  for (int64_t i = Below(4); i >= 0; --i) {
    const auto kind = static_cast<protocol::TxnOp::Kind>(Below(Below(4) == 0 ? 4 : 3));
    // Appends use their own keys, because other keys have no lists.
    const bool appends = kind == protocol::TxnOp::Kind::kAppend;
    txn.ops.push_back({kind, appends ? std::to_string(100 + Below(400)) : Key(),
                       kind == protocol::TxnOp::Kind::kRead ? "" : std::to_string(Below(100))});
  }
  return txn;
}

// Of the three nodes that there are, and of one that there is not.
protocol::ChangeMember Requests::MemberChange() {
  const auto node = [this] { return absl::StrCat("n", 1 + Below(4)); };
  protocol::ChangeMember change;
  change.kind = static_cast<protocol::ChangeMember::Kind>(Below(5));
  change.node = node();
  if (change.kind == protocol::ChangeMember::Kind::kReplace) change.by = node();
  change.role = Below(2) == 0 ? MemberRole::kVoter : MemberRole::kLearner;
  change.force = Below(4) == 0;
  return change;
}

protocol::Operation Requests::Update() {
  if (Below(100) == 0) return MemberChange();
  switch (Below(8)) {
    case 0:
      return protocol::Cas{Key(), Value(), Value(), Below(2) == 0};
    case 1:
      return protocol::Delete{Key(), Condition()};
    case 2:
      return Transaction();
    case 3:
      return protocol::Write{Key(), Value(), Condition(), 1 + Below(2'000)};
    default:
      return protocol::Write{Key(), Value(), Condition()};
  }
}

protocol::RequestBody Requests::Write() {
  const int64_t roll = Below(20);
  if (roll == 0) return protocol::WriteRequest{protocol::OpenClient{}, {}};
  if (roll == 1 && !open_.empty()) {
    return protocol::WriteRequest{protocol::Fate{open_[static_cast<size_t>(Below(open_.size()))]},
                                  {}};
  }
  if (roll == 2 && !once_.empty()) return once_[static_cast<size_t>(Below(once_.size()))];
  protocol::WriteRequest request{Update(), {}};
  if (roll < 8 && client_ != 0) {
    const uint64_t seq = next_seq_++;
    request.once = protocol::WriteId{client_, seq, seq - std::min<uint64_t>(seq, Below(20)),
                                     Below(50) == 0 ? key_ + 1 : key_};
    Remember(&once_, request);
  }
  return request;
}

protocol::RequestBody Requests::OwnRead(uint64_t applied) {
  protocol::RywReadRequest read{
      Key(), Index(applied + static_cast<uint64_t>(Below(8))), Below(2) == 0, {}, Below(4) == 0};
  if (Below(3) == 0) read.last_write_index = Index(static_cast<uint64_t>(Below(5)));
  if (Below(2) == 0) read.max_wait = Duration::Millis(Below(500));
  read.bounds = Bounds();
  if (Below(4) == 0) {
    return protocol::ScanRequest{Scan(),        read.last_write_index, read.prefer_follower,
                                 read.max_wait, read.explain,          read.bounds};
  }
  if (Below(3) == 0) {
    return protocol::ChangesRequest{Watch(), read.last_write_index,
                                    read.max_wait.value_or(Duration()), read.bounds};
  }
  read.meta = Below(3) == 0;
  return read;
}

std::optional<protocol::Session> Requests::Token() {
  if (sessions_.empty() || Below(4) == 0) return std::nullopt;
  protocol::Session token = sessions_[static_cast<size_t>(Below(sessions_.size()))];
  if (Below(10) == 0) token.index += static_cast<uint64_t>(Below(10));
  if (Below(20) == 0) ++token.stamp;
  return token;
}

protocol::ClientRequest Requests::Next(uint64_t applied) {
  const bool in_session = Below(2) == 0;
  protocol::ClientRequest request{
      {absl::StrCat("c", 1 + Below(3)), next_msg_id_++, in_session}, protocol::StatusRequest{}, {}};
  if (in_session) request.session = Token();
  switch (Below(10)) {
    case 0:
      request.body = protocol::ReadRequest{Key(), Below(3) == 0};
      break;
    case 1:
    case 2:
    case 3:
      request.body = OwnRead(applied);
      break;
    case 4:
      if (Below(10) == 0) break;
      request.body = protocol::EchoRequest{"1"};
      if (Below(10) == 0) request.body = protocol::MembersRequest{};
      if (Below(10) == 0) request.body = protocol::TransferRequest{Below(2) == 0 ? "n2" : ""};
      break;
    default:
      request.body = Write();
  }
  // The gateway ignores the session of an `open`.
  const auto* write = std::get_if<protocol::WriteRequest>(&request.body);
  if (write != nullptr && std::holds_alternative<protocol::OpenClient>(write->operation)) {
    request.from.in_session = false;
    request.session.reset();
  }
  return request;
}

void Requests::Note(const protocol::Reply& reply) {
  if (reply.session) Remember(&sessions_, *reply.session);
  if (const auto* opened = std::get_if<protocol::OpenOk>(&reply.body)) {
    client_ = opened->client;
    key_ = opened->key;
    next_seq_ = 1;
  }
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && error->write_id) Remember(&open_, *error->write_id);
}

void Requests::Forget() {
  // Sessions are kept, so clients also send those of earlier clusters.
  open_.clear();
  once_.clear();
  client_ = 0;
}

}  // namespace tidemark::fuzz_peers
