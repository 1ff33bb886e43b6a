#include "node/credentials/files.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <set>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/one_line.h"
#include "common/text/text_file.h"
#include "common/text/whole_file.h"
#include "common/tls/issuer.h"
#include "common/tls/sha256.h"
#include "node/net/clients/tokens.h"

namespace tidemark::credentials {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 3> kRoles = {"read", "write", "admin"};
// The longest node name. A certificate's common name is limited to 64 bytes, and "-client" is
// appended to the node name.
constexpr size_t kMaxNodeName = 57;

absl::Status SystemFailure(int error, std::string_view what) {
  return absl::UnavailableError(Concat(what, ": ", std::generic_category().message(error)));
}

absl::Status Refusal(std::string_view text, std::string_view why) {
  return absl::InvalidArgumentError(Concat("\"", OneLine(text, 100), "\" ", why));
}

// Returns true if `path` exists or the check fails, so that a later read reports the error.
bool MayExist(const std::string& path) {
  return access(path.c_str(), F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

bool ConsistsOf(std::string_view text, std::string_view besides_alphanumerics) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(c) || besides_alphanumerics.find(c) != std::string_view::npos;
  });
}

// Writes and fsyncs `text`. A new file is accessible only to its owner.
absl::Status WriteSecret(const std::string& path, int flag, std::string_view text) {
  const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | flag, 0600);
  if (fd < 0) return SystemFailure(errno, Concat("cannot write ", path));
  const off_t before = lseek(fd, 0, SEEK_END);
  errno = ENOSPC;  // a short write does not set errno
  const bool ok =
      std::cmp_equal(write(fd, text.data(), text.size()), text.size()) && fsync(fd) == 0;
  const int error = errno;
  // Undo a partial append: half a line would make the whole file unusable.
  if (!ok && before > 0) std::ignore = ftruncate(fd, before);
  if (!ok && before == 0 && flag == O_EXCL) unlink(path.c_str());
  close(fd);
  return ok ? absl::OkStatus() : SystemFailure(error, Concat("cannot write ", path));
}

// Returns the private key in `stem`.key, creating it if missing. Renewal reuses the key: otherwise
// a node that reloads during the renewal could read a key and a certificate that do not match.
absl::StatusOr<std::string> KeyOf(const std::string& stem) {
  const std::string path = stem + ".key";
  if (MayExist(path)) return ReadWholeFile(path);
  absl::StatusOr<std::string> key = net::NewKey();
  if (!key.ok()) return key;
  if (absl::Status status = WriteSecret(path, O_EXCL, *key); !status.ok()) return status;
  return key;
}

absl::Status Save(const std::string& path, const absl::StatusOr<std::string>& certificate) {
  if (certificate.ok()) return WriteFileAtomically(path, *certificate);
  return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(certificate.status())));
}

absl::StatusOr<net::Authority> AuthorityIn(const std::string& directory, const std::string& name) {
  const std::string stem = Concat(directory, "/", name);
  const std::string path = stem + ".pem";
  const bool exists = MayExist(path);
  const absl::StatusOr<std::string> key = exists ? ReadWholeFile(stem + ".key") : KeyOf(stem);
  if (!key.ok()) return key.status();
  if (!exists) {
    if (absl::Status status = Save(path, net::NewAuthority(name, *key)); !status.ok())
      return status;
  }
  const absl::StatusOr<std::string> certificate = ReadWholeFile(path);
  if (!certificate.ok()) return certificate.status();
  return net::Authority{*certificate, *key};
}

std::string DateOf(absl::Time time) {
  return absl::FormatTime("%F %T UTC", time, absl::UTCTimeZone());
}

// A certificate is valid only while its CA is valid. Returns the end of a message that says how
// long new certificates will be valid, such as "for a year", or an error if a CA is not valid now.
absl::StatusOr<std::string> Lifetime(const std::string& directory, const net::Authority& peers,
                                     const net::Authority& clients) {
  const absl::Time now = absl::Now();
  const absl::Time in_a_year = now + absl::Hours(24) * net::kDaysOfCertificate;
  absl::Time end = in_a_year;
  std::string expiring;
  for (const auto& [name, authority] : {std::pair("peer", &peers), std::pair("client", &clients)}) {
    const std::string path = Concat(directory, "/", name, "-ca.pem");
    const absl::StatusOr<net::Period> period = net::PeriodOf(*authority);
    if (!period.ok()) {
      return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(period.status())));
    }
    if (const absl::Time begin = absl::FromTimeT(period->begin); begin > now) {
      return absl::InvalidArgumentError(Concat("the CA in ", path, " is not valid before ",
                                               DateOf(begin), ": check this machine's clock"));
    }
    if (absl::FromTimeT(period->end) >= in_a_year) continue;
    end = std::min(end, absl::FromTimeT(period->end));
    ConcatTo(&expiring, expiring.empty() ? "" : " and ", path);
  }
  if (expiring.empty()) return "for a year";
  const std::string advice = Concat(
      ". To renew a CA, move its certificate (", expiring,
      ") away, keep its key, and repeat this command. Then copy the new file to all nodes and "
      "clients that have the old one");
  if (end > now) return Concat("only until ", DateOf(end), ", when a CA expires", advice);
  return absl::InvalidArgumentError(Concat("a CA has expired (on ", DateOf(end),
                                           "), so its certificates would not work", advice));
}

absl::StatusOr<std::string> AlternativeNames(const std::string& hosts) {
  std::string names = "DNS:localhost,IP:127.0.0.1,IP:::1";
  for (std::string host : std::vector<std::string>(absl::StrSplit(hosts, ',', absl::SkipEmpty()))) {
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    in6_addr address = {};
    const bool is_address = inet_pton(AF_INET, host.c_str(), &address) == 1 ||
                            inet_pton(AF_INET6, host.c_str(), &address) == 1;
    const bool is_name =
        ConsistsOf(host, ".-_*") && host.find_first_not_of("0123456789.") != std::string::npos;
    if (!is_address && !is_name) {
      return Refusal(host, "is neither the name nor the address of a host; give it without a port");
    }
    ConcatTo(&names, is_address ? ",IP:" : ",DNS:", host);
  }
  return names;
}

struct Wanted {
  bool for_peers = false;
  net::Subject subject;
};

absl::StatusOr<std::vector<Wanted>> Plan(const std::vector<std::string>& nodes) {
  std::vector<Wanted> wanted;
  std::set<std::string> named;
  for (const std::string& node : nodes) {
    const std::string id = node.substr(0, node.find('='));
    if (!ConsistsOf(id, "._-") || id.size() > kMaxNodeName) {
      return Refusal(id, Concat("cannot name a node's files: use up to ", kMaxNodeName,
                                " letters, digits, dots, dashes and underscores"));
    }
    if (id.ends_with("-client") || id == "peer-ca" || id == "client-ca" ||
        std::ranges::count(kRoles, id) > 0) {
      return Refusal(id, "cannot name a node's files: they would take the place of others");
    }
    if (!named.insert(id).second) return Refusal(id, "is named twice: write NODE=HOST,HOST");
    const absl::StatusOr<std::string> names =
        AlternativeNames(node.substr(std::min(id.size() + 1, node.size())));
    if (!names.ok()) return names.status();
    wanted.push_back({true, {id, "", "serverAuth,clientAuth", "URI:tidemark:node/" + id}});
    wanted.push_back({false, {id + "-client", "", "serverAuth", *names}});
  }
  for (const std::string_view role : kRoles) {
    wanted.push_back(
        {false, {std::string(role), "", "clientAuth", Concat("URI:tidemark:access/", role)}});
  }
  return wanted;
}

absl::Status Prepare(const std::string& directory) {
  if (MayExist(directory + "/peer-ca.key") || mkdir(directory.c_str(), 0700) == 0) {
    return absl::OkStatus();
  }
  if (errno != EEXIST) return SystemFailure(errno, Concat("cannot create ", directory));
  std::error_code error;
  if (fs::is_directory(directory, error) && fs::is_empty(directory, error)) return absl::OkStatus();
  if (error) return SystemFailure(error.value(), Concat("cannot list ", directory));
  return Refusal(directory,
                 "exists, and has no peer-ca.key: name a new directory, or the "
                 "one with the keys of the CAs");
}

// Locks the directory of `file`, so that concurrent commands do not undo each other's changes.
// Returns the descriptor that holds the lock, or -1. The file itself cannot be locked, because it
// gets replaced.
int LockDirectoryOf(const std::string& file) {
  std::error_code ignored;
  const fs::path directory = fs::weakly_canonical(file, ignored).parent_path() / ".";
  const int fd = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd >= 0) flock(fd, LOCK_EX);  // best effort: some file systems lack flock
  return fd;
}

// Replaces the last good line for `id` with `entry`, and removes the other good lines for `id`. All
// other bytes are kept.
std::string WithTokenReplaced(std::string_view text, const std::string& id,
                              std::string_view entry) {
  std::string result(text);
  const std::vector<TextLine> lines = AllTextLines(text);
  const auto offset = [text](std::string_view part) {
    return static_cast<size_t>(part.data() - text.data());
  };
  bool replaced = false;
  for (size_t i = lines.size(); i-- > 0;) {
    const std::string_view line = lines[i].text;
    const net::Tokens::Table tokens = net::Tokens::Parse(Concat(line, "\n"), "").table;
    if (!tokens.contains(id)) continue;
    if (std::exchange(replaced, true)) {
      result.erase(offset(line), offset(lines[i + 1].with_marks) - offset(line));
    } else {
      const std::string& hash = tokens.at(id).hash;
      result.replace(offset(line), line.rfind(hash) + hash.size(), entry);
    }
  }
  return result;
}

absl::Status StoreToken(const std::string& file, const std::string& id, std::string_view entry) {
  const absl::Cleanup unlock = [fd = LockDirectoryOf(file)] {
    if (fd >= 0) close(fd);
  };
  if (!MayExist(file)) return WriteSecret(file, O_APPEND, Concat(entry, "\n"));
  const absl::StatusOr<std::string> text = ReadWholeFile(file);
  if (!text.ok()) return text.status();
  const std::string replaced = WithTokenReplaced(*text, id, entry);
  // Check the result, so that a new token repairs a repeated id. Report the file's own problem,
  // because the result may have other line numbers.
  if (!net::Tokens::Parse(replaced, file).problem.ok()) {
    return net::Tokens::Parse(*text, file).problem;
  }
  if (replaced != *text) {
    if (access(file.c_str(), W_OK) != 0) return SystemFailure(errno, Concat("cannot write ", file));
    return WriteFileAtomically(file, replaced);
  }
  // If the file has CR line endings, append with CR too. A single LF would make the parser read all
  // earlier lines as one.
  const bool has_only_cr = text->find('\n') == text->npos && text->find('\r') != text->npos;
  const std::string_view end = has_only_cr ? "\r" : "\n";
  // An editor may have left the last line without a line ending.
  const bool is_open = !text->empty() && !text->ends_with(end);
  return WriteSecret(file, O_APPEND, Concat(is_open ? end : "", entry, end));
}

}  // namespace

absl::StatusOr<std::string> WriteCertificates(const std::string& directory,
                                              const std::vector<std::string>& nodes) {
  absl::StatusOr<std::vector<Wanted>> plan = Plan(nodes);
  if (!plan.ok()) return plan.status();
  if (absl::Status status = Prepare(directory); !status.ok()) return status;
  const absl::StatusOr<net::Authority> peers = AuthorityIn(directory, "peer-ca");
  if (!peers.ok()) return peers.status();
  const absl::StatusOr<net::Authority> clients = AuthorityIn(directory, "client-ca");
  if (!clients.ok()) return clients.status();
  absl::StatusOr<std::string> lifetime = Lifetime(directory, *peers, *clients);
  if (!lifetime.ok()) return lifetime;
  for (auto& [for_peers, subject] : *plan) {
    const std::string stem = Concat(directory, "/", subject.name);
    absl::StatusOr<std::string> key = KeyOf(stem);
    if (!key.ok()) return key;
    subject.key = *std::move(key);
    absl::Status status = Save(stem + ".pem", net::Issue(for_peers ? *peers : *clients, subject));
    if (!status.ok()) return status;
  }
  return Concat("wrote ", plan->size(), " certificates to ", directory, "; they are valid ",
                *lifetime);
}

absl::StatusOr<std::string> AddToken(const std::string& file, const std::string& id,
                                     const std::string& access) {
  if (!ConsistsOf(id, "-_@+")) {
    return Refusal(id, "is no id for a token: use letters, digits and -_@+");
  }
  const absl::StatusOr<net::Rights> rights = net::Rights::Parse(access);
  if (!rights.ok()) return rights.status();
  if (rights->access() == net::Access::kNone) {
    return Refusal(access, "allows nothing: to revoke a token, remove its line");
  }
  std::array<uint64_t, 4> bits = {};
  if (getentropy(bits.data(), sizeof bits) != 0) return SystemFailure(errno, "no random numbers");
  std::string secret;
  for (const uint64_t word : bits) AppendHex(word, 16, &secret);
  const std::string entry = Concat(id, " ", access, " ", net::Sha256(secret));
  if (absl::Status status = StoreToken(file, id, entry); !status.ok()) return status;
  return Concat(id, ".", secret);
}

}  // namespace tidemark::credentials
