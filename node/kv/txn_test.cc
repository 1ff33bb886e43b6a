// The operations of level 3 in transactions, and batch reads. The random tests compare them with
// the reference model's.
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/testing/store.h"
#include "node/kv/testing/txn_ops.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::AddRefused;
using protocol::Change;
using protocol::Command;
using protocol::DataFull;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::Page;
using protocol::Result;
using protocol::SetLimit;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

class Level3 : public testing::Test {
 protected:
  using Values = std::vector<std::string>;

  // The results of a transaction that must succeed.
  Values Do(std::vector<TxnOp> ops) {
    const Result result = store_.Do(Txn{std::move(ops)});
    Values values;
    if (const auto* done = std::get_if<TxnDone>(&result)) {
      for (const TxnOp& op : done->ops) values.push_back(op.value);
    }
    return values;
  }
  // What the last entry has changed, as "+written -deleted ".
  std::string Changes() {
    std::string text;
    for (const ChangedKey& one : store_->changed()) {
      text += (one.kind == Change::Kind::kWrite ? "+" : "-") + one.key + " ";
    }
    return text;
  }

  const std::string max_ = "9223372036854775807";
  const std::string min_ = "-9223372036854775808";
  Store store_;
};

TEST_F(Level3, AddCountsFromZeroAndSeesEarlierOperations) {
  EXPECT_EQ(Do({Add("n", "5"), Add("n", "-7"), R("n"), W("n", "-0"), Add("n", "0"), Del("n"),
                Add("n", "3")}),
            (Values{"5", "-2", "-2", "-0", "0", "0", "3"}));
  EXPECT_EQ(Changes(), "+n ");
}

TEST_F(Level3, AddReachesBothEndsOf64BitsAndNoMore) {
  const Result overflow = AddRefused{"n", /*overflows=*/true};
  EXPECT_EQ(Do({Add("n", "9223372036854775806"), Add("n", "1")}).back(), max_);
  EXPECT_EQ(store_.Do(Txn{{Add("n", "1")}}), overflow);
  EXPECT_EQ(Do({Add("n", min_), Add("n", "-9223372036854775807")}), (Values{"-1", min_}));
  EXPECT_EQ(store_.Do(Txn{{Add("n", "-1")}}), overflow);
  EXPECT_EQ(store_.Do(Txn{{Del("n"), Add("n", max_), Add("n", "1"), Add("n", "-1")}}), overflow);
  EXPECT_EQ(store_->Get("n"), min_);
}

TEST_F(Level3, AddRejectsNonIntegers) {
  for (const char* value :
       {"1.0", "\"1\"", "1e2", "1E2", "null", "true", "[1]", "{}", "9223372036854775808",
        "-9223372036854775809", "18446744073709551616", "100000000000000000000000000"}) {
    store_.Do(Write{"n", value});
    EXPECT_EQ(store_.Do(Txn{{Add("n", "0")}}), Result(AddRefused{"n"})) << value;
    EXPECT_EQ(store_.Do(Txn{{W("m", value), Add("m", "0")}}), Result(AddRefused{"m"})) << value;
  }
  EXPECT_EQ(store_.Do(Txn{{A("m", "1"), Add("m", "0")}}), Result(AddRefused{"m"}));
}

TEST_F(Level3, ARefusedTransactionChangesNothing) {
  Do({W("code", "1"), W("kept", "2"), W("text", "\"a\"")});
  const Page before = store_->Scan({.meta = true});
  const std::vector<TxnOp> ops = {Del("code"), Ttl("kept", "5"), Add("new", "1")};
  for (const auto& [last, refusal] : std::vector<std::pair<TxnOp, Result>>{
           {Add("text", "1"), AddRefused{"text"}},
           {Add("new", max_), AddRefused{"new", /*overflows=*/true}},
           {A("new", "1"), protocol::NotAList{"new"}},
           {{TxnOp::Kind::kIfIndex, "code", "0"}, IndexMismatch{3, 3}}}) {
    Txn txn{ops};
    txn.ops.push_back(last);
    EXPECT_EQ(store_.Do(txn), refusal);
    EXPECT_EQ(store_->Scan({.meta = true}), before);
    EXPECT_EQ(Changes(), "");
  }
}

TEST_F(Level3, AddKeepsTheLifetime) {
  Do({Add("n", "1"), TtlIfNone("n", "100")});
  Do({Add("n", "1")});
  EXPECT_EQ(store_->MetaOf("n"), (KeyMeta{4, Store::kStamp, 100}))
      << "before its deadline is fixed";
  store_.Pass(0);
  store_.Pass(60);
  EXPECT_EQ(Do({Add("n", "1000000000000000000"), TtlIfNone("n", "100")}),
            (Values{"1000000000000000002", "40"}));
  store_.Reload();
  store_.Pass(41);
  EXPECT_EQ(store_->Get("n"), std::nullopt);
}

using Level5 = Level3;

TEST_F(Level5, AKeyThatIsWrittenWithItsTtlKeptExpiresOnTime) {
  store_.Do(Write{.key = "k", .value = "0", .ttl_ms = 100});
  store_.Pass(0);
  for (int i = 1; i <= 9; ++i) {
    // Short and long values are stored in different ways.
    const std::string value(i % 2 == 0 ? 1 : 5'000, '1');
    EXPECT_EQ(Do({WKeepTtl("k", value)}), Values{value});
    EXPECT_EQ(Changes(), "+k ");
    store_.Pass(10);
    EXPECT_EQ(store_->Get("k"), value);
    EXPECT_EQ(store_->MetaOf("k")->ttl_ms, 100 - 10 * i);
  }
  store_.Reload();
  store_.Pass(11);
  EXPECT_EQ(store_->Get("k"), std::nullopt);
}

TEST_F(Level5, AWriteThatKeepsTheTtlGivesNoneToAKeyWithout) {
  Do({W("old", "1"), WKeepTtl("old", "2"), WKeepTtl("new", "3")});
  EXPECT_EQ(Do({R("old"), R("new")}), (Values{"2", "3"}));
  EXPECT_EQ(store_->expiring(), 0u);
}

TEST_F(Level3, SettingALifetimeIsAChangeThatCountsFromTheNextTick) {
  store_.Do(Write{"k", "1", {}, 10});
  store_.Pass(0);
  EXPECT_EQ(Do({Ttl("k", "100")}), Values{"100"});
  EXPECT_EQ(Changes(), "+k ");
  store_.Pass(900);
  EXPECT_EQ(store_->MetaOf("k"), (KeyMeta{5, Store::kStamp, 100}));
  EXPECT_EQ(Do({TtlIfNone("k", "7")}), Values{"100"});
  EXPECT_EQ(Changes(), "");
  EXPECT_EQ(store_->MetaOf("k")->mod_index, 5u);
  EXPECT_EQ(Do({W("k", "2"), TtlIfNone("k", "7"), TtlIfNone("k", "8")}), (Values{"2", "7", "7"}));
}

// An item has no room for a deadline unless it was made with one, or happens to have some left.
TEST_F(Level3, ALifetimeLeavesAValueOfAnySizeAsItIs) {
  for (size_t size = 1; size < 1100; ++size) {
    const std::string key = std::to_string(size);
    const std::string value(size, '7');
    Do({W(key, value)});
    ASSERT_EQ(Do({Ttl(key, "5"), R(key)}), (Values{"5", value}));
  }
  const uint64_t hash = store_->Hash();
  store_.Reload();
  EXPECT_EQ(store_->Hash(), hash);
}

TEST_F(Level3, AMissingKeyIsNotNull) {
  Do({W("null", "null")});
  EXPECT_EQ(Do({Del("none"), Ttl("none", "5"), TtlIfNone("none", "5")}), (Values{"", "", ""}));
  EXPECT_EQ(Changes(), "");
  EXPECT_EQ(store_->ReadBatch({.keys = {"null", "none", "null"}}).items,
            (std::vector<protocol::PageItem>{{"null", "null"}, {"none"}, {"null", "null"}}));
  EXPECT_EQ(Do({Ttl("null", "5"), Del("null"), Del("null")}), (Values{"5", "null", ""}));
  EXPECT_EQ(store_->expiring(), 0u);
}

TEST_F(Level3, EachKeyChangesOnceInAnEntry) {
  Do({W("a", "1"), W("b", "1")});
  Do({W("brief", "1"), Del("a"), Add("b", "1"), Del("brief"), A("a", "2"), Del("b"), Ttl("a", "5"),
      Add("c", "0")});
  EXPECT_EQ(Changes(), "+a -b +c ");
}

TEST_F(Level3, ARepetitionGetsTheFirstResult) {
  Do({W("code", "4711"), W("text", "[]")});
  Command take = store_.Next(Txn{{Del("code"), Add("n", "1")}});
  const Result taken = store_.Apply(take);
  Command refused = store_.Next(Txn{{Add("text", "1")}});
  refused.id.first_unanswered = 0;
  store_.Apply(refused);
  store_.Reload();
  EXPECT_EQ(store_.Apply(take), taken);
  EXPECT_EQ(store_.Apply(refused), Result(AddRefused{"text"}));
  EXPECT_EQ(store_->Get("n"), "1");
}

TEST_F(Level3, ForkExecutesNewOperationsWithoutChangingItsBase) {
  Do({W("a", "1"), W("b", "2"), W("c", "3")});
  const Page before = store_->Scan({.meta = true});
  StateMachine fork(store_.get());
  const Command command = store_.Next(Txn{{Add("a", "1"), Del("b"), Ttl("c", "5")}});
  fork.Apply(command.id.seq, command);
  EXPECT_EQ(fork.Get("a"), "2");
  EXPECT_EQ(fork.Get("b"), std::nullopt);
  EXPECT_EQ(fork.MetaOf("c"), (KeyMeta{4, Store::kStamp, 5}));
  EXPECT_EQ(store_->Scan({.meta = true}), before);
}

TEST_F(Level3, DataLimitCreditsDeletions) {
  Do({W("a", "9")});
  store_.Do(SetLimit{store_->data_bytes()});
  const Result full = DataFull{store_->data_bytes()};
  EXPECT_EQ(store_.Do(Txn{{Add("a", "1")}}), full);
  EXPECT_EQ(store_.Do(Txn{{Add("b", "1")}}), full);
  EXPECT_EQ(Do({Add("b", "1"), Del("a"), Ttl("b", "5")}), (Values{"1", "9", "5"}));
}

TEST_F(Level3, AnswersAndValuesHaveTheirLimits) {
  store_ = Store(kLevelOfVersions, {.value = 8, .answer = 49});
  Do({W("a", "12345678")});
  Do({W("b", "99999999")});
  EXPECT_EQ(store_.Do(Txn{{Add("b", "1")}}), Result(TooLarge{Limit::kValue, 8}));
  EXPECT_EQ(store_.Do(Txn{{Del("a"), Del("b")}}), Result(TooLarge{Limit::kAnswer, 49}));
  EXPECT_EQ(store_->ReadBatch({.keys = {"a"}}).items.size(), 1u);
  EXPECT_EQ(store_->ReadBatch({.keys = {"a", "b", "c"}}), (Page{.count = 2, .next = "b"}));
  EXPECT_EQ(Do({Del("a"), Del("a")}), (Values{"12345678", ""}));
}

}  // namespace
}  // namespace tidemark::kv
