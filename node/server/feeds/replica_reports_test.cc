// Which reports of replicas are kept, and for how long.
#include "node/server/feeds/replica_reports.h"

#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "protocol/replica_reports.h"

namespace tidemark::server {
namespace {

class KeptReports : public ::testing::Test {
 protected:
  using Report = protocol::ReplicaReport;

  static Time At(int64_t ms) { return Time() + Duration::Millis(ms); }
  static Report Of(uint64_t number, uint64_t uptime_ms = 0) {
    return {
        .name = Concat("r", number), .incarnation = Incarnation(number), .uptime_ms = uptime_ms};
  }

  ReplicaReports reports_;
};

TEST_F(KeptReports, BecomeSilentAndExpireUnlessANewerOneComes) {
  Report below = Of(2);
  below.reported_ms_ago = 20'000;
  below.is_silent = true;
  reports_.Add(At(0), {Of(1, 5), below});
  EXPECT_TRUE(reports_.List(At(0)).at(1).is_silent);
  reports_.Add(At(1'000), {Of(1, 6)});
  reports_.Add(At(2'000), {Of(1, 6)});
  reports_.Add(At(2'000), {Of(1, 4)});
  EXPECT_FALSE(reports_.List(At(4'999)).at(0).is_silent);
  EXPECT_TRUE(reports_.List(At(5'000)).at(0).is_silent);
  EXPECT_EQ(reports_.List(At(99'999)).at(1).reported_ms_ago, 119'999);
  EXPECT_EQ(reports_.List(At(100'000)).size(), 1);
}

TEST_F(KeptReports, AreLimitedAndTheSenderComesFirst) {
  std::vector<Report> many;
  for (uint64_t number = 1; number <= protocol::kMaxStoredReports + 2; ++number) {
    many.push_back(Of(number));
  }
  reports_.Add(At(0), std::move(many));
  reports_.Add(At(0), {Of(9'999)});
  const std::vector<Report> listed = reports_.List(At(0));
  EXPECT_EQ(listed.size(), protocol::kMaxStoredReports);
  EXPECT_EQ(listed.at(0).unlisted_count, 2);
  reports_.Add(At(119'000), {Of(1, 5)});
  reports_.Add(At(120'000), {Of(9'999)});
  EXPECT_EQ(reports_.List(At(120'000)).size(), 2);
}

TEST_F(KeptReports, EndWithASignOffAndNoOlderOneComesBack) {
  Report killed = Of(3);
  killed.name = "r2";
  reports_.Add(At(0), {Of(1), killed});
  Report last = Of(2, 5);
  reports_.Add(At(1'000), {last});
  protocol::MarkAsShutdownNotice(&last);
  reports_.Add(At(1'000), {last});
  EXPECT_EQ(reports_.List(At(1'000)).size(), 1);
  reports_.Add(At(60'000), {Of(1, 5), Of(2, 5)});
  EXPECT_EQ(reports_.List(At(60'000)).size(), 1);
}

TEST_F(KeptReports, OfSilentReplicasMakeRoomForLivingOnes) {
  std::vector<Report> many;
  for (uint64_t number = 1; number <= protocol::kMaxStoredReports; ++number) {
    many.push_back(Of(number));
  }
  reports_.Add(At(0), std::vector(many));
  for (Report& report : many) report.is_silent = report.name != "r1";
  reports_.Add(At(4'000), std::move(many));
  reports_.Add(At(4'000), {Of(9'999)});
  EXPECT_EQ(reports_.List(At(4'000)).back().name, "r9999");
}

TEST_F(KeptReports, WithALongPrefixCountOnlyInTheTotals) {
  std::vector<Report> sent = {Of(1), Of(2), Of(3), Of(4)};
  for (Report& report : sent) {
    report.prefix.assign(report.name == "r1" ? 1'024 : 1'025, 'p');
    report.unlisted_count = 5;
    report.reads_per_second = 100;
    report.forwarded_per_second = 10;
    report.unlisted_forwarded_per_second = 1;
  }
  sent[3].is_silent = true;
  reports_.Add(At(0), std::move(sent));
  Report kept = reports_.List(At(0)).at(0);
  EXPECT_EQ(kept.unlisted_count, 17);
  EXPECT_EQ(kept.unlisted_reads_per_second, 200);
  EXPECT_EQ(kept.unlisted_forwarded_per_second, 23);
  CountAsUnlisted({.unlisted_count = uint64_t{1} << 53}, &kept);
  EXPECT_EQ(kept.unlisted_count, uint64_t{1} << 48);
}

}  // namespace
}  // namespace tidemark::server
