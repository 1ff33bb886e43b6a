// A seeded property test. It checks that a write that may have been applied is never reported as
// failed, in any order of connection events, replies, refusals and timeouts.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/core.h"
#include "client/reply.h"
#include "client/results.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

// The client may send several copies of one write. A Proof says what the reply to one copy proves
// about the write. The test does not use CertaintyOf for this, because that function is under test.
enum class Proof { kApplied, kNeverApplied, kThisCopyHadNoEffect, kNothing };
struct PossibleReply {
  const char* members;
  Proof proof;
};
constexpr PossibleReply kPossibleReplies[] = {
    {R"("type": "write_ok", "commit_index": 4)", Proof::kApplied},
    {R"("type": "error", "code": 22, "reason": "index_mismatch")", Proof::kNeverApplied},
    {R"("type": "error", "code": 11, "reason": "no_leader")", Proof::kThisCopyHadNoEffect},
    {R"("type": "error", "code": 11, "reason": "no_room")", Proof::kThisCopyHadNoEffect},
    {R"("type": "error", "code": 10, "reason": "access_denied")", Proof::kThisCopyHadNoEffect},
    {R"("type": "error", "code": 12)", Proof::kThisCopyHadNoEffect},
    {R"("type": "error", "code": 22, "reason": "token_other_cluster")",
     Proof::kThisCopyHadNoEffect},
    {R"("type": "error", "code": 13, "reason": "outcome_forgotten")", Proof::kThisCopyHadNoEffect},
    {R"("type": "error", "code": 13, "reason": "timed_out")", Proof::kNothing},
    {R"("type": "error", "code": 99)", Proof::kNothing},
};

class ErraticEndpoints {
 public:
  explicit ErraticEndpoints(uint64_t seed)
      : random_(seed), count_(Below(4) + 1), is_routed_(Below(3) > 0), core_(count_) {
    if (is_routed_) {
      core_.EnableRouting(Below(2) == 0 ? Client::Route::kOrdered : Client::Route::kNearest, seed);
    }
  }

  // Runs six writes, interleaved with random events. Counts each kind of result in `outcomes`,
  // whose key is WriteResult::index().
  void Play(std::map<size_t, int>* outcomes) {
    constexpr size_t kWrites = 6;
    while (ended_ < kWrites) {
      const size_t choice = Below(20);
      if (choice == 0 || writes_.size() == ended_) {
        if (writes_.size() < kWrites) StartWrite();
      } else if (choice < 7) {
        ChangeLink(/*ends=*/choice == 1);
      } else if (choice < 14) {
        AnswerOne();
      } else if (choice < 19 || Below(5) > 0) {
        now_ = std::min(core_.NextDeadline(), now_ + Duration::Millis(random_.Between(0, 900)));
        core_.ProcessTimeouts(now_);
      } else {
        core_.Cancel(writes_[Below(writes_.size())].call, now_);
      }
      CarryOut(outcomes);
    }
  }

 private:
  struct WriteRecord {
    uint64_t call = 0;
    std::string once;
    int live_copies = 0;  // copies of the write that were sent and not reported as having no effect
    bool is_applied = false;
    bool is_never_applied = false;
    bool has_ended = false;
  };
  struct Unanswered {
    size_t link = 0;
    json::Json request;
  };

  size_t Below(size_t end) { return random_.Next() % end; }
  WriteRecord& WriteOf(const json::Json& request) { return writes_.at(*UintField(request, "key")); }

  void StartWrite() {
    Call call{.body = Concat(R"({"type": "write", "key": )", writes_.size(), "}"),
              .plan = {.endpoints = {0},
                       .deadline = now_ + Duration::Millis(random_.Between(100, 12'000)),
                       .attempt_timeout = Duration::Millis(random_.Between(50, 2'000)),
                       .should_retry = Below(3) > 0,
                       .then_try_all_endpoints = true,
                       .is_routed = is_routed_},
              .is_write = true};
    writes_.push_back({.call = core_.Start(std::move(call), now_)});
  }

  void ChangeLink(bool ends) {
    if (links_.empty()) return;
    auto& [link, is_connected] = *std::next(links_.begin(), static_cast<int>(Below(links_.size())));
    if (ends) return EndLink(link, /*denied=*/!is_connected && Below(2) == 0);
    if (!std::exchange(is_connected, true)) core_.HandleEvent(Connected{link}, now_);
  }

  void EndLink(size_t link, bool denied) {
    if (links_.erase(link) == 0) return;
    std::erase_if(unanswered_, [link](const Unanswered& one) { return one.link == link; });
    core_.HandleEvent(Disconnected{link, "", denied}, now_);
  }

  void AnswerOne() {
    if (unanswered_.empty()) return;
    std::swap(unanswered_[Below(unanswered_.size())], unanswered_.back());
    const Unanswered asked = std::move(unanswered_.back());
    unanswered_.pop_back();
    const std::string line =
        Concat(R"({"body": {"in_reply_to": )", *UintField(asked.request, "msg_id"), ", ",
               ReplyTo(asked.request), "}}");
    core_.HandleEvent(LineReceived{asked.link, line}, now_);
  }

  std::string ReplyTo(const json::Json& request) {
    const std::string type = StringField(request, "type");
    if (type == "write") return ReplyToWrite(&WriteOf(request));
    if (Below(6) == 0) return kPossibleReplies[2 + Below(3)].members;
    if (type == "open") {
      return Concat(R"("type": "open_ok", "key": "00000000000000ab", "client": )", ++clients_);
    }
    if (type != "status") return R"("type": "ryw_read_ok", "value": 1, "served_by": "n1")";
    return R"("type": "status_ok", "node_id": "n1", "applied_index": 7, "leader": "n1", )"
           R"("cluster": "0000000a")";
  }

  std::string ReplyToWrite(WriteRecord* write) {
    PossibleReply reply = kPossibleReplies[Below(std::size(kPossibleReplies))];
    // A real cluster never reports one write as both applied and never applied.
    if (reply.proof == Proof::kNeverApplied && write->is_applied) reply = kPossibleReplies[0];
    if (reply.proof == Proof::kApplied && write->is_never_applied) reply = kPossibleReplies[1];
    write->is_applied |= reply.proof == Proof::kApplied;
    write->is_never_applied |= reply.proof == Proof::kNeverApplied;
    if (reply.proof == Proof::kThisCopyHadNoEffect) --write->live_copies;
    return reply.members;
  }

  void CarryOut(std::map<size_t, int>* outcomes) {
    for (auto out = core_.TakeOutput(); !out.empty(); out = core_.TakeOutput()) {
      for (const size_t link : out.to_connect) links_[link] = false;
      for (const ClientCore::Message& message : out.messages) Receive(message);
      for (const CallResult& result : out.results) ++(*outcomes)[Check(result).index()];
      for (const size_t link : out.to_disconnect) EndLink(link, /*denied=*/false);
    }
  }

  void Receive(const ClientCore::Message& message) {
    unanswered_.push_back({message.endpoint, *json::ParseJson(message.body)});
    const json::Json& request = unanswered_.back().request;
    if (StringField(request, "type") != "write") return;
    WriteRecord& write = WriteOf(request);
    EXPECT_FALSE(write.has_ended) << "it was sent after its result";
    const std::string once = request.Find("once")->Canonical();
    if (std::exchange(write.once, once) != once) {
      EXPECT_EQ(write.live_copies, 0) << "it may be applied under two ids";
    }
    ++write.live_copies;
  }

  WriteResult Check(const CallResult& ended) {
    WriteRecord& write = *std::ranges::find(writes_, ended.call_id, &WriteRecord::call);
    write.has_ended = true;
    ++ended_;
    WriteResult result = ToWriteResult(ended, {{"n1", "n2", "n3", "n4"}});
    EXPECT_EQ(std::holds_alternative<WriteOk>(result), write.is_applied);
    if (const auto* const failure = std::get_if<Failure>(&result)) {
      EXPECT_TRUE(write.is_never_applied || write.live_copies == 0) << failure->text;
    }
    return result;
  }

  Random random_;
  const size_t count_;
  const bool is_routed_;
  ClientCore core_;
  Time now_;
  std::map<size_t, bool> links_;  // for each link: true if connected, false if still connecting
  std::vector<Unanswered> unanswered_;
  std::vector<WriteRecord> writes_;
  size_t ended_ = 0;
  uint64_t clients_ = 0;
};

TEST(WriteOutcomes, AWriteThatMayHaveBeenAppliedIsNeverReportedAsFailed) {
  std::map<size_t, int> outcomes;
  for (uint64_t seed = 0; seed < 3'000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(Concat("seed ", seed));
    ErraticEndpoints(seed).Play(&outcomes);
  }
  for (size_t kind = 0; kind < std::variant_size_v<WriteResult>; ++kind) {
    EXPECT_GT(outcomes[kind], 500) << "result " << kind << " is hardly tested";
  }
}

}  // namespace
}  // namespace tidemark::client
