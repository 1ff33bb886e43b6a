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
#include "node/net/access/tokens.h"

namespace tidemark::credentials {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 3> kRoles = {"read", "write", "admin"};
// The longest node name. A certificate's common name is limited to 64 bytes, and "-client" is
// appended to the node name.
constexpr size_t kMaxNodeNameBytes = 57;

absl::Status ErrnoError(int error, std::string_view action) {
  return absl::UnavailableError(Concat(action, ": ", std::generic_category().message(error)));
}

absl::Status InvalidInputError(std::string_view text, std::string_view reason) {
  return absl::InvalidArgumentError(Concat("\"", OneLine(text, 100), "\" ", reason));
}

// Returns true if `path` exists or the check fails, so that a later read reports the error.
bool MayExist(const std::string& path) {
  return access(path.c_str(), F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

bool IsAlphanumericOr(std::string_view text, std::string_view extra_characters) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(c) || extra_characters.contains(c);
  });
}

// Writes and fsyncs `text`. A new file is accessible only to its owner.
absl::Status WritePrivateFile(const std::string& path, int open_flag, std::string_view text) {
  const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | open_flag, 0600);
  if (fd < 0) return ErrnoError(errno, Concat("cannot write ", path));
  const off_t old_size = lseek(fd, 0, SEEK_END);
  errno = ENOSPC;  // a short write does not set errno
  const bool ok =
      std::cmp_equal(write(fd, text.data(), text.size()), text.size()) && fsync(fd) == 0;
  const int error = errno;
  // Undo a partial append: half a line would make the whole file unusable.
  if (!ok && old_size > 0) std::ignore = ftruncate(fd, old_size);
  if (!ok && old_size == 0 && open_flag == O_EXCL) unlink(path.c_str());
  close(fd);
  return ok ? absl::OkStatus() : ErrnoError(error, Concat("cannot write ", path));
}

// Returns the private key in `path_stem`.key, creating it if missing. Renewal reuses the key:
// otherwise a node that reloads during the renewal could read a key and a certificate that do not
// match.
absl::StatusOr<std::string> LoadOrCreateKey(const std::string& path_stem) {
  const std::string path = path_stem + ".key";
  if (MayExist(path)) return ReadWholeFile(path);
  absl::StatusOr<std::string> key = net::NewKey();
  if (!key.ok()) return key;
  if (absl::Status status = WritePrivateFile(path, O_EXCL, *key); !status.ok()) return status;
  return key;
}

absl::Status SaveCertificate(const std::string& path,
                             const absl::StatusOr<std::string>& certificate) {
  if (certificate.ok()) return WriteFileAtomically(path, *certificate);
  return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(certificate.status())));
}

absl::StatusOr<net::Authority> LoadOrCreateAuthority(const std::string& directory,
                                                     const std::string& name) {
  const std::string path_stem = Concat(directory, "/", name);
  const std::string path = path_stem + ".pem";
  const bool exists = MayExist(path);
  const absl::StatusOr<std::string> key =
      exists ? ReadWholeFile(path_stem + ".key") : LoadOrCreateKey(path_stem);
  if (!key.ok()) return key.status();
  if (!exists) {
    if (absl::Status status = SaveCertificate(path, net::NewAuthority(name, *key)); !status.ok()) {
      return status;
    }
  }
  const absl::StatusOr<std::string> certificate = ReadWholeFile(path);
  if (!certificate.ok()) return certificate.status();
  return net::Authority{*certificate, *key};
}

std::string FormatDate(absl::Time time) {
  return absl::FormatTime("%F %T UTC", time, absl::UTCTimeZone());
}

// A certificate is valid only while its CA is valid. Returns the end of a message that says how
// long new certificates will be valid, such as "for a year", or an error if a CA is not valid now.
absl::StatusOr<std::string> DescribeValidity(const std::string& directory,
                                             const net::Authority& peer_ca,
                                             const net::Authority& client_ca) {
  const absl::Time now = absl::Now();
  const absl::Time in_a_year = now + absl::Hours(24) * net::kDaysOfCertificate;
  absl::Time valid_until = in_a_year;
  std::string expiring_paths;
  for (const auto& [name, authority] :
       {std::pair("peer", &peer_ca), std::pair("client", &client_ca)}) {
    const std::string path = Concat(directory, "/", name, "-ca.pem");
    const absl::StatusOr<net::Period> period = net::PeriodOf(*authority);
    if (!period.ok()) {
      return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(period.status())));
    }
    if (const absl::Time valid_from = absl::FromTimeT(period->begin); valid_from > now) {
      return absl::InvalidArgumentError(Concat("the CA in ", path, " is not valid before ",
                                               FormatDate(valid_from),
                                               ": check this machine's clock"));
    }
    if (absl::FromTimeT(period->end) >= in_a_year) continue;
    valid_until = std::min(valid_until, absl::FromTimeT(period->end));
    ConcatTo(&expiring_paths, expiring_paths.empty() ? "" : " and ", path);
  }
  if (expiring_paths.empty()) return "for a year";
  const std::string advice =
      Concat(". To renew a CA, move its certificate (", expiring_paths,
             ") away, keep its key, and repeat this command. Append any revocation list to the new "
             "file. Then copy it to all nodes and clients that have the old one");
  if (valid_until > now) {
    return Concat("only until ", FormatDate(valid_until), ", when a CA expires", advice);
  }
  return absl::InvalidArgumentError(Concat("a CA has expired (on ", FormatDate(valid_until),
                                           "), so its certificates would not work", advice));
}

absl::StatusOr<std::string> SubjectAltNames(const std::string& hosts) {
  std::string names = "DNS:localhost,IP:127.0.0.1,IP:::1";
  for (std::string host : std::vector<std::string>(absl::StrSplit(hosts, ',', absl::SkipEmpty()))) {
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    in6_addr address = {};
    const bool is_address = inet_pton(AF_INET, host.c_str(), &address) == 1 ||
                            inet_pton(AF_INET6, host.c_str(), &address) == 1;
    const bool is_name = IsAlphanumericOr(host, ".-_*") &&
                         host.find_first_not_of("0123456789.") != std::string::npos;
    if (!is_address && !is_name) {
      return InvalidInputError(
          host, "is neither the name nor the address of a host; give it without a port");
    }
    ConcatTo(&names, is_address ? ",IP:" : ",DNS:", host);
  }
  return names;
}

struct CertificateRequest {
  bool is_for_peers = false;
  net::Subject subject;
};

absl::StatusOr<std::vector<CertificateRequest>> PlanCertificates(
    const std::vector<std::string>& nodes) {
  std::vector<CertificateRequest> requests;
  std::set<std::string> seen_ids;
  for (const std::string& node : nodes) {
    const std::string id = node.substr(0, node.find('='));
    if (!IsAlphanumericOr(id, "._-") || id.size() > kMaxNodeNameBytes) {
      return InvalidInputError(id,
                               Concat("cannot name a node's files: use up to ", kMaxNodeNameBytes,
                                      " letters, digits, dots, dashes and underscores"));
    }
    if (id.ends_with("-client") || id == "peer-ca" || id == "client-ca" ||
        std::ranges::count(kRoles, id) > 0) {
      return InvalidInputError(id,
                               "cannot name a node's files: they would take the place of others");
    }
    if (!seen_ids.insert(id).second) {
      return InvalidInputError(id, "is named twice: write NODE=HOST,HOST");
    }
    const absl::StatusOr<std::string> names =
        SubjectAltNames(node.substr(std::min(id.size() + 1, node.size())));
    if (!names.ok()) return names.status();
    requests.push_back({.is_for_peers = true,
                        .subject = {.name = id,
                                    .usages = "serverAuth,clientAuth",
                                    .alternative_names = "URI:tidemark:node/" + id,
                                    .keeps_serial = true}});
    requests.push_back(
        {.subject = {.name = id + "-client", .usages = "serverAuth", .alternative_names = *names}});
  }
  for (const std::string_view role : kRoles) {
    requests.push_back({.subject = {.name = std::string(role),
                                    .usages = "clientAuth",
                                    .alternative_names = Concat("URI:tidemark:access/", role),
                                    .keeps_serial = true}});
  }
  return requests;
}

// Issues a certificate for the key in `path_stem`.key, which is created if it is missing.
absl::StatusOr<std::string> IssueForKeyFile(const std::string& path_stem,
                                            const net::Authority& authority, net::Subject subject) {
  absl::StatusOr<std::string> key = LoadOrCreateKey(path_stem);
  if (!key.ok()) return key;
  subject.key = *std::move(key);
  absl::StatusOr<std::string> certificate = net::Issue(authority, subject);
  if (certificate.ok()) return certificate;
  return absl::InvalidArgumentError(Concat(path_stem, ".pem: ", MessageOf(certificate.status())));
}

// Writes the certificate `path_stem`.pem. A revoked key may have leaked, so it is replaced. Returns
// whether that has happened.
absl::StatusOr<bool> WriteCertificate(const std::string& path_stem, const net::Authority& authority,
                                      const std::string& ca_file, net::Subject subject) {
  const std::string path = path_stem + ".pem";
  const absl::StatusOr<std::string> former = MayExist(path) ? ReadWholeFile(path) : std::string();
  if (!former.ok()) return former.status();
  subject.former_certificate = *former;
  absl::StatusOr<std::string> certificate = IssueForKeyFile(path_stem, authority, subject);
  if (!certificate.ok()) return certificate.status();
  absl::StatusOr<bool> is_revoked =
      net::IsRevoked(subject.keeps_serial ? *certificate : *former, ca_file);
  if (!is_revoked.ok()) return is_revoked;
  if (*is_revoked) {
    const std::string key_path = path_stem + ".key";
    if (unlink(key_path.c_str()) != 0) return ErrnoError(errno, Concat("cannot remove ", key_path));
    certificate = IssueForKeyFile(path_stem, authority, subject);
    if (!certificate.ok()) return certificate.status();
  }
  if (absl::Status status = WriteFileAtomically(path, *certificate); !status.ok()) return status;
  return is_revoked;
}

absl::Status PrepareDirectory(const std::string& directory) {
  if (MayExist(directory + "/peer-ca.key") || mkdir(directory.c_str(), 0700) == 0) {
    return absl::OkStatus();
  }
  if (errno != EEXIST) return ErrnoError(errno, Concat("cannot create ", directory));
  std::error_code error;
  if (fs::is_directory(directory, error) && fs::is_empty(directory, error)) return absl::OkStatus();
  if (error) return ErrnoError(error.value(), Concat("cannot list ", directory));
  return InvalidInputError(directory,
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

// Replaces the last good line for `id` with `token_line`, and removes the other good lines for
// `id`. All other bytes are kept.
std::string WithTokenReplaced(std::string_view text, const std::string& id,
                              std::string_view token_line) {
  std::string result(text);
  const std::vector<TextLine> lines = AllTextLines(text);
  const auto offset_of = [text](std::string_view part) {
    return static_cast<size_t>(part.data() - text.data());
  };
  bool has_replaced = false;
  for (size_t i = lines.size(); i-- > 0;) {
    const std::string_view line = lines[i].text;
    const net::Tokens::Table tokens = net::Tokens::Parse(Concat(line, "\n"), "").table;
    if (!tokens.contains(id)) continue;
    if (std::exchange(has_replaced, true)) {
      result.erase(offset_of(line), offset_of(lines[i + 1].with_marks) - offset_of(line));
    } else {
      const std::string& hash = tokens.at(id).secret_hash;
      result.replace(offset_of(line), line.rfind(hash) + hash.size(), token_line);
    }
  }
  return result;
}

absl::Status StoreToken(const std::string& file, const std::string& id,
                        std::string_view token_line) {
  const absl::Cleanup unlock = [fd = LockDirectoryOf(file)] {
    if (fd >= 0) close(fd);
  };
  if (!MayExist(file)) return WritePrivateFile(file, O_APPEND, Concat(token_line, "\n"));
  const absl::StatusOr<std::string> text = ReadWholeFile(file);
  if (!text.ok()) return text.status();
  const std::string new_text = WithTokenReplaced(*text, id, token_line);
  // Check the result, so that a new token repairs a repeated id. Report the file's own problem,
  // because the result may have other line numbers.
  if (!net::Tokens::Parse(new_text, file).problem.ok()) {
    return net::Tokens::Parse(*text, file).problem;
  }
  if (new_text != *text) {
    if (access(file.c_str(), W_OK) != 0) return ErrnoError(errno, Concat("cannot write ", file));
    return WriteFileAtomically(file, new_text);
  }
  // If the file has CR line endings, append with CR too. A single LF would make the parser read all
  // earlier lines as one.
  const bool has_only_cr = !text->contains('\n') && text->contains('\r');
  const std::string_view line_ending = has_only_cr ? "\r" : "\n";
  // An editor may have left the last line without a line ending.
  const bool lacks_line_ending = !text->empty() && !text->ends_with(line_ending);
  return WritePrivateFile(file, O_APPEND,
                          Concat(lacks_line_ending ? line_ending : "", token_line, line_ending));
}

}  // namespace

absl::StatusOr<std::string> WriteCertificates(const std::string& directory,
                                              const std::vector<std::string>& nodes) {
  absl::StatusOr<std::vector<CertificateRequest>> requests = PlanCertificates(nodes);
  if (!requests.ok()) return requests.status();
  if (absl::Status status = PrepareDirectory(directory); !status.ok()) return status;
  const absl::StatusOr<net::Authority> peer_ca = LoadOrCreateAuthority(directory, "peer-ca");
  if (!peer_ca.ok()) return peer_ca.status();
  const absl::StatusOr<net::Authority> client_ca = LoadOrCreateAuthority(directory, "client-ca");
  if (!client_ca.ok()) return client_ca.status();
  absl::StatusOr<std::string> validity = DescribeValidity(directory, *peer_ca, *client_ca);
  if (!validity.ok()) return validity;
  std::string summary = Concat("wrote ", requests->size(), " certificates to ", directory,
                               "; they are valid ", *validity);
  for (const auto& [is_for_peers, subject] : *requests) {
    const std::string ca_file = Concat(directory, is_for_peers ? "/peer-ca.pem" : "/client-ca.pem");
    const absl::StatusOr<bool> has_new_key =
        WriteCertificate(Concat(directory, "/", subject.name), is_for_peers ? *peer_ca : *client_ca,
                         ca_file, subject);
    if (!has_new_key.ok()) return has_new_key.status();
    if (*has_new_key) {
      ConcatTo(&summary, ". ", subject.name, ".pem was revoked, so it has a new key in ",
               subject.name, ".key");
    }
  }
  return summary;
}

absl::StatusOr<std::string> AddToken(const std::string& file, const std::string& id,
                                     const std::string& access) {
  if (!IsAlphanumericOr(id, "-_@+")) {
    return InvalidInputError(id, "is no id for a token: use letters, digits and -_@+");
  }
  const absl::StatusOr<net::Rights> rights = net::Rights::Parse(access);
  if (!rights.ok()) return rights.status();
  if (rights->access() == net::Access::kNone) {
    return InvalidInputError(access, "allows nothing: to revoke a token, remove its line");
  }
  std::array<uint64_t, 4> random_words = {};
  if (getentropy(random_words.data(), sizeof random_words) != 0) {
    return ErrnoError(errno, "no random numbers");
  }
  std::string secret;
  for (const uint64_t word : random_words) AppendHex(word, 16, &secret);
  const std::string token_line = Concat(id, " ", access, " ", net::Sha256(secret));
  if (absl::Status status = StoreToken(file, id, token_line); !status.ok()) return status;
  return Concat(id, ".", secret);
}

}  // namespace tidemark::credentials
