#include "common/tls/tls.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <initializer_list>
#include <sstream>
#include <vector>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using State = IoResult::State;
using Parts = std::initializer_list<const char*>;

std::string Made(const std::string& file) {
  static const bool made = std::system(R"(common/tls/chains_for_test.sh "$TEST_TMPDIR/c")") == 0;
  EXPECT_TRUE(made);
  return Concat(std::getenv("TEST_TMPDIR"), "/c/", file);
}

// Writes the PEM files `parts` into one, and returns its path.
std::string Joined(const std::string& file, Parts parts) {
  std::ofstream out(Made(file));
  for (const char* part : parts) out << std::ifstream(Made(Concat(part, ".pem"))).rdbuf();
  return Made(file);
}

// One side, with the files NAME-own and NAME-ca.
std::unique_ptr<Tls> Loaded(const std::string& name, Side side, Parts own, Parts ca) {
  absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(
      {Joined(name + "-own", own), Made("leaf.key"), Joined(name + "-ca", ca)}, {.side = side});
  EXPECT_EQ(tls.status(), absl::OkStatus());
  return *std::move(tls);
}
std::unique_ptr<Tls> Server(Parts own, Parts ca) {
  return Loaded("server", Side::kAccepts, own, ca);
}
std::unique_ptr<Tls> Caller(Parts own, Parts ca) {
  return Loaded("caller", Side::kConnects, own, ca);
}

struct Pair {
  Pair(const Tls& accepts, const Tls& connects, const std::string& host = "") {
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    server = accepts.Accept(fds[0]);
    caller = connects.Connect(fds[1], host);
    for (State state = State::kAwaitsReadable; state == State::kAwaitsReadable;) {
      if (caller->Handshake().state == State::kFailed) {
        problem = "caller: " + caller->problem();
        return;
      }
      state = server->Handshake().state;
      if (state == State::kFailed) problem = "server: " + server->problem();
    }
  }
  ~Pair() {
    for (const int fd : fds) close(fd);
  }

  int fds[2] = {-1, -1};
  std::unique_ptr<Transport> server;
  std::unique_ptr<Transport> caller;
  std::string problem;
};

// What a server with this CA file says about a caller that shows `own`.
std::string Verdict(Parts ca, Parts own) {
  return Pair(*Server({"by-root"}, ca), *Caller(own, {"root"})).problem;
}

TEST(Tls, ANodeAtItsConnectionLimitIsNotSaidToLackTls) {
  const auto caller = Caller({"by-root"}, {"root"});
  const auto problem = [&](std::string_view answer, bool follows_hello) {
    int fds[2] = {-1, -1};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    const std::unique_ptr<Transport> transport = caller->Connect(fds[1]);
    if (follows_hello) {
      EXPECT_EQ(transport->Handshake().state, State::kAwaitsReadable);
    }
    EXPECT_GT(write(fds[0], answer.data(), answer.size()), 0);
    EXPECT_EQ(transport->Handshake().state, State::kFailed);
    for (const int fd : fds) close(fd);
    return transport->problem();
  };
  for (const bool follows_hello : {false, true}) {
    EXPECT_EQ(problem(R"({"body": {"code": 11, "reason": "overloaded"}})", follows_hello),
              "it has as many connections as it accepts");
    EXPECT_EQ(problem(R"({"body": {"code": 10, "text": "no TLS"}})", follows_hello),
              "it does not speak TLS");
    EXPECT_EQ(problem(R"(HTTP/1.1 503 {"reason": "overloaded"})", follows_hello),
              "it does not speak TLS");
  }
}

TEST(Tls, AnIntermediateWorksAsTheCa) {
  EXPECT_EQ(Verdict({"issuer"}, {"by-issuer"}), "");
  EXPECT_THAT(Verdict({"issuer"}, {"by-root"}), HasSubstr("not signed by the CA"));
}

TEST(Tls, RevocationCoversTheWholeChain) {
  EXPECT_EQ(Verdict({"root", "empty-list"}, {"by-issuer", "issuer"}), "");
  for (const Parts& ca :
       {Parts{"root", "list"}, Parts{"root", "issuer", "list"}, Parts{"issuer", "list"},
        Parts{"pasted"}, Parts{"root", "empty-list", "list"}}) {
    EXPECT_THAT(Verdict(ca, {"by-issuer", "issuer"}), HasSubstr("revoked"));
  }
  EXPECT_EQ(Verdict({"root", "list"}, {"by-root"}), "");
}

std::string PemText(const char* name) {
  std::ostringstream text;
  text << std::ifstream(Made(Concat(name, ".pem"))).rdbuf();
  return text.str();
}

std::string ProblemOfCaFile(const std::string& text) {
  std::ofstream(Made("tried-ca")) << text;
  return MessageOf(Tls::Load({.ca = Made("tried-ca")}).status());
}

TEST(Tls, ACaFileWithAnUnusableListIsRefused) {
  const std::string root = PemText("root");
  const std::string list = PemText("list");
  std::string utf16 = "\xFF\xFE";
  for (const char c : list) utf16.append({c, '\0'});
  const std::pair<std::string, const char*> unusable[] = {
      {PemText("der-list"), "convert DER to PEM"},
      {utf16, "UTF-16"},
      {list.substr(1), "must begin with -----BEGIN X509 CRL-----"},
      {absl::StrReplaceAll(list, {{"X509 CRL", "CRL"}}), "must begin with"},
      {absl::StrReplaceAll(list, {{"X509 CRL", "PKCS7"}}), "must begin with"},
      {absl::StrReplaceAll(list, {{"\n", " "}}), "must begin with"},
      {absl::StrReplaceAll(list, {{"-----", "\u2014\u2013"}}), "has no BEGIN line"},
      {list.substr(0, list.find("-----END")) + root, "has no END line"},
      {"Certificate Revocation List (CRL):\n  Version 2\n", "only described in text"},
  };
  for (const auto& [part, why] : unusable) {
    EXPECT_THAT(ProblemOfCaFile(root + part), HasSubstr(why)) << part;
  }
  for (size_t size = 1; size + 1 < list.size(); ++size) {
    EXPECT_NE(ProblemOfCaFile(root + list.substr(0, size)), "") << size;
  }
}

TEST(Tls, ACaFileMayHaveTextBetweenItsBlocks) {
  EXPECT_EQ(ProblemOfCaFile(Concat("## A bundle\n\nF\u0151tan\xFAs\n=====\n", PemText("root"),
                                   "# -----BEGIN X509 CRL-----\nX509v3 CRL Distribution Points:\n",
                                   PemText("stranger"), "Certificate Revocation List (CRL):\n",
                                   PemText("list"), "\nThe end\n")),
            "");
}

TEST(Tls, TheOutputOfOpensslsClientIsACaFile) {
  EXPECT_EQ(ProblemOfCaFile(Concat("CONNECTED(00000003)\n---\nCertificate chain\n", PemText("root"),
                                   "---\nVerify return code: 0 (ok)\n---\n")),
            "");
}

TEST(Tls, AReloadReportsFilesThatAConnectionHasAlreadyRead) {
  const auto caller = Caller({"by-root"}, {"root"});
  Joined("caller-ca", {"root", "stranger"});
  EXPECT_EQ(Pair(*Server({"by-stranger"}, {"root"}), *caller).problem, "");
  EXPECT_TRUE(caller->Reload(/*always=*/false).taken);
  EXPECT_FALSE(caller->Reload(/*always=*/false).taken);
}

TEST(Tls, AnOutdatedListRevokesWhatItNamesAndNothingElse) {
  EXPECT_EQ(Verdict({"root", "outdated-list"}, {"by-root"}), "");
  EXPECT_THAT(Verdict({"root", "outdated-list"}, {"by-issuer", "issuer"}), HasSubstr("revoked"));
}

TEST(Tls, AListConcernsOnlyItsOwnCa) {
  EXPECT_EQ(Verdict({"root", "stranger", "list"}, {"by-stranger"}), "");
}

TEST(Tls, ACommonNameCountsOnlyWithoutAlternativeNames) {
  const auto caller = Caller({"by-root"}, {"root"});
  EXPECT_EQ(Pair(*Server({"only-common-name"}, {"root"}), *caller, "db.example").problem, "");
  EXPECT_THAT(Pair(*Server({"only-uri"}, {"root"}), *caller, "db.example").problem,
              HasSubstr("does not name the host db.example"));
}

TEST(Tls, ANameMayEndInADot) {
  const auto server = Server({"by-root"}, {"root"});
  EXPECT_EQ(Pair(*server, *Caller({"by-root"}, {"root"}), "db.example.").problem, "");
  EXPECT_NE(Pair(*server, *Caller({"by-root"}, {"root"}), "other.example.").problem, "");
}

TEST(Tls, AReloadKeepsTheCertificateIfTheNewOneIsUseless) {
  const auto peer = Loaded("peer", Side::kBoth, {"renewed"}, {"root", "list"});
  const auto caller = Caller({"by-root"}, {"root"});
  const std::pair<const char*, const char*> useless[] = {{"later", "not valid before 2100-01-01"},
                                                         {"only-server", "clientAuth"},
                                                         {"only-client", "serverAuth"},
                                                         {"by-stranger", "not signed by the CA"},
                                                         {"by-issuer", "lacks the certificates"},
                                                         {"list", "cannot use the certificate"}};
  for (const auto& [file, why] : useless) {
    Joined("peer-own", {file});
    const Reloaded reloaded = peer->Reload(/*always=*/true);
    ASSERT_EQ(reloaded.problems.size(), 1u) << file;
    EXPECT_THAT(MessageOf(reloaded.problems[0]), HasSubstr(why));
    EXPECT_THAT(Pair(*peer, *caller).caller->CertificateUris(), Contains("test:renewed")) << file;
  }
}

TEST(Tls, ACertificateIsTakenOnceItsCaIsThere) {
  const auto peer = Loaded("peer", Side::kBoth, {"by-root"}, {"root"});
  Joined("peer-own", {"by-stranger", "stranger"});
  EXPECT_FALSE(peer->Reload(/*always=*/false).taken);
  Joined("peer-ca", {"root", "stranger"});
  EXPECT_THAT(peer->Reload(/*always=*/false).problems, IsEmpty());
  EXPECT_EQ(Pair(*peer, *Caller({"by-root"}, {"stranger"})).problem, "");
}

TEST(Tls, TheOwnCertificateNeedNotBeOfTheCallersCa) {
  const auto server = Server({"by-root"}, {"stranger"});
  Joined("server-own", {"renewed"});
  EXPECT_THAT(server->Reload(/*always=*/false).problems, IsEmpty());
  EXPECT_THAT(server->Warnings(std::time(nullptr)), IsEmpty());
}

TEST(Tls, ARevocationIsTakenWhileTheOwnCertificateIsUseless) {
  const auto server = Server({"by-root"}, {"root"});
  const Pair pair(*server, *Caller({"by-issuer", "issuer"}, {"root"}));
  EXPECT_TRUE(pair.server->CertificateStillValid());
  Joined("server-own", {"later"});
  Joined("server-ca", {"root", "list"});
  EXPECT_TRUE(server->Reload(/*always=*/false).taken);
  EXPECT_FALSE(pair.server->CertificateStillValid());
}

TEST(Tls, ACallerTakesItsRenewedCertificate) {
  const auto server = Server({"by-root"}, {"root"});
  const auto caller = Caller({"by-root"}, {"root"});
  Joined("caller-own", {"renewed"});
  EXPECT_THAT(Pair(*server, *caller).server->CertificateUris(), Contains("test:renewed"));
  Joined("caller-own", {});
  EXPECT_THAT(Pair(*server, *caller).server->CertificateUris(), Contains("test:renewed"));
  Joined("caller-own", {"by-stranger"});
  EXPECT_EQ(Pair(*Server({"by-root"}, {"stranger"}), *caller).problem, "");
}

TEST(Tls, WarnsFromThirtyDaysBeforeTheEnd) {
  const auto server = Server({"by-root"}, {"root"});
  const auto after = [&](int days) {
    return server->Warnings(std::time(nullptr) + days * 86'400L);
  };
  EXPECT_THAT(after(334), IsEmpty());
  EXPECT_THAT(after(335), ElementsAre(AllOf(HasSubstr("server-own"), HasSubstr("within 30 days"))));
  EXPECT_THAT(after(365), ElementsAre(HasSubstr("has expired")));
  EXPECT_THAT(after(3640), Contains(AllOf(HasSubstr("a CA in"), HasSubstr("within 10 days"))));
  EXPECT_THAT(
      Server({"by-root"}, {"root", "issuer"})->Warnings(std::time(nullptr) + 2995 * 86'400L),
      Contains(AllOf(HasSubstr("a CA in"), HasSubstr("within 5 days"))));
}

TEST(Tls, AnExpiredCaIsIgnoredOnlyIfItHasASuccessorAndHasNotSignedTheOwnCertificate) {
  const auto warns_of_ca = [](Parts own, Parts ca, int days) {
    const auto warnings = Server(own, ca)->Warnings(std::time(nullptr) + days * 86'400L);
    return ::testing::Value(warnings, Contains(HasSubstr("a CA in")));
  };
  EXPECT_FALSE(warns_of_ca({"by-root"}, {"root", "issuer"}, 3'100));
  EXPECT_TRUE(warns_of_ca({"by-issuer"}, {"root", "issuer"}, 3'100));
  EXPECT_TRUE(warns_of_ca({"by-stranger"}, {"root", "issuer"}, 4'000));
}

TEST(Tls, AnExpiredCaThatHasSignedTheOwnChainIsNotIgnored) {
  const std::time_t later = std::time(nullptr) + 4'000 * 86'400L;
  EXPECT_THAT(Server({"by-issuer", "issuer"}, {"root", "lasting"})->Warnings(later),
              Contains(::testing::StartsWith("a CA in")));
}

TEST(Tls, ACallerWithoutACertificateIgnoresALeftOverCaAndCanAlwaysStart) {
  const auto caller = *Tls::Load({.ca = Joined("caller-ca", {"root", "issuer"})});
  EXPECT_THAT(caller->Warnings(std::time(nullptr) + 3'100 * 86'400L), IsEmpty());
  EXPECT_FALSE(caller->ExpiryBlocksStart(std::time(nullptr) + 4'000 * 86'400L));
}

TEST(Tls, ACaThatWasRenewedGetsNoWarning) {
  EXPECT_THAT(Server({"by-root"}, {"root", "brief-root"})->Warnings(std::time(nullptr)), IsEmpty());
}

TEST(Tls, AnExpiredCaBlocksOnlyTheStartOfAPeerThatIsNotTrusted) {
  const auto blocks = [](Side side, Parts ca, int days) {
    return Loaded("peer", side, {"by-stranger"}, ca)
        ->ExpiryBlocksStart(std::time(nullptr) + days * 86'400L);
  };
  EXPECT_TRUE(blocks(Side::kBoth, {"brief-root"}, 20));
  EXPECT_FALSE(blocks(Side::kBoth, {"brief-root"}, 0));
  EXPECT_FALSE(blocks(Side::kBoth, {"brief-root", "stranger"}, 20));
  EXPECT_FALSE(blocks(Side::kAccepts, {"brief-root"}, 20));
}

// Days count from the moment at which chains_for_test.sh has made its dated certificates.
using Days = std::vector<std::time_t>;
std::time_t Day(std::time_t day) {
  std::time_t today = 0;
  std::ifstream(Made("today")) >> today;
  return today + day * 86'400;
}

Days Ends(const Tls& tls, int day = 0) {
  Days ends;
  for (const Validity& one : tls.Validities(Day(day))) ends.push_back((one.end - Day(0)) / 86'400);
  return ends;
}

TEST(Tls, APeerWatchesEachCertificateThatMatters) {
  const struct {
    const char* name;
    Parts own, ca;
    int day;
    Days ends;
    size_t warnings;
    bool blocks_start;
  } rows[] = {
      {"one CA", {"by-old"}, {"old"}, 0, {10, 100}, 1, false},
      {"one CA", {"by-old"}, {"old"}, 11, {10, 100}, 1, true},
      {"renewed CA", {"by-old"}, {"old", "same-key"}, 11, {100, 3650}, 0, false},
      {"gap", {"by-old"}, {"old", "after-a-gap"}, 11, {10, 100, 3650}, 1, true},
      {"gap", {"by-old"}, {"old", "after-a-gap"}, 16, {100, 3650}, 0, false},
      {"change begun", {"by-old"}, {"old", "new"}, 0, {10, 100, 3650}, 1, false},
      {"change begun", {"by-old"}, {"new", "old"}, 50, {10, 100, 3650}, 1, true},
      {"no key id", {"no-key-id"}, {"old", "new"}, 11, {10, 100, 3650}, 1, true},
      {"change finished", {"by-new"}, {"old", "new"}, 11, {100, 3650}, 0, false},
      {"chain", {"by-middle", "middle"}, {"old", "new"}, 11, {10, 100, 200, 3650}, 1, true},
      {"renewed root",
       {"by-middle", "middle"},
       {"same-key", "old"},
       11,
       {100, 200, 3650},
       0,
       false},
      {"intermediate", {"by-middle", "brief-middle"}, {"new"}, 6, {5, 100, 3650}, 1, true},
      {"renewed intermediate", {"by-middle"}, {"brief-middle", "middle"}, 6, {100, 200}, 0, false},
      {"CA of others", {"by-new"}, {"new", "lapsed"}, 0, {-3, 100, 3650}, 1, false},
      {"CA of others", {"by-new"}, {"new", "lapsed"}, 28, {100, 3650}, 0, false},
      {"daily certificate", {"daily"}, {"old"}, 0, {1, 10}, 1, false},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(Concat(row.name, " on day ", row.day));
    const auto peer = Loaded("peer", Side::kBoth, row.own, row.ca);
    EXPECT_EQ(Ends(*peer, row.day), row.ends);
    EXPECT_EQ(peer->FirstToExpire(Day(row.day)).end, Day(row.ends.front()));
    EXPECT_THAT(peer->Warnings(Day(row.day)), ::testing::SizeIs(row.warnings));
    EXPECT_EQ(peer->ExpiryBlocksStart(Day(row.day)), row.blocks_start);
  }
}

TEST(Tls, WarnsOnlyInTheLastQuarterOfALifetime) {
  const std::pair<int, int> rows[] = {{1, 6}, {7, 42}, {90, 540}, {365, 720}, {3650, 720}};
  for (const auto& [days, hours_left] : rows) {
    const auto server = Server({Concat("days-", days).c_str()}, {"lasting"});
    const std::time_t first = Day(days) - hours_left * 3'600;
    EXPECT_THAT(server->Warnings(first - 1), IsEmpty()) << days;
    EXPECT_THAT(server->Warnings(first), ElementsAre(HasSubstr("server-own expires"))) << days;
  }
}

TEST(Tls, ACallerWatchesOnlyTheCasOfItsServers) {
  const auto caller = *Tls::Load({.ca = Joined("caller-ca", {"lapsed", "old", "new", "other"})});
  const auto ends_after_handshake = [&](Parts chain, const std::string& host) {
    const Pair pair(*Server(chain, {"root"}), *caller, host);
    return Ends(*caller);
  };
  EXPECT_EQ(Ends(*caller), Days{3650});
  EXPECT_EQ(ends_after_handshake({"by-middle", "middle"}, ""), Days{10});
  EXPECT_EQ(ends_after_handshake({"by-new"}, "db.example"), (Days{10, 3650})) << "a second server";
  EXPECT_EQ(ends_after_handshake({"by-new"}, ""), Days{3650}) << "the first has changed its CA";
  EXPECT_EQ(ends_after_handshake({"by-lapsed"}, ""), (Days{-3, 3650}));
}

TEST(Tls, ACallerSeesBeforeAnyHandshakeThatItsOnlyCaHasExpired) {
  const auto caller = *Tls::Load({.ca = Made("lapsed.pem")});
  EXPECT_THAT(caller->Warnings(Day(100)), ElementsAre(HasSubstr("has expired")));
}

TEST(Tls, AReloadUpdatesTheDatesAtOnceAndRemembersTheServers) {
  const auto caller = *Tls::Load({.ca = Joined("caller-ca", {"old", "lasting"})});
  const Pair pair(*Server({"by-old"}, {"root"}), *caller);
  EXPECT_EQ(Ends(*caller), Days{10});
  Joined("caller-ca", {"old", "same-key", "lasting"});
  EXPECT_TRUE(caller->Reload(/*always=*/true).taken);
  EXPECT_EQ(Ends(*caller), Days{3650});
}

TEST(Tls, GarbageFromAClientThatHasLeftIsStillExplained) {
  const auto server = Server({"by-root"}, {"root"});
  int fds[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
  constexpr std::string_view kGarbage = "\x16 is only the first byte of TLS";
  ASSERT_GT(write(fds[1], kGarbage.data(), kGarbage.size()), 0);
  shutdown(fds[1], SHUT_WR);
  EXPECT_EQ(server->Accept(fds[0])->Handshake().state, State::kFailed);
  for (const int fd : fds) close(fd);
}

TEST(Tls, AClientThatHasLeftGetsNoHandshake) {
  const auto server = Server({"by-root"}, {"root"});
  int fds[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
  EXPECT_EQ(Caller({"by-root"}, {"root"})->Connect(fds[1])->Handshake().state,
            State::kAwaitsReadable);
  shutdown(fds[1], SHUT_WR);
  EXPECT_EQ(server->Accept(fds[0])->Handshake().state, State::kEndOfInput);
  char byte = 0;
  EXPECT_EQ(read(fds[1], &byte, 1), -1) << "the server has answered";
  for (const int fd : fds) close(fd);
}

TEST(Tls, WarnsOfWhatItUsesAllTheSame) {
  const auto warnings = [](Parts own, Parts ca) {
    return Loaded("peer", Side::kBoth, own, ca)->Warnings(std::time(nullptr));
  };
  EXPECT_THAT(warnings({"by-root"}, {"root", "outdated-empty-list"}),
              ElementsAre(HasSubstr("outdated since 2020-02-01")));
  EXPECT_THAT(warnings({"by-root"}, {"root", "outdated-empty-list", "list"}), IsEmpty());
  EXPECT_THAT(warnings({"only-server"}, {"root"}), ElementsAre(HasSubstr("clientAuth")));
  EXPECT_THAT(warnings({"by-stranger"}, {"root"}), ElementsAre(HasSubstr("not signed by the CA")));
}

TEST(Tls, AnEncryptedKeyNeedsItsPassword) {
  const auto load = [](const std::string& password) {
    std::ofstream(Made("password")) << password;
    const TlsFiles files{Made("by-root.pem"), Made("encrypted.key"), Made("root.pem"),
                         Made("password")};
    return MessageOf(Tls::Load(files).status());
  };
  for (const char* saved : {"se cret", "se cret\n", "\xEF\xBB\xBFse cret\r\n", "se cret \n\n"}) {
    EXPECT_EQ(load(saved), "") << saved;
  }
  EXPECT_THAT(load("wrong\n"), AllOf(HasSubstr("first line of"), HasSubstr("/c/password")));
}

TEST(Tls, AnEndThatComesWithDataIsNotLost) {
  const Pair pair(*Server({"by-root"}, {"root"}), *Caller({"by-root"}, {"root"}));
  ASSERT_EQ(pair.caller->Write("last").state, State::kDone);
  pair.caller->CloseOutput();
  char buffer[100];
  EXPECT_EQ(pair.server->Read(buffer).bytes, 4u);
  EXPECT_TRUE(pair.server->HasBufferedInput());
  EXPECT_EQ(pair.server->Read(buffer).state, State::kEndOfInput);
}

TEST(Tls, AWriteToAClosedConnectionRaisesNoSignal) {
  const Pair pair(*Server({"by-root"}, {"root"}), *Caller({"by-root"}, {"root"}));
  ASSERT_EQ(shutdown(pair.fds[0], SHUT_RDWR), 0);
  EXPECT_EQ(pair.caller->Write("too late").state, State::kFailed);
}

}  // namespace
}  // namespace tidemark::net
