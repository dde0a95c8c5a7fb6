/* Runs every read method with the Nth read of the store or the Nth allocation failing. The error is returned, and the
 * leader's locks stay valid. */
#include <functional>
#include <set>

extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/sort_row.h"
#include "proto/schema/expunge.pb-c.h"
#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/proxy.pb-c.h"
#include "proto/schema/replica.pb-c.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "proto/schema/outcome.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "proto/schema/sort.pb-c.h"
#include "storage/archive/archive_orders.h"
#include "storage/method/activity.h"
#include "storage/method/read.h"
#include "proto/schema/folder_changes.pb-c.h"
#include "proto/schema/failover.pb-c.h"
#include "proto/schema/growth.pb-c.h"
#include "proto/schema/abuse.pb-c.h"
#include "storage/method/node_info.h"
#include "storage/method/process_table.h"
}

#include "log_rows.h"
#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/apply/metadata_op.hh"
#include "tests/unit/storage/apply/rights_requests.h"
#include "tests/unit/storage/apply/script_requests.h"
#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/archive/archive_requests.h"
#include "tests/unit/storage/directory/report_requests.h"
#include "tests/unit/storage/directory/tls_count_request.h"
#include "tests/unit/storage/directory/setting_op.hh"
#include "tests/unit/storage/operate/audit_requests.hh"
#include "tests/unit/storage/operate/webhook_requests.hh"
#include "tests/unit/storage/directory/token_op.hh"
#include "tests/unit/storage/directory/tenant_requests.h"

using namespace shard_test;

namespace
{

constexpr uint64_t kLogFirst = 1000000;
constexpr uint64_t kLeaving = 61;
constexpr uint64_t kArriving = 62;
constexpr uint64_t kRemote = 63;

struct Case {
    enum method method;
    std::function<Result()> run;
};

template <class T> std::function<Result()> ask(Shard *s, enum method m, const T &request)
{
    return [s, m, request] { return s->read(m, &request.base); };
}

struct node_info facts_of(Shard *s)
{
    struct node_info info = {};
    info.ctx = s;
    info.facts = [](void *, struct node_facts *f) {
        memset(f, 0, sizeof(*f));
        f->shards = 2;
    };
    info.shard = [](void *ctx, struct shard_id shard, struct node_shard_info *i) {
        memset(i, 0, sizeof(*i));
        i->leads = i->here = shard.v == static_cast<Shard *>(ctx)->shard.v;
        memcpy(i->prefix, static_cast<Shard *>(ctx)->prefix, 5);
    };
    info.index = [](void *, struct node_index_info *i) { *i = {PB__INDEX_STATE__INDEX_OPENING, true, OK}; };
    info.logs_pin = [](void *, uint64_t, uint32_t) { return OK; };
    info.scrub = [](void *, const Pb__ReadScrub *, struct arena *, Pb__ReadScrubResult *) { return OK; };
    info.leader = [](void *, struct shard_id) { return node_id{9}; };
    info.group = [](void *, struct shard_id, struct node_group_info *g) {
        *g = {};
        g->n = 1;
        g->servers[0].node = {9};
        return true;
    };
    return info;
}

class MethodFailure : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        node = facts_of(&s);
        s.node = &node;
        ASSERT_EQ(OK, activity_new(&s.activity));
        ASSERT_EQ(OK, process_table_new(&s.processes));
        const archive_orders_config orders = {1, 1000, nullptr, nullptr};
        ASSERT_EQ(OK, archive_orders_new(&orders, &s.archive_orders));
        node_of_directory = facts_of(&directory);
        directory.node = &node_of_directory;
        ASSERT_EQ(OK, s.create_account(kAlice));
        ASSERT_EQ(OK, s.create(kAlice, "Work/a").status);
        ASSERT_EQ(OK, metadata_set(s, kAlice, "Work/a", {{"/shared/a", "1"}, {"/shared/b", std::string(5000, 'b')}}));
        inbox = s.mailbox_id(kAlice, "INBOX");
        for (int i = 1; i <= 8; i++) {
            ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(i), i % 2 == 0 ? FLAG_SEEN : 0, {"$k"}).status);
        }
        std::string parts(12000, 'p');
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(9, "a body\r\n", "X-Long: " + parts + "\r\n")).status);
        ASSERT_EQ(OK, s.store(kAlice, inbox, uids({3}), 1, FLAG_FLAGGED, many_keywords()).status);
        s.keeps = true;
        ASSERT_EQ(OK, s.expunge(kAlice, inbox, uids({5})).status);
        put_log(&s, kLogFirst,
                {{REPL_ENTRY_COMMAND, 3, "an entry", std::string(9000, 'b')}, {REPL_ENTRY_BARRIER, 4, "", ""}});
        move_accounts();
        remove_account();
        fill_queue();
        script_requests::give_scripts(s, kAlice);
        fill_directory();
        fill_shares();
        ASSERT_EQ(OK, tell_sessions(1).status);
        s.level = LEVEL_NOTIFY;
        ASSERT_EQ(OK, s.rename(kAlice, "Junk", "Spam").status);
        const auto open = archive_requests::pack_step(kAlice, 'a', PB__OP_ARCHIVE_PACK__STEP__OPEN);
        ASSERT_EQ(OK, s.apply_head(s.head_of(open.method, kAlice, {}), open.op).status);
        const auto story = import_requests::import_story(kRemote, simple_mail(1).raw, simple_mail(1).record);
        for (size_t i = 0; i < import_requests::kStoryRemoteSteps; i++) {
            ASSERT_EQ(OK, s.apply_head(s.head_of(story[i].method, kRemote, {}), story[i].op, story[i].body).status);
        }
    }

    Result tell_sessions(uint64_t frontend)
    {
        Pb__SessionRow row = PB__SESSION_ROW__INIT;
        Pb__SessionRow *rows[] = {&row};
        Pb__ReadSessions q = PB__READ_SESSIONS__INIT;
        row.account = kAlice;
        row.version = 99; /* not the account's, so its credentials are looked at */
        q.frontend = frontend;
        q.sessions = rows;
        q.n_sessions = 1;
        return s.read(METHOD_SESSIONS, &q.base);
    }

    Result tell_changes()
    {
        Pb__SessionRow row = PB__SESSION_ROW__INIT;
        Pb__SessionRow *rows = &row;
        Pb__SessionChanges changes = PB__SESSION_CHANGES__INIT;
        Pb__SessionChanges *changed = &changes;
        Pb__ReadSessionChanges q = PB__READ_SESSION_CHANGES__INIT;
        static uint64_t update;
        row.account = kAlice;
        row.version = 99; /* so the answer is a doubt, as it is after a failure */
        changes.shard = s.shard.v;
        changes.anew = true;
        changes.begun = &rows;
        changes.n_begun = q.n_changed = 1;
        q.changed = &changed;
        q.frontend = 3;
        q.update = ++update;
        return s.read(METHOD_SESSION_CHANGES, &q.base);
    }

    void remove_account()
    {
        static const std::string known(5000, 'd');
        Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
        op.account = 77;
        op.directory = bin(known);
        s.level = LEVEL_ACCOUNTS;
        ASSERT_EQ(OK, s.create_account(op.account));
        ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &op.base, op.account).status);
    }

    /* One leaves, another comes. */
    void move_accounts()
    {
        static std::string id(16, 'i');
        ASSERT_EQ(OK, s.create_account(kLeaving));
        Pb__OpMoveStart start = PB__OP_MOVE_START__INIT;
        start.account = kLeaving;
        start.to = 2;
        ASSERT_EQ(OK, s.apply(METHOD_MOVE_START, &start.base, kLeaving).status);
        Pb__OpArriveBegin begin = PB__OP_ARRIVE_BEGIN__INIT;
        begin.account = kArriving;
        begin.id = bin(id);
        begin.from = 3;
        ASSERT_EQ(OK, s.apply(METHOD_ARRIVE_BEGIN, &begin.base, kArriving).status);
    }

    /* Alice's tenth email. */
    void fill_queue()
    {
        Mail text = simple_mail(10);
        Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT, *rcpts = &rcpt;
        Pb__QueueParcel parcel = PB__QUEUE_PARCEL__INIT, *parcels = &parcel;
        Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
        Pb__QueueMail mail = PB__QUEUE_MAIL__INIT, *mails = &mail;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__OpSend op = PB__OP_SEND__INIT;
        rcpt.address = const_cast<char *>("friend@remote.test");
        parcel.domain = const_cast<char *>("remote.test");
        parcel.site = 100;
        parcel.rcpts = &rcpts;
        parcel.n_rcpts = 1;
        message.id = const_cast<char *>("0123456789abcdef");
        message.reverse_path = const_cast<char *>("alice@example.test");
        mail.account = kAlice;
        mail.message = &message;
        mail.parcels = &parcels;
        mail.n_parcels = 1;
        mail.lifetime_ms = 60000;
        body.size = static_cast<uint32_t>(text.raw.size());
        op.body = &body;
        op.record = bin(text.record);
        op.mails = &mails;
        op.n_mails = 1;
        s.level = LEVEL_QUEUE;
        ASSERT_EQ(OK, s.apply(METHOD_SEND, &op.base, kAlice, text.raw).status);
        Pb__OpQueueSwitch hold = PB__OP_QUEUE_SWITCH__INIT;
        hold.account = kAlice;
        hold.stop = true;
        ASSERT_EQ(OK, s.apply(METHOD_QUEUE_SWITCH, &hold.base, kAlice).status);
    }

    /* Enough for overflow rows. */
    static std::vector<std::string> many_keywords()
    {
        std::vector<std::string> k;
        for (int i = 0; i < 60; i++) {
            k.push_back("k" + std::to_string(i));
        }
        return k;
    }

    void fill_directory()
    {
        directory.level = LEVEL_NOW;
        ASSERT_EQ(OK, directory
                          .apply_head(directory.head_of(METHOD_AUDIT_ADD, 0, {}),
                                      audit_requests::Words("a", 1, "a.test").add(1))
                          .status);
        Pb__OpDomainSet d = PB__OP_DOMAIN_SET__INIT;
        d.name = const_cast<char *>("example.test");
        ASSERT_EQ(OK, directory.apply(METHOD_DOMAIN_SET, &d.base, 0).status);
        Pb__OpDirAccountAdd a = PB__OP_DIR_ACCOUNT_ADD__INIT;
        a.shards = 4;
        a.name = const_cast<char *>("alice@example.test");
        ASSERT_EQ(OK, directory.apply(METHOD_DIR_ACCOUNT_ADD, &a.base, 0).status);
        SettingOp grants(PB__SETTING_KIND__SETTING_IDENTITIES, a.name, 5000);
        ASSERT_EQ(OK, directory.apply(METHOD_SETTING_SET, &grants.op.base, 0).status);
        SettingOp host(PB__SETTING_KIND__SETTING_ACME_HOST, "mx.test");
        ASSERT_EQ(OK, directory.apply(METHOD_SETTING_SET, &host.op.base, 0).status);
        SettingOp relayed(PB__SETTING_KIND__SETTING_RECIPIENTS, d.name);
        relayed.recipients.listed_only = true;
        ASSERT_EQ(OK, directory.apply(METHOD_SETTING_SET, &relayed.op.base, 0).status);
        Pb__OpAliasSet al = PB__OP_ALIAS_SET__INIT;
        char *targets[] = {a.name};
        al.address = const_cast<char *>("team@example.test");
        al.targets = targets;
        al.n_targets = 1;
        ASSERT_EQ(OK, directory.apply(METHOD_ALIAS_SET, &al.base, 0).status);
        ASSERT_EQ(OK, directory.apply_head(directory.head_of(METHOD_TLS_COUNT, 0, {}), tls_count_request()).status);
        tenant_requests::story(directory);
        const std::string count = dmarc_count_request(directory.now_ms, {{"remote.test"}});
        ASSERT_EQ(OK, directory.apply_head(directory.head_of(METHOD_DMARC_COUNT, 0, {}), count).status);
        TokenOp token(1, PB__TOKEN_KIND__TOKEN_BEARER, PB__TOKEN_ROLE__TOKEN_USER, a.name);
        ASSERT_EQ(OK, directory.apply(METHOD_TOKEN_SET, &token.op.base, 0).status);
        webhook = directory.index;
        ASSERT_EQ(OK, tenant_requests::run(directory, webhook_requests::hook_set("billing")));
        ASSERT_EQ(OK, tenant_requests::run(directory, webhook_requests::hook_send(webhook, "", true)));
        Pb__OpNodeSet n = PB__OP_NODE_SET__INIT;
        n.peer = const_cast<char *>("tcp://b:1");
        ASSERT_EQ(OK, directory.apply(METHOD_NODE_SET, &n.base, 0).status);
    }

    void fill_shares()
    {
        using namespace rights_requests;
        const uint8_t level = std::exchange(s.level, LEVEL_SHARES);
        ASSERT_EQ(OK, share(s, kAlice, "Work/a", 12, RIGHTS_ALL));
        ASSERT_EQ(OK, share(s, kAlice, "INBOX", GRANTEE_ANYONE, RIGHTS_VISIBLE));
        ASSERT_EQ(OK, apply_packed(s, METHOD_SHARE_POINTER_SET, kAlice, pointer_request(kAlice, 12)).status);
        ASSERT_EQ(OK, apply_packed(directory, METHOD_SHARE_POINTER_SET, 0, pointer_request(0, 1)).status);
        s.level = level;
    }

    std::vector<Case> cases()
    {
        std::vector<Case> c;
        auto add = [&](enum method m, std::function<Result()> run) { c.push_back({m, std::move(run)}); };
        add_directory(add);
        add_tenants(add);
        add_account(add);
        add_logins(add);
        add_shares(add);
        add_import(add);
        add_mailbox(add);
        add_search(add);
        add_autoexpunge(add);
        add_sort_keys(add);
        add_digests(add);
        add_queue(add);
        return c;
    }

    using Add = const std::function<void(enum method, std::function<Result()>)> &;

    void add_directory(Add add)
    {
        for (const char *who : {"alice@example.test", "team@example.test", "alice+detail@example.test",
                                "postmaster@example.test", "x+y@example.test"}) {
            Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
            q.address = const_cast<char *>(who);
            add(METHOD_RESOLVE, ask(&directory, METHOD_RESOLVE, q));
            Pb__ReadListMembers members = PB__READ_LIST_MEMBERS__INIT;
            members.address = q.address;
            add(METHOD_LIST_MEMBERS, ask(&directory, METHOD_LIST_MEMBERS, members));
        }
        for (const char *name : {"", "alice@example.test"}) {
            Pb__ReadSettings q = PB__READ_SETTINGS__INIT;
            q.kind = PB__SETTING_KIND__SETTING_IDENTITIES;
            q.name = const_cast<char *>(name);
            add(METHOD_SETTINGS, ask(&directory, METHOD_SETTINGS, q));
        }
        static Pb__SettingChanges changes = PB__SETTING_CHANGES__INIT;
        Pb__ReadSettings followed = PB__READ_SETTINGS__INIT;
        followed.kind = PB__SETTING_KIND__SETTING_ACME_HOST;
        followed.changes = &changes;
        add(METHOD_SETTINGS, ask(&directory, METHOD_SETTINGS, followed));
        for (int what = 0; what < 3; what++) {
            Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
            q.what = static_cast<Pb__ReadDirectoryList__What>(what);
            add(METHOD_DIRECTORY_LIST, ask(&directory, METHOD_DIRECTORY_LIST, q));
            q.teams = true;
            add(METHOD_DIRECTORY_LIST, ask(&directory, METHOD_DIRECTORY_LIST, q));
        }
        add(METHOD_MAP, ask(&directory, METHOD_MAP, Pb__ReadMap(PB__READ_MAP__INIT)));
        add(METHOD_TLS_COUNTS, ask(&directory, METHOD_TLS_COUNTS, Pb__ReadTlsCounts(PB__READ_TLS_COUNTS__INIT)));
        Pb__ReadDmarcCounts counts = PB__READ_DMARC_COUNTS__INIT;
        add(METHOD_DMARC_COUNTS, ask(&directory, METHOD_DMARC_COUNTS, counts));
        static Pb__Report update = report_named(directory.now_ms, "remote.test");
        counts.of = &update;
        add(METHOD_DMARC_COUNTS, ask(&directory, METHOD_DMARC_COUNTS, counts));
        add(METHOD_SHARD, ask(&s, METHOD_SHARD, Pb__ReadShard(PB__READ_SHARD__INIT)));
        add(METHOD_STATUS, ask(&s, METHOD_STATUS, Pb__ReadStatus(PB__READ_STATUS__INIT)));
        add(METHOD_INDEX_STATUS, ask(&s, METHOD_INDEX_STATUS, Pb__ReadIndexStatus(PB__READ_INDEX_STATUS__INIT)));
        add(METHOD_INDEX_BUILD, ask(&s, METHOD_INDEX_BUILD, Pb__ReadIndexBuild(PB__READ_INDEX_BUILD__INIT)));
        add(METHOD_BACKUP_HOLD, ask(&s, METHOD_BACKUP_HOLD, Pb__ReadBackupHold(PB__READ_BACKUP_HOLD__INIT)));
        add(METHOD_SCRUB, ask(&s, METHOD_SCRUB, Pb__ReadScrub(PB__READ_SCRUB__INIT)));
        Pb__ReadBackupLog log = PB__READ_BACKUP_LOG__INIT;
        log.index = kLogFirst;
        log.term_before = 3;
        add(METHOD_BACKUP_LOG, ask(&s, METHOD_BACKUP_LOG, log));
        Pb__ReadBackupFollowerLog of_follower = PB__READ_BACKUP_FOLLOWER_LOG__INIT;
        of_follower.index = log.index;
        of_follower.term_before = log.term_before;
        add(METHOD_BACKUP_FOLLOWER_LOG, ask(&s, METHOD_BACKUP_FOLLOWER_LOG, of_follower));
        Pb__ReadBackupEffects effects = PB__READ_BACKUP_EFFECTS__INIT;
        effects.index = log.index;
        effects.term_before = log.term_before;
        add(METHOD_BACKUP_EFFECTS, ask(&s, METHOD_BACKUP_EFFECTS, effects));
    }

    uint64_t first_body()
    {
        uint64_t index = 0;
        for (const auto &row : s.rows()) {
            if (index == 0 && row.first[0] == 'B') {
                index = get_be64(reinterpret_cast<const uint8_t *>(row.first.data()) + 1);
            }
        }
        return index;
    }

    void add_account(Add add)
    {
        Pb__ReadAccount account = PB__READ_ACCOUNT__INIT;
        account.account = kAlice;
        add(METHOD_ACCOUNT, ask(&s, METHOD_ACCOUNT, account));
        uint64_t ids[] = {kAlice, 999};
        Pb__ReadAccounts accounts = PB__READ_ACCOUNTS__INIT;
        accounts.accounts = ids;
        accounts.n_accounts = 2;
        accounts.credentials = true;
        add(METHOD_ACCOUNTS, ask(&s, METHOD_ACCOUNTS, accounts));
        Pb__ReadMailboxes list = PB__READ_MAILBOXES__INIT;
        list.account = kAlice;
        add(METHOD_MAILBOXES, ask(&s, METHOD_MAILBOXES, list));
        list.name = const_cast<char *>("Work/a");
        add(METHOD_MAILBOXES, ask(&s, METHOD_MAILBOXES, list));
        Pb__ReadScriptList scripts = PB__READ_SCRIPT_LIST__INIT;
        scripts.account = kAlice;
        add(METHOD_SCRIPT_LIST, ask(&s, METHOD_SCRIPT_LIST, scripts));
        Pb__ReadScript script = PB__READ_SCRIPT__INIT;
        script.account = kAlice;
        add(METHOD_SCRIPT, ask(&s, METHOD_SCRIPT, script));
        script.name = const_cast<char *>("off");
        script.text = true;
        add(METHOD_SCRIPT, ask(&s, METHOD_SCRIPT, script));
        Pb__ReadKept kept = PB__READ_KEPT__INIT;
        kept.account = kAlice;
        add(METHOD_KEPT, ask(&s, METHOD_KEPT, kept));
        kept.name = const_cast<char *>("INBOX");
        add(METHOD_KEPT, ask(&s, METHOD_KEPT, kept));
        static uint64_t watched[] = {kAlice, 99, kArriving};
        Pb__ReadWatch watch = PB__READ_WATCH__INIT;
        watch.accounts = watched;
        watch.n_accounts = 3;
        add(METHOD_WATCH, ask(&s, METHOD_WATCH, watch));
        static char *roots[] = {const_cast<char *>("/shared")};
        Pb__ReadMetadata metadata = PB__READ_METADATA__INIT;
        metadata.account = kAlice;
        metadata.mailbox = const_cast<char *>("Work/a");
        metadata.names = roots;
        metadata.n_names = 1;
        metadata.depth = 1;
        add(METHOD_METADATA, ask(&s, METHOD_METADATA, metadata));
        static Pb__FolderPosition position = PB__FOLDER_POSITION__INIT;
        Pb__ReadFolderChanges changes = PB__READ_FOLDER_CHANGES__INIT;
        position.modseq = position.events_modseq = 4;
        changes.account = kAlice;
        changes.position = &position;
        add(METHOD_FOLDER_CHANGES, ask(&s, METHOD_FOLDER_CHANGES, changes));
        Pb__ReadSubscribed subscribed = PB__READ_SUBSCRIBED__INIT;
        subscribed.account = kAlice;
        subscribed.names = roots;
        subscribed.n_names = 1;
        add(METHOD_SUBSCRIBED, ask(&s, METHOD_SUBSCRIBED, subscribed));
        Pb__ReadMoves moves = PB__READ_MOVES__INIT;
        add(METHOD_MOVES, ask(&s, METHOD_MOVES, moves));
        static uint64_t parts[] = {2000, 100000};
        static Pb__Split split = PB__SPLIT__INIT;
        Pb__ReadShardSize size = PB__READ_SHARD_SIZE__INIT;
        split.first = 1;
        split.last = 100;
        size.parts = parts;
        size.n_parts = 2;
        size.split = &split;
        add(METHOD_SHARD_SIZE, ask(&s, METHOD_SHARD_SIZE, size));
        static Pb__Damage body = PB__DAMAGE__INIT, *damage = &body;
        static const std::string walk = "w";
        Pb__ReadDamageNames names = PB__READ_DAMAGE_NAMES__INIT;
        body.is_body = true;
        body.index = first_body();
        names.damage = &damage;
        names.n_damage = 1;
        names.position = bin(walk);
        add(METHOD_DAMAGE_NAMES, ask(&s, METHOD_DAMAGE_NAMES, names));
        add(METHOD_GROWTH, ask(&directory, METHOD_GROWTH, Pb__ReadGrowth(PB__READ_GROWTH__INIT)));
        static const std::string cluster(16, 'c');
        Pb__ReadFailover failover = PB__READ_FAILOVER__INIT;
        failover.cluster = bin(cluster);
        for (auto what :
             {PB__READ_FAILOVER__WHAT__HANDOFFS, PB__READ_FAILOVER__WHAT__INHERITED, PB__READ_FAILOVER__WHAT__CUTS}) {
            failover.what = what;
            add(METHOD_FAILOVER, ask(&s, METHOD_FAILOVER, failover));
        }
        static const std::string pack_id(16, 'a');
        Pb__ReadArchiveUse use = PB__READ_ARCHIVE_USE__INIT;
        Pb__ReadArchiveStatus totals = PB__READ_ARCHIVE_STATUS__INIT;
        use.account = kAlice;
        use.pack = bin(pack_id);
        totals.samples = 100;
        add(METHOD_ARCHIVE_USE, ask(&s, METHOD_ARCHIVE_USE, use));
        add(METHOD_ARCHIVE_STATUS, ask(&s, METHOD_ARCHIVE_STATUS, totals));
        add(METHOD_ORIGIN, ask(&s, METHOD_ORIGIN, Pb__ReadOrigin(PB__READ_ORIGIN__INIT)));
        add(METHOD_ARCHIVE_PACKS, ask(&s, METHOD_ARCHIVE_PACKS, Pb__ReadArchivePacks(PB__READ_ARCHIVE_PACKS__INIT)));
        add(METHOD_ARCHIVE_ORDER, ask(&s, METHOD_ARCHIVE_ORDER, Pb__ReadArchiveOrder(PB__READ_ARCHIVE_ORDER__INIT)));
        Pb__ReadRemoved removed = PB__READ_REMOVED__INIT;
        removed.name = const_cast<char *>("user77@example.test");
        add(METHOD_REMOVED, ask(&s, METHOD_REMOVED, removed));
        Pb__ReadPop3Lock lock = PB__READ_POP3_LOCK__INIT;
        static std::string token(16, 't');
        lock.account = kAlice;
        lock.token = bin(token);
        add(METHOD_POP3_LOCK, ask(&s, METHOD_POP3_LOCK, lock));
    }

    void add_shares(Add add)
    {
        auto as_guest = [this](const std::function<Result()> &run) {
            return [this, run] {
                const rights_requests::As guest(s, 12);
                return run();
            };
        };
        Pb__ReadRights rights = PB__READ_RIGHTS__INIT;
        rights.account = kAlice;
        rights.mailbox = const_cast<char *>("Work/a");
        add(METHOD_RIGHTS, as_guest(ask(&s, METHOD_RIGHTS, rights)));
        for (auto scope : {PB__READ_RIGHTS__SCOPE__GRANTEES, PB__READ_RIGHTS__SCOPE__ALL}) {
            rights.scope = scope;
            add(METHOD_RIGHTS, ask(&s, METHOD_RIGHTS, rights));
        }
        Pb__ReadMailboxes list = PB__READ_MAILBOXES__INIT;
        list.account = kAlice;
        add(METHOD_MAILBOXES, as_guest(ask(&s, METHOD_MAILBOXES, list)));
        add(METHOD_SYNC, as_guest([this] { return s.sync(kAlice, inbox, 6); }));
        Pb__ReadSharePointers pointers = PB__READ_SHARE_POINTERS__INIT;
        pointers.account = kAlice;
        add(METHOD_SHARE_POINTERS, ask(&s, METHOD_SHARE_POINTERS, pointers));
        static Pb__AccountPointer user = PB__ACCOUNT_POINTER__INIT, *users = &user;
        Pb__ReadLocate locate = PB__READ_LOCATE__INIT;
        user.address = const_cast<char *>("alice@example.test");
        locate.accounts = &users;
        locate.n_accounts = 1;
        locate.domain = const_cast<char *>("example.test");
        add(METHOD_LOCATE, ask(&directory, METHOD_LOCATE, locate));
        static const char *addresses[] = {"alice@example.test", "team@example.test", "team+x@example.test",
                                          "a@far.test"};
        Pb__ReadMembers listed = PB__READ_MEMBERS__INIT;
        listed.addresses = const_cast<char **>(addresses);
        listed.n_addresses = std::size(addresses);
        add(METHOD_MEMBERS, ask(&directory, METHOD_MEMBERS, listed));
        Pb__ReadAccountShard by_id = PB__READ_ACCOUNT_SHARD__INIT;
        by_id.account = 1;
        add(METHOD_ACCOUNT_SHARD, ask(&directory, METHOD_ACCOUNT_SHARD, by_id));
        static const std::string names(24, '\0');
        Pb__ReadHandoffsEnded ended = PB__READ_HANDOFFS_ENDED__INIT;
        ended.handoffs = bin(names);
        add(METHOD_HANDOFFS_ENDED, ask(&s, METHOD_HANDOFFS_ENDED, ended));
    }

    void add_tenants(Add add)
    {
        Pb__ReadTenants tenants = PB__READ_TENANTS__INIT;
        Pb__ReadDomains domains = PB__READ_DOMAINS__INIT;
        Pb__ReadSuspended suspended = PB__READ_SUSPENDED__INIT;
        static char *domain = const_cast<char *>("example.test");
        tenants.limit = domains.limit = 1;
        domains.counts = true;
        Pb__ReadUsageRecords records = PB__READ_USAGE_RECORDS__INIT;
        records.last_day = UINT32_MAX;
        add(METHOD_USAGE_RECORDS, ask(&directory, METHOD_USAGE_RECORDS, records));
        add(METHOD_TENANTS, ask(&directory, METHOD_TENANTS, tenants));
        add(METHOD_DOMAINS, ask(&directory, METHOD_DOMAINS, domains));
        domains.name = const_cast<char *>("alice@example.test");
        domains.account = 1;
        add(METHOD_DOMAINS, ask(&directory, METHOD_DOMAINS, domains));
        suspended.domains = &domain;
        suspended.n_domains = 1;
        add(METHOD_SUSPENDED, ask(&directory, METHOD_SUSPENDED, suspended));
        Pb__ReadAccess access = PB__READ_ACCESS__INIT;
        access.after_version = 1;
        add(METHOD_ACCESS, ask(&directory, METHOD_ACCESS, access));
    }

    void add_import(Add add)
    {
        Pb__ReadImportFolders folders = PB__READ_IMPORT_FOLDERS__INIT;
        Pb__ReadAccount account = PB__READ_ACCOUNT__INIT;
        folders.account = account.account = kRemote;
        add(METHOD_IMPORT_FOLDERS, ask(&s, METHOD_IMPORT_FOLDERS, folders));
        folders.late = true;
        add(METHOD_IMPORT_FOLDERS, ask(&s, METHOD_IMPORT_FOLDERS, folders));
        folders.files = true;
        add(METHOD_IMPORT_FOLDERS, ask(&s, METHOD_IMPORT_FOLDERS, folders));
        add(METHOD_ACCOUNT, ask(&s, METHOD_ACCOUNT, account));
        add(METHOD_FETCH,
            [this] { return s.fetch(kRemote, import_requests::kStoryInbox, uid_range(1, 99), FETCH_COL_POP3); });
    }

    void add_logins(Add add)
    {
        add(METHOD_SESSIONS, [this] { return tell_sessions(2); });
        add(METHOD_SESSION_CHANGES, [this] { return tell_changes(); });
        add(METHOD_GUARD_COUNT, ask(&s, METHOD_GUARD_COUNT, Pb__ReadGuardCount(PB__READ_GUARD_COUNT__INIT)));
        add(METHOD_GUARD_RECALL, ask(&s, METHOD_GUARD_RECALL, Pb__ReadGuardRecall(PB__READ_GUARD_RECALL__INIT)));
        add(METHOD_SESSION_LIST, ask(&s, METHOD_SESSION_LIST, Pb__ReadSessionList(PB__READ_SESSION_LIST__INIT)));
        Pb__ReadSessionKick kick = PB__READ_SESSION_KICK__INIT;
        kick.account = kAlice;
        add(METHOD_SESSION_KICK, ask(&s, METHOD_SESSION_KICK, kick));
        static Pb__ProxyLease lease = PB__PROXY_LEASE__INIT, *leases = &lease;
        Pb__ReadProxyLeases wanted = PB__READ_PROXY_LEASES__INIT;
        lease.account = kAlice;
        lease.id = wanted.n_wanted = 1;
        wanted.wanted = &leases;
        add(METHOD_PROXY_LEASES, ask(&s, METHOD_PROXY_LEASES, wanted));
        Pb__ReadProxyBusy busy = PB__READ_PROXY_BUSY__INIT;
        busy.accounts = &lease.account;
        busy.n_accounts = 1;
        add(METHOD_PROXY_BUSY, ask(&s, METHOD_PROXY_BUSY, busy));
        add(METHOD_LOGIN, [this] {
            static std::string digest(VERIFIED_DIGEST_BYTES, 'd');
            Pb__Login login = PB__LOGIN__INIT;
            Pb__ReadLogin q = PB__READ_LOGIN__INIT;
            login.account = kAlice;
            login.digest = bin(digest);
            q.login = &login;
            return s.read(METHOD_LOGIN, &q.base);
        });
    }

    void add_mailbox(Add add)
    {
        static std::string some = uid_range(1, 99);
        add(METHOD_SELECT, [&] { return s.select(kAlice, "INBOX"); });
        add(METHOD_SELECT, [&] { return s.select(kAlice, "Work/a"); });
        for (uint64_t since : {1u, 6u, 12u}) {
            add(METHOD_SYNC, [=, this] { return s.sync(kAlice, inbox, since); });
        }
        Pb__ReadVanished gone = PB__READ_VANISHED__INIT;
        gone.account = kAlice;
        gone.mailbox = inbox;
        gone.since = 6;
        add(METHOD_VANISHED, ask(&s, METHOD_VANISHED, gone));
        gone.since = 0;
        gone.known = bin(some);
        add(METHOD_VANISHED, ask(&s, METHOD_VANISHED, gone));
        add(METHOD_FETCH, [&] { return s.fetch(kAlice, inbox, some, (FETCH_COL_RECORD << 1) - 1); });
        add(METHOD_FETCH, [&] { return s.fetch(kAlice, inbox, some, FETCH_COL_FLAGS | FETCH_COL_OBJECTID, 0, 0, 5); });
        add(METHOD_FETCH, [&] { return s.fetch(kAlice, inbox, some, FETCH_COL_PREVIEW); });
        Pb__ReadBody body = PB__READ_BODY__INIT;
        body.account = kAlice;
        body.mailbox = inbox;
        body.uid = 9;
        body.length = 100000;
        add(METHOD_BODY, ask(&s, METHOD_BODY, body));
    }

    template <class Add> void add_queue(Add add)
    {
        Pb__ReadQueueBody body = PB__READ_QUEUE_BODY__INIT;
        body.account = kAlice;
        body.email = 10;
        body.length = 100000;
        add(METHOD_QUEUE_BODY, ask(&s, METHOD_QUEUE_BODY, body));
        Pb__ReadListProgress progress = PB__READ_LIST_PROGRESS__INIT;
        progress.account = kAlice;
        progress.email = body.email;
        add(METHOD_LIST_PROGRESS, ask(&s, METHOD_LIST_PROGRESS, progress));
        static Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
        Pb__ReadQueueList list = PB__READ_QUEUE_LIST__INIT;
        add(METHOD_QUEUE_LIST, ask(&s, METHOD_QUEUE_LIST, list));
        filter.account = kAlice;
        list.filter = &filter;
        add(METHOD_QUEUE_LIST, ask(&s, METHOD_QUEUE_LIST, list));
        add(METHOD_QUEUE_STATUS, ask(&s, METHOD_QUEUE_STATUS, Pb__ReadQueueStatus(PB__READ_QUEUE_STATUS__INIT)));
        list.filter = nullptr;
        list.handoffs = true;
        add(METHOD_QUEUE_LIST, ask(&s, METHOD_QUEUE_LIST, list));
        static Pb__Process process = PB__PROCESS__INIT;
        Pb__ReadProcessReport running = PB__READ_PROCESS_REPORT__INIT;
        process.role = PB__PROCESS__ROLE__RELAY;
        running.process = &process;
        add(METHOD_PROCESS_REPORT, ask(&s, METHOD_PROCESS_REPORT, running));
        add(METHOD_HEALTH, ask(&s, METHOD_HEALTH, Pb__ReadHealth(PB__READ_HEALTH__INIT)));
        add(METHOD_TRACE, ask(&s, METHOD_TRACE, Pb__ReadTrace(PB__READ_TRACE__INIT)));
        Pb__ReadTrace period = PB__READ_TRACE__INIT;
        period.period = true;
        add(METHOD_TRACE, ask(&s, METHOD_TRACE, period));
        add(METHOD_AUDIT, ask(&directory, METHOD_AUDIT, Pb__ReadAudit(PB__READ_AUDIT__INIT)));
        add(METHOD_WEBHOOKS, ask(&directory, METHOD_WEBHOOKS, Pb__ReadWebhooks(PB__READ_WEBHOOKS__INIT)));
        for (bool due : {false, true}) {
            Pb__ReadWebhookDeliveries deliveries = PB__READ_WEBHOOK_DELIVERIES__INIT;
            deliveries.webhook = webhook;
            deliveries.due = due;
            add(METHOD_WEBHOOK_DELIVERIES, ask(&directory, METHOD_WEBHOOK_DELIVERIES, deliveries));
        }
        add(METHOD_HISTORY, ask(&s, METHOD_HISTORY, Pb__ReadHistory(PB__READ_HISTORY__INIT)));
        Pb__ReadTokens tokens = PB__READ_TOKENS__INIT;
        tokens.kind = PB__TOKEN_KIND__TOKEN_BEARER;
        tokens.role = PB__TOKEN_ROLE__TOKEN_OPERATOR;
        add(METHOD_TOKENS, ask(&directory, METHOD_TOKENS, tokens));
        tokens.id = 1;
        add(METHOD_TOKENS, ask(&directory, METHOD_TOKENS, tokens));
        Pb__ReadReplica replica = PB__READ_REPLICA__INIT;
        replica.token = 1;
        replica.account = kAlice;
        add(METHOD_REPLICA, ask(&directory, METHOD_REPLICA, replica));
        add(METHOD_REPLICA, ask(&s, METHOD_REPLICA, replica));
        Pb__ReadSendCounts counts = PB__READ_SEND_COUNTS__INIT;
        counts.domain = const_cast<char *>("example.test");
        add(METHOD_SEND_COUNTS, ask(&directory, METHOD_SEND_COUNTS, counts));
        counts.account = kAlice;
        add(METHOD_SEND_COUNTS, ask(&s, METHOD_SEND_COUNTS, counts));
        static uint8_t key[16];
        static ProtobufCBinaryData keys = {sizeof(key), key};
        Pb__ReadMarks marks = PB__READ_MARKS__INIT;
        marks.account = kAlice;
        marks.keys = &keys;
        marks.n_keys = 1;
        add(METHOD_MARKS, ask(&s, METHOD_MARKS, marks));
        Pb__ReadCrossCopy cross = PB__READ_CROSS_COPY__INIT;
        cross.account = kAlice;
        cross.id = keys;
        add(METHOD_CROSS_COPY, ask(&s, METHOD_CROSS_COPY, cross));
    }

    /* One key of each cost, so that rows, records, headers and bodies are all read. */
    void add_search(Add add)
    {
        for (auto op : {PB__SEARCH_KEY__OP__KEYWORD, PB__SEARCH_KEY__OP__SENT, PB__SEARCH_KEY__OP__UIDS,
                        PB__SEARCH_KEY__OP__HEADER, PB__SEARCH_KEY__OP__ADDRESS, PB__SEARCH_KEY__OP__BODY,
                        PB__SEARCH_KEY__OP__TEXT, PB__SEARCH_KEY__OP__THREADID}) {
            add(METHOD_SEARCH, [this, op] {
                static std::string some = uid_range(2, 9);
                static std::string objectid(16, 'o');
                Pb__SearchKey k = PB__SEARCH_KEY__INIT;
                Pb__ReadSearch q = PB__READ_SEARCH__INIT;
                bool keyword = op == PB__SEARCH_KEY__OP__KEYWORD;
                k.op = op;
                k.uids = bin(some);
                k.name = const_cast<char *>(keyword ? "k59" : op == PB__SEARCH_KEY__OP__HEADER ? "Subject" : "From");
                static std::string needle = "e";
                k.text = bin(needle);
                k.to_s = INT64_MAX;
                k.objectid = bin(objectid);
                q.account = kAlice;
                q.mailbox = inbox;
                q.key = &k;
                q.budget_ms = 800;
                return s.read(METHOD_SEARCH, &q.base);
            });
        }
        Pb__ReadMatches matches = PB__READ_MATCHES__INIT;
        matches.account = kAlice;
        matches.mailbox = inbox;
        matches.from = const_cast<char *>("sender@example.test");
        add(METHOD_MATCHES, ask(&s, METHOD_MATCHES, matches));
    }

    void add_autoexpunge(Add add)
    {
        Pb__ReadAutoexpunge user = PB__READ_AUTOEXPUNGE__INIT;
        user.user = const_cast<char *>("alice@example.test");
        user.account = 1;
        add(METHOD_AUTOEXPUNGE, ask(&directory, METHOD_AUTOEXPUNGE, user));
        static Pb__AutoexpungeRule rule = PB__AUTOEXPUNGE_RULE__INIT;
        static Pb__AutoexpungeRule *first = &rule;
        static Pb__Autoexpunge scope = PB__AUTOEXPUNGE__INIT;
        static Pb__ReadAutoexpungeResult rules = PB__READ_AUTOEXPUNGE_RESULT__INIT;
        rule.mailbox = const_cast<char *>("INBOX");
        rule.age_ms = 1000;
        scope.rules = &first;
        scope.n_rules = 1;
        rules.user = &scope;
        Pb__ReadAutoexpungePlan plan = PB__READ_AUTOEXPUNGE_PLAN__INIT;
        plan.account = kAlice;
        plan.rules = &rules;
        add(METHOD_AUTOEXPUNGE_PLAN, ask(&s, METHOD_AUTOEXPUNGE_PLAN, plan));
    }

    void add_digests(Add add)
    {
        Pb__ReadDigests q = PB__READ_DIGESTS__INIT;
        q.account = kAlice;
        q.mailbox = inbox;
        add(METHOD_DIGESTS, ask(&s, METHOD_DIGESTS, q));
    }

    void add_sort_keys(Add add)
    {
        static std::string all = uid_range(1, 100);
        static std::string programs[] = {{SORT_KEY_SIZE, SORT_KEY_SUBJECT, SORT_KEY_DISPLAYFROM}, {SORT_KEY_THREAD}};
        for (std::string &criteria : programs) {
            Pb__ReadSortKeys q = PB__READ_SORT_KEYS__INIT;
            q.account = kAlice;
            q.mailbox = inbox;
            q.uids = bin(all);
            q.criteria = bin(criteria);
            add(METHOD_SORT_KEYS, ask(&s, METHOD_SORT_KEYS, q));
        }
    }

    /* Whether the failure came. */
    bool fail_once(const Case &c, bool memory, uint64_t n, Result *out)
    {
        for (Shard *x : {&s, &directory}) {
            x->fail_alloc_nth = memory ? n : 0;
            kv_mem_faults(x->kv)->get_corrupt_nth = memory ? 0 : n;
        }
        *out = c.run();
        bool fired =
            memory ? mem_fail_fired() != 0
                   : kv_mem_faults(s.kv)->get_corrupt_nth == 0 || kv_mem_faults(directory.kv)->get_corrupt_nth == 0;
        mem_fail_nth(0);
        for (Shard *x : {&s, &directory}) {
            x->fail_alloc_nth = 0;
            kv_mem_faults(x->kv)->get_corrupt_nth = 0;
        }
        return fired;
    }

    uint64_t fail_each(const Case &c, bool memory)
    {
        Result want = c.run();
        EXPECT_EQ(OK, want.status) << c.method;
        for (uint64_t n = 1; n < 5000; n++) {
            Result got;
            bool fired = fail_once(c, memory, n, &got);
            Result after = c.run();
            EXPECT_EQ(OK, after.status) << c.method << " after " << n;
            EXPECT_EQ(want.bytes, after.bytes) << c.method << " after " << n;
            EXPECT_EQ(want.attach, after.attach) << c.method << " after " << n;
            if (!fired) {
                EXPECT_EQ(want.bytes, got.bytes) << c.method;
                return n - 1;
            }
            if (got.status == OK && ((memory && c.method == METHOD_SESSIONS) || c.method == METHOD_SESSION_CHANGES)) {
                EXPECT_EQ(want.bytes, got.bytes) << c.method; /* what is kept for later was left out */
            } else if (!memory && (c.method == METHOD_DAMAGE_NAMES || c.method == METHOD_STATUS ||
                                   c.method == METHOD_HEALTH || c.method == METHOD_ARCHIVE_STATUS)) {
                /* These step over what they cannot read. */
                EXPECT_TRUE(got.status == OK || got.status == ERR_CORRUPT) << "failure " << n;
            } else {
                EXPECT_EQ(memory ? ERR_NOMEM : ERR_CORRUPT, got.status) << "method " << c.method << ", failure " << n;
            }
        }
        ADD_FAILURE() << "without an end: method " << c.method;
        return 0;
    }

    void TearDown() override
    {
        archive_orders_free(s.archive_orders);
        activity_free(s.activity);
        process_table_free(s.processes);
    }

    struct node_info node = {};
    struct node_info node_of_directory = {};
    Shard s;
    Shard directory{0};
    uint64_t webhook = 0;
    uint64_t inbox = 0;
};

TEST_F(MethodFailure, every_method_has_a_case)
{
    std::set<int> have;
    for (const Case &c : cases()) {
        have.insert(c.method);
    }
    for (size_t i = 0; storage_method_table[i] != nullptr; i++) {
        if (storage_method_table[i]->run == nullptr) {
            continue; /* the volume or the scheduler answers it */
        }
        EXPECT_EQ(1u, have.count(storage_method_table[i]->method)) << "method " << storage_method_table[i]->method;
    }
}

TEST_F(MethodFailure, a_failed_read_comes_back_as_its_error)
{
    for (int summaries = 0; summaries < 2; summaries++, s.summarize()) {
        for (const Case &c : cases()) {
            uint64_t fired = fail_each(c, false);
            EXPECT_TRUE(fired > 0 || c.method == METHOD_SHARD || c.method == METHOD_SESSION_LIST ||
                        c.method == METHOD_INDEX_BUILD || c.method == METHOD_BACKUP_HOLD || c.method == METHOD_SCRUB ||
                        c.method == METHOD_GUARD_COUNT || c.method == METHOD_PROCESS_REPORT ||
                        c.method == METHOD_HISTORY || c.method == METHOD_ARCHIVE_ORDER)
                << "method " << c.method << " read nothing";
        }
    }
}

TEST_F(MethodFailure, a_failed_allocation_comes_back_as_its_error)
{
    for (int summaries = 0; summaries < 2; summaries++, s.summarize()) {
        for (const Case &c : cases()) {
            EXPECT_GT(fail_each(c, true), 0u) << "method " << c.method << " allocated nothing";
        }
    }
}

} // namespace
