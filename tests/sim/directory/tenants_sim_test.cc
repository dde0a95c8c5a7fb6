/* Several clients make, rename and remove the users and aliases of two tenants at once, change quotas and move a
 * domain, while nodes crash and leaders change. Each repeats its entry until it is answered. What is checked:
 *
 *     - on every replica the counts are those of the rows, and no tenant is above a limit
 *     - at the end the tenants have as many users as the answers say */
extern "C" {
#include "proto/cluster/level.h"
#include "storage/apply/context/entry.h"
#include "storage/check/check.h"
}

#include "names.h"
#include "tests/unit/storage/directory/tenant_requests.h"

using namespace tenant_requests;

namespace
{

const Terms TERMS = {2, 5, 3, 20};
const char *const DOMAINS[] = {"a.test", "b.test", "moving.test"};

class Customers : public cluster::World
{
  public:
    Customers(uint64_t seed, const cluster::Options &o) : World(seed, o)
    {
    }
    ~Customers() override
    {
        close();
    }

    uint64_t done = 0, refused = 0;

  private:
    struct Client {
        Request request;
        std::string entry, added;
        bool busy = false;
    };

    struct repl_fsm open(cluster::Node *n, uint32_t) override
    {
        const struct storage_fsm_config cfg = {};
        struct repl_fsm fsm = {};
        EXPECT_EQ(storage_fsm_new(&cfg, &machines_[n->id]), OK);
        storage_fsm_bind(machines_[n->id], &fsm);
        fsm.moved = [](void *ctx, const uint8_t *prefix) {
            storage_fsm_set_prefix(static_cast<struct storage_fsm *>(ctx), prefix);
        };
        return fsm;
    }

    void opened(cluster::Node *n, uint32_t, const uint8_t *prefix) override
    {
        storage_fsm_set_prefix(machines_[n->id], prefix);
    }

    void stopped(cluster::Node *n) override
    {
        storage_fsm_free(machines_[n->id]);
        machines_.erase(n->id);
    }

    void prepare() override
    {
        opening_ = {tenant_set("a", 0, TERMS), tenant_set("b", 0, TERMS), domain_give(DOMAINS[0], 1),
                    domain_give(DOMAINS[1], 2), domain_give(DOMAINS[2], 1)};
        prepared_ = true;
    }

    std::string some_name()
    {
        return std::to_string(below(6)) + "@" + DOMAINS[below(3)];
    }

    /* The account of a name may be out of date, and the request is then refused. */
    Request some_request(std::string *out_added)
    {
        const std::string name = some_name();
        switch (below(10)) {
        case 0:
            return user_remove(name);
        case 1:
            return user_rename(name, some_name(), accounts_[name]);
        case 2:
            return quota_reserve(name, accounts_[name], below(10));
        case 3:
            return checked(alias_set(name), 1 + below(2), below(40));
        case 4:
            return alias_set(name, true);
        case 5:
            return domain_give(DOMAINS[2], 1 + below(2));
        case 6:
            return scope_revoke();
        default:
            *out_added = name;
            return user_add(name, below(8));
        }
    }

    void answered(Client *c, const std::string &result)
    {
        const uint8_t *bytes = reinterpret_cast<const uint8_t *>(result.data());
        const enum err e = err_from_wire(get_le32(bytes));
        c->entry.clear();
        refused += e == ERR_QUOTA;
        done += e == OK;
        if (!opening_.empty()) {
            EXPECT_EQ(OK, e);
            opening_.pop_front();
        }
        users_ -= e == OK && c->request.method == METHOD_DIR_ACCOUNT_REMOVE;
        if (e == OK && c->request.method == METHOD_DIR_ACCOUNT_ADD) {
            Pb__OpDirAccountAddResult *added = pb__op_dir_account_add_result__unpack(
                nullptr, result.size() - APPLY_RESULT_HEAD_BYTES, bytes + APPLY_RESULT_HEAD_BYTES);
            accounts_[c->added] = added->account;
            pb__op_dir_account_add_result__free_unpacked(added, nullptr);
            users_++;
        }
    }

    void begin_request(Client *c, cluster::Node *n)
    {
        struct entry_head h = {};
        uint8_t head[ENTRY_HEAD_BYTES];
        c->request = opening_.empty() ? some_request(&c->added) : opening_.front();
        h.method = static_cast<uint16_t>(c->request.method);
        h.level = LEVEL_NOW;
        h.entry_ms = h.issue_ms = n->clock.wall_ms;
        h.request_id = rng_u128(rng());
        entry_head_encode(&h, head);
        c->entry = std::string(reinterpret_cast<char *>(head), sizeof(head)) + c->request.op;
    }

    void clients() override
    {
        for (Client &c : clients_) {
            cluster::Node *n = leader_of(0);
            const bool may_begin = prepared_ && !quiet() && (opening_.empty() || &c == clients_);
            if (n != nullptr && c.entry.empty() && may_begin && per_min(600)) {
                begin_request(&c, n);
            }
            if (n == nullptr || c.busy || c.entry.empty()) {
                continue;
            }
            cluster::Proposal p;
            p.data = c.entry;
            p.done = [this, &c](enum err status, const std::string &result) {
                c.busy = false;
                if (status == OK) {
                    answered(&c, result);
                }
            };
            c.busy = true;
            n->submit(p);
        }
    }

    bool idle() override
    {
        return std::all_of(std::begin(clients_), std::end(clients_), [](const Client &c) { return c.entry.empty(); });
    }

    void check_rows(cluster::Node *n, struct kv_txn *t, bool at_end) override
    {
        struct store s = {t, {}};
        struct check_config cfg = {};
        struct check_totals totals = {};
        int64_t users = 0;
        cfg.finding = [](void *, const struct check_finding *f) { ADD_FAILURE() << f->what; };
        if (volume_state_prefix(n->volume, shard_id{0}, s.prefix) != OK) {
            return;
        }
        EXPECT_EQ(OK, storage_check(t, s.prefix, &cfg, &totals));
        for (uint64_t id : {1, 2}) {
            struct dir_tenant tenant = {};
            ASSERT_EQ(OK, store_optional(dir_tenant_get(&s, id, &tenant)));
            for (int i = 0; i < DIR_LIMITS; i++) {
                EXPECT_LE(tenant.usage.of[i], tenant.limits[i]) << "measure " << i;
            }
            EXPECT_EQ(0u, tenant.usage.of[DIR_UNLIMITED_USERS]);
            users += static_cast<int64_t>(tenant.usage.of[DIR_USERS]);
        }
        if (at_end && volume_applied(n->volume, shard_id{0}) > 0) {
            EXPECT_EQ(users_, users) << "node " << n->id;
        }
    }

    std::map<uint64_t, struct storage_fsm *> machines_; /* by node */
    std::deque<Request> opening_;
    std::map<std::string, uint64_t> accounts_;
    Client clients_[4];
    int64_t users_ = 0;
    bool prepared_ = false;
};

TEST(DirectorySim, TenantsStayWithinTheirLimitsAndTheirCountsStayRight)
{
    const char *asked = getenv("PB_SIM_SEEDS");
    const uint64_t seeds = asked != nullptr ? std::stoull(asked) : 2;
    uint64_t done = 0, refused = 0;
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        Customers w(seed, names::faults(seed));
        w.run();
        done += w.done;
        refused += w.refused;
    }
    std::cout << done << " changes, " << refused << " refused by a limit\n";
    EXPECT_GT(done, 20 * seeds);
    EXPECT_GT(refused, 20 * seeds);
}

} // namespace
