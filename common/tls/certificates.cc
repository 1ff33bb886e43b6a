#include "common/tls/certificates.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "common/text/trimmed.h"
#include "common/tls/piped_files.h"
#include "common/tls/problems.h"

namespace tidemark::net {
namespace {

constexpr std::string_view kWhatACaFileHas =
    "It has to have the CA's certificate, in PEM, and any revocation lists in PEM too";

absl::Status Unusable(std::string_view what, std::string_view file, std::string_view why,
                      std::string_view todo) {
  return absl::InvalidArgumentError(
      Concat("cannot use the ", what, " in ", file, ": ", why, ". ", todo));
}

bool IsBase64OfDer(std::string_view line) {
  return line.size() >= 60 && line.starts_with('M') && std::ranges::all_of(line, [](char c) {
           return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '+' || c == '/' ||
                  c == '=';
         });
}

// Follows the lines of a CA file, to find parts that are or may be revocation lists, but that
// OpenSSL would silently skip. Other text may stand between the blocks, as in a system's bundle.
class PemChecker {
 public:
  // Returns what is wrong with the next line, or an empty string.
  std::string_view Take(std::string_view line) {
    const bool begins = line.starts_with("-----BEGIN ") && line.ends_with("-----");
    is_cut_ = !in_block_ && (kListBegins.starts_with(line) || line.starts_with("-----BEGIN"));
    if (in_block_) {
      in_block_ = !line.starts_with("-----END ");
      return begins ? "the block above has no END line" : "";
    }
    if (line.starts_with('#')) return "";
    if (line == "Certificate Revocation List (CRL):") awaits_list_ = true;
    in_block_ = begins;
    if (line == kListBegins) {
      awaits_list_ = false;
      return "";
    }
    const bool is_marker = line.contains("-BEGIN") || line.contains("-END");
    if (is_marker && (line.contains(" CRL") || line.contains("PKCS7"))) {
      return "a revocation list must begin with -----BEGIN X509 CRL-----";
    }
    return IsBase64OfDer(line) ? "this Base64 has no BEGIN line" : "";
  }

  // Returns what is wrong if the file ends here, or an empty string. A last line with a line end is
  // not cut, even if it has only dashes, as in the output of `openssl s_client`.
  std::string_view End(bool has_line_end) const {
    if (in_block_ || (is_cut_ && !has_line_end)) return "the file ends within a block";
    return awaits_list_ ? "a revocation list is only described in text" : "";
  }

 private:
  static constexpr std::string_view kListBegins = "-----BEGIN X509 CRL-----";
  bool in_block_ = false;
  bool is_cut_ = false;       // the last line is the start of a BEGIN line
  bool awaits_list_ = false;  // the text of `openssl crl -text` has come, but not its block
};

// Returns the PEM text of a CA file, and repairs damage from concatenating or pasting. An error
// names the first unusable line.
absl::StatusOr<std::string> PemOf(std::string_view bytes) {
  std::string pem;
  PemChecker checker;
  size_t number = 0;
  const auto bad_line = [&number](std::string_view why) {
    return absl::InvalidArgumentError(Concat("line ", number, ": ", why));
  };
  for (const TextLine& line : AllTextLines(bytes)) {
    number = line.number;
    if (!line.problem.empty()) return bad_line(line.problem);
    if (std::ranges::any_of(line.text, [](unsigned char c) { return c < '\t'; })) {
      return bad_line("this is no text; convert DER to PEM");
    }
    const std::string lines = absl::StrReplaceAll(std::string(Trimmed(line.text)),
                                                  {{"----------BEGIN", "-----\n-----BEGIN"}});
    for (const TextLine& part : TextLines(lines)) {
      if (const std::string_view why = checker.Take(part.text); !why.empty()) return bad_line(why);
    }
    ConcatTo(&pem, lines, "\n");
  }
  const std::string_view at_end = checker.End(/*has_line_end=*/bytes.ends_with('\n'));
  if (!at_end.empty()) return bad_line(at_end);
  return pem;
}

// Converts `time` to Unix seconds. Returns 0 if it is malformed.
std::time_t SecondsOf(const ASN1_TIME* time) {
  std::tm parts = {};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

bool HasAlternativeNames(const X509* certificate) {
  return X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) >= 0;
}

std::string TextOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

// The password callback. Without one, OpenSSL would prompt on the terminal.
int GivePassword(char* into, int room, int /*encrypts*/, void* data) {
  const auto* password = static_cast<const std::string*>(data);
  if (password == nullptr || password->size() > static_cast<size_t>(room)) return 0;
  return static_cast<int>(password->copy(into, password->size()));
}

// `pem` must outlive the result.
std::unique_ptr<BIO, Freed<BIO_free>> ReaderOf(const std::string& pem) {
  BIO* const reader = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
  if (reader == nullptr) throw std::bad_alloc();
  return std::unique_ptr<BIO, Freed<BIO_free>>(reader);
}

// Returns why `file` could not be used, without repeating its name.
std::string WhyUnusable(const std::string& file, const absl::Status& read) {
  if (read.ok()) return TakeProblem();
  return absl::StrReplaceAll(MessageOf(read), {{Concat("cannot read ", file, ": "), ""}});
}

// Like SSL_CTX_use_certificate_chain_file, but reads from memory.
bool UseChain(const std::string& pem, SSL_CTX* context) {
  using Certificate = std::unique_ptr<X509, Freed<X509_free>>;
  ERR_clear_error();
  const auto reader = ReaderOf(pem);
  const Certificate own(PEM_read_bio_X509_AUX(reader.get(), nullptr, GivePassword, nullptr));
  if (own == nullptr || SSL_CTX_use_certificate(context, own.get()) != 1) return false;
  while (const Certificate above{PEM_read_bio_X509(reader.get(), nullptr, GivePassword, nullptr)}) {
    // This is the macro SSL_CTX_add1_chain_cert, without its C-style cast.
    if (SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, above.get()) != 1) return false;
  }
  // The end of the text is an error too.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return false;
  ERR_clear_error();
  return true;
}

bool UseKey(const std::string& pem, std::string password, SSL_CTX* context) {
  ERR_clear_error();
  const std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY_free>> key(
      PEM_read_bio_PrivateKey(ReaderOf(pem).get(), nullptr, GivePassword, &password));
  return key != nullptr && SSL_CTX_use_PrivateKey(context, key.get()) == 1 &&
         SSL_CTX_check_private_key(context) == 1;
}

absl::Status ReadKey(const TlsFiles& files, SSL_CTX* context) {
  absl::StatusOr<std::string> saved = "";
  if (!files.key_password.empty()) saved = ReadFileOrKept(files.key_password);
  const absl::StatusOr<std::string> clean = saved.ok() ? CleanText(*saved) : saved;
  if (!clean.ok()) {
    return Unusable("password", files.key_password, MessageOf(clean.status()), "It has to be text");
  }
  const absl::StatusOr<std::string> key = ReadFileOrKept(files.key);
  // Try the password both without and with its trailing spaces, which may be accidental or part of
  // the password.
  for (const std::string& text : {*clean, *saved}) {
    if (key.ok() && UseKey(*key, text.substr(0, text.find_first_of("\r\n")), context)) {
      return absl::OkStatus();
    }
  }
  return Unusable("key", files.key, WhyUnusable(files.key, key.status()),
                  Concat("It has to be that of ", files.certificate, ", in PEM, ",
                         files.key_password.empty()
                             ? "without a password unless a file with that is named"
                             : Concat("and its password the first line of ", files.key_password)));
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Trust>> Trust::Read(const std::string& file) {
  auto trust = std::make_shared<Trust>();
  trust->file_ = file;
  trust->store_.reset(X509_STORE_new(), Freed<X509_STORE_free>());
  if (trust->store_ == nullptr) throw std::bad_alloc();
  // An intermediate CA in the file is trusted without its root.
  X509_STORE_set_flags(trust->store(), X509_V_FLAG_PARTIAL_CHAIN);
  const absl::StatusOr<std::string> bytes = ReadFileOrKept(file);
  if (!bytes.ok()) return Unusable("CA", file, MessageOf(bytes.status()), kWhatACaFileHas);
  const absl::StatusOr<std::string> pem = PemOf(*bytes);
  if (!pem.ok()) return Unusable("CA", file, MessageOf(pem.status()), kWhatACaFileHas);
  trust->parts_.reset(
      PEM_X509_INFO_read_bio(ReaderOf(*pem).get(), nullptr, GivePassword, nullptr),
      [](STACK_OF(X509_INFO) * parts) { sk_X509_INFO_pop_free(parts, X509_INFO_free); });
  if (trust->parts_ == nullptr) return Unusable("CA", file, TakeProblem(), kWhatACaFileHas);
  for (int i = 0; i < sk_X509_INFO_num(trust->parts_.get()); ++i) {
    const X509_INFO* const part = sk_X509_INFO_value(trust->parts_.get(), i);
    if (part->crl != nullptr) trust->lists_.push_back(part->crl);
    if (part->x509 == nullptr) continue;
    if (X509_STORE_add_cert(trust->store(), part->x509) != 1) throw std::bad_alloc();
    trust->cas_.push_back(part->x509);
  }
  ERR_clear_error();
  if (!trust->cas_.empty()) return trust;
  return Unusable("CA", file, "it has no certificate", kWhatACaFileHas);
}

bool Trust::Verify(X509_STORE_CTX* verification) const {
  // If there are alternative names, ignore the common name. OpenSSL would still use it when those
  // are only URIs or IP addresses.
  if (HasAlternativeNames(X509_STORE_CTX_get0_cert(verification))) {
    X509_VERIFY_PARAM_set_hostflags(X509_STORE_CTX_get0_param(verification),
                                    X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  }
  if (X509_verify_cert(verification) != 1) return false;
  if (!IsRevoked(X509_STORE_CTX_get0_chain(verification))) return true;
  X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REVOKED);
  return false;
}

bool Trust::Accepts(X509* certificate, STACK_OF(X509) * chain,
                    std::optional<std::time_t> now) const {
  const std::unique_ptr<X509_STORE_CTX, Freed<X509_STORE_CTX_free>> verification(
      X509_STORE_CTX_new());
  if (verification == nullptr ||
      X509_STORE_CTX_init(verification.get(), store(), certificate, chain) != 1) {
    throw std::bad_alloc();
  }
  if (now) {
    X509_STORE_CTX_set_time(verification.get(), /*flags=*/0, *now);
  } else {
    X509_STORE_CTX_set_flags(verification.get(), X509_V_FLAG_NO_CHECK_TIME);
  }
  const bool accepted = Verify(verification.get());
  ERR_clear_error();
  return accepted;
}

X509* Trust::IssuerOf(X509* certificate) const {
  for (X509* const ca : cas_) {
    if (X509_check_issued(ca, certificate) == X509_V_OK) return ca;
  }
  return nullptr;
}

// Returns whether a certificate in the chain is revoked. OpenSSL's own check is unsuitable: it
// rejects every certificate whose CA has no current revocation list, and does not check above the
// first trusted CA.
bool Trust::IsRevoked(STACK_OF(X509) * chain) const {
  if (lists_.empty()) return false;
  std::vector<X509*> path;
  for (int i = 0; i < sk_X509_num(chain); ++i) path.push_back(sk_X509_value(chain, i));
  for (X509* above = IssuerOf(path.back()); above != nullptr && !std::ranges::contains(path, above);
       above = IssuerOf(above)) {
    path.push_back(above);
  }
  // Skip the root, which cannot revoke itself and often has the serial number 1.
  for (X509* const certificate : path) {
    if (certificate == path.back() && X509_self_signed(certificate, 0) == 1) continue;
    if (IsOnRevocationList(certificate)) return true;
  }
  return false;
}

// Looks the certificate up by issuer and serial number (RFC 5280, 4.1.2.2). The lists are trusted
// because they are in the CA file.
bool Trust::IsOnRevocationList(X509* certificate) const {
  return std::ranges::any_of(lists_, [certificate](X509_CRL* list) {
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(list, &entry, certificate) == 1;
  });
}

// An outdated revocation list causes no warning if the file also has a current list from the same
// issuer, as during a rotation.
void Trust::Warn(std::time_t now, std::vector<std::string>* warnings) const {
  const auto is_current = [now](const X509_CRL* list) {
    const ASN1_TIME* const next = X509_CRL_get0_nextUpdate(list);
    return next == nullptr || SecondsOf(next) > now;
  };
  for (const X509_CRL* const list : lists_) {
    if (std::ranges::any_of(lists_, [&](const X509_CRL* other) {
          return is_current(other) &&
                 X509_NAME_cmp(X509_CRL_get_issuer(list), X509_CRL_get_issuer(other)) == 0;
        })) {
      continue;
    }
    warnings->push_back(Concat("a revocation list in ", file_, " is outdated since ",
                               DateOf(SecondsOf(X509_CRL_get0_nextUpdate(list))),
                               ": replace it. It stays in use, and lacks what was revoked later"));
  }
}

absl::StatusOr<std::shared_ptr<const Identity>> Identity::Read(const TlsFiles& files) {
  auto own = std::make_shared<Identity>();
  own->file_ = files.certificate;
  own->holder_.reset(SSL_CTX_new(TLS_method()), Freed<SSL_CTX_free>());
  if (own->holder_ == nullptr) throw std::bad_alloc();
  const absl::StatusOr<std::string> pem = ReadFileOrKept(files.certificate);
  if (!pem.ok() || !UseChain(*pem, own->holder_.get())) {
    return Unusable("certificate", files.certificate, WhyUnusable(files.certificate, pem.status()),
                    "It has to be in PEM, and readable");
  }
  if (absl::Status read = ReadKey(files, own->holder_.get()); !read.ok()) return read;
  if (own->HasExpired(std::time(nullptr))) {
    return absl::InvalidArgumentError(
        Concat("the certificate in ", files.certificate, " has expired: renew it"));
  }
  return own;
}

STACK_OF(X509) * Identity::chain() const {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(holder_.get(), &chain);
  return chain;
}

std::string Identity::Flaw(Side side) const {
  const std::time_t begin = ValidityOf(certificate()).begin;
  if (begin > std::time(nullptr)) {
    return Concat("the certificate in ", file_, " is not valid before ", DateOf(begin),
                  ": compare the clocks of this machine and the CA's");
  }
  const auto lacks = [this](int purpose) {
    return X509_check_purpose(certificate(), purpose, /*ca=*/0) != 1;
  };
  const bool no_server = side != Side::kConnects && lacks(X509_PURPOSE_SSL_SERVER);
  const bool no_client = side != Side::kAccepts && lacks(X509_PURPOSE_SSL_CLIENT);
  if (!no_server && !no_client) return "";
  return Concat("the certificate in ", file_, " is for another purpose: it needs the key usages ",
                no_server ? "serverAuth" : "clientAuth", " and digitalSignature");
}

bool Identity::HasExpired(std::time_t now) const { return ValidityOf(certificate()).end <= now; }

Validity ValidityOf(const X509* certificate) {
  return {SecondsOf(X509_get0_notAfter(certificate)), SecondsOf(X509_get0_notBefore(certificate))};
}

std::string DateOf(std::time_t time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", absl::FromTimeT(time), absl::UTCTimeZone());
}

std::vector<std::string> UrisOf(const X509* certificate) {
  std::vector<std::string> uris;
  const auto add_host = [&uris](const ASN1_STRING* host) {
    uris.push_back(Concat("dns:", absl::AsciiStrToLower(TextOf(host))));
  };
  if (!HasAlternativeNames(certificate)) {
    const X509_NAME* const subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at >= 0) add_host(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  }
  const std::unique_ptr<GENERAL_NAMES, Freed<GENERAL_NAMES_free>> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_URI) uris.push_back(TextOf(name->d.uniformResourceIdentifier));
    if (name->type == GEN_DNS) add_host(name->d.dNSName);
  }
  return uris;
}

}  // namespace tidemark::net
