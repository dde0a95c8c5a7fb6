/* What clients ask for besides mail: folders, quota, accounts, the directory. */
#include <algorithm>

extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/abuse.h"
#include "proto/mail/flags.h"
#include "proto/mail/report.h"
#include "proto/schema/abuse.pb-c.h"
#include "proto/schema/report.pb-c.h"
}

#include "tests/unit/storage/operate/audit_requests.hh"
#include "world.h"
#include "tests/unit/storage/directory/token_op.hh"

namespace mail
{

void World::op_folder(const AccountRef &a)
{
    for (int i = 0; options_.level >= LEVEL_SHARES && i < 3; i++) {
        op_rights(a);
    }
    std::string name = some_name(*a);
    std::string other = some_name(*a);
    uint64_t pick = below(options_.level >= LEVEL_METADATA ? 20 : 10);
    if (pick >= 10) {
        static const std::string entries[] = {"/shared/a", "/Shared/A", "/shared/a/b", "/shared/imapsieve/script"};
        static const std::string values[] = {"", "x", std::string(9000, 'v')};
        Pb__OpMetadataSet op = PB__OP_METADATA_SET__INIT;
        Pb__MetadataChange changes[] = {PB__METADATA_CHANGE__INIT, PB__METADATA_CHANGE__INIT};
        Pb__MetadataChange *list[] = {&changes[0], &changes[1]};
        for (Pb__MetadataChange &c : changes) {
            const std::string &value = values[below(3)];
            c.name = text(entries[below(4)]);
            c.value = {value.size(), reinterpret_cast<uint8_t *>(text(value))};
            c.remove = chance(25);
        }
        op.account = a->id;
        op.mailbox = chance(20) ? op.mailbox : text(name);
        op.changes = list;
        op.n_changes = 2;
        submit(request(a->shard, METHOD_METADATA_SET, a->id, &op.base));
    } else if (pick < 4) {
        Pb__OpMailboxCreate op = PB__OP_MAILBOX_CREATE__INIT;
        op.account = a->id;
        op.name = text(name);
        op.special_use = static_cast<uint32_t>(chance(20) ? below(8) : 0);
        submit(request(a->shard, METHOD_MAILBOX_CREATE, a->id, &op.base));
    } else if (pick < 7) {
        Pb__OpMailboxDelete op = PB__OP_MAILBOX_DELETE__INIT;
        op.account = a->id;
        op.name = text(name);
        submit(request(a->shard, METHOD_MAILBOX_DELETE, a->id, &op.base));
    } else {
        Pb__OpMailboxRename op = PB__OP_MAILBOX_RENAME__INIT;
        op.account = a->id;
        op.from = text(name);
        op.to = text(other);
        submit(request(a->shard, METHOD_MAILBOX_RENAME, a->id, &op.base));
    }
}

void World::op_misc(const AccountRef &a)
{
    if (options_.level >= LEVEL_SIEVE && chance(50)) {
        for (int i = 0; i < 8; i++) { /* enough that they meet each other's scripts */
            op_script(a);
        }
        return;
    }
    std::string name = some_name(*a);
    uint64_t pick = below(options_.level >= LEVEL_TEXT_INDEX ? 13 : 12);
    if (pick == 12) {
        Pb__OpIndexSet op = PB__OP_INDEX_SET__INIT;
        op.account = a->id;
        op.off = chance(60);
        submit(request(a->shard, METHOD_INDEX_SET, a->id, &op.base));
    } else if (pick == 10 && options_.level >= LEVEL_LAST_LOGIN && name.size() % 3 == 0) {
        uint64_t accounts[] = {a->id};
        Pb__OpLastLoginSet op = PB__OP_LAST_LOGIN_SET__INIT;
        op.accounts = accounts;
        op.n_accounts = 1;
        submit(request(a->shard, METHOD_LAST_LOGIN_SET, a->id, &op.base));
    } else if (pick == 10 && options_.level >= LEVEL_SECOND_FACTOR && name.size() % 3 == 1) {
        Pb__OpAppPasswordsOnly op = PB__OP_APP_PASSWORDS_ONLY__INIT;
        op.account = a->id;
        op.only = chance(50);
        submit(request(a->shard, METHOD_APP_PASSWORDS_ONLY, a->id, &op.base));
    } else if (pick == 10) {
        Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
        op.account = a->id;
        op.if_version = chance(50) ? 0 : a->version + below(2);
        submit(request(a->shard, METHOD_CREDENTIALS_SET, a->id, &op.base));
    } else if (pick == 11 && options_.level >= LEVEL_APP_PASSWORDS && name.size() % 2 == 0) {
        uint8_t digest[32] = {1};
        Pb__AppPassword password = PB__APP_PASSWORD__INIT;
        Pb__OpAppPasswordSet op = PB__OP_APP_PASSWORD_SET__INIT;
        password.name = const_cast<char *>(name.size() % 4 == 0 ? "phone" : "tablet");
        password.digest = {sizeof(digest), digest};
        password.protocols = 1;
        op.account = a->id;
        op.password = &password;
        op.remove = chance(40);
        submit(request(a->shard, METHOD_APP_PASSWORD_SET, a->id, &op.base));
    } else if (pick == 11) {
        Pb__OpAccountDisable op = PB__OP_ACCOUNT_DISABLE__INIT;
        op.account = a->id;
        op.disabled = chance(50);
        submit(request(a->shard, METHOD_ACCOUNT_DISABLE, a->id, &op.base));
    } else if (pick < 4) {
        Pb__OpMailboxSubscribe op = PB__OP_MAILBOX_SUBSCRIBE__INIT;
        op.account = a->id;
        op.name = text(name);
        op.subscribed = chance(50);
        submit(request(a->shard, METHOD_MAILBOX_SUBSCRIBE, a->id, &op.base));
    } else if (pick < 8) {
        std::string path;
        MailboxRef m = some_mailbox(*a, &path);
        Pb__OpRecentClaim op = PB__OP_RECENT_CLAIM__INIT;
        op.account = a->id;
        op.mailbox = m == nullptr ? 1000000 : m->id;
        submit(request(a->shard, METHOD_RECENT_CLAIM, a->id, &op.base));
    } else {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = a->id;
        op.quota_bytes = chance(60) ? 0 : 2000 + below(40000);
        op.quota_messages = chance(60) ? 0 : 3 + below(30);
        submit(request(a->shard, METHOD_QUOTA_SET, a->id, &op.base));
    }
}

/* --- accounts: first the name, then the account itself, as an operator's tool does --- */

std::string World::address()
{
    return "u" + std::to_string(below(12)) + "@sim.test";
}

/* The directory's half and the account's half are sent at once, so either may fail without the other. */
bool World::op_rename_or_restore()
{
    const auto &accounts = model.shards[1 + below(options_.shards - 1)].accounts;
    if (accounts.empty()) {
        return false;
    }
    AccountRef a = std::next(accounts.begin(), static_cast<long>(below(accounts.size())))->second;
    std::string name = address();
    auto named =
        std::find_if(model.names.begin(), model.names.end(), [&a](const auto &n) { return n.second.account == a->id; });
    if (a->live) {
        Pb__OpDirAccountRename dir = PB__OP_DIR_ACCOUNT_RENAME__INIT;
        Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
        dir.from = text(named != model.names.end() ? named->first : a->name);
        dir.to = op.name = text(name);
        dir.account = op.account = a->id;
        submit(request(0, METHOD_DIR_ACCOUNT_RENAME, 0, &dir.base));
        submit(request(a->shard, METHOD_ACCOUNT_RENAME, a->id, &op.base));
        return true;
    }
    Pb__OpDirAccountRestore dir = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    Pb__OpAccountRestore op = PB__OP_ACCOUNT_RESTORE__INIT;
    dir.name = op.name = text(chance(70) ? a->name : name);
    dir.account = op.account = a->id;
    dir.shard = a->shard;
    if (a->removed_ms != 0) {
        submit(request(0, METHOD_DIR_ACCOUNT_RESTORE, 0, &dir.base));
    }
    submit(request(a->shard, METHOD_ACCOUNT_RESTORE, a->id, &op.base));
    return true;
}

void World::op_account()
{
    size_t live = 0;
    std::vector<std::pair<std::string, DirName>> unmade;
    for (const ShardFacts &s : model.shards) {
        for (const auto &[id, a] : s.accounts) {
            live += a->live;
        }
    }
    for (const auto &[name, n] : model.names) {
        if (n.account != 0 && model.shards[n.shard].accounts.count(n.account) == 0) {
            unmade.emplace_back(name, n);
        }
    }
    if (!unmade.empty()) {
        auto &[name, n] = unmade[below(unmade.size())];
        Pb__OpAccountCreate op = PB__OP_ACCOUNT_CREATE__INIT;
        Pb__OpAccountCreate *list[1] = {&op};
        Pb__OpAccountCreateMany many = PB__OP_ACCOUNT_CREATE_MANY__INIT;
        op.account = n.account;
        op.name = text(name);
        op.quota_messages = chance(80) ? 0 : 30;
        many.accounts = list;
        many.n_accounts = 1;
        if (chance(70)) {
            submit(request(n.shard, METHOD_ACCOUNT_CREATE, n.account, &op.base));
        } else {
            submit(request(n.shard, METHOD_ACCOUNT_CREATE_MANY, 0, &many.base));
        }
        return;
    }
    if (options_.level >= 5 && chance(50) && op_rename_or_restore()) {
        return;
    }
    if (live < options_.accounts_max) {
        op_directory();
    } else if (chance(options_.level >= 5 ? 60 : 25)) {
        AccountRef a = some_account(static_cast<uint32_t>(1 + below(options_.shards - 1)));
        if (a != nullptr) {
            Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
            Pb__OpDirAccountRemove name = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
            op.account = a->id;
            op.erase = chance(10);
            if (options_.level >= LEVEL_LEAVERS && chance(50)) {
                op.before_modseq = a->modseq + below(2);
                submit(request(a->shard, METHOD_ACCOUNT_REMOVE, a->id, &op.base));
                op.before_modseq = 0;
            }
            name.name = text(a->name);
            submit(request(0, METHOD_DIR_ACCOUNT_REMOVE, 0, &name.base));
            submit(request(a->shard, METHOD_ACCOUNT_REMOVE, a->id, &op.base));
        }
    }
}

/* What frontends note of incoming mail. The model has nothing of it; the store's own check reads the rows. */
static void note_incoming(uint64_t pick, uint32_t day, const std::function<void(enum method, ProtobufCMessage *)> &send)
{
    std::string domain = "d" + std::to_string(pick % 4) + ".test";
    std::string ip = "192.0.2." + std::to_string(pick % 5);
    Pb__DmarcPolicy policy = PB__DMARC_POLICY__INIT;
    Pb__DmarcRow row = PB__DMARC_ROW__INIT;
    Pb__DmarcCount count = PB__DMARC_COUNT__INIT;
    Pb__DmarcCount *counts[] = {&count};
    Pb__OpDmarcCount add = PB__OP_DMARC_COUNT__INIT;
    row.ip = text(ip);
    row.messages = 1;
    count.day = day;
    count.domain = text(domain);
    count.policy = &policy;
    count.row = &row;
    add.counts = counts;
    add.n_counts = 1;
    send(METHOD_DMARC_COUNT, &add.base);

    Pb__Report report = PB__REPORT__INIT;
    Pb__OpReportDone done = PB__OP_REPORT_DONE__INIT;
    report.day = day - 2;
    report.domain = text(domain);
    done.report = &report;
    send(METHOD_REPORT_DONE, &done.base);

    uint64_t key = 1 + pick % 7;
    protobuf_c_boolean withdrawn = pick % 3 == 0;
    Pb__OpGuardRemember remember = PB__OP_GUARD_REMEMBER__INIT;
    remember.kind = static_cast<uint32_t>(pick % CLIENT_RECORD_KINDS);
    remember.keys = &key;
    remember.withdrawn = &withdrawn;
    remember.n_keys = remember.n_withdrawn = 1;
    send(METHOD_GUARD_REMEMBER, &remember.base);
}

/* Audit lines come twice, push each other out, and expire. The store's own check reads their lists and sizes. */
static void note_audit(uint64_t pick, const std::function<void(enum method, ProtobufCMessage *)> &send)
{
    const std::string packed = audit_requests::Words("s", pick % 3, "d" + std::to_string(pick % 2)).add(pick % 30, 700);
    Pb__OpAuditAdd *add =
        pb__op_audit_add__unpack(nullptr, packed.size(), reinterpret_cast<const uint8_t *>(packed.data()));
    Pb__OpAuditDrop drop = PB__OP_AUDIT_DROP__INIT;
    drop.before_ms = pick % 11;
    send(pick % 7 == 0 ? METHOD_AUDIT_DROP : METHOD_AUDIT_ADD, pick % 7 == 0 ? &drop.base : &add->base);
    pb__op_audit_add__free_unpacked(add, nullptr);
}

void World::op_directory()
{
    if (options_.level >= LEVEL_AUDIT) {
        note_audit(below(420), [this](enum method m, ProtobufCMessage *op) { submit(request(0, m, 0, op)); });
    }
    if (options_.level >= LEVEL_REPORTS) {
        note_incoming(below(420), report_day(node.clock.wall_ms), [this](enum method m, ProtobufCMessage *op) {
            submit(request(m == METHOD_GUARD_REMEMBER ? 1 : 0, m, 0, op));
        });
    }
    if (options_.level >= LEVEL_TOKENS) { /* sessions expire and replace each other alike on all replicas */
        TokenOp session(1 + below(UINT64_MAX), PB__TOKEN_KIND__TOKEN_SESSION, PB__TOKEN_ROLE__TOKEN_OPERATOR, "", "",
                        static_cast<int64_t>(node.clock.wall_ms / 1000 + below(100)));
        submit(request(0, METHOD_TOKEN_SET, 0, &session.op.base));
    }
    static const std::string domain = "Sim.test";
    std::string name = address();
    std::string other = address();
    uint64_t pick = below(20);
    if (model.domains.empty() || pick == 0) {
        Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
        op.name = text(domain);
        op.remove = !model.domains.empty() && chance(50);
        submit(request(0, METHOD_DOMAIN_SET, 0, &op.base));
    } else if (pick < 5) {
        Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
        char *targets[] = {text(other)};
        op.address = text(name);
        op.targets = targets;
        op.n_targets = 1;
        op.remove = chance(40);
        submit(request(0, METHOD_ALIAS_SET, 0, &op.base));
    } else if (model.names.size() >= options_.accounts_max + 2) {
        return;
    } else if (pick < 8) {
        Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
        char *names[] = {text(name), text(other)};
        op.names = names;
        op.n_names = 2;
        op.shards = options_.shards - 1;
        submit(request(0, METHOD_DIR_ACCOUNT_ADD_MANY, 0, &op.base));
    } else {
        Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
        op.name = text(name);
        op.shards = options_.shards - 1;
        submit(request(0, METHOD_DIR_ACCOUNT_ADD, 0, &op.base));
    }
}

} // namespace mail
