/* Which of several certificates a client gets. */
#include <map>

extern "C" {
#include "frontend/net/tls_internal.h"
#include "proto/base/scope.h"
}

#include "tls_fixture.h"

using namespace net_test;

namespace
{

const Terms kSelfSigned, kValid = {-3600, 86400, "authority"}, kExpired = {-7200, -3600, "authority"},
                         kNotYet = {3600, 7200, "authority"};

/* Each certificate has a label as its common name. The host is host.example. */
class TlsChoice : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(OK, certs.open());
    }
    void file(const std::string &label, const std::string &names, const Terms &terms)
    {
        certs.add(label, names);
        certs.replace(certs.paths.size() / 2 - 1, make_certificate(label, names, nullptr, terms));
        ASSERT_EQ(OK, certs.reload());
    }
    void issued(const std::string &label, const std::string &name, const Terms &terms = kValid)
    {
        Pem pem = make_certificate(label, name, nullptr, terms);
        tls_identity *id;
        SCOPED_BUF(why, 1024);
        ASSERT_EQ(OK, tls_identity_parse(slice_str(pem.cert.c_str()), slice_str(pem.key.c_str()), &id, &why));
        EXPECT_EQ(OK, tls_context_put(certs.ctx, name.c_str(), &id, 1));
        tls_identity_unref(id);
    }
    std::string shown(const char *server_name)
    {
        char label[64] = "none";
        bssl::UniquePtr<SSL> ssl(SSL_new(certs.ctx->ssl_ctx));
        if (tls_context_serve(certs.ctx, server_name, ssl.get())) {
            X509_NAME *subject = X509_get_subject_name(SSL_get_certificate(ssl.get()));
            X509_NAME_get_text_by_NID(subject, NID_commonName, label, sizeof(label));
        }
        return label;
    }
    /* Whether they are self-signed, by name. */
    using InUse = std::multimap<std::string, bool>;
    InUse in_use()
    {
        InUse all;
        auto note = [](void *user, const char *name, const tls_facts *facts) {
            static_cast<InUse *>(user)->emplace(name, facts->self_signed);
        };
        tls_context_each(certs.ctx, note, &all);
        return all;
    }
    Certs certs;
};

TEST_F(TlsChoice, a_file_that_is_not_valid_shadows_no_valid_one)
{
    file("expired", "host.example,a.example,b.wild.example,only.example", kExpired);
    file("not yet", "a.example", kNotYet);
    EXPECT_EQ("expired", shown(nullptr));
    file("first", "a.example,host.example", kValid);
    file("second", "a.example", kValid);
    file("wildcard", "*.wild.example", kValid);
    EXPECT_EQ("first", shown("A.example"));
    EXPECT_EQ("wildcard", shown("b.wild.example"));
    EXPECT_EQ("expired", shown("only.example"));
    EXPECT_EQ("first", shown(nullptr));
    EXPECT_EQ((InUse{{"only.example", false}, {"a.example", false}, {"*.wild.example", false}}), in_use());
}

TEST_F(TlsChoice, a_self_signed_file_yields_to_an_issued_certificate)
{
    file("own", "host.example", kSelfSigned);
    issued("old", "host.example", kExpired);
    EXPECT_EQ("own", shown("host.example"));
    EXPECT_EQ((InUse{{"host.example", true}}), in_use());
    issued("issued", "host.example");
    for (const char *name : {"host.example", "unknown.example", static_cast<const char *>(nullptr)}) {
        EXPECT_EQ("issued", shown(name));
    }
    EXPECT_EQ((InUse{{"host.example", false}}), in_use());
}

TEST_F(TlsChoice, a_self_signed_file_yields_to_an_authoritys_file_with_the_name_itself)
{
    file("own", "host.example", kSelfSigned);
    file("wildcard", "*.example", kValid);
    file("expired", "host.example", kExpired);
    EXPECT_EQ("own", shown("host.example"));
    EXPECT_EQ("own", shown(nullptr));
    file("certbot", "host.example", kValid);
    EXPECT_EQ("certbot", shown("host.example"));
    EXPECT_EQ("certbot", shown(nullptr));
}

TEST_F(TlsChoice, a_file_from_an_authority_yields_only_when_it_has_expired)
{
    file("bought", "host.example,*.wild.example", kValid);
    file("expired", "a.example", kExpired);
    for (const char *name : {"host.example", "b.wild.example", "a.example"}) {
        issued("issued", name);
    }
    EXPECT_EQ("bought", shown("host.example"));
    EXPECT_EQ("bought", shown(nullptr));
    EXPECT_EQ("bought", shown("b.wild.example"));
    EXPECT_EQ("issued", shown("a.example"));
}

TEST_F(TlsChoice, of_two_issued_ones_the_longer_lasting_is_in_use)
{
    issued("older", "a.example");
    issued("newer", "A.example", {-60, 2 * 86400, "authority"}); /* from another source */
    EXPECT_EQ("newer", shown("a.example"));
}

TEST_F(TlsChoice, without_files_it_works_from_the_first_issued_certificate_on)
{
    EXPECT_FALSE(tls_context_usable(certs.ctx));
    EXPECT_EQ("none", shown("a.example"));
    issued("a", "a.example");
    EXPECT_TRUE(tls_context_usable(certs.ctx));
    EXPECT_EQ("a", shown(nullptr));
    issued("host", "host.example");
    ASSERT_EQ(OK, certs.reload());
    EXPECT_EQ("host", shown(nullptr));
    EXPECT_EQ("a", shown("a.example"));
    EXPECT_EQ(OK, tls_context_put(certs.ctx, "a.example", nullptr, 0));
    EXPECT_EQ("host", shown("a.example"));
}

TEST_F(TlsChoice, a_broken_file_keeps_its_own_old_certificate_when_the_list_changes)
{
    file("host", "host.example", kValid);
    file("a", "a.example", kValid);
    file("b", "b.example", kValid);
    certs.paths.erase(certs.paths.begin() + 2, certs.paths.begin() + 4);
    write_file(certs.paths[2], "cut");
    ASSERT_EQ(OK, certs.reload());
    EXPECT_EQ("host", shown("a.example"));
    EXPECT_EQ("b", shown("b.example"));
}

} // namespace
