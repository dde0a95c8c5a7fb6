#include "expiry.h"

#include <array>
#include <optional>
#include <random>

extern "C" {
#include "proto/base/scope.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/driver/autoexpunge.h"
#include "storage/mailbox/ahead.h"
}

#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/apply/move_rig.h"

namespace expiry
{

namespace
{

using namespace move_test;

constexpr uint64_t kDay = DAY_MS;
constexpr int kDays = 300;
constexpr int kStepsMax = 200;
const std::vector<std::string> kNames = {"Trash", "Papierkorb", "Receipts",   "Junk", "Spam",
                                         "Work",  "Trash/Old",  "Receipts/A", "News", "Papierkorb/Old"};

struct Rule {
    uint64_t age_ms; /* 0: never */
    uint64_t id;
};
/* The key is a mailbox's name, "\\Trash" or "\\Junk". */
using Scope = std::map<std::string, Rule>;
using Scopes = std::array<Scope, AUTOEXPUNGE_SCOPES>;

struct Folder {
    std::string name;
    uint32_t use = 0;
    std::map<uint32_t, uint64_t> saved_ms;       /* By UID, in true time. 0: the message was imported. */
    std::map<uint64_t, uint64_t> under_since_ms; /* By rule: when the folder first came under it. */
    uint64_t upset_ms = 0;                       /* The last import or restore. */
};

class World
{
  public:
    World(uint64_t seed, Happened *h) : random(seed), happened(*h), has_jumps(seed % 2 == 0)
    {
        rig.directory.level = rig.one.level = rig.two.level = LEVEL_NOW;
        const import_requests::Run importer(kAlice, 77);
        for (const auto &r :
             {import_requests::Run(kAlice).set_source("old"), importer.freeze(), importer.make_local()}) {
            EXPECT_EQ(OK, send(r));
        }
        observe();
    }

    void run()
    {
        for (int day = 0; day < kDays && !testing::Test::HasFailure(); day++) {
            for (uint64_t n = below(4); n > 0; n--) {
                disturb();
            }
            if (below(10) != 0) {
                visit(true);
            }
            pass(kDay / 2 + below(kDay));
        }
        settle();
    }

  private:
    uint64_t below(uint64_t n)
    {
        return random() % n;
    }
    Shard &home()
    {
        return rig.shard(shard);
    }
    enum err send(const import_requests::Request &r)
    {
        return home().apply_head(home().head_of(r.method, kAlice, {}), r.op, r.body).status;
    }
    void pass(uint64_t ms)
    {
        true_ms += ms;
        rig.directory.now_ms = rig.one.now_ms = rig.two.now_ms = true_ms + static_cast<uint64_t>(clock_error_ms);
    }

    /* --- the model --- */

    /* It follows the manual, and shares no code with storage. */
    std::optional<Rule> rule_for(const Scopes &rules, const Folder &f) const
    {
        std::vector<std::string> keys = {f.name};
        for (const auto &[id, other] : folders) {
            if (other.use == SPECIAL_USE_TRASH && (other.name == "Trash" || other.name == "Papierkorb") &&
                (f.name + "/").rfind(other.name + "/", 0) == 0) {
                keys.insert(keys.end(), {other.name, "\\Trash"});
            }
        }
        if (f.use == SPECIAL_USE_JUNK && (f.name == "Junk" || f.name == "Spam")) {
            keys.push_back("\\Junk");
        }
        for (const Scope &scope : rules) {
            for (const std::string &key : keys) {
                if (scope.count(key) != 0 && (key == f.name || key[0] == '\\' || scope.at(key).age_ms == 0)) {
                    return scope.at(key);
                }
            }
        }
        return std::nullopt;
    }

    std::vector<uint32_t> uids_in(uint64_t mailbox)
    {
        const Result r = home().fetch(kAlice, mailbox, uid_range(1, UINT32_MAX - 1), 0);
        return column<uint32_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->uid);
    }

    void observe_folder(const Pb__MailboxInfo &m, bool imports, Folder *f)
    {
        std::map<uint32_t, uint64_t> saved_ms;
        f->name = m.name;
        f->use = m.special_use;
        for (uint32_t uid : uids_in(m.mailbox)) {
            const bool is_new = f->saved_ms.count(uid) == 0;
            saved_ms[uid] = !is_new ? f->saved_ms[uid] : imports ? 0 : true_ms;
            f->upset_ms = is_new && imports ? true_ms : f->upset_ms;
        }
        f->saved_ms = saved_ms;
    }

    /* Reads the account as a client would. */
    void observe(bool imports = false)
    {
        Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
        q.account = kAlice;
        const Result r = home().read(METHOD_MAILBOXES, &q.base);
        ASSERT_EQ(OK, r.status);
        const auto list = UNPACK(Pb__ReadMailboxesResult, pb__read_mailboxes_result, r);
        std::map<uint64_t, Folder> now;
        for (size_t i = 0; i < list->n_mailboxes; i++) {
            const Pb__MailboxInfo &m = *list->mailboxes[i];
            if (m.mailbox != 0) {
                observe_folder(m, imports, &(now[m.mailbox] = folders[m.mailbox]));
            }
        }
        folders = now;
        for (auto &[id, f] : folders) {
            if (const auto rule = rule_for(scopes, f)) {
                f.under_since_ms.emplace(rule->id, true_ms);
            }
        }
    }

    /* `rules` are those that the directory had when the step asked. The folder's name is the present one. */
    void check_removal(const Scopes &rules, const Folder &f, uint64_t saved_ms)
    {
        const std::optional<Rule> rule = rule_for(rules, f);
        ASSERT_TRUE(rule && rule->age_ms != 0) << "no rule removes mail from " << f.name;
        const uint64_t grace_ms = std::min(rule->age_ms, GRACE_MS_MAX);
        ASSERT_TRUE(f.under_since_ms.count(rule->id)) << f.name << " has only now come under its rule";
        EXPECT_GE(true_ms, f.under_since_ms.at(rule->id) + grace_ms) << f.name << " had no grace period";
        EXPECT_GE(true_ms, f.upset_ms + grace_ms) << f.name << " had no grace period after an import or a restore";
        EXPECT_GE(true_ms, saved_ms + (has_jumps ? grace_ms : rule->age_ms))
            << "a message in " << f.name << " was too young";
        happened[saved_ms == 0 ? "imported messages expunged" : "messages expunged"]++;
    }

    /* --- what people and clocks do --- */

    Folder &any_folder(uint64_t *out_id = nullptr)
    {
        const auto at = std::next(folders.begin(), static_cast<long>(below(folders.size())));
        if (out_id != nullptr) {
            *out_id = at->first;
        }
        return at->second;
    }

    void move_message()
    {
        uint64_t id;
        const Folder &from = any_folder(&id);
        if (!from.saved_ms.empty()) {
            home().move(kAlice, id, uids({from.saved_ms.begin()->first}), any_folder().name);
        }
    }

    void rename_folder()
    {
        const std::string from = any_folder().name;
        if (from != "INBOX") {
            happened["folders renamed"] += home().rename(kAlice, from, kNames[below(kNames.size())]).status == OK;
        }
    }

    void replace_folder()
    {
        const std::string name = kNames[below(kNames.size())];
        if (home().create(kAlice, name).status != OK && name != "Trash" && name != "Papierkorb" && below(3) == 0) {
            home().remove(kAlice, name);
            home().purge_all();
        }
    }

    void store_rules(size_t scope)
    {
        std::string name = scope == AUTOEXPUNGE_USER ? user : scope == AUTOEXPUNGE_DOMAIN ? "example.test" : "*";
        std::vector<Pb__AutoexpungeRule> rules;
        std::vector<Pb__AutoexpungeRule *> list;
        for (const auto &[key, rule] : scopes[scope]) {
            Pb__AutoexpungeRule &r = rules.emplace_back(Pb__AutoexpungeRule PB__AUTOEXPUNGE_RULE__INIT);
            r.use = key == "\\Trash" ? SPECIAL_USE_TRASH : key == "\\Junk" ? SPECIAL_USE_JUNK : SPECIAL_USE_NONE;
            r.mailbox = const_cast<char *>(r.use == SPECIAL_USE_NONE ? key.c_str() : "");
            r.age_ms = rule.age_ms;
            r.set_ms = rule.id;
        }
        for (Pb__AutoexpungeRule &r : rules) {
            list.push_back(&r);
        }
        Pb__Autoexpunge value = PB__AUTOEXPUNGE__INIT;
        Pb__Setting setting = PB__SETTING__INIT;
        Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
        value.rules = list.data();
        value.n_rules = list.size();
        setting.kind = PB__SETTING_KIND__SETTING_AUTOEXPUNGE;
        setting.name = name.data();
        setting.autoexpunge = &value;
        op.setting = &setting;
        ASSERT_EQ(OK, rig.directory.apply(METHOD_SETTING_SET, &op.base, 0).status);
    }

    void change_rule()
    {
        const char *const keys[] = {"\\Trash", "\\Trash", "\\Junk", "News", "Trash", "Trash/Old"};
        const uint64_t ages_ms[] = {0, 2 * kDay, 2 * kDay, 10 * kDay, 45 * kDay};
        const size_t scope = below(AUTOEXPUNGE_SCOPES);
        const std::string key = keys[below(std::size(keys))];
        if (below(3) == 0) {
            scopes[scope].erase(key);
        } else {
            scopes[scope][key] = {ages_ms[below(std::size(ages_ms))], ++serial};
        }
        store_rules(scope);
    }

    /* The directory changes first, and the shard at the next call. */
    void rename_user()
    {
        if (shard_knows_name) {
            std::string from = user;
            user = "renamed" + std::to_string(++serial) + "@example.test";
            Pb__OpDirAccountRename op = PB__OP_DIR_ACCOUNT_RENAME__INIT;
            op.from = from.data();
            op.to = user.data();
            op.account = kAlice;
            ASSERT_EQ(OK, rig.directory.apply(METHOD_DIR_ACCOUNT_RENAME, &op.base, 0).status);
        } else {
            Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
            op.account = kAlice;
            op.name = user.data();
            ASSERT_EQ(OK, home().apply(METHOD_ACCOUNT_RENAME, &op.base, kAlice).status);
        }
        shard_knows_name = !shard_knows_name;
    }

    void import_message()
    {
        const Mail m = simple_mail(static_cast<int>(++serial));
        import_requests::Letter letter = {static_cast<uint32_t>(serial), m.raw, m.record};
        std::string file = std::to_string(serial);
        file.resize(IMPORT_FILE_BYTES, '-');
        happened["imports"] += send(import_requests::Run(kAlice).late({any_folder().name}, 0, letter, file)) == OK;
        observe(true);
    }

    void restore()
    {
        struct store s = {};
        struct account_id before = {kAlice - 1};
        memcpy(s.prefix, home().prefix, sizeof(s.prefix));
        ASSERT_EQ(OK, kv_begin(home().kv, true, &s.t));
        EXPECT_EQ(OK, ahead_accounts(&s, 1, {}, &before));
        ASSERT_EQ(OK, kv_commit(s.t));
        for (auto &[id, f] : folders) {
            f.upset_ms = true_ms;
        }
        happened["restores"]++;
    }

    void move_account()
    {
        if (shard == 1 && shard_knows_name && rig.start() == OK && rig.run()) {
            shard = 2;
            happened["account moves"]++;
        }
    }

    /* A message that is saved under a wrong clock keeps its wrong date. */
    void jump_clock()
    {
        const int64_t days[] = {-400, -20, 20, 400};
        const bool is_brief = below(2) == 0;
        const int64_t before_ms = clock_error_ms;
        clock_error_ms = before_ms != 0 ? 0 : days[below(std::size(days))] * static_cast<int64_t>(kDay);
        pass(0);
        home().append(kAlice, any_folder().name, simple_mail(static_cast<int>(++serial)));
        clock_error_ms = is_brief ? 0 : clock_error_ms;
        pass(0);
        happened["clock jumps"]++;
    }

    void disturb()
    {
        const uint64_t what = below(200);
        if (what < 100) {
            home().append(kAlice, any_folder().name, simple_mail(static_cast<int>(++serial)));
        } else if (what < 140) {
            move_message();
        } else if (what < 160) {
            rename_folder();
        } else if (what < 168) {
            replace_folder();
        } else if (what < 184) {
            change_rule();
        } else if (what < 186 || !shard_knows_name) {
            rename_user();
        } else if (what < 193) {
            import_message();
        } else if (what < 195) {
            restore();
        } else if (what < 196) {
            move_account();
        } else if (has_jumps) {
            jump_clock();
        }
        observe();
    }

    /* --- the leader's job (storage/node/jobs/autoexpunge_job.c) --- */

    void interleave(bool disturbs)
    {
        if (disturbs && below(8) == 0) {
            disturb();
        }
    }

    enum err propose(Shard &at, const struct autoexpunge_request &request, const Scopes &rules)
    {
        const std::map<uint64_t, Folder> before = folders;
        const std::string op(reinterpret_cast<const char *>(request.op.p), request.op.n);
        const enum err e = apply_packed(at, request.method, kAlice, op).status;
        observe();
        for (const auto &[id, f] : before) {
            for (const auto &[uid, saved_ms] : f.saved_ms) {
                if (folders.at(id).saved_ms.count(uid) == 0) {
                    check_removal(rules, f, saved_ms);
                }
            }
        }
        happened["stale requests"] += e == ERR_STALE;
        return e;
    }

    enum err step(uint32_t leader, bool disturbs, struct autoexpunge_visit *io)
    {
        Shard &at = rig.shard(leader);
        Pb__ReadAutoexpunge q = PB__READ_AUTOEXPUNGE__INIT;
        struct autoexpunge_request request;
        SCOPED_ARENA(arena, 1 << 20);
        q.account = kAlice;
        TRY(rig.with(leader,
                     [&](const struct store *s) { return autoexpunge_user(s, {kAlice}, at.now_ms, &arena, &q.user); }));
        interleave(disturbs);
        const Result answer = rig.directory.read(METHOD_AUTOEXPUNGE, &q.base);
        happened["visits skipped during a rename"] += answer.status == ERR_NOTFOUND;
        TRY(answer.status);
        const auto rules = UNPACK(Pb__ReadAutoexpungeResult, pb__read_autoexpunge_result, answer);
        const Scopes asked = scopes;
        interleave(disturbs);
        TRY(rig.with(leader, [&](const struct store *s) {
            return autoexpunge_step(s, io, rules.m, at.now_ms, &arena, &request);
        }));
        if (disturbs && request.method == METHOD_EXPUNGE && below(4) == 0) {
            rename_folder();
            observe();
        }
        interleave(disturbs);
        if (request.method != 0) {
            TRY(propose(at, request, asked));
        }
        *io = request.after;
        return OK;
    }

    void visit(bool disturbs)
    {
        const uint32_t leader = shard;
        struct autoexpunge_visit at = {{kAlice}, 0, 0};
        enum err e = OK;
        for (int steps = 0; (e == OK || e == ERR_STALE) && !testing::Test::HasFailure(); steps++) {
            ASSERT_LT(steps, kStepsMax) << "the visit does not end";
            e = step(leader, disturbs, &at);
        }
        EXPECT_TRUE(e == ERR_NOTFOUND || (disturbs && e == ERR_MOVED) || testing::Test::HasFailure()) << err_text(e);
    }

    /* In a calm time every folder under a rule becomes empty. Dates in the future have passed after 400 days. */
    void settle()
    {
        if (!shard_knows_name) {
            rename_user();
        }
        clock_error_ms = 0;
        pass(has_jumps ? 401 * kDay : 0);
        for (int day = 0; day < 50 && !testing::Test::HasFailure(); day++) {
            visit(false);
            pass(kDay);
        }
        for (const auto &[id, f] : folders) {
            const std::optional<Rule> rule = rule_for(scopes, f);
            EXPECT_TRUE(!rule || rule->age_ms == 0 || f.saved_ms.empty()) << f.name << " is never emptied";
        }
        EXPECT_EQ("", rig.one.check() + rig.two.check() + rig.directory.check());
    }

    Rig rig;
    std::mt19937_64 random;
    Happened &happened;
    const bool has_jumps;
    uint64_t true_ms = rig.one.now_ms;
    int64_t clock_error_ms = 0;
    uint32_t shard = 1;
    std::string user = "user11@example.test";
    bool shard_knows_name = true;
    uint64_t serial = 0;
    Scopes scopes;
    std::map<uint64_t, Folder> folders;
};

} // namespace

void run(uint64_t seed, Happened *happened)
{
    World(seed, happened).run();
}

} // namespace expiry
