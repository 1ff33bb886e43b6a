// Scans, changes and reads with bounds, for several tests.
#ifndef TIDEMARK_NODE_SERVER_TESTING_QUERIES_H_
#define TIDEMARK_NODE_SERVER_TESTING_QUERIES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {

inline std::string JsonString(const std::string& text) { return Concat("\"", text, "\""); }

inline protocol::ReadBounds StalenessWithin(int64_t ms,
                                            std::optional<protocol::IfBehind> if_behind = {}) {
  return {Duration::Millis(ms), if_behind};
}
inline protocol::RywReadRequest GetWithBounds(const protocol::ReadBounds& bounds,
                                              uint64_t index = 0) {
  return {.key = "x", .last_write_index = Index(index), .prefer_follower = true, .bounds = bounds};
}
inline protocol::ChangesRequest ChangesRequestFor(const std::string& prefix,
                                                  std::optional<protocol::Session> since,
                                                  int64_t wait_ms = 0,
                                                  const protocol::ReadBounds& bounds = {}) {
  return {.watch = {.prefix = JsonString(prefix), .since = since},
          .max_wait = Duration::Millis(wait_ms),
          .bounds = bounds};
}

// Returns the page in a reply, which must have one.
inline protocol::ChangePage ChangesIn(const protocol::ReplyBody& body) {
  const auto* const ok = std::get_if<protocol::ChangesOk>(&body);
  EXPECT_NE(ok, nullptr) << AsError(body).text;
  return ok == nullptr ? protocol::ChangePage() : ok->page;
}
// Returns such a text as `"a"=1 "b"= `, or that of the error.
inline std::string FormatItems(const protocol::ReplyBody& body) {
  std::string text;
  if (const auto* const scan = std::get_if<protocol::ScanOk>(&body)) {
    for (const protocol::PageItem& item : scan->page.items) {
      text += item.key + "=" + item.value + " ";
    }
  } else if (const auto* const ok = std::get_if<protocol::ChangesOk>(&body)) {
    for (const protocol::Change& change : ok->page.changes) {
      text += change.key + "=" + change.value + " ";
    }
  } else {
    text = ValueOf(body);
  }
  return text;
}

template <typename Body>
bool IsPeerRequest(const PeerMessage& message) {
  const auto* const peer_request = std::get_if<PeerRequest>(&message.body);
  return peer_request != nullptr && std::holds_alternative<Body>(peer_request->body);
}
template <typename Result>
bool IsPeerReply(const PeerMessage& message) {
  const auto* const peer_reply = std::get_if<PeerReply>(&message.body);
  return peer_reply != nullptr && std::holds_alternative<Result>(peer_reply->result);
}

class Queries : public Sessions {
 protected:
  using Sessions::Sessions;

  // Writes the string `key` at n1.
  protocol::Session Set(const std::string& key, const std::string& value) {
    return *cluster_
                .AskInSession("n1", protocol::WriteRequest{protocol::Write{JsonString(key), value}})
                .session;
  }
  protocol::Session CurrentPosition() { return *cluster_.AskInSession("n1", RywGet()).session; }
  // n2 hears from its leader, but gets no entries.
  void DropEntriesToN2() {
    cluster_.should_drop = [](const PeerMessage& message) {
      const auto* const append = RaftMessageIn<raft::AppendEntries>(message);
      return message.header.to.id == "n2" && append != nullptr && !append->entries.empty();
    };
  }
  void CutOffN2() { cluster_.Partition({{"n2"}, {"n1", "n3"}}); }
  // Delays replies of type Result by `ms` milliseconds.
  template <typename Result>
  void DelayReplies(int64_t ms) {
    cluster_.delays_for_message = [ms](const PeerMessage& message) {
      return std::vector{Duration::Millis(IsPeerReply<Result>(message) ? ms : 0)};
    };
  }
  bool IsAnsweredAtOnce(const NodeId& node, protocol::RequestBody body) {
    return cluster_.FindReplyBody(cluster_.Send(node, std::move(body))) != nullptr;
  }
  protocol::ReplyBody AwaitReply(int64_t msg_id, int64_t ms = 30'000) {
    if (cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(msg_id) != nullptr; }, ms)) {
      return *cluster_.FindReplyBody(msg_id);
    }
    return protocol::Error{.text = "no answer"};
  }
  static void ExpectError(const protocol::ReplyBody& body, protocol::ErrorCode code,
                          protocol::Reason reason) {
    EXPECT_EQ(AsError(body).code, code) << FormatItems(body);
    EXPECT_EQ(AsError(body).reason, reason) << FormatItems(body);
  }
  static void ExpectUnavailable(const protocol::ReplyBody& body, protocol::Reason reason) {
    ExpectError(body, protocol::ErrorCode::kUnavailable, reason);
  }
};

}  // namespace tidemark::server::testing

#endif  // TIDEMARK_NODE_SERVER_TESTING_QUERIES_H_
