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

Request tenant_set(std::string name, uint64_t version = 0, Terms terms = {}, bool remove = false);
Request domain_set(std::string name, bool remove = false);
Request domain_give(std::string name, uint64_t tenant, bool only_new = false, std::string spelling = "");

/* Without an owner, if `tenant` is 0. */
Request domain_order(std::string name, uint64_t tenant, std::string token = std::string(32, 'a'));

/* With a claimant the domain aside is NAME.00000007.invalid. */
Request domain_prove(std::string name, uint64_t generation, uint64_t claimant = 0);

Request user_add(std::string name, uint64_t quota_bytes = 0);
Request users_add(std::vector<std::string> names, std::vector<uint64_t> quotas);
Request user_remove(std::string name, bool name_only = false);
Request user_rename(std::string from, std::string to, uint64_t account, uint64_t quota_bytes = 0,
                    bool alias_goes = false);
Request user_restore(std::string name, uint64_t account, uint64_t quota_bytes);
Request alias_set(std::string address, bool remove = false);
Request quota_reserve(std::string name, uint64_t account, uint64_t bytes, bool existing = false);
Request scope_revoke(uint64_t tenant = 0, uint64_t serial = 0);
Request domain_rename(std::string from, std::string to, uint64_t from_tenant, uint64_t to_tenant,
                      bool finished = false);
Request usage_measure(uint64_t tenant, uint64_t bytes, bool incomplete = false);

/* One message that shard 1 has just delivered. */
Request mail_count_add(std::string domain);

/* The request as a customer sends it whose rights were read at this serial. */
Request checked(const Request &r, uint64_t tenant, uint64_t serial);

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
