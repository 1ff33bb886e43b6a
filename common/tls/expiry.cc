#include "common/tls/expiry.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::net {
namespace {

constexpr std::time_t kDay = 24 * 60 * 60;
constexpr std::time_t kWarningPeriod = 30 * kDay;

// Returns whether `ca` is or has signed `certificate`. Verifies the signature too, because
// X509_check_issued compares only names and key ids.
bool VouchesFor(X509* ca, X509* certificate) {
  const bool vouches =
      X509_cmp(ca, certificate) == 0 || (X509_check_issued(ca, certificate) == X509_V_OK &&
                                         X509_verify(certificate, X509_get0_pubkey(ca)) == 1);
  ERR_clear_error();
  return vouches;
}

// Returns whether the CA certificate `successor` replaces `ca`: it has the same name, extends the
// validity without a gap, and verifies each certificate of `in_use` that `ca` verifies.
bool Replaces(X509* successor, X509* ca, const std::vector<X509*>& in_use, std::time_t now) {
  if (X509_NAME_cmp(X509_get_subject_name(ca), X509_get_subject_name(successor)) != 0) return false;
  const std::time_t end = ValidityOf(ca).end;
  const Validity next = ValidityOf(successor);
  return next.end > end && next.begin <= std::max(end, now) &&
         std::ranges::all_of(in_use, [&](X509* certificate) {
           return !VouchesFor(ca, certificate) || VouchesFor(successor, certificate);
         });
}

std::vector<X509*> CasThatMatter(const std::vector<X509*>& all, Side side,
                                 const std::vector<X509*>& in_use, std::time_t now) {
  std::vector<X509*> cas;
  for (X509* const ca : all) {
    // Decide whether this CA's expiry matters. A side that accepts connections cannot know which CA
    // its next client needs, so every CA matters unless it expired long ago. For a side that only
    // connects, only the CAs in use matter, because its CA file may hold all system roots.
    const bool needed = (side != Side::kConnects && ValidityOf(ca).end >= now - kWarningPeriod) ||
                        std::ranges::any_of(in_use, [ca](X509* certificate) {
                          return VouchesFor(ca, certificate);
                        });
    const auto replaces = [&](X509* other) { return Replaces(other, ca, in_use, now); };
    if (needed && std::ranges::none_of(all, replaces)) cas.push_back(ca);
  }
  // Always report at least the CA that expires last, because no handshake can succeed after that.
  if (cas.empty()) cas.push_back(std::ranges::max(all, {}, ValidityOf));
  return cas;
}

}  // namespace

// Warn only in the last quarter of the lifetime, because short-lived certificates are usually
// renewed when a third is left.
bool NeedsRenewal(std::time_t remaining, std::time_t lifetime) {
  return remaining <= std::min(kWarningPeriod, lifetime / 4);
}

std::vector<Expiry> ExpiriesOf(const TlsFiles& files, Side side, const Identity* own,
                               const Trust* trust, std::vector<X509*> verified, std::time_t now) {
  std::vector<Expiry> expiries;
  const auto add = [&expiries](const X509* certificate, const char* what, const std::string& file) {
    expiries.push_back({ValidityOf(certificate), Concat(what, " in ", file)});
  };
  std::vector<X509*> in_use = std::move(verified);
  if (own != nullptr) {
    in_use.push_back(own->certificate());
    add(in_use.back(), "the certificate", files.certificate);
    for (int i = 0; i < sk_X509_num(own->chain()); ++i) {
      in_use.push_back(sk_X509_value(own->chain(), i));
      add(in_use.back(), "the certificate of a CA", files.certificate);
    }
  }
  if (trust != nullptr) {
    for (X509* const ca : CasThatMatter(trust->cas(), side, in_use, now)) add(ca, "a CA", files.ca);
  }
  std::ranges::sort(expiries, {}, &Expiry::validity);
  return expiries;
}

std::string WarningOf(const Expiry& expiry, std::time_t now) {
  const std::time_t end = expiry.validity.end;
  const std::time_t days = (end - now + kDay - 1) / kDay;
  const std::string when = end <= now  ? "has expired"
                           : days == 1 ? "expires within a day"
                                       : Concat("expires within ", days, " days");
  const std::time_t past = (now - end) / kDay;
  const std::string ago = past < 1 ? "" : Concat(" (", past, past == 1 ? " day" : " days", " ago)");
  return Concat(expiry.what, " ", when, ", at ", DateOf(end), ago,
                ": renew it. No new connection is accepted with an expired one");
}

}  // namespace tidemark::net
