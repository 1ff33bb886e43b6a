#include "harness/run/schedule.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/run/nemesis.h"

namespace tidemark::run {
namespace {

using json::Json;

// The parts that clients play. Those with odd numbers send session tokens, if the node has any.
constexpr size_t kOverwriter = 0;
constexpr size_t kSecond = 1;
constexpr size_t kCreator = 2;  // writes a new key
constexpr size_t kWatcher = 3;  // reads what another has written
constexpr size_t kAtLeader = 4;
constexpr size_t kAtFollower = 5;
constexpr size_t kAfterElection = 6;
constexpr size_t kRivals[] = {7, 8};  // write at the other nodes while the leader is cut off

std::string WhatCameOf(const Call& call) {
  return Concat("\n  to ", call.node, ":   ", call.request.Spaced(), "\n  answer:  ",
                call.reply ? OneLine(call.reply->Spaced(), 300)
                           : "none. Does it flush its output, and repeat msg_id as in_reply_to?");
}

class Schedule {
 public:
  Schedule(Trial* trial, const Dialect& dialect)
      : trial_(*trial), options_(trial->options()), bed_(trial->bed()), dialect_(dialect) {}

  Reached Run() {
    trial_.Begin(Concat("starting ", options_.nodes, options_.nodes == 1 ? " node" : " nodes"));
    for (const std::string& name : bed_.names()) bed_.Launch(name);
    if (!AwaitInits()) return Reached::kNotStarted;
    ClientPool pool(&trial_, dialect_);
    pool_ = &pool;
    const Reached reached = Survey();
    if (reached == Reached::kTested) Test();
    trial_.clients().GiveUp();  // what is to follow their answers refers to the client pool
    return reached;
  }

 private:
  bool Has(Fault fault) const { return options_.faults.contains(fault); }
  bool IsRyw() const { return trial_.workload() == Workload::kRyw; }
  bool AwaitInits() {
    return trial_.Until([this] { return !bed_.AwaitsInit(); }, options_.init_limit * 2);
  }
  bool AwaitClients(Duration limit) {
    return trial_.Until([this] { return trial_.clients().Idle(); }, limit);
  }
  // Returns the node that comes so many places after this one.
  const std::string& After(const std::string& name, size_t places) const {
    const std::vector<std::string>& names = bed_.names();
    const auto at =
        static_cast<size_t>(std::find(names.begin(), names.end(), name) - names.begin());
    return names[(at + places) % names.size()];
  }

  // --- What the node understands ---

  Reached Survey() {
    ClientPool& pool = *pool_;
    trial_.Begin("the first write and read");
    const Call& first = pool.WriteSomewhere(kOverwriter, options_.init_limit);
    if (!first.ok) {
      bed_.Fail(Concat("No node acknowledged a write. The last attempt:", WhatCameOf(first)));
      return Reached::kNoWrite;
    }
    const Call& second = pool.WriteSomewhere(kOverwriter, options_.init_limit);
    if (second.ok) pool.AllowFor(second.ended - second.invoked);
    if (IsRyw()) {
      if (trial_.over()) return Reached::kNoWrite;  // no token can be the cause yet
      const bool has_index = first.Integer("commit_index").has_value();
      const bool has_tokens =
          dialect_.try_tokens && HasTokens(has_index ? pool.timeout() * 2 : Recovery());
      if (dialect_.try_tokens && !bed_.trouble().empty()) return Reached::kBadToken;
      if (!has_index && !has_tokens) {
        bed_.Fail(Concat("A write_ok needs an integer as its commit_index:", WhatCameOf(first)));
        return Reached::kNotOffered;
      }
      // With --stock-replies, only a request with a token is told its index.
      for (size_t who = 0; has_tokens && who < ClientPool::kSize; ++who) {
        if (!pool[who].token && (who % 2 == 1 || !has_index)) pool[who].token = Json::Object();
      }
      if (!has_index) pool.WriteSomewhere(kOverwriter, options_.init_limit);
      trial_.Note(has_tokens ? "Session tokens and monotonic reads were tested too."
                             : "The node offers no session tokens, so monotonic reads were not "
                               "demanded.");
    }
    // A node need not know the requests of lin-kv, and may ignore them.
    const bool optional = !IsRyw() && options_.workloads.empty();
    const Call& read = pool.ReadSomewhere(kOverwriter, optional ? pool.timeout() * 2 : Recovery());
    if (!read.ok) {
      bed_.Fail(Concat("No node served a ", IsRyw() ? "ryw_read" : "read",
                       ". The last attempt:", WhatCameOf(read)));
      return Reached::kNotOffered;
    }
    if (!optional) return Reached::kTested;
    // Without cas, `read` is not lin-kv's, and may promise less.
    const Call* cas = &pool.Cas(kOverwriter, pool.writer());
    pool.Await(*cas);
    // It may have met an election.
    if (!cas->served && pool.WriteSomewhere(kOverwriter, Recovery()).ok) {
      cas = &pool.Cas(kOverwriter, pool.writer());
      pool.Await(*cas);
    }
    if (cas->served) return Reached::kTested;
    bed_.Fail(Concat("No node served a cas:", WhatCameOf(*cas)));
    return Reached::kNotOffered;
  }

  bool HasTokens(Duration limit) {
    Client& client = (*pool_)[kSecond];
    client.token = Json::Object();
    const Call& write = pool_->WriteSomewhere(kSecond, limit);
    if (write.Integer("commit_index") && client.token != Json::Object()) return true;
    client.token.reset();
    return false;
  }

  // --- The faults ---

  // Those that lose no message come first: a node that never sends anything again survives them.
  void Test() {
    if (trial_.Begin("no faults")) pool_->SendRandomRequests(pool_->timeout(), 60, nullptr);
    if (options_.nodes > 1 && Has(Fault::kLag)) Lag();
    if (options_.nodes > 1 && (Has(Fault::kLag) || Has(Fault::kPartition))) Isolations();
    if (options_.nodes > 1 && Has(Fault::kPartition)) LostWrite();
    if (Has(Fault::kRestart)) RestartAll();
    if (trial_.Begin(options_.faults.empty() ? "random requests" : "random requests and faults")) {
      Nemesis nemesis(options_, &bed_);
      pool_->SendRandomRequests(options_.time_limit, SIZE_MAX, &nemesis);
      if (!trial_.over()) nemesis.EndAll();
    }
    if (!trial_.Begin("no faults again") || !AwaitInits()) return;
    // A node that has lost writes in a restart may hide that by waiting for their index for ever.
    if (Has(Fault::kRestart)) {
      if (!Serves(Recovery())) {
        return bed_.Fail("The nodes did not serve again after restarts. Have they lost writes?");
      }
    } else if (!Serves(std::min(Recovery(), std::max(options_.hold, pool_->timeout())))) {
      trial_.Note(
          "The nodes did not serve again after the random faults. Do they send "
          "again what was lost?");
      if (KillsLeader()) Skipped("killing the leader", "the nodes no longer served");
      return;
    }
    // A slow node needs longer to show enough.
    const Time end = bed_.Now() + Recovery();
    while (trial_.served() < 100 && bed_.Now() < end && !trial_.over()) {
      pool_->SendRandomRequests(pool_->timeout() * 2, 100, nullptr);
    }
    if (KillsLeader()) KillLeader();
  }

  bool KillsLeader() const { return options_.nodes > 2 && Has(Fault::kKill); }

  void Skipped(std::string_view step, std::string_view why) {
    trial_.Note(Concat("Not carried out: ", step, ", because ", why, "."));
  }
  std::string NoWriteWithoutIt() const {
    return Concat("no write was acknowledged without it in ", Seconds(options_.hold), " (--hold)");
  }

  // How long nodes get to serve again: enough for some elections with Maelstrom's slow timeouts.
  Duration Recovery() const { return std::max(options_.init_limit, pool_->timeout() * 4); }

  // More than most nodes wait for an index.
  Duration Brief() const { return Duration{options_.hold.us / 5}; }

  bool Serves(Duration limit) {
    return pool_->WriteSomewhere(kOverwriter, limit).ok &&
           pool_->ReadSomewhere(kOverwriter, limit).ok;
  }

  // Lets all nodes learn a write, and returns the one that leads.
  std::string Settle() {
    if (trial_.over()) return pool_->writer();
    const Call& write = pool_->WriteSomewhere(kOverwriter, Recovery());
    if (!write.ok && Has(Fault::kLag)) {
      bed_.Fail(Concat("The nodes stopped acknowledging writes, although no message was lost:",
                       WhatCameOf(write)));
    }
    bed_.TakeBusiest();
    pool_->WriteSomewhere(kOverwriter, pool_->timeout());
    trial_.Pass(Duration{pool_->timeout().us / 4});
    return GuessLeader();
  }

  // Traffic alone misleads if all nodes gossip.
  std::string GuessLeader() {
    const std::string busiest = bed_.TakeBusiest();
    const std::string& guess = found_leader_.empty() ? busiest : found_leader_;
    if (guess != pool_->writer() && !trial_.over()) {
      pool_->Await(pool_->Write(kOverwriter, guess, pool_->timeout()));
    }
    return pool_->writer();
  }

  // A leader may wait some time for all followers.
  bool WriteWithout(const std::string& follower, size_t who, const std::string& leader) {
    ClientPool& pool = *pool_;
    const Time end = bed_.Now() + options_.hold;
    const std::string node = pool.writer() == follower ? leader : pool.writer();
    if (pool.Await(pool.Write(who, node, Duration{options_.hold.us + pool.timeout().us}))) {
      return true;
    }
    return !trial_.over() &&
           pool.WriteSomewhere(who, std::max(pool.timeout(), end - bed_.Now()), follower).ok;
  }

  void Isolate(const std::string& node) {
    Has(Fault::kLag) ? bed_.Hold(node) : CutOff({node}, &bed_);
  }
  void Rejoin() {
    if (!trial_.over()) Has(Fault::kLag) ? bed_.EndLag() : bed_.Heal();
  }

  // Followers have the entry when its write is acknowledged, but do not know that it is committed.
  void Lag() {
    if (!trial_.Begin("messages between nodes are late, and each write is read at once")) return;
    bed_.Slow(Duration::Millis(40));
    for (size_t who = 0; who < ClientPool::kSize; ++who) {
      if (who % 3 == 0) pool_->ChangeKey(who);
      const std::string& node = After(bed_.names().front(), who / 3 + who);
      pool_->Write(who, pool_->writer(), pool_->timeout(), [this, who, node](const Call&) {
        pool_->Read(who, who, node, pool_->timeout());
      });
    }
    AwaitClients(pool_->timeout() * 2);
    if (!trial_.over()) bed_.EndLag();
  }

  // Both a long wait and an election take seconds, so they overlap: without a new leader, the
  // follower stays behind while the leader is cut off. Only if an election ends its wait does it
  // need a turn of its own.
  void Isolations() {
    const std::string leader = Settle();
    const bool still_waits = !FollowerBehind(leader, Brief());
    const bool went_on = CutOffUntilItLeads(leader);
    if (still_waits && went_on && IsRyw()) {
      FollowerBehind(Settle(), options_.hold);
      Rejoin();
    }
    if (!follower_was_behind_) Skipped("reads at a follower that is cut off", NoWriteWithoutIt());
  }

  // Leaves the follower isolated. Returns whether it got reads, and all ended within `limit`.
  bool FollowerBehind(const std::string& leader, Duration limit) {
    ClientPool& pool = *pool_;
    const std::string& follower = After(leader, bed_.names().size() - 1);
    if (!trial_.Begin(Concat(follower, " is cut off, and is asked for what it has missed"))) {
      return true;
    }
    Isolate(follower);
    pool.ChangeKey(kCreator);
    const Duration timeout{options_.hold.us + 4 * pool.timeout().us};
    // The first read finds the follower only one write behind.
    for (const size_t who : {kOverwriter, kCreator, kSecond}) {
      if (!WriteWithout(follower, who, leader)) break;
      follower_was_behind_ = true;
      pool.Read(who, who, follower, timeout, who != kSecond || pool[who].token.has_value());
    }
    if ((pool[kWatcher].token || !IsRyw()) &&
        pool.Await(pool.Read(kWatcher, kSecond, leader, pool.timeout()))) {
      pool.Read(kWatcher, kSecond, follower, timeout);
    }
    return AwaitClients(limit) && follower_was_behind_;
  }

  // Returns false if the other nodes have stood still all the time.
  bool CutOffUntilItLeads(std::string node) {
    constexpr size_t kMaxGuesses = 5;
    std::vector<std::string> untried = bed_.names();
    for (size_t guesses = 1;; ++guesses) {
      std::erase(untried, node);
      const ExpectedRecovery expected_recovery = LeaderCutOff(node);
      if (expected_recovery.instead.empty() || untried.empty() || guesses == kMaxGuesses) {
        if (guesses > 1 && !expected_recovery.went_on) found_leader_ = node;
        return expected_recovery.went_on || guesses > 1;
      }
      // That one may only have passed the write on.
      const bool is_new =
          std::count(untried.begin(), untried.end(), expected_recovery.instead) != 0;
      node = is_new ? expected_recovery.instead : untried.front();
      Settle();
    }
  }

  struct ExpectedRecovery {
    bool went_on = false;  // the other nodes have not stood still
    std::string instead;   // has acknowledged a write too soon for an election; or empty
  };

  // Nothing leaves the leader after it has got a write, so what it acknowledges is not committed.
  ExpectedRecovery LeaderCutOff(const std::string& leader) {
    ClientPool& pool = *pool_;
    if (!trial_.Begin(Concat(leader, ", which seems to lead, is cut off and gets writes"))) {
      return {};
    }
    Isolate(leader);
    const Duration timeout{options_.hold.us + 4 * pool.timeout().us};
    pool.Write(kAtLeader, leader, timeout, [this, leader, timeout](const Call&) {
      pool_->Read(kAtLeader, kAtLeader, leader, timeout);
    });
    pool.Write(kAtFollower, leader, timeout, [this, leader, timeout](const Call&) {
      pool_->Read(kAtFollower, kAtFollower, After(leader, 1), timeout);
    });
    const Call& doomed = pool.Write(kAfterElection, leader, timeout);

    const Time end = doomed.invoked + options_.hold;
    const bool elected = AwaitElection(doomed, end);
    const bool at_once = elected && !doomed.ok && bed_.Now() < doomed.invoked + pool.timeout();
    const bool restarts = !elected && doomed.ok && Has(Fault::kKill);
    const ExpectedRecovery expected_recovery = {elected || restarts, at_once ? pool.writer() : ""};
    if (restarts) {
      RestartAlone(leader);
      Overtake(kAfterElection, "", options_.hold);
    } else if (elected) {
      const bool early = doomed.ok;
      if (early) Overtake(kAfterElection, leader, options_.hold);
      AskOldLeader(leader, timeout);
      // It may yet stop waiting, and acknowledge.
      if (!at_once) trial_.Until([&] { return doomed.ended != Time::Never(); }, end - bed_.Now());
      if (doomed.ok && !early) Overtake(kAfterElection, leader, options_.hold);
    } else if (doomed.ok) {
      trial_.Note(Concat(leader, " acknowledged a write while it was cut off. Only the fault ",
                         "kill shows whether such a write can be lost."));
    }
    Rejoin();
    AwaitClients(Duration{pool.timeout().us / 2});
    const bool read = doomed.ok && ReadEverywhere(kAfterElection);
    if (restarts) {
      trial_.Note(Concat(leader, " acknowledged a write that no other node had. So it was killed ",
                         "and started again, but no read missed that write."));
      if (!read) DemandRead(kAfterElection);
    }
    return expected_recovery;
  }

  // Returns whether some node has served the read.
  bool ReadEverywhere(size_t who) {
    bool served = false;
    for (const std::string& name : bed_.names()) {
      if (trial_.over()) break;
      if (pool_->Await(pool_->Read(who, who, name, pool_->timeout()))) served = true;
    }
    return served;
  }

  // A node that has lost the write must not pass by never serving its client again.
  void DemandRead(size_t who) {
    if (trial_.over()) return;
    const Call& read = pool_->ReadSomewhere(who, Recovery());
    if (read.ok) return;
    bed_.Fail(Concat("After a restart, no node served a read of an acknowledged write. Is it ",
                     "lost? The last attempt:", WhatCameOf(read)));
  }

  // Returns whether another node than the one that has got `doomed` acknowledges a write.
  bool AwaitElection(const Call& doomed, Time end) {
    std::vector<const Call*> attempts;
    const auto elected = [&attempts] {
      return std::any_of(attempts.begin(), attempts.end(),
                         [](const Call* call) { return call->ok; });
    };
    for (size_t turn = 0; !elected() && bed_.Now() < end && !trial_.over(); ++turn) {
      if (doomed.ok && Has(Fault::kKill) && bed_.Now() > doomed.ended + Brief()) break;
      const size_t who = kRivals[turn % 2];
      if (!(*pool_)[who].open) {
        const size_t places = 1 + (turn / 2 + who) % (bed_.names().size() - 1);
        attempts.push_back(&pool_->Write(who, After(doomed.node, places), pool_->timeout()));
      }
      trial_.Until(elected, Duration::Millis(50));
    }
    return elected();
  }

  // A node need not keep anything on disk, unless it acknowledges a write that only it has.
  void RestartAlone(const std::string& leader) {
    if (!trial_.Begin(
            Concat(leader, " has acknowledged alone, so it is killed and started again"))) {
      return;
    }
    bed_.Kill(leader, Fault::kRestart);
    bed_.LoseHeld();
    Rejoin();
    bed_.LaunchKilled();
    if (AwaitInits()) pool_->Read(kAfterElection, kAfterElection, leader, Recovery());
  }

  // If the client's last write is lost, its read waits until other entries have reached that index.
  void Overtake(size_t who, const std::string& avoid, Duration limit) {
    constexpr int kMaxStalls = 5;  // some nodes answer every write with the same index
    ClientPool& pool = *pool_;
    const Time end = bed_.Now() + limit;
    std::optional<int64_t> reached;
    for (int stalls = 0; IsRyw() && stalls < kMaxStalls && bed_.Now() < end && !trial_.over();) {
      const Call& other = pool.WriteSomewhere(kRivals[0], end - bed_.Now(), avoid);
      const std::optional<int64_t> index = other.Integer("commit_index");
      if (!other.ok || index > pool[who].index) break;
      stalls = index > reached ? 0 : stalls + 1;
      reached = std::max(reached, index);
    }
    if (!trial_.over()) pool.Await(pool.Read(who, who, pool.writer(), pool.timeout()));
  }

  // It may not know yet that it has been replaced.
  void AskOldLeader(const std::string& leader, Duration timeout) {
    ClientPool& pool = *pool_;
    for (const size_t who : kRivals) {
      if (!pool.WriteSomewhere(who, pool.timeout(), leader).ok) break;
      pool.Read(who, who, leader, timeout, who != kRivals[0]);
    }
    trial_.Until([&pool] { return !pool[kRivals[0]].open && !pool[kRivals[1]].open; }, Brief());
  }

  // The follower gets a later write, but not the one that is read.
  void LostWrite() {
    ClientPool& pool = *pool_;
    const std::string leader = Settle();
    const std::string follower = After(leader, 1);
    if (!trial_.Begin(
            Concat(follower, " misses one write, gets the next, and is asked for the first"))) {
      return;
    }
    CutOff({follower}, &bed_);
    const bool written = WriteWithout(follower, kOverwriter, leader);
    trial_.Pass(Duration{options_.latency.us + 20'000});
    bed_.Heal();
    if (!written || !WriteWithout(follower, kCreator, leader)) {
      return Skipped("a read at a follower that has missed a write",
                     written ? "the next write was not acknowledged" : NoWriteWithoutIt());
    }
    trial_.Pass(Duration{options_.latency.us + 20'000});
    pool.Await(pool.Read(kOverwriter, kOverwriter, follower, pool.timeout()));
  }

  void RestartAll() {
    if (!trial_.Begin("all nodes are killed right after a write, and start again")) return;
    if (const Call& write = pool_->WriteSomewhere(kCreator, Recovery()); !write.ok) {
      return bed_.Fail(Concat("The nodes stopped acknowledging writes, so a restart can show ",
                              "nothing:", WhatCameOf(write)));
    }
    for (const std::string& name : bed_.names()) bed_.Kill(name, Fault::kRestart);
    bed_.LaunchKilled();
    if (!AwaitInits()) return;
    if (pool_->WriteSomewhere(kOverwriter, Recovery()).ok) Overtake(kCreator, "", Recovery());
    if (!ReadEverywhere(kCreator)) DemandRead(kCreator);
  }

  void KillLeader() {
    ClientPool& pool = *pool_;
    bed_.TakeBusiest();
    if (!pool.WriteSomewhere(kOverwriter, std::max(options_.hold, pool.timeout())).ok) {
      return Skipped("killing the leader", "no write was acknowledged");
    }
    trial_.Pass(Duration{pool.timeout().us / 4});
    const std::string leader = GuessLeader();
    if (!trial_.Begin(Concat(leader, ", which seems to lead, is killed right after a write")))
      return;
    pool.Await(pool.Write(kCreator, leader, pool.timeout()));
    if (trial_.over()) return;
    bed_.Kill(leader, Fault::kKill);
    pool.Read(kCreator, kCreator, After(leader, 1), pool.timeout());
    pool.SendRandomRequests(Duration{options_.hold.us / 4}, SIZE_MAX, nullptr);
  }

  Trial& trial_;
  const Options& options_;
  Testbed& bed_;
  const Dialect dialect_;
  ClientPool* pool_ = nullptr;
  std::string found_leader_;  // where traffic has misled; or empty
  bool follower_was_behind_ = false;
};

}  // namespace

Reached RunSchedule(Trial* trial, const Dialect& dialect) { return Schedule(trial, dialect).Run(); }

}  // namespace tidemark::run
