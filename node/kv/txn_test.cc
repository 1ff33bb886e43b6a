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
using protocol::CommandResult;
using protocol::DataFull;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::Page;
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
    const CommandResult result = store_.Execute(Txn{std::move(ops)});
    Values values;
    if (const auto* done = std::get_if<TxnDone>(&result)) {
      for (const TxnOp& op : done->ops) values.push_back(op.value);
    }
    return values;
  }
  // What the last entry has changed, as "+written -deleted ".
  std::string Changes() {
    std::string text;
    for (const ChangedKey& one : store_->changed_keys()) {
      text += (one.kind == Change::Kind::kWrite ? "+" : "-") + one.key + " ";
    }
    return text;
  }

  const std::string max_ = "9223372036854775807";
  const std::string min_ = "-9223372036854775808";
  Store store_;
};

TEST_F(Level3, AddCountsFromZeroAndSeesEarlierOperations) {
  EXPECT_EQ(Do({AddOp("n", "5"), AddOp("n", "-7"), ReadOp("n"), WriteOp("n", "-0"), AddOp("n", "0"),
                DeleteOp("n"), AddOp("n", "3")}),
            (Values{"5", "-2", "-2", "-0", "0", "0", "3"}));
  EXPECT_EQ(Changes(), "+n ");
}

TEST_F(Level3, AddReachesBothEndsOf64BitsAndNoMore) {
  const CommandResult overflow = AddRefused{"n", /*overflows=*/true};
  EXPECT_EQ(Do({AddOp("n", "9223372036854775806"), AddOp("n", "1")}).back(), max_);
  EXPECT_EQ(store_.Execute(Txn{{AddOp("n", "1")}}), overflow);
  EXPECT_EQ(Do({AddOp("n", min_), AddOp("n", "-9223372036854775807")}), (Values{"-1", min_}));
  EXPECT_EQ(store_.Execute(Txn{{AddOp("n", "-1")}}), overflow);
  EXPECT_EQ(
      store_.Execute(Txn{{DeleteOp("n"), AddOp("n", max_), AddOp("n", "1"), AddOp("n", "-1")}}),
      overflow);
  EXPECT_EQ(store_->Get("n"), min_);
}

TEST_F(Level3, AddRejectsNonIntegers) {
  for (const char* value :
       {"1.0", "\"1\"", "1e2", "1E2", "null", "true", "[1]", "{}", "9223372036854775808",
        "-9223372036854775809", "18446744073709551616", "100000000000000000000000000"}) {
    store_.Execute(Write{"n", value});
    EXPECT_EQ(store_.Execute(Txn{{AddOp("n", "0")}}), CommandResult(AddRefused{"n"})) << value;
    EXPECT_EQ(store_.Execute(Txn{{WriteOp("m", value), AddOp("m", "0")}}),
              CommandResult(AddRefused{"m"}))
        << value;
  }
  EXPECT_EQ(store_.Execute(Txn{{AppendOp("m", "1"), AddOp("m", "0")}}),
            CommandResult(AddRefused{"m"}));
}

TEST_F(Level3, ARefusedTransactionChangesNothing) {
  Do({WriteOp("code", "1"), WriteOp("kept", "2"), WriteOp("text", "\"a\"")});
  const Page before = store_->Scan({.meta = true});
  const std::vector<TxnOp> ops = {DeleteOp("code"), SetTtlOp("kept", "5"), AddOp("new", "1")};
  for (const auto& [last, refusal] : std::vector<std::pair<TxnOp, CommandResult>>{
           {AddOp("text", "1"), AddRefused{"text"}},
           {AddOp("new", max_), AddRefused{"new", /*overflows=*/true}},
           {AppendOp("new", "1"), protocol::NotAList{"new"}},
           {{TxnOp::Kind::kIfIndex, "code", "0"}, IndexMismatch{3, 3}}}) {
    Txn txn{ops};
    txn.ops.push_back(last);
    EXPECT_EQ(store_.Execute(txn), refusal);
    EXPECT_EQ(store_->Scan({.meta = true}), before);
    EXPECT_EQ(Changes(), "");
  }
}

TEST_F(Level3, AddKeepsTheLifetime) {
  Do({AddOp("n", "1"), SetTtlIfNoneOp("n", "100")});
  Do({AddOp("n", "1")});
  EXPECT_EQ(store_->MetaOf("n"), (KeyMeta{4, Store::kStamp, 100}))
      << "before its deadline is fixed";
  store_.AdvanceTime(0);
  store_.AdvanceTime(60);
  EXPECT_EQ(Do({AddOp("n", "1000000000000000000"), SetTtlIfNoneOp("n", "100")}),
            (Values{"1000000000000000002", "40"}));
  store_.ReloadFromSnapshot();
  store_.AdvanceTime(41);
  EXPECT_EQ(store_->Get("n"), std::nullopt);
}

using Level5 = Level3;

TEST_F(Level5, AKeyThatIsWrittenWithItsTtlKeptExpiresOnTime) {
  store_.Execute(Write{.key = "k", .value = "0", .ttl_ms = 100});
  store_.AdvanceTime(0);
  for (int i = 1; i <= 9; ++i) {
    // Short and long values are stored in different ways.
    const std::string value(i % 2 == 0 ? 1 : 5'000, '1');
    EXPECT_EQ(Do({WriteKeepTtlOp("k", value)}), Values{value});
    EXPECT_EQ(Changes(), "+k ");
    store_.AdvanceTime(10);
    EXPECT_EQ(store_->Get("k"), value);
    EXPECT_EQ(store_->MetaOf("k")->ttl_ms, 100 - 10 * i);
  }
  store_.ReloadFromSnapshot();
  store_.AdvanceTime(11);
  EXPECT_EQ(store_->Get("k"), std::nullopt);
}

TEST_F(Level5, AWriteThatKeepsTheTtlGivesNoneToAKeyWithout) {
  Do({WriteOp("old", "1"), WriteKeepTtlOp("old", "2"), WriteKeepTtlOp("new", "3")});
  EXPECT_EQ(Do({ReadOp("old"), ReadOp("new")}), (Values{"2", "3"}));
  EXPECT_EQ(store_->expiring_count(), 0u);
}

TEST_F(Level3, SettingALifetimeIsAChangeThatCountsFromTheNextTick) {
  store_.Execute(Write{"k", "1", {}, 10});
  store_.AdvanceTime(0);
  EXPECT_EQ(Do({SetTtlOp("k", "100")}), Values{"100"});
  EXPECT_EQ(Changes(), "+k ");
  store_.AdvanceTime(900);
  EXPECT_EQ(store_->MetaOf("k"), (KeyMeta{5, Store::kStamp, 100}));
  EXPECT_EQ(Do({SetTtlIfNoneOp("k", "7")}), Values{"100"});
  EXPECT_EQ(Changes(), "");
  EXPECT_EQ(store_->MetaOf("k")->mod_index, 5u);
  EXPECT_EQ(Do({WriteOp("k", "2"), SetTtlIfNoneOp("k", "7"), SetTtlIfNoneOp("k", "8")}),
            (Values{"2", "7", "7"}));
}

// An item has no room for a deadline unless it was made with one, or happens to have some left.
TEST_F(Level3, ALifetimeLeavesAValueOfAnySizeAsItIs) {
  for (size_t size = 1; size < 1100; ++size) {
    const std::string key = std::to_string(size);
    const std::string value(size, '7');
    Do({WriteOp(key, value)});
    ASSERT_EQ(Do({SetTtlOp(key, "5"), ReadOp(key)}), (Values{"5", value}));
  }
  const uint64_t hash = store_->Hash();
  store_.ReloadFromSnapshot();
  EXPECT_EQ(store_->Hash(), hash);
}

TEST_F(Level3, AMissingKeyIsNotNull) {
  Do({WriteOp("null", "null")});
  EXPECT_EQ(Do({DeleteOp("none"), SetTtlOp("none", "5"), SetTtlIfNoneOp("none", "5")}),
            (Values{"", "", ""}));
  EXPECT_EQ(Changes(), "");
  EXPECT_EQ(store_->ReadBatch({.keys = {"null", "none", "null"}}).items,
            (std::vector<protocol::PageItem>{{"null", "null"}, {"none"}, {"null", "null"}}));
  EXPECT_EQ(Do({SetTtlOp("null", "5"), DeleteOp("null"), DeleteOp("null")}),
            (Values{"5", "null", ""}));
  EXPECT_EQ(store_->expiring_count(), 0u);
}

TEST_F(Level3, EachKeyChangesOnceInAnEntry) {
  Do({WriteOp("a", "1"), WriteOp("b", "1")});
  Do({WriteOp("brief", "1"), DeleteOp("a"), AddOp("b", "1"), DeleteOp("brief"), AppendOp("a", "2"),
      DeleteOp("b"), SetTtlOp("a", "5"), AddOp("c", "0")});
  EXPECT_EQ(Changes(), "+a -b +c ");
}

TEST_F(Level3, ARepetitionGetsTheFirstResult) {
  Do({WriteOp("code", "4711"), WriteOp("text", "[]")});
  Command take = store_.MakeNextCommand(Txn{{DeleteOp("code"), AddOp("n", "1")}});
  const CommandResult taken = store_.Apply(take);
  Command refused = store_.MakeNextCommand(Txn{{AddOp("text", "1")}});
  refused.id.first_unanswered = 0;
  store_.Apply(refused);
  store_.ReloadFromSnapshot();
  EXPECT_EQ(store_.Apply(take), taken);
  EXPECT_EQ(store_.Apply(refused), CommandResult(AddRefused{"text"}));
  EXPECT_EQ(store_->Get("n"), "1");
}

TEST_F(Level3, ForkExecutesNewOperationsWithoutChangingItsBase) {
  Do({WriteOp("a", "1"), WriteOp("b", "2"), WriteOp("c", "3")});
  const Page before = store_->Scan({.meta = true});
  StateMachine fork(store_.get());
  const Command command =
      store_.MakeNextCommand(Txn{{AddOp("a", "1"), DeleteOp("b"), SetTtlOp("c", "5")}});
  fork.Apply(command.id.seq, command);
  EXPECT_EQ(fork.Get("a"), "2");
  EXPECT_EQ(fork.Get("b"), std::nullopt);
  EXPECT_EQ(fork.MetaOf("c"), (KeyMeta{4, Store::kStamp, 5}));
  EXPECT_EQ(store_->Scan({.meta = true}), before);
}

TEST_F(Level3, DataLimitCreditsDeletions) {
  Do({WriteOp("a", "9")});
  store_.Execute(SetLimit{store_->data_bytes()});
  const CommandResult full = DataFull{store_->data_bytes()};
  EXPECT_EQ(store_.Execute(Txn{{AddOp("a", "1")}}), full);
  EXPECT_EQ(store_.Execute(Txn{{AddOp("b", "1")}}), full);
  EXPECT_EQ(Do({AddOp("b", "1"), DeleteOp("a"), SetTtlOp("b", "5")}), (Values{"1", "9", "5"}));
}

TEST_F(Level3, AnswersAndValuesHaveTheirLimits) {
  store_ = Store(kKeyVersionsLevel, {.value_bytes = 8, .answer_bytes = 49});
  Do({WriteOp("a", "12345678")});
  Do({WriteOp("b", "99999999")});
  EXPECT_EQ(store_.Execute(Txn{{AddOp("b", "1")}}), CommandResult(TooLarge{Limit::kValue, 8}));
  EXPECT_EQ(store_.Execute(Txn{{DeleteOp("a"), DeleteOp("b")}}),
            CommandResult(TooLarge{Limit::kAnswer, 49}));
  EXPECT_EQ(store_->ReadBatch({.keys = {"a"}}).items.size(), 1u);
  EXPECT_EQ(store_->ReadBatch({.keys = {"a", "b", "c"}}), (Page{.count = 2, .next_key = "b"}));
  EXPECT_EQ(Do({DeleteOp("a"), DeleteOp("a")}), (Values{"12345678", ""}));
}

}  // namespace
}  // namespace tidemark::kv
