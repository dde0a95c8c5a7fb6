/* Packed requests about tenants, and about the names that count against their limits. */
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

extern "C" {
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/usage.pb-c.h"
#include "storage/directory/tenants.h"
}

namespace tenant_requests
{

struct Request {
    enum method method;
    std::string op;
};

template <class Op> Request request(enum method m, const Op &op)
{
    std::string bytes(protobuf_c_message_get_packed_size(&op.base), 0);
    protobuf_c_message_pack(&op.base, reinterpret_cast<uint8_t *>(bytes.data()));
    return {m, bytes};
}

struct Terms {
    uint64_t domains = 0, users = 0, aliases = 0, quota_bytes = 0;
    bool suspended = false;
    std::string external_id = "";
};

inline Request tenant_set(std::string name, uint64_t version = 0, Terms terms = {}, bool remove = false)
{
    Pb__TenantLimits limits = PB__TENANT_LIMITS__INIT;
    Pb__Tenant t = PB__TENANT__INIT;
    Pb__OpTenantSet op = PB__OP_TENANT_SET__INIT;
    limits.domains = terms.domains;
    limits.users = terms.users;
    limits.aliases = terms.aliases;
    limits.quota_bytes = terms.quota_bytes;
    t.name = name.data();
    t.version = version;
    t.suspended = terms.suspended;
    t.external_id = terms.external_id.data();
    t.limits = &limits;
    op.tenant = &t;
    op.remove = remove;
    return request(METHOD_TENANT_SET, op);
}

inline Request domain_set(std::string name, bool remove = false)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    op.name = name.data();
    op.remove = remove;
    return request(METHOD_DOMAIN_SET, op);
}

inline Request domain_give(std::string name, uint64_t tenant, bool only_new = false, std::string spelling = "")
{
    char *spellings[] = {spelling.data()};
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    owner.tenant = tenant;
    owner.only_new = only_new;
    owner.spellings = spellings;
    owner.n_spellings = !spelling.empty();
    op.name = name.data();
    op.owner = &owner;
    return request(METHOD_DOMAIN_SET, op);
}

/* Without an owner, if `tenant` is 0. */
inline Request domain_order(std::string name, uint64_t tenant, std::string token = std::string(32, 'a'))
{
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    owner.tenant = tenant;
    op.name = name.data();
    op.owner = &owner;
    op.claim_token = token.data();
    return request(METHOD_DOMAIN_SET, op);
}

/* With a claimant the domain aside is NAME.00000007.invalid. */
inline Request domain_prove(std::string name, uint64_t generation, uint64_t claimant = 0)
{
    Pb__OpDomainProve op = PB__OP_DOMAIN_PROVE__INIT;
    op.name = name.data();
    op.generation = generation;
    op.claimant = claimant;
    op.aside = 7;
    return request(METHOD_DOMAIN_PROVE, op);
}

inline Request user_add(std::string name, uint64_t quota_bytes = 0)
{
    Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
    op.name = name.data();
    op.shards = 1;
    op.quota_bytes = quota_bytes;
    return request(METHOD_DIR_ACCOUNT_ADD, op);
}

inline Request users_add(std::vector<std::string> names, std::vector<uint64_t> quotas)
{
    std::vector<char *> list;
    Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    for (std::string &name : names) {
        list.push_back(name.data());
    }
    op.names = list.data();
    op.n_names = list.size();
    op.quota_bytes = quotas.data();
    op.n_quota_bytes = quotas.size();
    op.shards = 1;
    return request(METHOD_DIR_ACCOUNT_ADD_MANY, op);
}

inline Request user_remove(std::string name, bool name_only = false)
{
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    op.name = name.data();
    op.name_only = name_only;
    return request(METHOD_DIR_ACCOUNT_REMOVE, op);
}

inline Request user_rename(std::string from, std::string to, uint64_t account, uint64_t quota_bytes = 0,
                           bool alias_goes = false)
{
    Pb__OpDirAccountRename op = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    op.from = from.data();
    op.to = to.data();
    op.account = account;
    op.quota_bytes = quota_bytes;
    op.alias_goes = alias_goes;
    return request(METHOD_DIR_ACCOUNT_RENAME, op);
}

inline Request user_restore(std::string name, uint64_t account, uint64_t quota_bytes)
{
    Pb__OpDirAccountRestore op = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    op.name = name.data();
    op.account = account;
    op.shard = 1;
    op.quota_bytes = quota_bytes;
    return request(METHOD_DIR_ACCOUNT_RESTORE, op);
}

inline Request alias_set(std::string address, bool remove = false)
{
    char *targets[] = {const_cast<char *>("x@elsewhere.test"), const_cast<char *>("y@elsewhere.test")};
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    op.address = address.data();
    op.targets = targets;
    op.n_targets = remove ? 0 : 2;
    op.remove = remove;
    return request(METHOD_ALIAS_SET, op);
}

inline Request quota_reserve(std::string name, uint64_t account, uint64_t bytes, bool existing = false)
{
    Pb__QuotaReservation user = PB__QUOTA_RESERVATION__INIT, *users = &user;
    Pb__OpQuotaReserve op = PB__OP_QUOTA_RESERVE__INIT;
    user.name = name.data();
    user.account = account;
    user.bytes = bytes;
    op.users = &users;
    op.n_users = 1;
    op.existing = existing;
    return request(METHOD_QUOTA_RESERVE, op);
}

inline Request scope_revoke(uint64_t tenant = 0, uint64_t serial = 0)
{
    Pb__OpScopeRevoke op = PB__OP_SCOPE_REVOKE__INIT;
    op.tenant = tenant;
    op.serial = serial;
    return request(METHOD_SCOPE_REVOKE, op);
}

inline Request domain_rename(std::string from, std::string to, uint64_t from_tenant, uint64_t to_tenant,
                             bool finished = false)
{
    Pb__OpDomainRenameSet op = PB__OP_DOMAIN_RENAME_SET__INIT;
    op.from = from.data();
    op.to = to.data();
    op.from_tenant = from_tenant;
    op.to_tenant = to_tenant;
    op.finished = finished;
    return request(METHOD_DOMAIN_RENAME_SET, op);
}

inline Request usage_measure(uint64_t tenant, uint64_t bytes, bool incomplete = false)
{
    Pb__OpUsageMeasure op = PB__OP_USAGE_MEASURE__INIT;
    Pb__TenantSize size = PB__TENANT_SIZE__INIT, *sizes = &size;
    size.tenant = tenant;
    size.bytes = bytes;
    size.incomplete = incomplete;
    op.sizes = &sizes;
    op.n_sizes = 1;
    return request(METHOD_USAGE_MEASURE, op);
}

/* One message that shard 1 has just delivered. */
inline Request mail_count_add(std::string domain)
{
    Pb__OpMailCountsAdd op = PB__OP_MAIL_COUNTS_ADD__INIT;
    Pb__MailCounts row = PB__MAIL_COUNTS__INIT, *rows = &row;
    Pb__MailCount count = PB__MAIL_COUNT__INIT, *counts = &count;
    count.domain = domain.data();
    count.first_ms = UINT64_MAX;
    count.mail_in = row.shard = 1;
    row.counts = &counts;
    op.rows = &rows;
    op.n_rows = row.n_counts = 1;
    return request(METHOD_MAIL_COUNTS_ADD, op);
}

/* The request as a customer sends it whose rights were read at this serial. */
inline Request checked(const Request &r, uint64_t tenant, uint64_t serial)
{
    Pb__ScopeCheck check = PB__SCOPE_CHECK__INIT;
    Pb__ScopeChecked front = PB__SCOPE_CHECKED__INIT;
    check.tenant = tenant;
    check.serial = serial;
    front.check = &check;
    return {r.method, request(r.method, front).op + r.op};
}

/* --- on a shard_test::Shard --- */

template <class Shard> enum err run(Shard &s, const Request &r)
{
    return s.apply_head(s.head_of(r.method, 0, {}), r.op).status;
}

/* Its id is 0 if there is none. */
template <class Shard> struct dir_tenant tenant_of(Shard &s, const char *name)
{
    struct dir_tenant t = {};
    struct store store = {};
    memcpy(store.prefix, s.prefix, sizeof(store.prefix));
    EXPECT_EQ(OK, kv_begin(s.kv, false, &store.t));
    EXPECT_EQ(OK, store_optional(dir_tenant_find(&store, slice_str(name), &t)));
    kv_abort(store.t);
    return t;
}

/* All is 0 if there is none. */
template <class Shard> struct dir_domain domain_of(Shard &s, const char *name)
{
    struct dir_domain d = {};
    struct store store = {};
    memcpy(store.prefix, s.prefix, sizeof(store.prefix));
    EXPECT_EQ(OK, kv_begin(s.kv, false, &store.t));
    EXPECT_EQ(OK, store_optional(dir_domain_get(&store, slice_str(name), &d)));
    kv_abort(store.t);
    return d;
}

/* Adds the pending domain waits.test, and yields.test, which yields to the second tenant of the story. */
template <class Shard> void pending_story(Shard &s)
{
    ASSERT_EQ(OK, run(s, domain_order("waits.test", 0)));
    ASSERT_EQ(OK, run(s, domain_order("yields.test", 0)));
    ASSERT_EQ(OK, run(s, domain_prove("yields.test", domain_of(s, "yields.test").generation, tenant_of(s, "two").id)));
}

/* Gives example.test, where alice has account 1, to one of two tenants. */
template <class Shard> void story(Shard &s)
{
    ASSERT_EQ(OK, run(s, tenant_set("one", 0, {0, 0, 0, 0, false, "17"})));
    ASSERT_EQ(OK, run(s, tenant_set("two", 0, {0, 0, 0, 0, false, "18"})));
    ASSERT_EQ(OK, run(s, domain_give("example.test", tenant_of(s, "one").id)));
    ASSERT_EQ(OK, run(s, quota_reserve("alice@example.test", 1, 1000)));
}

/* Each of them succeeds after both stories, if empty.test is a domain. */
template <class Shard> std::vector<Request> sequels(Shard &s)
{
    const struct dir_tenant one = tenant_of(s, "one"), two = tenant_of(s, "two");
    return {tenant_set("three"),
            tenant_set("one", one.version, {1, 2, 3, 4, true, "19"}),
            tenant_set("two", two.version, {}, true),
            domain_give("example.test", two.id),
            domain_give("new.test", two.id, false, "empty.test"),
            domain_rename("example.test", "empty.test", one.id, 0),
            domain_order("new.test", two.id),
            domain_prove("waits.test", domain_of(s, "waits.test").generation),
            domain_prove("waits.test", domain_of(s, "waits.test").generation, two.id),
            domain_set("yields.test", true),
            scope_revoke(),
            scope_revoke(0, two.id + 1), /* ends the story's departure */
            user_rename("alice@example.test", "alice@empty.test", 1),
            user_remove("alice@example.test", true),
            checked(quota_reserve("alice@example.test", 1, 2000), one.id, 0)};
}

} // namespace tenant_requests
