#include "verification/fuzz_peers/requests.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::fuzz_peers {
namespace {

constexpr size_t kMaxRemembered = 32;

template <typename T>
void Remember(std::deque<T>* recent, T item) {
  recent->push_back(std::move(item));
  if (recent->size() > kMaxRemembered) recent->pop_front();
}

}  // namespace

std::string RequestGenerator::DrawKey() {
  return RandomBelow(4) == 0 ? Concat("\"k", RandomBelow(20), "\"")
                             : std::to_string(RandomBelow(20));
}

protocol::Condition RequestGenerator::DrawCondition() {
  if (RandomBelow(4) != 0) return {};
  if (RandomBelow(4) == 0) return {.must_exist = true};
  const std::optional<protocol::Session> token = DrawToken();
  if (!token) return {.index = 0};
  return {token->index, RandomBelow(2) == 0 ? std::optional(token->stamp) : std::nullopt};
}

protocol::ReadBounds RequestGenerator::DrawBounds() {
  protocol::ReadBounds bounds;
  if (RandomBelow(3) == 0) {
    bounds.max_staleness = Duration::Millis(RandomBelow(3) * RandomBelow(500));
  }
  if (RandomBelow(3) == 0) bounds.if_behind = static_cast<protocol::IfBehind>(RandomBelow(3));
  return bounds;
}

protocol::Scan RequestGenerator::DrawScan() {
  protocol::Scan scan;
  if (RandomBelow(2) == 0) (RandomBelow(2) == 0 ? scan.prefix : scan.start) = R"("k1")";
  if (RandomBelow(3) == 0) scan.after = DrawKey();
  scan.limit = static_cast<uint64_t>(1 + RandomBelow(10));
  scan.reverse = RandomBelow(2) == 0;
  scan.count_only = RandomBelow(5) == 0;
  scan.meta = !scan.count_only && RandomBelow(2) == 0;
  return scan;
}

protocol::Watch RequestGenerator::DrawWatch() {
  protocol::Watch watch;
  if (RandomBelow(2) == 0) (RandomBelow(2) == 0 ? watch.prefix : watch.key) = R"("k1")";
  watch.since = DrawToken();
  watch.from_start = !watch.since && RandomBelow(2) == 0;
  watch.limit = static_cast<uint64_t>(1 + RandomBelow(10));
  watch.meta = RandomBelow(2) == 0;
  return watch;
}

std::string RequestGenerator::DrawValue() {
  if (RandomBelow(50) == 0) return Concat("\"", std::string(RandomBelow(8'000), 'v'), "\"");
  return std::to_string(RandomBelow(1'000));
}

protocol::Txn RequestGenerator::DrawTxn() {
  protocol::Txn txn;
  for (int64_t i = RandomBelow(4); i >= 0; --i) {
    const auto kind = static_cast<protocol::TxnOp::Kind>(RandomBelow(RandomBelow(4) == 0 ? 4 : 3));
    // Appends use their own keys, because other keys have no lists.
    const bool is_append = kind == protocol::TxnOp::Kind::kAppend;
    txn.ops.push_back(
        {kind, is_append ? std::to_string(100 + RandomBelow(400)) : DrawKey(),
         kind == protocol::TxnOp::Kind::kRead ? "" : std::to_string(RandomBelow(100))});
  }
  return txn;
}

// Of the three nodes that there are, and of one that there is not.
protocol::ChangeMember RequestGenerator::DrawMemberChange() {
  const auto draw_node = [this] { return Concat("n", 1 + RandomBelow(4)); };
  protocol::ChangeMember change;
  change.kind = static_cast<protocol::ChangeMember::Kind>(RandomBelow(5));
  change.node = draw_node();
  if (change.kind == protocol::ChangeMember::Kind::kReplace) change.replacement = draw_node();
  change.role = RandomBelow(2) == 0 ? MemberRole::kVoter : MemberRole::kLearner;
  change.force = RandomBelow(4) == 0;
  return change;
}

protocol::Operation RequestGenerator::DrawUpdate() {
  if (RandomBelow(100) == 0) return DrawMemberChange();
  switch (RandomBelow(8)) {
    case 0:
      return protocol::Cas{DrawKey(), DrawValue(), DrawValue(), RandomBelow(2) == 0};
    case 1:
      return protocol::Delete{DrawKey(), DrawCondition()};
    case 2:
      return DrawTxn();
    case 3:
      return protocol::Write{DrawKey(), DrawValue(), DrawCondition(), 1 + RandomBelow(2'000)};
    default:
      return protocol::Write{DrawKey(), DrawValue(), DrawCondition()};
  }
}

protocol::RequestBody RequestGenerator::DrawWriteRequest() {
  const int64_t roll = RandomBelow(20);
  if (roll == 0) return protocol::WriteRequest{protocol::RegisterClient{}, {}};
  if (roll == 1 && !indeterminate_writes_.empty()) {
    return protocol::WriteRequest{
        protocol::Fate{
            indeterminate_writes_[static_cast<size_t>(RandomBelow(indeterminate_writes_.size()))]},
        {}};
  }
  if (roll == 2 && !writes_with_id_.empty()) {
    return writes_with_id_[static_cast<size_t>(RandomBelow(writes_with_id_.size()))];
  }
  protocol::WriteRequest request{DrawUpdate(), {}};
  if (roll < 8 && writer_id_ != 0) {
    const uint64_t seq = next_seq_++;
    request.client_write_id =
        protocol::WriteId{writer_id_, seq, seq - std::min<uint64_t>(seq, RandomBelow(20)),
                          RandomBelow(50) == 0 ? writer_secret_ + 1 : writer_secret_};
    Remember(&writes_with_id_, request);
  }
  return request;
}

protocol::RequestBody RequestGenerator::DrawSessionRead(uint64_t applied_index) {
  protocol::RywReadRequest read{DrawKey(),
                                Index(applied_index + static_cast<uint64_t>(RandomBelow(8))),
                                RandomBelow(2) == 0,
                                {},
                                RandomBelow(4) == 0};
  if (RandomBelow(3) == 0) read.last_write_index = Index(static_cast<uint64_t>(RandomBelow(5)));
  if (RandomBelow(2) == 0) read.max_wait = Duration::Millis(RandomBelow(500));
  read.bounds = DrawBounds();
  if (RandomBelow(4) == 0) {
    return protocol::ScanRequest{DrawScan(),    read.last_write_index, read.prefer_follower,
                                 read.max_wait, read.explain,          read.bounds};
  }
  if (RandomBelow(3) == 0) {
    return protocol::ChangesRequest{DrawWatch(), read.last_write_index,
                                    read.max_wait.value_or(Duration()), read.bounds};
  }
  read.meta = RandomBelow(3) == 0;
  return read;
}

std::optional<protocol::Session> RequestGenerator::DrawToken() {
  if (sessions_.empty() || RandomBelow(4) == 0) return std::nullopt;
  protocol::Session token = sessions_[static_cast<size_t>(RandomBelow(sessions_.size()))];
  if (RandomBelow(10) == 0) token.index += static_cast<uint64_t>(RandomBelow(10));
  if (RandomBelow(20) == 0) ++token.stamp;
  return token;
}

protocol::ClientRequest RequestGenerator::DrawRequest(uint64_t applied_index) {
  const bool in_session = RandomBelow(2) == 0;
  protocol::ClientRequest request{
      {Concat("c", 1 + RandomBelow(3)), next_msg_id_++, in_session}, protocol::StatusRequest{}, {}};
  if (in_session) request.session = DrawToken();
  switch (RandomBelow(10)) {
    case 0:
      request.body = protocol::ReadRequest{DrawKey(), RandomBelow(3) == 0};
      break;
    case 1:
    case 2:
    case 3:
      request.body = DrawSessionRead(applied_index);
      break;
    case 4:
      if (RandomBelow(10) == 0) break;
      request.body = protocol::EchoRequest{"1"};
      if (RandomBelow(10) == 0) request.body = protocol::MembersRequest{};
      if (RandomBelow(10) == 0) {
        request.body = protocol::TransferRequest{RandomBelow(2) == 0 ? "n2" : ""};
      }
      break;
    default:
      request.body = DrawWriteRequest();
  }
  // The gateway ignores the session of an `open`.
  const auto* write = std::get_if<protocol::WriteRequest>(&request.body);
  if (write != nullptr && std::holds_alternative<protocol::RegisterClient>(write->operation)) {
    request.from.has_session = false;
    request.session.reset();
  }
  return request;
}

void RequestGenerator::RememberReply(const protocol::Reply& reply) {
  if (reply.session) Remember(&sessions_, *reply.session);
  if (const auto* registered = std::get_if<protocol::OpenOk>(&reply.body)) {
    writer_id_ = registered->client;
    writer_secret_ = registered->secret;
    next_seq_ = 1;
  }
  const auto* error = std::get_if<protocol::Error>(&reply.body);
  if (error != nullptr && error->write_id) Remember(&indeterminate_writes_, *error->write_id);
}

void RequestGenerator::ResetForNewCluster() {
  // Sessions are kept, so clients also send those of earlier clusters.
  indeterminate_writes_.clear();
  writes_with_id_.clear();
  writer_id_ = 0;
}

}  // namespace tidemark::fuzz_peers
