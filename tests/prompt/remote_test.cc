// Runs the client with a cluster that others run: fake nodes, for which the test answers.
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

#include "client/testing/fake_node.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/testing/await.h"
#include "common/text/testing/saved_forms.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

using client::FakeConnection;
using client::FakeNode;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kToken[] = "9f3a1c20:12:2:5be1c09a";
constexpr char kSession[] =
    R"("session": {"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"}})";

// A client that runs. Its stdout is a pipe, so it prints for programs. A second of its clock lasts
// a minute, so the client does not give up on a test that a busy machine delays.
class RunningClient {
 public:
  explicit RunningClient(const std::string& arguments)
      : pipe_(popen(
            Concat("TEST_CLOCK_SLOWDOWN=60 exec client_cli/testing/client_cli ", arguments, " 2>&1")
                .c_str(),
            "r")) {}
  ~RunningClient() {
    if (pipe_ != nullptr) pclose(pipe_);
  }
  RunningClient(const RunningClient&) = delete;
  RunningClient& operator=(const RunningClient&) = delete;

  // Waits for its end, and returns its output and its exit status: "1\n(0)".
  std::string Finish() {
    std::string output;
    for (int c; (c = std::fgetc(pipe_)) != EOF;) output.push_back(static_cast<char>(c));
    const int status = pclose(std::exchange(pipe_, nullptr));
    return Concat(output, "(", WEXITSTATUS(status), ")");
  }

 private:
  FILE* pipe_;
};

std::string FirstLineOf(const std::string& file) {
  std::string line;
  std::getline(std::ifstream(file), line);
  return line;
}

// Plays the nodes' part for a client that begins a session.
FakeConnection ReportName(FakeNode* node, const std::string& name) {
  FakeConnection connection = node->Accept();
  EXPECT_EQ(connection.Receive(), R"({"type": "status"})");
  connection.Reply(Concat(R"({"type": "status_ok", "node_id": ")", name, R"("})"));
  return connection;
}

// A client asks each node for its status and members before the client calls a name unknown.
void RefuseRollCall(FakeConnection* connection) {
  for (const char* request : {R"({"type": "status"})", R"({"type": "members"})"}) {
    EXPECT_EQ(connection->Receive(), request);
    connection->Reply(R"({"type": "error", "code": 12, "text": "no"})");
  }
}

class RemoteTest : public ::testing::Test {
 protected:
  std::string Connect(const std::string& rest) const {
    return Concat("--connect ", first_.endpoint(), ",", second_.endpoint(), " ", rest);
  }

  FakeNode first_;
  FakeNode second_;
  cluster::TempDir home_ = *cluster::TempDir::Create();
};

TEST_F(RemoteTest, AProgramGetsTheValueAlone) {
  RunningClient client(Connect("get x"));
  FakeConnection connection = first_.Accept();
  EXPECT_THAT(connection.Receive(), StartsWith(R"({"type": "ryw_read", "key": "x", )"));
  connection.Reply(R"({"type": "ryw_read_ok", "value": {"a": 1}, "served_by": "n1"})");
  EXPECT_EQ(client.Finish(), "{\"a\": 1}\n(0)");
}

// The request nests deeper than the key.
TEST_F(RemoteTest, TheDeepestValueIsSent) {
  const std::string value = Concat(std::string(128, '['), std::string(128, ']'));
  RunningClient client(Connect(Concat("write x '", value, "'")));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  EXPECT_THAT(connection.Receive(), HasSubstr(value));
  connection.Reply(R"({"type": "error", "code": 12, "text": "too deep"})");
  EXPECT_THAT(client.Finish(), StartsWith("client_cli: error 12: too deep"));
}

TEST_F(RemoteTest, AMissingKeyIsNoError) {
  RunningClient client(Connect("read x"));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "error", "code": 20, "text": "key \"x\" does not exist"})");
  EXPECT_THAT(client.Finish(), StartsWith("client_cli: error 20: key \"x\" does not exist"));
}

TEST_F(RemoteTest, ATokenGoesFromOneClientToAnother) {
  RunningClient writer(Connect("write x new"));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("type": "write", "key": "x", "value": "new")"));
  connection.Reply(Concat(R"({"type": "write_ok", "commit_index": 12, )", kSession));
  EXPECT_EQ(writer.Finish(), Concat(kToken, "\n(0)"));

  RunningClient reader(Connect(Concat("--session ", kToken, " get x")));
  FakeConnection other = first_.Accept();
  EXPECT_THAT(other.Receive(), HasSubstr(kSession));
  other.Reply(R"({"type": "ryw_read_ok", "value": "new", "served_by": "n1"})");
  EXPECT_EQ(reader.Finish(), "\"new\"\n(0)");
}

TEST_F(RemoteTest, ASessionFileIsShared) {
  const std::string file = home_.path() + "/session";
  for (const char* expected : {R"("session": {})", kSession}) {
    RunningClient client(Connect(Concat("--json --session-file ", file, " read x")));
    FakeConnection connection = first_.Accept();
    EXPECT_THAT(connection.Receive(), HasSubstr(expected));
    connection.Reply(Concat(R"({"type": "read_ok", "value": 1, )", kSession));
    EXPECT_THAT(client.Finish(), HasSubstr(R"("type": "read_ok", "value": 1, )"));
  }
  EXPECT_EQ(FirstLineOf(file), kToken);
}

// Nothing was sent, so the next command does not miss what this one has done.
TEST_F(RemoteTest, ASessionFileThatCannotBeWrittenIsRefusedAtOnce) {
  const std::string folder = home_.path() + "/none";
  EXPECT_EQ(RunningClient(Connect(Concat("--session-file ", folder, "/x write x 1"))).Finish(),
            Concat("client_cli: cannot write ", folder, "/x: No such file or directory\n(2)"));
}

TEST_F(RemoteTest, ASessionThatWasNotKeptIsAFailure) {
  const std::string folder = home_.path() + "/folder";
  ASSERT_EQ(mkdir(folder.c_str(), 0700), 0);
  RunningClient client(Connect(Concat("--session-file ", folder, "/x read x")));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  std::filesystem::remove_all(folder);
  connection.Reply(Concat(R"({"type": "read_ok", "value": 1, )", kSession));
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("No such file or directory\n(1)"));
}

// A script that repeats what has ended with 1 must not write twice.
TEST_F(RemoteTest, AWriteWhoseTokenIsLostDoesNotSayThatItHadNoEffect) {
  const std::string folder = home_.path() + "/folder";
  ASSERT_EQ(mkdir(folder.c_str(), 0700), 0);
  RunningClient client(Connect(Concat("--session-file ", folder, "/x write x 1")));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  connection.Receive();
  std::filesystem::remove_all(folder);
  connection.Reply(Concat(R"({"type": "write_ok", "commit_index": 12, )", kSession));
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("(4)"));
}

TEST_F(RemoteTest, ATransferOrFateThatMayStillHappenEndsWith4) {
  for (const char* command : {"transfer n2", "fate 2 7 00000000000000ab"}) {
    for (const auto& [code, status] : {std::pair(13, 4), std::pair(11, 1), std::pair(0, 4)}) {
      RunningClient client(Concat("--connect ", first_.endpoint(), " ", command));
      FakeConnection connection = first_.Accept();
      connection.Receive();
      if (code != 0) {
        connection.Reply(Concat(R"({"type": "error", "text": "no", "code": )", code, "}"));
      }
      connection.Close();
      EXPECT_THAT(client.Finish(), ::testing::EndsWith(Concat("(", status, ")")))
          << command << ": " << code;
    }
  }
}

// Whoever reads the answer may start another client at once, or kill this one.
TEST_F(RemoteTest, ATokenIsInTheFileBeforeItsCommandEnds) {
  const std::string file = home_.path() + "/session";
  RunningClient client(Connect(Concat("--session-file ", file, " members demote n3 --wait")));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  connection.Receive();
  connection.Reply(Concat(R"({"type": "demote_ok", "commit_index": 12, )", kSession));
  connection.Receive();
  EXPECT_EQ(FirstLineOf(file), kToken);
  connection.Reply(R"({"type": "error", "code": 10, "text": "no access"})");
}

TEST_F(RemoteTest, AnAcceptedChangeThatCannotBeWatchedEndsWith4) {
  RunningClient client(Connect("members demote n3 --wait"));
  FakeConnection connection = first_.Accept();
  for (const char* reply : {R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})",
                            R"({"type": "demote_ok", "commit_index": 12})",
                            R"({"type": "error", "code": 10, "text": "no access"})"}) {
    connection.Receive();
    connection.Reply(reply);
  }
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("(4)"));
}

// A client that reads its commands from another program shares its session after each of them.
TEST_F(RemoteTest, ASessionFileIsSharedBetweenTwoLines) {
  const std::string file = home_.path() + "/session";
  const std::string pipe = home_.path() + "/commands";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  RunningClient client(Connect(Concat("--session-file ", file, " <", pipe)));
  std::ofstream commands(pipe);
  FakeConnection n1 = ReportName(&first_, "n1");
  FakeConnection n2 = ReportName(&second_, "n2");
  commands << "read x" << std::endl;
  n1.Receive();
  n1.Reply(Concat(R"({"type": "read_ok", "value": 1, )", kSession));
  ASSERT_TRUE(net::Await([&file] { return FirstLineOf(file) == kToken; }));
  std::ofstream(file) << "9f3a1c20:13:2:5be1c09a\n";
  commands << "read x" << std::endl;
  EXPECT_THAT(n1.Receive(), HasSubstr(R"("index": 13, )"));
  n1.Reply(R"({"type": "read_ok", "value": 1})");
  commands.close();
  EXPECT_THAT(client.Finish(), HasSubstr("(0)"));
}

// A program reads for long, and another one writes meanwhile. What that has seen belongs to the
// session, too.
TEST_F(RemoteTest, ASharedSessionNeverGoesBack) {
  const std::string file = home_.path() + "/session";
  const std::string reads = Connect(Concat("--session-file ", file, " read x"));
  RunningClient slow(reads);
  FakeConnection asked_first = first_.Accept();
  asked_first.Receive();
  RunningClient quick(reads);
  FakeConnection asked_last = first_.Accept();
  asked_last.Receive();
  asked_last.Reply(Concat(R"({"type": "read_ok", "value": 2, )", kSession));
  EXPECT_EQ(quick.Finish(), "2\n(0)");
  asked_first.Reply(R"({"type": "read_ok", "value": 1, "session": {"cluster": "9f3a1c20", )"
                    R"("index": 11, "term": 2, "stamp": "5be1c09a"}})");
  EXPECT_EQ(slow.Finish(), "1\n(0)");
  EXPECT_EQ(FirstLineOf(file), kToken);
}

// The cluster was restored since the token was given out, and the file's session is a later one.
TEST_F(RemoteTest, ATokenIsJudgedAlthoughTheSharedSessionHasALargerIndex) {
  const std::string file = home_.path() + "/session";
  std::ofstream(file) << "9f3a1c20:40:3:00c0ffee\n";
  RunningClient client(
      Connect(Concat("--session ", kToken, " --session-file ", file, " write x 1")));
  FakeConnection connection = first_.Accept();
  EXPECT_THAT(connection.Receive(), HasSubstr(kSession));
  connection.Reply(
      R"({"type": "error", "code": 22, "text": "lost", "reason": "token_lost_history"})");
  EXPECT_THAT(client.Finish(),
              ::testing::AllOf(HasSubstr("`session reset`"), ::testing::EndsWith("(1)")));
  EXPECT_EQ(FirstLineOf(file), Concat("2+", kToken, "+9f3a1c20:40:3:00c0ffee"));
}

// After data was lost, the session is refused everywhere. The user may begin a new one.
TEST_F(RemoteTest, ASharedSessionCanBeginAnew) {
  const std::string file = home_.path() + "/session";
  std::ofstream(file) << kToken << "\n";
  const std::string client = Connect(Concat("--session-file ", file, " "));
  EXPECT_THAT(RunningClient(client + "session reset").Finish(), HasSubstr("(0)"));
  EXPECT_EQ(FirstLineOf(file), "");
  RunningClient reader(client + "read x");
  FakeConnection connection = first_.Accept();
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("session": {})"));
  connection.Reply(R"({"type": "read_ok", "value": 1})");
  EXPECT_EQ(reader.Finish(), "1\n(0)");
}

// The file may have been left by a client of another cluster.
TEST_F(RemoteTest, ATokenOfAnotherClusterReplacesTheSharedSession) {
  const std::string file = home_.path() + "/session";
  std::ofstream(file) << "00000001:40:3:00c0ffee\n";
  const std::string flags = Concat("--session ", kToken, " --session-file ", file);
  RunningClient client(Connect(Concat(flags, " read x")));
  FakeConnection connection = first_.Accept();
  EXPECT_THAT(connection.Receive(), HasSubstr(kSession));
  connection.Reply(R"({"type": "read_ok", "value": 1})");
  EXPECT_EQ(client.Finish(), "1\n(0)");
  EXPECT_EQ(FirstLineOf(file), kToken);
}

TEST_F(RemoteTest, TheNextEndpointIsAsked) {
  first_.Close();
  RunningClient client(Connect("read x"));
  FakeConnection connection = second_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "read_ok", "value": 1})");
  EXPECT_EQ(client.Finish(), "1\n(0)");
}

TEST_F(RemoteTest, AScriptReadsFromTheNextEndpointUntilItChoosesOne) {
  const std::string commands = home_.path() + "/commands";
  std::ofstream(commands) << "read x\nget x\nuse " << first_.endpoint() << "\nread x\n";
  first_.Close();
  RunningClient client(Connect(Concat("<", commands)));
  FakeConnection n2 = ReportName(&second_, "n2");
  n2.Receive();
  n2.Reply(R"({"type": "read_ok", "value": 1})");
  n2.Receive();
  n2.Reply(R"({"type": "ryw_read_ok", "value": 2, "served_by": "n2"})");
  EXPECT_THAT(client.Finish(),
              ::testing::MatchesRegex("1   linearizable, asked n2, .*\n2   served by n2 .*\n"
                                      "line 4: [^ ]* cannot be reached .*\\(3\\)"));
}

TEST_F(RemoteTest, ASessionSaysWhyItHasLeftTheFirstEndpoint) {
  first_.Close();
  RunningClient client(Connect("-c 'read x; session'"));
  FakeConnection n2 = ReportName(&second_, "n2");
  n2.Receive();
  n2.Reply(R"({"type": "read_ok", "value": 1})");
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("using n2 (the previous node failed)\n(0)"));
}

TEST_F(RemoteTest, AProgramGetsTheOutcomeThatItAskedFor) {
  RunningClient client(Connect("fate 37 1 00000000000000ab"));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(
      Concat(R"({"type": "fate_ok", "outcome": "committed", "commit_index": 12, )", kSession));
  EXPECT_EQ(client.Finish(), "committed\n(0)");
}

TEST_F(RemoteTest, AProgramGetsTheNameOfTheNewLeader) {
  RunningClient client(Connect("transfer"));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "transfer_leader_ok", "leader": "n2"})");
  EXPECT_EQ(client.Finish(), "n2\n(0)");
}

// Runs a txn, to which a node answers with `operations`.
std::string RunTxn(const std::string& flags, FakeNode* node, const std::string& txn,
                   const std::string& operations) {
  RunningClient client(Concat(flags, "txn ", txn));
  FakeConnection connection = node->Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  connection.Receive();
  connection.Reply(
      Concat(R"({"type": "txn_ok", "txn": )", operations, R"(, "commit_index": 12, )", kSession));
  return client.Finish();
}

TEST_F(RemoteTest, ATransactionPrintsWhatItHasReadOrTheToken) {
  EXPECT_EQ(RunTxn(Connect(""), &first_, "w x 1", R"([["w", "x", 1]])"), Concat(kToken, "\n(0)"));
  const std::string read = R"([["w", "x", 1], ["r", "x", 1]])";
  EXPECT_EQ(RunTxn(Connect(""), &first_, "w x 1 r x", read), Concat(read, "\n(0)"));
}

TEST_F(RemoteTest, AStatusThatIsRefusedIsAFailure) {
  RunningClient client(Connect("status"));
  for (FakeNode* node : {&first_, &second_}) {
    FakeConnection connection = node->Accept();
    connection.Receive();
    connection.Reply(R"({"type": "error", "code": 10, "text": "this needs the access \"read\""})");
  }
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("(1)"));
}

// All nodes were reached.
TEST_F(RemoteTest, ADeniedWriteIsAFailure) {
  const std::string file = home_.path() + "/token";
  std::ofstream(file) << "id.secret\n";
  ASSERT_EQ(chmod(file.c_str(), 0600), 0);
  RunningClient client(Connect(Concat("--insecure-network --token-file ", file, " write x 1")));
  for (FakeNode* node : {&first_, &second_}) {
    FakeConnection connection = node->Accept();
    connection.Receive();
    connection.Reply(R"({"type": "error", "code": 10, "text": "the token is not valid"})");
  }
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("nothing was written\n(1)"));
}

TEST_F(RemoteTest, NoNodeCanBeReached) {
  first_.Close();
  second_.Close();
  EXPECT_EQ(RunningClient(Connect("read x")).Finish(),
            Concat("client_cli: ", first_.endpoint(), " cannot be reached (Connection refused), ",
                   second_.endpoint(), " cannot be reached (Connection refused)\n(3)"));
}

// --- A write whose reply is lost ---

class LostReply : public RemoteTest {
 protected:
  // Runs a command with one endpoint, which takes the write, and answers when it is asked for the
  // write's fate.
  std::string Write(std::string_view fate, std::string_view command = "write x 1") {
    RunningClient client(Concat("--connect ", first_.endpoint(), " ", command));
    FakeConnection connection = first_.Accept();
    EXPECT_EQ(connection.Receive(), R"({"type": "open"})");
    connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
    EXPECT_THAT(connection.Receive(), HasSubstr(R"("key": "00000000000000ab")"));
    connection.Close();
    FakeConnection next = first_.Accept();
    EXPECT_THAT(next.Receive(), StartsWith(R"({"type": "fate")"));
    next.Reply(fate);
    return client.Finish();
  }
  const std::string lost_ = Concat("client_cli: ", first_.endpoint(),
                                   " disconnected before it answered; asking for its outcome\n");
};

TEST_F(LostReply, OfAWriteThatTookEffect) {
  EXPECT_EQ(Write(Concat(R"({"type": "fate_ok", "outcome": "committed", "commit_index": 12, )",
                         kSession)),
            Concat(lost_, kToken, "\n(0)"));
}

// The token must not be taken for the value.
TEST_F(LostReply, OfATransactionThatHasRead) {
  const std::string output =
      Write(Concat(R"({"type": "fate_ok", "outcome": "committed", "commit_index": 12, )", kSession),
            "txn r x w x 1");
  EXPECT_THAT(output, StartsWith(Concat(lost_, "client_cli: it was committed at index 12")));
  EXPECT_THAT(output, ::testing::EndsWith("`read` shows the current values\n(4)"));
}

// What is no token must not be taken for one.
TEST_F(LostReply, OfAWriteThatHadNoEffect) {
  const std::string output = Write(R"({"type": "fate_ok", "outcome": "cancelled"})");
  EXPECT_THAT(output, StartsWith(Concat(lost_, "client_cli: it did not happen and never will")));
  EXPECT_THAT(output, ::testing::EndsWith("\n(1)"));
}

// The session ends with the client, so the command names the write completely.
TEST_F(LostReply, ThatWasNotFoundOutCanBeAskedForLater) {
  RunningClient client(Concat("--connect ", first_.endpoint(), " write x 1"));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  connection.Receive();
  first_.Close();
  connection.Close();
  const std::string output = client.Finish();
  EXPECT_THAT(output, ::testing::EndsWith("` asks again\n(4)"));
  const size_t begin = output.find('`') + 1;
  const std::string command = output.substr(begin, output.find('`', begin) - begin);

  RunningClient next(Concat("--connect ", second_.endpoint(), " ", command));
  FakeConnection other = second_.Accept();
  EXPECT_THAT(other.Receive(),
              StartsWith(R"({"type": "fate", "write_id": {"writer": 37, "seq": )"));
  other.Reply(R"({"type": "fate_ok", "outcome": "cancelled"})");
  EXPECT_EQ(next.Finish(), "cancelled\n(0)");
}

// --- Members ---

constexpr char kLeaving[] =
    R"({"type": "members_ok", "changed_at": 12, "changing": true, "leader": "n1", )"
    R"("members": [{"node": "n3", "role": "voter", "wanted": "none"}]})";

// Accepts the removal of n3 from a client, says that it has not left yet, and then that it has.
FakeConnection AcceptRemoval(FakeNode* node) {
  FakeConnection connection = node->Accept();
  connection.Receive();
  connection.Reply(R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})");
  const std::string removal = connection.Receive();
  EXPECT_THAT(removal, HasSubstr(R"("type": "remove_member", "node": "n3")"));
  connection.Reply(Concat(R"({"type": "remove_member_ok", "commit_index": 12, )", kSession));
  EXPECT_EQ(connection.Receive(), R"({"type": "members"})");
  connection.Reply(kLeaving);
  const std::string write_id = removal.substr(0, removal.find('}'));
  EXPECT_THAT(write_id, StartsWith(R"({"once": {"client": 37, "seq": )"));
  EXPECT_THAT(connection.Receive(),
              ::testing::AllOf(StartsWith(write_id), HasSubstr(R"("wait": true)")));
  connection.Reply(R"({"type": "remove_member_ok", "commit_index": 12})");
  return connection;
}

TEST_F(RemoteTest, AChangeOfTheMembersCanBeAwaited) {
  constexpr char kLeft[] = R"("changed_at": 12, "changing": false, "leader": "n1", "members": []})";
  RunningClient client(Connect("members remove n3 --wait"));
  FakeConnection connection = AcceptRemoval(&first_);
  connection.Receive();
  connection.Reply(Concat(R"({"type": "members_ok", )", kLeft));
  EXPECT_EQ(client.Finish(), Concat(kToken, "\n(0)"));

  RunningClient json(Connect("--json members remove n3 --wait"));
  FakeConnection other = AcceptRemoval(&first_);
  other.Receive();
  other.Reply(Concat(R"({"type": "members_ok", )", kLeft));
  EXPECT_THAT(json.Finish(), ::testing::EndsWith(Concat(kLeft, "\n(0)")));
}

TEST_F(RemoteTest, AChangeThatTakesTooLongGoesOn) {
  RunningClient client(Connect("--timeout-ms 1 members --wait"));
  FakeConnection connection = first_.Accept();
  EXPECT_EQ(connection.Receive(), R"({"type": "read", "key": ""})");
  connection.Reply(R"({"type": "read_ok", "value": 1})");
  EXPECT_EQ(connection.Receive(), R"({"type": "members"})");
  connection.Reply(kLeaving);
  EXPECT_EQ(client.Finish(),
            "client_cli: n3 has not left yet; the members still change, and `members --wait` waits "
            "for the end\n(4)");
}

TEST_F(RemoteTest, MembersThatNobodyKnowsAreNotAwaited) {
  first_.Close();
  second_.Close();
  EXPECT_EQ(RunningClient(Connect("--timeout-ms 1000 members --wait")).Finish(),
            Concat("client_cli: ", first_.endpoint(), " cannot be reached (Connection refused), ",
                   second_.endpoint(), " cannot be reached (Connection refused)\n(3)"));
}

// --- Files as people save them ---

class SavedFile : public RemoteTest {
 protected:
  SavedFile() { first_.Close(); }

  // Runs the client with `flag` and a file of these bytes. It needs no node for `session`.
  std::string Run(const std::string& flag, const std::string& bytes, const std::string& rest = "") {
    std::ofstream(path_) << bytes;
    return RunningClient(Concat("--connect ", first_.endpoint(), " ", flag, path_, rest)).Finish();
  }

  const std::string path_ = home_.path() + "/saved";
};

TEST_F(SavedFile, ASessionFile) {
  const std::string clean = Concat(kToken, "\n");
  for (const SavedForm& form : EquivalentSavedForms(clean)) {
    EXPECT_EQ(Run("--session-file ", form.bytes, " session"), clean + "(0)") << form.name;
  }
  for (const SavedForm& form : WideEncodedForms(clean)) {
    EXPECT_EQ(Run("--session-file ", form.bytes, " session"),
              Concat("client_cli: ", path_, ":1: the text is ", form.name.substr(0, 6),
                     "; save it as UTF-8\n(2)"));
  }
}

TEST_F(SavedFile, AScript) {
  const std::string clean = Concat("session 5\n# a comment\nsession ", kToken, "\n");
  const std::string result = Run("<", clean);
  EXPECT_THAT(result, ::testing::MatchesRegex(".*last_write_index 5, .*index 12, .*\\(0\\)"));
  for (const SavedForm& form : EquivalentSavedForms(clean)) {
    EXPECT_EQ(Run("<", form.bytes), result) << form.name;
  }
  for (const SavedForm& form : WideEncodedForms(clean)) {
    EXPECT_EQ(Run("<", form.bytes), Concat("client_cli: stdin cannot be read: line 1: the text is ",
                                           form.name.substr(0, 6), "; save it as UTF-8\n(1)"));
  }
  EXPECT_THAT(Run("<", "\r\n \r\nx\r\n"), StartsWith("line 3: there is no command x;"));
}

// --- Text from outside ---

// ESC, a C1 control, and a mark that turns the direction of the text.
constexpr char kControls[] = R"(\u001b\u009b\u202e)";

bool HasControls(const std::string& text) {
  return std::ranges::any_of(text, [](char c) { return (c < ' ' || c > '~') && c != '\n'; });
}

TEST_F(RemoteTest, AValueStaysTheSameJson) {
  for (const char* flag : {"", "--json"}) {
    RunningClient client(Connect(Concat(flag, " read x")));
    FakeConnection connection = first_.Accept();
    connection.Receive();
    connection.Reply(Concat(R"({"type": "read_ok", "value": ")", kControls, "\"}"));
    EXPECT_THAT(client.Finish(), HasSubstr(Concat("\"", kControls, "\"")));
  }
}

TEST_F(RemoteTest, NoTextControlsTheTerminal) {
  const std::string commands = home_.path() + "/commands";
  std::ofstream(commands) << "read x\nread x\ntransfer\nsession\nuse \x1b\xc2\x9b\n\x1b[2J\n";
  for (const char* flag : {"", "--json"}) {
    RunningClient client(Connect(Concat(flag, " --stop-on-error=false <", commands)));
    FakeConnection n1 = ReportName(&first_, kControls);
    FakeConnection n2 = ReportName(&second_, "n2");
    for (const char* reply :
         {R"({"type": "read_ok", "value": ")", R"({"type": "error", "code": 12, "text": ")",
          R"({"type": "transfer_leader_ok", "leader": ")"}) {
      n1.Receive();
      n1.Reply(Concat(reply, kControls, "\"}"));
    }
    RefuseRollCall(&n1);
    RefuseRollCall(&n2);
    const std::string output = client.Finish();
    EXPECT_THAT(output, HasSubstr("there is no command"));
    EXPECT_FALSE(HasControls(output)) << output;
  }
}

TEST_F(RemoteTest, ASuggestedCommandQuotesTheFile) {
  const std::string file = home_.path() + "/a b;c";
  std::ofstream(file) << "id.secret\n";
  ASSERT_EQ(chmod(file.c_str(), 0644), 0);
  EXPECT_THAT(
      RunningClient(Connect(Concat("--insecure-network --token-file '", file, "' get x"))).Finish(),
      HasSubstr(Concat("chmod o-r '", file, "'\n")));
}

TEST_F(RemoteTest, EveryLineOfJsonIsJson) {
  const std::string commands = home_.path() + "/commands";
  std::ofstream(commands) << "write x \"ключключключ\n\xff\nuse \xff\nget \xff\n";
  RunningClient client(Connect(Concat("--json --stop-on-error=false <", commands)));
  FakeConnection n1 = ReportName(&first_, "n1");
  FakeConnection n2 = ReportName(&second_, "n2");
  RefuseRollCall(&n1);
  RefuseRollCall(&n2);
  std::istringstream output(client.Finish());
  std::string line;
  for (int i = 0; i < 4; ++i) {
    std::getline(output, line);
    EXPECT_TRUE(json::ParseJson(line).ok()) << line;
  }
  EXPECT_EQ(line.substr(0, 23), R"({"type": "client_error")");
}

TEST_F(RemoteTest, ASessionKnowsTheNodesByName) {
  const std::string commands = home_.path() + "/commands";
  std::ofstream(commands) << "use n2\nread x\nkill n2\nsession\nuse n3\n";
  RunningClient client(Connect(Concat("--stop-on-error=false <", commands)));
  FakeConnection n1 = ReportName(&first_, "n1");
  FakeConnection n2 = ReportName(&second_, "n2");
  EXPECT_THAT(n2.Receive(), StartsWith(R"({"type": "read", )"));
  n2.Reply(Concat(R"({"type": "read_ok", "value": 1, )", kSession));
  RefuseRollCall(&n1);
  RefuseRollCall(&n2);
  EXPECT_THAT(
      client.Finish(),
      ::testing::MatchesRegex("using n2\n"
                              "1   linearizable, asked n2, [0-9]+ ms\n"
                              "line 3: `kill` works only in a cluster that client_cli has started "
                              "itself, without --connect\n"
                              "9f3a1c20:12:2:5be1c09a   cluster 9f3a1c20 up to index 12, term 2\n"
                              "last_write_index 0, using n2\n"
                              "line 5: there is no node n3; the nodes are n1, n2\n"
                              "\\(1\\)"));
}

TEST_F(RemoteTest, ASessionLearnsTheNameOfANodeThatComesLater) {
  const std::string commands = home_.path() + "/commands";
  std::ofstream(commands) << "status\nuse n2\n";
  RunningClient client(Connect(Concat("<", commands)));
  FakeConnection n1 = ReportName(&first_, "n1");
  second_.Accept().Close();
  n1.Receive();
  n1.Reply(R"({"type": "status_ok", "node_id": "n1"})");
  FakeConnection n2 = ReportName(&second_, "n2");
  EXPECT_THAT(client.Finish(), ::testing::EndsWith("using n2\n(0)"));
}

TEST_F(RemoteTest, ASingleCommandKnowsTheNodesByName) {
  RunningClient client(Connect("status n2"));
  FakeConnection n1 = ReportName(&first_, "n1");
  FakeConnection n2 = ReportName(&second_, "n2");
  n2.Receive();
  n2.Reply(R"({"type": "status_ok", "node_id": "n2", "role": "leader", "uptime_ms": 50})");
  EXPECT_THAT(client.Finish(), StartsWith("n2  leader  "));

  RunningClient killer(Connect("kill n2"));
  FakeConnection first = ReportName(&first_, "n1");
  FakeConnection second = ReportName(&second_, "n2");
  EXPECT_THAT(killer.Finish(), HasSubstr("`kill` works only in a cluster that client_cli"));
}

TEST_F(RemoteTest, MembersAreATableForProgramsToo) {
  RunningClient client(Connect("members"));
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(kLeaving);
  EXPECT_EQ(client.Finish(), "n3  voter, leaves\n(0)");
}

TEST(ClientCli, WrongUseIsExplained) {
  const auto refused = [](const std::string& arguments) {
    return RunningClient(arguments).Finish();
  };
  EXPECT_THAT(refused("--nodes 1 get x"), HasSubstr("a single command needs --data-dir"));
  EXPECT_THAT(refused("--connect a --route near get x"), HasSubstr("must be ordered or nearest"));
  EXPECT_THAT(refused("--connect a --bogus get x"), HasSubstr("unknown flag --bogus"));
  EXPECT_THAT(refused("--token-file x"), HasSubstr("--token-file needs --connect"));
  for (const char* flag : {"--cert", "--key"}) {
    const std::string answer = refused(Concat("--connect a ", flag, " x.pem get x"));
    EXPECT_THAT(answer, HasSubstr(Concat(flag, " needs --ca")));
    EXPECT_THAT(answer, HasSubstr("(2)"));
  }
  EXPECT_EQ(refused("--connect ::1 get x").substr(0, 12), "client_cli: ");
  EXPECT_THAT(refused("--connect a gte x"),
              HasSubstr("there is no command gte; `help` lists all commands"));
  EXPECT_THAT(refused("--connect a gte x"), HasSubstr("(2)"));
  EXPECT_THAT(refused("--connect a get --json x"),
              HasSubstr("unknown option --json (give flags of client_cli when you start it, before "
                        "any command)"));
  EXPECT_THAT(refused("--connect a --session x get x"), HasSubstr("(2)"));
  EXPECT_THAT(refused("--connect a --session-file / get x"), HasSubstr("cannot read /: Is a dir"));
}

}  // namespace
}  // namespace tidemark
