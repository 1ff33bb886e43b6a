// Loads OpenSSL lazily, at the first call of one of its functions. Loading takes longer than
// everything else that a program does before main, and most processes use no TLS.
//
// Each function has a wrapper object of the same name here. In namespace tidemark::net, the wrapper
// hides OpenSSL's declaration, even inside OpenSSL's macros, so calls look as usual. Calling a
// function that is not listed gives a link error.
#ifndef TIDEMARK_COMMON_TLS_OPENSSL_H_
#define TIDEMARK_COMMON_TLS_OPENSSL_H_

#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <atomic>

namespace tidemark::net {

// Returns the address of a function of OpenSSL. Throws std::system_error, which says why, if the
// library cannot be loaded.
void* FindInOpenSsl(const char* name);

template <typename Function>
class OpenSslFunction {
 public:
  explicit constexpr OpenSslFunction(const char* name) : name_(name) {}

  operator Function*() {
    Function* found = found_;
    if (found == nullptr) found_ = found = reinterpret_cast<Function*>(FindInOpenSsl(name_));
    return found;
  }

 private:
  const char* const name_;
  std::atomic<Function*> found_ = nullptr;
};

// A smart-pointer deleter that calls the OpenSSL function `Free`.
template <auto& Free>
struct Freed {
  void operator()(auto* object) const { Free(object); }
};

#define TIDEMARK_OPENSSL(name) inline constinit OpenSslFunction<decltype(::name)> name(#name)

TIDEMARK_OPENSSL(ASN1_STRING_get0_data);
TIDEMARK_OPENSSL(ASN1_STRING_length);
TIDEMARK_OPENSSL(ASN1_TIME_to_tm);
TIDEMARK_OPENSSL(BIO_clear_flags);
TIDEMARK_OPENSSL(BIO_free);
TIDEMARK_OPENSSL(BIO_get_data);
TIDEMARK_OPENSSL(BIO_meth_new);
TIDEMARK_OPENSSL(BIO_meth_set_ctrl);
TIDEMARK_OPENSSL(BIO_meth_set_write);
TIDEMARK_OPENSSL(BIO_new);
TIDEMARK_OPENSSL(BIO_new_mem_buf);
TIDEMARK_OPENSSL(BIO_s_mem);
TIDEMARK_OPENSSL(BIO_set_data);
TIDEMARK_OPENSSL(BIO_set_flags);
TIDEMARK_OPENSSL(ERR_clear_error);
TIDEMARK_OPENSSL(ERR_peek_error);
TIDEMARK_OPENSSL(ERR_peek_last_error);
TIDEMARK_OPENSSL(ERR_reason_error_string);
TIDEMARK_OPENSSL(EVP_PKEY_free);
TIDEMARK_OPENSSL(GENERAL_NAMES_free);
TIDEMARK_OPENSSL(OPENSSL_sk_num);
TIDEMARK_OPENSSL(OPENSSL_sk_pop_free);
TIDEMARK_OPENSSL(OPENSSL_sk_value);
TIDEMARK_OPENSSL(PEM_X509_INFO_read_bio);
TIDEMARK_OPENSSL(PEM_read_bio_PrivateKey);
TIDEMARK_OPENSSL(PEM_read_bio_X509);
TIDEMARK_OPENSSL(PEM_read_bio_X509_AUX);
TIDEMARK_OPENSSL(SHA256);
TIDEMARK_OPENSSL(SSL_CTX_check_private_key);
TIDEMARK_OPENSSL(SSL_CTX_ctrl);
TIDEMARK_OPENSSL(SSL_CTX_free);
TIDEMARK_OPENSSL(SSL_CTX_get0_certificate);
TIDEMARK_OPENSSL(SSL_CTX_get0_privatekey);
TIDEMARK_OPENSSL(SSL_CTX_new);
TIDEMARK_OPENSSL(SSL_CTX_set1_cert_store);
TIDEMARK_OPENSSL(SSL_CTX_set_cert_verify_callback);
TIDEMARK_OPENSSL(SSL_CTX_set_num_tickets);
TIDEMARK_OPENSSL(SSL_CTX_set_options);
TIDEMARK_OPENSSL(SSL_CTX_set_verify);
TIDEMARK_OPENSSL(SSL_CTX_use_PrivateKey);
TIDEMARK_OPENSSL(SSL_CTX_use_cert_and_key);
TIDEMARK_OPENSSL(SSL_CTX_use_certificate);
TIDEMARK_OPENSSL(SSL_ctrl);
TIDEMARK_OPENSSL(SSL_do_handshake);
TIDEMARK_OPENSSL(SSL_free);
TIDEMARK_OPENSSL(SSL_get0_param);
TIDEMARK_OPENSSL(SSL_get0_peer_certificate);
TIDEMARK_OPENSSL(SSL_get0_verified_chain);
TIDEMARK_OPENSSL(SSL_get_error);
TIDEMARK_OPENSSL(SSL_get_peer_cert_chain);
TIDEMARK_OPENSSL(SSL_get_verify_result);
TIDEMARK_OPENSSL(SSL_has_pending);
TIDEMARK_OPENSSL(SSL_is_server);
TIDEMARK_OPENSSL(SSL_new);
TIDEMARK_OPENSSL(SSL_read_ex);
TIDEMARK_OPENSSL(SSL_set0_rbio);
TIDEMARK_OPENSSL(SSL_set0_wbio);
TIDEMARK_OPENSSL(SSL_set_accept_state);
TIDEMARK_OPENSSL(SSL_set_connect_state);
TIDEMARK_OPENSSL(SSL_set_rfd);
TIDEMARK_OPENSSL(SSL_shutdown);
TIDEMARK_OPENSSL(SSL_write_ex);
TIDEMARK_OPENSSL(TLS_method);
TIDEMARK_OPENSSL(X509_CRL_get0_by_cert);
TIDEMARK_OPENSSL(X509_CRL_get0_nextUpdate);
TIDEMARK_OPENSSL(X509_CRL_get_issuer);
TIDEMARK_OPENSSL(X509_INFO_free);
TIDEMARK_OPENSSL(X509_NAME_ENTRY_get_data);
TIDEMARK_OPENSSL(X509_NAME_cmp);
TIDEMARK_OPENSSL(X509_NAME_get_entry);
TIDEMARK_OPENSSL(X509_NAME_get_index_by_NID);
TIDEMARK_OPENSSL(X509_STORE_CTX_free);
TIDEMARK_OPENSSL(X509_STORE_CTX_get0_cert);
TIDEMARK_OPENSSL(X509_STORE_CTX_get0_chain);
TIDEMARK_OPENSSL(X509_STORE_CTX_get0_param);
TIDEMARK_OPENSSL(X509_STORE_CTX_init);
TIDEMARK_OPENSSL(X509_STORE_CTX_new);
TIDEMARK_OPENSSL(X509_STORE_CTX_set_error);
TIDEMARK_OPENSSL(X509_STORE_CTX_set_flags);
TIDEMARK_OPENSSL(X509_STORE_CTX_set_time);
TIDEMARK_OPENSSL(X509_STORE_add_cert);
TIDEMARK_OPENSSL(X509_STORE_free);
TIDEMARK_OPENSSL(X509_STORE_new);
TIDEMARK_OPENSSL(X509_STORE_set_flags);
TIDEMARK_OPENSSL(X509_VERIFY_PARAM_set1_host);
TIDEMARK_OPENSSL(X509_VERIFY_PARAM_set1_ip_asc);
TIDEMARK_OPENSSL(X509_VERIFY_PARAM_set_hostflags);
TIDEMARK_OPENSSL(X509_check_issued);
TIDEMARK_OPENSSL(X509_check_purpose);
TIDEMARK_OPENSSL(X509_cmp);
TIDEMARK_OPENSSL(X509_free);
TIDEMARK_OPENSSL(X509_get0_notAfter);
TIDEMARK_OPENSSL(X509_get0_notBefore);
TIDEMARK_OPENSSL(X509_get0_pubkey);
TIDEMARK_OPENSSL(X509_get_ext_by_NID);
TIDEMARK_OPENSSL(X509_get_ext_d2i);
TIDEMARK_OPENSSL(X509_get_subject_name);
TIDEMARK_OPENSSL(X509_self_signed);
TIDEMARK_OPENSSL(X509_up_ref);
TIDEMARK_OPENSSL(X509_verify);
TIDEMARK_OPENSSL(X509_verify_cert);
TIDEMARK_OPENSSL(X509_verify_cert_error_string);

#undef TIDEMARK_OPENSSL

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_OPENSSL_H_
