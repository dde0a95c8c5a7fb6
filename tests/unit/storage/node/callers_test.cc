#include "node_fixture.hh"
#include "tests/unit/storage/directory/setting_op.hh"

namespace
{

class Callers : public NodeTest
{
  protected:
    enum err set(const Account &a, bool imported, uint64_t if_version)
    {
        Pb__Credentials c = PB__CREDENTIALS__INIT;
        Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
        (imported ? c.crypt : c.argon2id) = bytes_of(hash);
        op.account = a.id;
        op.credentials = &c;
        op.if_version = if_version;
        return call(a.shard, a.id, METHOD_CREDENTIALS_SET, &op.base).e();
    }
    uint64_t version(const Account &a)
    {
        Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
        req.account = a.id;
        Answer r = call(a.shard, a.id, METHOD_ACCOUNT, &req.base);
        EXPECT_EQ(OK, r.e());
        Pb__ReadAccountResult *res =
            pb__read_account_result__unpack(nullptr, r.meta.size(), (const uint8_t *)r.meta.data());
        uint64_t v = res == nullptr ? 0 : res->version;
        if (res != nullptr) {
            pb__read_account_result__free_unpacked(res, nullptr);
        }
        return v;
    }
    void back_as_frontend()
    {
        down();
        frontend_here = true;
        up();
        ASSERT_TRUE(eventually([&] { return rpc_client_connected(client); }));
    }

    const std::string hash = "a hash";
};

TEST_F(Callers, AFrontendGetsTheMapsChangesButIsNoSourceOfTables)
{
    Pb__ReadMap req = PB__READ_MAP__INIT;
    Pb__MapSince since = PB__MAP_SINCE__INIT;
    req.since = &since;
    since.leaders = true;
    up();
    back_as_frontend();
    EXPECT_EQ(OK, call(0, 0, METHOD_MAP, &req.base).e());
    since.requester_rpc = const_cast<char *>("tcp://127.0.0.1:1");
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_MAP, &req.base).e());
}

TEST_F(Callers, AFrontendReplacesAnImportedHashOnceAndNoOther)
{
    up();
    make_domain();
    Account old = make_account("old", 1);
    Account own = make_account("own", 2);
    ASSERT_EQ(OK, set(old, true, 0));
    ASSERT_EQ(OK, set(own, false, 0));
    back_as_frontend();
    EXPECT_EQ(ERR_PERM, set(old, false, 0)) << "a new password";
    EXPECT_EQ(ERR_STALE, set(old, false, version(old) + 1));
    EXPECT_EQ(OK, set(old, false, version(old)));
    EXPECT_EQ(ERR_PERM, set(old, false, version(old))) << "it is not imported any more";
    EXPECT_EQ(ERR_PERM, set(own, false, version(own)));
}

TEST_F(Callers, AFrontendListsDomainsAndCertificatesButNoUsersOrDkimKeys)
{
    up();
    make_domain();
    back_as_frontend();
    for (int what = 0; what < 3; what++) {
        Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
        req.what = static_cast<Pb__ReadDirectoryList__What>(what);
        EXPECT_EQ(req.what == PB__READ_DIRECTORY_LIST__WHAT__DOMAINS ? OK : ERR_PERM,
                  call(0, 0, METHOD_DIRECTORY_LIST, &req.base).e());
    }
    Pb__SettingChanges changes = PB__SETTING_CHANGES__INIT;
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.changes = &changes;
    req.kind = PB__SETTING_KIND__SETTING_ACME_DOMAIN;
    EXPECT_EQ(OK, call(0, 0, METHOD_SETTINGS, &req.base).e());
    req.kind = PB__SETTING_KIND__SETTING_DKIM;
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_SETTINGS, &req.base).e());
}

TEST_F(Callers, AFrontendWritesWhatAcmeKeepsByComparingAndRemovesOnlyHostNames)
{
    up();
    make_domain();
    back_as_frontend();
    auto write = [&](const SettingOp &o) { return call(0, 0, METHOD_SETTING_SET, &o.op.base).e(); };
    const std::pair<Pb__SettingKind, const char *> all[] = {{PB__SETTING_KIND__SETTING_ACME_DOMAIN, "example.test"},
                                                            {PB__SETTING_KIND__SETTING_ACME_HOST, "mx.test"},
                                                            {PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*"},
                                                            {PB__SETTING_KIND__SETTING_ACME_CHALLENGES, "*"},
                                                            {PB__SETTING_KIND__SETTING_ACME_LEASE, "*"},
                                                            {PB__SETTING_KIND__SETTING_REPORT_LEASE, "*"}};
    for (const auto &[kind, name] : all) {
        SettingOp o(kind, name);
        EXPECT_EQ(ERR_PERM, write(o)) << kind;
        o.op.compare = true;
        EXPECT_TRUE(eventually([&] { return write(o) == OK; })) << kind; /* once the level has risen */
        o.op.remove = true;
        EXPECT_EQ(kind == PB__SETTING_KIND__SETTING_ACME_HOST ? ERR_STALE : ERR_PERM, write(o)) << kind;
    }
    SettingOp dkim(PB__SETTING_KIND__SETTING_DKIM, "example.test");
    dkim.op.compare = true;
    EXPECT_EQ(ERR_PERM, write(dkim));
}

TEST_F(Callers, AFrontendNeitherReadsNorWritesTokensOrTotpSecrets)
{
    up();
    make_domain();
    make_account("alice", 1);
    back_as_frontend();
    SettingOp totp(PB__SETTING_KIND__SETTING_TOTP, "alice@example.test");
    Pb__ReadSettings secret = PB__READ_SETTINGS__INIT;
    Pb__ReadTokens read = PB__READ_TOKENS__INIT;
    Pb__OpTokenSet write = PB__OP_TOKEN_SET__INIT;
    secret.kind = totp.setting.kind;
    secret.name = totp.setting.name;
    read.id = write.remove = 1;
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_SETTINGS, &secret.base).e());
    secret.kind = PB__SETTING_KIND__SETTING_RECOVERY;
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_SETTINGS, &secret.base).e());
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_SETTING_SET, &totp.op.base).e());
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_TOKENS, &read.base).e());
    EXPECT_EQ(ERR_PERM, call(0, 0, METHOD_TOKEN_SET, &write.base).e());
}

TEST_F(Callers, AFrontendMarksAUserWithScriptsButNeverWritesGlobalOnes)
{
    up();
    make_domain();
    make_account("alice", 1);
    back_as_frontend();
    auto write = [&](const SettingOp &o) { return call(0, 0, METHOD_SETTING_SET, &o.op.base).e(); };
    SettingOp mark(PB__SETTING_KIND__SETTING_HAS_SCRIPTS, "alice@example.test");
    EXPECT_TRUE(eventually([&] { return write(mark) == OK; })); /* once the level has risen */
    mark.op.remove = true;
    EXPECT_EQ(ERR_PERM, write(mark));
    for (const char *owner : {"example.test", "*"}) {
        SettingOp global(PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, owner);
        EXPECT_EQ(ERR_PERM, write(global));
        global.op.compare = true;
        EXPECT_EQ(ERR_PERM, write(global));
    }
}

TEST_F(Callers, AFrontendWritesItsOwnPublicProfileButNotTheOperators)
{
    up();
    back_as_frontend();
    auto write = [&](const SettingOp &o) { return call(0, 0, METHOD_SETTING_SET, &o.op.base).e(); };
    SettingOp own(PB__SETTING_KIND__SETTING_PUBLIC, "frontends");
    EXPECT_TRUE(eventually([&] { return write(own) == OK; })); /* once the level has risen */
    own.op.remove = true;
    EXPECT_EQ(ERR_PERM, write(own));
    EXPECT_EQ(ERR_PERM, write({PB__SETTING_KIND__SETTING_PUBLIC, "operator"}));
}

TEST_F(Callers, AFrontendCallsWhatMailNeedsAndNothingElse)
{
    up();
    make_domain();
    Account a = make_account("alice", 1);
    back_as_frontend();
    unsigned refused = 0;
    for (unsigned m = 0; m <= METHOD_MAX; m++) {
        if (method_info(m) != nullptr && !method_allows(m, METHOD_CALLER_FRONTEND) &&
            !method_allows(m, METHOD_CALLER_FRONTEND_SOME)) {
            EXPECT_EQ(ERR_PERM, call(a.shard, a.id, m, nullptr).e()) << method_info(m)->name;
            refused++;
        }
    }
    EXPECT_GT(refused, 20u);
    EXPECT_EQ(OK, deliver(message("1"), a).e());
    EXPECT_EQ(1u, inbox(a).messages);
}

} // namespace
