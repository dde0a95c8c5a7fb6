/* A case of every operation for failure_test.cc. */
#pragma once

extern "C" {
#include "proto/schema/expunge.pb-c.h"
#include "proto/schema/handoff_receipt.pb-c.h"
}

#include "tests/unit/storage/apply/failure_states.hh"
#include "tests/unit/storage/apply/late_mail_requests.h"
#include "tests/unit/storage/operate/audit_requests.hh"
#include "tests/unit/storage/operate/webhook_requests.hh"

namespace failure_cases
{

inline std::vector<Entry> script_entries()
{
    using namespace script_requests;
    Shard s;
    set_up(s);
    uint64_t draft = give_scripts(s, kAlice);
    std::string text(SCRIPT_PIECE_BYTES, 'd');
    Pb__ReadScript read = PB__READ_SCRIPT__INIT;
    read.account = kAlice;
    Result found = s.read(METHOD_SCRIPT, &read.base);
    uint64_t active = UNPACK(Pb__ReadScriptResult, pb__read_script_result, found)->script->version;
    return {{METHOD_SCRIPT_PUT, piece(kAlice, "on", "p", std::string(5000, 'n')), kAlice, ""},
            {METHOD_SCRIPT_PUT, piece(kAlice, "draft", "p", text, draft, SCRIPT_PIECE_BYTES), kAlice, ""},
            {METHOD_SCRIPT_PUT, piece(kAlice, "new", "p", "t"), kAlice, "", 7200000}, /* drops the draft */
            {METHOD_SCRIPT_PUT, piece(kAlice, "new", "p", "t") + comparing(0, active, true), kAlice, ""},
            {METHOD_SCRIPT_ACTIVATE, activation(kAlice, "off"), kAlice, ""},
            {METHOD_SCRIPT_ACTIVATE, activation(kAlice, ""), kAlice, ""},
            {METHOD_SCRIPT_RENAME, renaming(kAlice, "on", "new"), kAlice, ""},
            {METHOD_SCRIPT_DELETE, deletion(kAlice, "off"), kAlice, ""}};
}

inline std::vector<Entry> receipt_entries()
{
    const Mail m = simple_mail(9);
    const std::string names(24, '\1');
    Pb__OpDeliver deliver = PB__OP_DELIVER__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__Recipient recipient = PB__RECIPIENT__INIT, *recipients = &recipient;
    Pb__HandoffAttempt attempt = PB__HANDOFF_ATTEMPT__INIT;
    Pb__OpHandoffDone done = PB__OP_HANDOFF_DONE__INIT;
    Pb__OpHandoffRelease release = PB__OP_HANDOFF_RELEASE__INIT;
    Pb__OpAccountForward forward = PB__OP_ACCOUNT_FORWARD__INIT;
    recipient.account = kAlice;
    body.size = static_cast<uint32_t>(m.raw.size());
    attempt.from = done.shard = release.from = forward.shard = 9;
    attempt.older = deliver.handoff = true;
    deliver.recipients = &recipients;
    deliver.n_recipients = 1;
    deliver.body = &body;
    deliver.record = bin(m.record);
    deliver.attempt = &attempt;
    done.index = release.last_end = 150;
    release.handoffs = bin(names);
    forward.account = 999;
    return {{METHOD_DELIVER, pack(deliver), 0, m.raw},
            {METHOD_HANDOFF_DONE, pack(done), 0, ""},
            {METHOD_HANDOFF_RELEASE, pack(release), 0, ""},
            {METHOD_ACCOUNT_FORWARD, pack(forward), 999, ""}};
}

inline std::vector<Entry> shard_entries()
{
    Shard s;
    set_up(s);
    uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    uint64_t old = 0;
    for (uint64_t id = 1; id < 20; id++) {
        uint64_t account;
        if (s.purge_due(&account, &old)) {
            break;
        }
    }
    std::vector<Entry> e;
    static Mail m = simple_mail(9);
    static std::string set;
    set = uid_range(1, 6);
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    body.size = static_cast<uint32_t>(m.raw.size());

    Pb__Recipient r1 = PB__RECIPIENT__INIT;
    Pb__Recipient r2 = PB__RECIPIENT__INIT;
    Pb__Recipient *rs[] = {&r1, &r2};
    Pb__Handoff h = PB__HANDOFF__INIT;
    Pb__Handoff *hs[] = {&h};
    r1.account = kAlice;
    r2.account = 12;
    h.shard = 9;
    h.recipients = rs;
    h.n_recipients = 2;
    Pb__OpDeliver deliver = PB__OP_DELIVER__INIT;
    deliver.recipients = rs;
    deliver.n_recipients = 2;
    deliver.handoffs = hs;
    deliver.n_handoffs = 1;
    deliver.body = &body;
    deliver.record = bin(m.record);
    e.push_back({METHOD_DELIVER, pack(deliver), kAlice, m.raw});
    r1.mailbox = const_cast<char *>("Work/a");
    r2.mailbox = const_cast<char *>("not there");
    deliver.n_handoffs = 0;
    e.push_back({METHOD_DELIVER, pack(deliver), kAlice, m.raw});

    static char kw[] = "$New";
    char *kws[] = {kw};
    Pb__OpAppend append = PB__OP_APPEND__INIT;
    append.account = kAlice;
    append.mailbox = const_cast<char *>("Work/a");
    append.body = &body;
    append.record = bin(m.record);
    append.keywords = kws;
    append.n_keywords = 1;
    e.push_back({METHOD_APPEND, pack(append), kAlice, m.raw});
    body.staged_index = 100;
    e.push_back({METHOD_APPEND, pack(append), kAlice, ""});

    Pb__OpStore store = PB__OP_STORE__INIT;
    store.account = kAlice;
    store.mailbox = inbox;
    store.uids = bin(set);
    store.mode = PB__OP_STORE__MODE__REPLACE;
    store.flags = FLAG_FLAGGED;
    store.keywords = kws;
    store.n_keywords = 1;
    e.push_back({METHOD_STORE, pack(store), kAlice, ""});

    store.mode = PB__OP_STORE__MODE__ADD;
    store.has_unchanged_since = true;
    store.unchanged_since = 12;
    e.push_back({METHOD_STORE, pack(store), kAlice, ""});
    store.mode = PB__OP_STORE__MODE__REMOVE;
    static char known[] = "k70"; /* in an overflow row */
    kws[0] = known;
    store.flags = FLAG_DELETED;
    e.push_back({METHOD_STORE, pack(store), kAlice, ""});

    Pb__OpExpunge expunge = PB__OP_EXPUNGE__INIT;
    expunge.account = kAlice;
    expunge.mailbox = inbox;
    expunge.uids = bin(set);
    expunge.only_deleted = true;
    e.push_back({METHOD_EXPUNGE, pack(expunge), kAlice, ""});
    expunge.only_deleted = false;
    expunge.pop3_term = s.term;
    e.push_back({METHOD_EXPUNGE, pack(expunge), kAlice, ""});
    e.push_back({METHOD_EXPUNGE, pack(expunge), kAlice, "", 0, 0, true});

    Pb__OpCopy copy = PB__OP_COPY__INIT;
    copy.account = kAlice;
    copy.mailbox = inbox;
    copy.uids = bin(set);
    copy.to = const_cast<char *>("Work/a");
    e.push_back({METHOD_COPY, pack(copy), kAlice, ""});
    static std::string id(16, 'c');
    copy.copy_id = bin(id);
    copy.to = const_cast<char *>("Work");
    e.push_back({METHOD_COPY, pack(copy), kAlice, ""});
    copy.last = true;
    e.push_back({METHOD_COPY, pack(copy), kAlice, ""});
    copy.last = false;
    copy.undo = true;
    e.push_back({METHOD_COPY, pack(copy), kAlice, ""});
    static std::string staged_id(16, 's');
    copy.undo = false;
    copy.staged = true;
    copy.copy_id = bin(staged_id);
    const Entry staged = {
        .method = METHOD_COPY, .op = pack(copy), .account = kAlice, .body = "", .level = LEVEL_ATOMIC_COPY};
    e.push_back(staged);
    for (bool settle : {false, true}) {
        Pb__OpCopyEnd end = PB__OP_COPY_END__INIT;
        end.account = kAlice;
        end.copy_id = copy.copy_id;
        end.to = copy.to;
        end.settle = settle;
        e.push_back({.method = METHOD_COPY_END,
                     .op = pack(end),
                     .account = kAlice,
                     .body = "",
                     .level = LEVEL_ATOMIC_COPY,
                     .before = {staged}});
    }

    Pb__OpMove move = PB__OP_MOVE__INIT;
    move.account = kAlice;
    move.mailbox = inbox;
    move.uids = bin(set);
    move.to = const_cast<char *>("Work/a");
    e.push_back({METHOD_MOVE, pack(move), kAlice, ""});

    Pb__OpMailboxCreate create = PB__OP_MAILBOX_CREATE__INIT;
    create.account = kAlice;
    create.name = const_cast<char *>("x/y/z");
    e.push_back({METHOD_MAILBOX_CREATE, pack(create), kAlice, ""});
    Pb__OpMailboxDelete del = PB__OP_MAILBOX_DELETE__INIT;
    del.account = kAlice;
    del.name = const_cast<char *>("Work");
    e.push_back({METHOD_MAILBOX_DELETE, pack(del), kAlice, ""});
    del.name = const_cast<char *>("Work/a");
    e.push_back({METHOD_MAILBOX_DELETE, pack(del), kAlice, ""});
    e.push_back({METHOD_MAILBOX_DELETE, pack(del), kAlice, "", 0, 0, true});
    Pb__OpMailboxRename rename = PB__OP_MAILBOX_RENAME__INIT;
    rename.account = kAlice;
    rename.from = const_cast<char *>("Work");
    rename.to = const_cast<char *>("q/r");
    e.push_back({METHOD_MAILBOX_RENAME, pack(rename), kAlice, ""});
    rename.from = const_cast<char *>("INBOX");
    e.push_back({METHOD_MAILBOX_RENAME, pack(rename), kAlice, ""});
    Pb__OpMailboxSubscribe sub = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    sub.account = kAlice;
    sub.name = const_cast<char *>("Work");
    sub.subscribed = true;
    e.push_back({METHOD_MAILBOX_SUBSCRIBE, pack(sub), kAlice, ""});
    sub.name = const_cast<char *>("INBOX");
    sub.subscribed = false;
    e.push_back({METHOD_MAILBOX_SUBSCRIBE, pack(sub), kAlice, ""});
    Changes changes = {
        {"/shared/b", std::nullopt}, {"/shared/c", std::string(5000, 'c')}, {METADATA_SCRIPT_ENTRY, "b"}};
    e.push_back({METHOD_METADATA_SET, metadata_op(kAlice, "INBOX", changes), kAlice, ""});
    Pb__OpRecentClaim recent = PB__OP_RECENT_CLAIM__INIT;
    recent.account = kAlice;
    recent.mailbox = inbox;
    e.push_back({METHOD_RECENT_CLAIM, pack(recent), kAlice, ""});

    Pb__OpAccountCreate acct = PB__OP_ACCOUNT_CREATE__INIT;
    acct.account = 20;
    acct.name = const_cast<char *>("new@example.test");
    e.push_back({METHOD_ACCOUNT_CREATE, pack(acct), 20, ""});
    Pb__OpAccountCreateMany many = PB__OP_ACCOUNT_CREATE_MANY__INIT;
    Pb__OpAccountCreate *accts[] = {&acct};
    many.accounts = accts;
    many.n_accounts = 1;
    e.push_back({METHOD_ACCOUNT_CREATE_MANY, pack(many), 0, ""});
    Pb__OpAccountRemove gone = PB__OP_ACCOUNT_REMOVE__INIT;
    gone.account = kAlice;
    e.push_back({METHOD_ACCOUNT_REMOVE, pack(gone), kAlice, ""});
    gone.before_modseq = UINT64_MAX;
    e.push_back({METHOD_ACCOUNT_REMOVE, pack(gone), kAlice, ""});
    e.back().level = LEVEL_LEAVERS;
    Pb__OpCredentialsSet cred = PB__OP_CREDENTIALS_SET__INIT;
    cred.account = kAlice;
    e.push_back({METHOD_CREDENTIALS_SET, pack(cred), kAlice, ""});
    Pb__OpAccountDisable disable = PB__OP_ACCOUNT_DISABLE__INIT;
    disable.account = kAlice;
    disable.disabled = true;
    e.push_back({METHOD_ACCOUNT_DISABLE, pack(disable), kAlice, ""});
    const std::string phone_digest(32, 'd');
    Pb__AppPassword phone = PB__APP_PASSWORD__INIT;
    Pb__OpAppPasswordSet app_password = PB__OP_APP_PASSWORD_SET__INIT;
    phone.name = const_cast<char *>("phone");
    phone.digest = bin(phone_digest);
    phone.protocols = 1;
    app_password.account = kAlice;
    app_password.password = &phone;
    e.push_back({METHOD_APP_PASSWORD_SET, pack(app_password), kAlice, ""});

    Pb__OpAppPasswordsOnly only = PB__OP_APP_PASSWORDS_ONLY__INIT;
    only.account = kAlice;
    only.only = true;
    e.push_back({METHOD_APP_PASSWORDS_ONLY, pack(only), kAlice, ""});

    uint64_t logged_in[] = {999, kAlice};
    Pb__OpLastLoginSet last_login = PB__OP_LAST_LOGIN_SET__INIT;
    last_login.accounts = logged_in;
    last_login.n_accounts = 2;
    e.push_back({METHOD_LAST_LOGIN_SET, pack(last_login), 0, ""});
    e.back().level = LEVEL_APP_PASSWORDS;
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    quota.account = kAlice;
    e.push_back({METHOD_QUOTA_SET, pack(quota), kAlice, ""});
    Pb__OpQuotaWarn warn = PB__OP_QUOTA_WARN__INIT;
    warn.account = kAlice;
    e.push_back({METHOD_QUOTA_WARN, pack(warn), kAlice, ""});
    e.back().full = true;
    Pb__OpSpamCount spam = PB__OP_SPAM_COUNT__INIT;
    spam.account = kAlice;
    spam.spam_hour = 1;
    e.push_back({METHOD_SPAM_COUNT, pack(spam), kAlice, ""});
    e.back().level = LEVEL_OUTGOING_SPAM;
    Pb__ReadAccount alice = PB__READ_ACCOUNT__INIT;
    Pb__OpGraceSet grace = PB__OP_GRACE_SET__INIT;
    grace.account = alice.account = kAlice;
    const Result account_row = s.read(METHOD_ACCOUNT, &alice.base);
    grace.modseq = UNPACK(Pb__ReadAccountResult, pb__read_account_result, account_row)->modseq;
    grace.mailbox = inbox;
    grace.age_ms = 1000;
    e.push_back({METHOD_GRACE_SET, pack(grace), kAlice, ""});
    e.back().level = LEVEL_AUTOEXPUNGE;
    Pb__OpIndexSet index = PB__OP_INDEX_SET__INIT;
    index.account = kAlice;
    index.off = true;
    e.push_back({METHOD_INDEX_SET, pack(index), kAlice, ""});
    Pb__OpNamespaceSet names = PB__OP_NAMESPACE_SET__INIT;
    names.account = kAlice;
    names.folder_namespace = namespace_message({true, true});
    e.push_back({METHOD_NAMESPACE_SET, pack(names), kAlice, ""});

    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = kAlice;
    begin.size = 200000;
    e.push_back({METHOD_STAGE_BEGIN, pack(begin), kAlice, ""});
    Pb__OpStageAbort abort_op = PB__OP_STAGE_ABORT__INIT;
    abort_op.account = kAlice;
    abort_op.staged_index = 100;
    e.push_back({METHOD_STAGE_ABORT, pack(abort_op), kAlice, ""});
    Pb__OpPurge purge = PB__OP_PURGE__INIT;
    purge.account = kAlice;
    purge.mailbox = old;
    e.push_back({METHOD_PURGE, pack(purge), kAlice, ""});
    purge.mailbox = old + 1; /* Lost */
    e.push_back({METHOD_PURGE, pack(purge), kAlice, ""});
    e.push_back({METHOD_PURGE, pack(purge), kAlice, "", 0, 0, true});
    purge.mailbox = 0;
    e.push_back({METHOD_PURGE, pack(purge), kAlice, "", 7200000});   /* old dedupe records */
    e.push_back({METHOD_PURGE, pack(purge), kAlice, "", 0, kAlice}); /* uploads, then a mailbox, of a removed account */
    purge.account = 0;
    e.push_back({METHOD_PURGE, pack(purge), 0, "", 7200000}); /* an upload and a copy that nobody finishes */
    Pb__OpUndelete undelete = PB__OP_UNDELETE__INIT;
    static std::string rows;
    rows = kept_rows({{kept_ms, 1}, {kept_ms, 2}});
    undelete.account = kAlice;
    undelete.mailbox = old + 1;
    undelete.rows = bin(rows);
    e.push_back({METHOD_UNDELETE, pack(undelete), kAlice, ""}); /* the mailbox is made */
    undelete.into = const_cast<char *>("Work");
    e.push_back({METHOD_UNDELETE, pack(undelete), kAlice, ""});
    undelete.into = const_cast<char *>("new/one");
    e.push_back({METHOD_UNDELETE, pack(undelete), kAlice, ""});
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.before_ms = UINT64_MAX;
    drop.messages = 1;
    e.push_back({METHOD_KEPT_DROP, pack(drop), 0, ""});
    drop.messages = 0;
    e.push_back({METHOD_KEPT_DROP, pack(drop), 0, ""});
    Pb__OpHandoffDone done = PB__OP_HANDOFF_DONE__INIT;
    done.index = 150;
    done.shard = 9;
    e.push_back({METHOD_HANDOFF_DONE, pack(done), 0, ""});
    static uint32_t failed[] = {0};
    done.failed = failed;
    done.n_failed = 1;
    e.push_back({METHOD_HANDOFF_DONE, pack(done), 0, ""});
    for (uint32_t refusal : {ERR_QUOTA, ERR_NOTFOUND}) { /* its owner is told; it is held */
        done.statuses = &refusal;
        done.n_statuses = 1;
        e.push_back({METHOD_HANDOFF_DONE, pack(done), 0, ""});
        e.back().level = LEVEL_NOTICES;
    }
    for (Entry &entry : receipt_entries()) {
        entry.level = LEVEL_HANDOFF_RECEIPTS;
        e.push_back(entry);
    }
    return e;
}

/* Every step of a move, in both shards. */
inline std::vector<Entry> move_entries()
{
    std::vector<Entry> e;
    Pb__OpMoveStart start = PB__OP_MOVE_START__INIT;
    start.account = kAlice;
    start.to = 4;
    e.push_back({METHOD_MOVE_START, pack(start), kAlice, ""});
    Shard s;
    set_up(s);
    std::string id = move_id(s);
    const std::vector<std::vector<uint32_t>> ways = {
        {MOVE_FENCED, MOVE_SEALED, MOVE_OVER}, {MOVE_FENCED, MOVE_ABORTING, MOVE_OVER}, {MOVE_ABORTING, MOVE_OVER}};
    for (const auto &way : ways) {
        for (size_t i = 0; i < way.size(); i++) {
            Entry step = {METHOD_MOVE_STEP, move_step(id, way[i]), kMover, ""};
            step.steps.assign(way.begin(), way.begin() + static_cast<long>(i));
            e.push_back(step);
        }
    }
    /* mail for who has moved, and staging for it */
    static Mail m = simple_mail(9);
    Pb__Recipient r1 = PB__RECIPIENT__INIT;
    Pb__Recipient r2 = PB__RECIPIENT__INIT;
    Pb__Recipient *rs[] = {&r1, &r2};
    Pb__Handoff h = PB__HANDOFF__INIT;
    Pb__Handoff *hs[] = {&h};
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__OpDeliver deliver = PB__OP_DELIVER__INIT;
    r1.account = kMover;
    r2.account = kAlice;
    h.shard = 4;
    h.recipients = rs;
    h.n_recipients = 1;
    body.size = static_cast<uint32_t>(m.raw.size());
    deliver.recipients = rs;
    deliver.n_recipients = 2;
    deliver.body = &body;
    deliver.record = bin(m.record);
    Entry mail = {METHOD_DELIVER, pack(deliver), kMover, m.raw};
    mail.steps = {MOVE_FENCED, MOVE_SEALED};
    e.push_back(mail);
    deliver.handoffs = hs;
    deliver.n_handoffs = 1;
    mail.op = pack(deliver);
    e.push_back(mail);
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = kMover;
    begin.size = 200000;
    begin.away = true;
    Entry stage = {METHOD_STAGE_BEGIN, pack(begin), kMover, ""};
    stage.steps = mail.steps;
    e.push_back(stage);
    Pb__OpPurge purge = PB__OP_PURGE__INIT;
    purge.account = kMover;
    Entry moved = {METHOD_PURGE, pack(purge), kMover, ""};
    moved.steps = {MOVE_FENCED, MOVE_SEALED, MOVE_OVER};
    e.push_back(moved);
    /* the other side */
    for (size_t i = 0; i < arrival_requests().size(); i++) {
        Entry a = arrival_requests()[i];
        a.arrived = i;
        e.push_back(a);
    }
    Pb__OpArriveEnd *end =
        pb__op_arrive_end__unpack(nullptr, e.back().op.size(), reinterpret_cast<const uint8_t *>(e.back().op.data()));
    EXPECT_EQ(PB__OP_ARRIVE_END__HOW__ACTIVATE, end->how);
    end->how = PB__OP_ARRIVE_END__HOW__CANCEL;
    Entry cancel = e.back();
    cancel.op = pack(*end);
    pb__op_arrive_end__free_unpacked(end, nullptr);
    cancel.arrived = 5; /* in the middle */
    e.push_back(cancel);
    return e;
}

inline std::vector<Entry> directory_entries()
{
    std::vector<Entry> e;
    Pb__OpDirAccountMove dir_move = PB__OP_DIR_ACCOUNT_MOVE__INIT;
    dir_move.name = const_cast<char *>("alice@example.test");
    dir_move.account = 1;
    dir_move.from = 1;
    dir_move.to = 3;
    e.push_back({METHOD_DIR_ACCOUNT_MOVE, pack(dir_move), 0, ""});
    Shard with_tenants(0);
    set_up_directory(with_tenants);
    for (const tenant_requests::Request &r : tenant_requests::sequels(with_tenants)) {
        e.push_back({r.method, r.op, 0, ""});
    }
    e.push_back({METHOD_TLS_COUNT, tls_count_request(), 0, ""});
    const uint64_t now_ms = Shard().now_ms, later_ms = 9 * uint64_t{REPORT_DAY_MS}; /* the first report has expired */
    e.push_back({METHOD_DMARC_COUNT, dmarc_count_request(now_ms, {{"a.test"}, {"a.test"}}), 0, "", later_ms});
    e.push_back({METHOD_REPORT_DONE, report_done_request(report_named(now_ms, "remote.test")), 0, "", later_ms});
    Pb__OpDomainSet d = PB__OP_DOMAIN_SET__INIT;
    d.name = const_cast<char *>("other.test");
    e.push_back({METHOD_DOMAIN_SET, pack(d), 0, ""});
    d.name = const_cast<char *>("empty.test");
    d.remove = true;
    e.push_back({METHOD_DOMAIN_SET, pack(d), 0, ""});
    TokenOp session(9, PB__TOKEN_KIND__TOKEN_SESSION, PB__TOKEN_ROLE__TOKEN_DOMAIN, "example.test",
                    "alice@example.test");
    session.op.maker = session.op.remove = 1;
    e.push_back({METHOD_TOKEN_SET, pack(session.op), 0, ""});
    Pb__OpGuardRemember notes = PB__OP_GUARD_REMEMBER__INIT;
    uint64_t keys[] = {1, 2, 1};
    protobuf_c_boolean withdrawn[] = {false, false, true};
    notes.keys = keys;
    notes.withdrawn = withdrawn;
    notes.n_keys = notes.n_withdrawn = 3;
    e.push_back({METHOD_GUARD_REMEMBER, pack(notes), 0, ""});
    Pb__OpDirAccountAdd a = PB__OP_DIR_ACCOUNT_ADD__INIT;
    a.name = const_cast<char *>("bob@example.test");
    a.shards = 4;
    e.push_back({METHOD_DIR_ACCOUNT_ADD, pack(a), 0, ""});
    Pb__OpDirAccountAddMany m = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    char n1[] = "x1@example.test";
    char n2[] = "alice@example.test";
    char *names[] = {n1, n2};
    m.names = names;
    m.n_names = 2;
    m.shards = 4;
    e.push_back({METHOD_DIR_ACCOUNT_ADD_MANY, pack(m), 0, ""});
    Pb__OpDirAccountRemove r = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    r.name = n2;
    e.push_back({METHOD_DIR_ACCOUNT_REMOVE, pack(r), 0, ""});
    Pb__OpDirAccountRename rename = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    Pb__OpDirAccountRestore restore = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    rename.from = n2;
    rename.to = const_cast<char *>("old@example.test");
    restore.name = n1;
    rename.account = restore.account = restore.shard = 1;
    e.push_back({METHOD_DIR_ACCOUNT_RENAME, pack(rename), 0, ""});
    e.push_back({METHOD_DIR_ACCOUNT_RESTORE, pack(restore), 0, ""});
    SettingOp grants(PB__SETTING_KIND__SETTING_IDENTITIES, "alice@example.test", 5000);
    SettingOp policy(PB__SETTING_KIND__SETTING_STS, "another.test");
    e.push_back({METHOD_SETTING_SET, pack(policy.op), 0, ""});
    e.push_back({METHOD_SETTING_SET, pack(SettingOp(PB__SETTING_KIND__SETTING_SRS_SENDER, "another").op), 0, ""});
    e.push_back({METHOD_SETTING_SET, pack(SettingOp(PB__SETTING_KIND__SETTING_ACME_HOST, "mx.test").op), 0, ""});
    e.push_back({METHOD_SETTING_SET, pack(SettingOp(PB__SETTING_KIND__SETTING_BACKUP, "*").op), 0, ""});
    e.push_back(
        {METHOD_SETTING_SET, pack(SettingOp(PB__SETTING_KIND__SETTING_LOGIN_NAMES, "alice@example.test").op), 0, ""});
    e.push_back({METHOD_SETTING_SET, pack(grants.op), 0, ""});
    grants.op.remove = true;
    e.push_back({METHOD_SETTING_SET, pack(grants.op), 0, ""});
    Pb__OpAliasSet al = PB__OP_ALIAS_SET__INIT;
    al.address = const_cast<char *>("team@example.test");
    al.targets = names;
    al.n_targets = 2;
    al.compare = true;
    e.push_back({METHOD_ALIAS_SET, pack(al), 0, ""});
    al.address = const_cast<char *>("old@example.test");
    al.n_targets = 0;
    al.compare = false;
    al.remove = true;
    e.push_back({METHOD_ALIAS_SET, pack(al), 0, ""});
    Pb__AliasSplice splice = PB__ALIAS_SPLICE__INIT;
    splice.keep_first = 1;
    al.splice = &splice;
    al.n_targets = 2;
    al.remove = false;
    e.push_back({METHOD_ALIAS_SET, pack(al), 0, ""});
    e.back().level = LEVEL_LARGE_LISTS;
    Pb__OpAliasStage part = PB__OP_ALIAS_STAGE__INIT;
    part.targets = names;
    part.n_targets = 2;
    e.push_back({METHOD_ALIAS_STAGE, pack(part), 0, ""});
    e.back().level = LEVEL_LARGE_LISTS;
    Pb__OpNodeSet node = PB__OP_NODE_SET__INIT;
    node.peer = const_cast<char *>("tcp://n4:1");
    e.push_back({METHOD_NODE_SET, pack(node), 0, ""});
    node.node = 1;
    Pb__NodeLocation location = PB__NODE_LOCATION__INIT;
    location.host = const_cast<char *>("h1");
    node.location = &location;
    e.push_back({METHOD_NODE_SET, pack(node), 0, ""});
    e.back().level = LEVEL_LOCATION;
    node.location = nullptr;
    node.node = 0;
    node.replace = true;
    node.peer = const_cast<char *>("tcp://n2:1");
    e.push_back({METHOD_NODE_SET, pack(node), 0, ""});
    Pb__OpNodeClaim claim = PB__OP_NODE_CLAIM__INIT;
    static std::string token(16, 't');
    claim.peer = const_cast<char *>("tcp://n3:1");
    claim.token = bin(token);
    e.push_back({METHOD_NODE_CLAIM, pack(claim), 0, ""});
    Pb__OpSendCount sent = PB__OP_SEND_COUNT__INIT;
    Pb__QueueLimits limits = PB__QUEUE_LIMITS__INIT;
    sent.domain = const_cast<char *>("example.test");
    sent.domain_limits = sent.cluster_limits = &limits;
    e.push_back({METHOD_SEND_COUNT, pack(sent), 0, ""});
    Pb__OpClusterSet cluster = PB__OP_CLUSTER_SET__INIT;
    cluster.level = 2;
    cluster.replicas = 3;
    e.push_back({METHOD_CLUSTER_SET, pack(cluster), 0, ""});
    Pb__OpShardSet pin = PB__OP_SHARD_SET__INIT;
    static uint64_t pinned[] = {2};
    pin.shard = 7;
    pin.nodes = pinned;
    pin.n_nodes = 1;
    pin.leader = 2;
    e.push_back({METHOD_SHARD_SET, pack(pin), 0, ""});
    pin.n_nodes = 0;
    pin.leader = 0;
    pin.unpin = true;
    e.push_back({METHOD_SHARD_SET, pack(pin), 0, ""});
    Pb__ShardPlan plan = PB__SHARD_PLAN__INIT;
    Pb__ShardPlan *plans[] = {&plan};
    Pb__OpPlacementSet placement = PB__OP_PLACEMENT_SET__INIT;
    plan.shard = 7;
    plan.nodes = pinned;
    plan.n_nodes = 1;
    placement.plans = plans;
    placement.n_plans = 1;
    placement.stop = PB__NODE_MARK__MARK_ON;
    e.push_back({METHOD_PLACEMENT_SET, pack(placement), 0, ""});
    return e;
}

inline std::vector<Entry> growth_entries()
{
    Pb__OpShardAdd add = PB__OP_SHARD_ADD__INIT;
    add.shards = 4;
    add.more = 2;
    Pb__OpShardFound found = PB__OP_SHARD_FOUND__INIT;
    Pb__Founding group = PB__FOUNDING__INIT;
    Pb__Founding *groups[] = {&group};
    uint64_t voters[] = {1};
    group.shard = 5;
    group.voters = voters;
    group.n_voters = found.n_groups = 1;
    found.groups = groups;
    Pb__OpSplitStart start = PB__OP_SPLIT_START__INIT;
    Pb__Split split = PB__SPLIT__INIT;
    Pb__Split *splits[] = {&split};
    split.first = split.last = split.from = 1;
    start.shards = 4;
    start.splits = splits;
    start.n_splits = 1;
    Pb__OpSplitSet set = PB__OP_SPLIT_SET__INIT;
    set.large = 2;
    std::vector<Entry> all = {{METHOD_SHARD_ADD, pack(add), 0, ""},
                              {METHOD_SHARD_FOUND, pack(found), 0, ""},
                              {METHOD_SPLIT_START, pack(start), 0, ""},
                              {METHOD_SPLIT_SET, pack(set), 0, ""}};
    for (const Entry &e : directory_entries()) {
        if (e.method == METHOD_DIR_ACCOUNT_ADD_MANY || e.method == METHOD_DIR_ACCOUNT_REMOVE) {
            all.push_back(e);
        }
    }
    for (Entry &e : all) {
        e.growing = true;
    }
    return all;
}

inline std::vector<Entry> restore_entries()
{
    std::vector<Entry> e;
    auto after_removal = [&e](enum method m, const std::string &op, uint64_t account, int kept) {
        e.push_back({m, op, account, "", 0, kAlice});
        e.back().kept = kept;
    };
    static const std::string directory(5000, 'd');
    Pb__OpAccountRemove gone = PB__OP_ACCOUNT_REMOVE__INIT;
    gone.account = kAlice;
    gone.directory = bin(directory);
    e.push_back({METHOD_ACCOUNT_REMOVE, pack(gone), kAlice, "", 0, 0, true});
    e.push_back(e.back());
    e.back().level = LEVEL_REMOVED_NAMES;
    gone.erase = true;
    after_removal(METHOD_ACCOUNT_REMOVE, pack(gone), kAlice, 1);
    Pb__OpPurge purge = PB__OP_PURGE__INIT;
    purge.account = kAlice;
    after_removal(METHOD_PURGE, pack(purge), kAlice, 1);
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.before_ms = UINT64_MAX;
    after_removal(METHOD_KEPT_DROP, pack(drop), 0, 2);
    Pb__OpAccountRestore restore = PB__OP_ACCOUNT_RESTORE__INIT;
    Pb__OpAccountRename rename = PB__OP_ACCOUNT_RENAME__INIT;
    restore.account = rename.account = kAlice;
    restore.name = rename.name = const_cast<char *>("anna@example.test");
    after_removal(METHOD_ACCOUNT_RESTORE, pack(restore), kAlice, 2);
    e.push_back({METHOD_ACCOUNT_RENAME, pack(rename), kAlice, ""});
    return e;
}

/* Compressed mail: stored and handed off, appended with a staged body, and queued. */
inline std::vector<Entry> packed_entries()
{
    std::vector<Entry> all;
    auto add = [&all](Entry e, auto blank, const Mail &mail) {
        const packed_mail::Form form(e.body, mail.record, PACKED_ALL);
        form.fill(&blank);
        e.op += pack(blank); /* of a field that comes twice the last one counts */
        e.body = form.attachment;
        e.level = LEVEL_PACKED;
        all.push_back(e);
    };
    auto mail_of = [](const Entry &e) { return e.body.empty() ? simple_mail(9) : make_mail(e.body); };
    for (const Entry &e : shard_entries()) {
        if (e.method == METHOD_DELIVER) {
            add(e, Pb__OpDeliver(PB__OP_DELIVER__INIT), mail_of(e));
        } else if (e.method == METHOD_APPEND) {
            add(e, Pb__OpAppend(PB__OP_APPEND__INIT), mail_of(e));
        }
    }
    const auto &send = queue_steps().front();
    add({send.method, send.op, 12, send.body}, Pb__OpSend(PB__OP_SEND__INIT), simple_mail(9));
    return all;
}

/* Outcomes in both operations, a part, a discard, and the purging of marks and parts. */
inline std::vector<Entry> outcome_entries()
{
    using namespace outcome_requests;
    const std::string rich = outcome(rich_verdict(2));
    const std::vector<To> to = {{kAlice, rich, {pending_id_make({1}, kPartIndex)}}, {12, rich}, {77, rich, {}, 9}};
    Delivery discard = {{{kAlice, ""}}};
    discard.staged_index = 100;
    std::vector<Entry> all = {delivery_entry({to}), delivery_entry({to, METHOD_SEND}), part_entry(),
                              delivery_entry(discard)};
    for (uint64_t account : {uint64_t{0}, kAlice}) {
        Pb__OpPurge purge = PB__OP_PURGE__INIT;
        purge.account = account;
        all.push_back({METHOD_PURGE, pack(purge), account, "", 3 * queue_requests::kHourMs});
        all.back().marked = true;
    }
    uint64_t idle[] = {0, kAlice};
    Pb__OpPurge many = PB__OP_PURGE__INIT;
    many.idle = idle;
    many.n_idle = 2;
    all.push_back({METHOD_PURGE, pack(many), 0, "", 3 * queue_requests::kHourMs});
    all.back().marked = true;
    return all;
}

inline Entry loading_entry(const restoring_requests::Step &step)
{
    Entry e = {METHOD_RESTORE, step.op, 0, ""};
    e.level = LEVEL_RESTORE;
    e.restoring = step.row;
    return e;
}

/* The steps of a failover in a shard with queued mail, and each kind of late mail. */
inline std::vector<Entry> failover_entries(uint32_t shard)
{
    using namespace late_mail_requests;
    const Mail m = simple_mail(9);
    std::vector<Entry> all;
    for (const auto &step : restoring_requests::failover_steps()) {
        all.push_back(loading_entry(step));
        all.back().failover = step.failover;
        all.back().queued = shard != 0;
    }
    if (shard != 0) {
        for (const Late &l : {Late{kAlice, "1", {"Late/new", true, 1, {"$late"}}},
                              Late{kAlice, "1", {"Spam", true, 0, {}, SPECIAL_USE_JUNK, true}},
                              Late{kAlice, "1", {}, {"a@x"}}, Late{kAlice, "1", {}, {}, 5}}) {
            all.push_back({METHOD_LATE_MAIL, late_op(l, m), kAlice, m.raw});
        }
    }
    for (Entry &e : all) {
        e.level = LEVEL_FAILOVER;
    }
    return all;
}

/* This request is never an entry. The leader checks it and stores the chunk beside the log. */
inline Entry chunk_request()
{
    Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
    chunk.account = kAlice;
    chunk.staged_index = 100;
    return {METHOD_STAGE_CHUNK, pack(chunk), kAlice, simple_mail(9).raw}; /* again: its reply was lost */
}

/* Prefixed writes, lines that push each other out, and a delivery that is traced. */
inline std::vector<std::pair<uint32_t, Entry>> audit_entries()
{
    using namespace audit_requests;
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
    Pb__OpDeliver traced = PB__OP_DELIVER__INIT;
    Words made("new.test", 0, "new.test");
    Words line("a", 1, "a.test");
    Entry delivery = shard_entries()[1];
    quota.account = kAlice;
    domain.name = made.domain.data();
    made.scope.unresolved = traced.traced = true;
    delivery.op += pack(traced);
    std::vector<std::pair<uint32_t, Entry>> all = {
        {1, {METHOD_QUOTA_SET, line.prefix() + pack(quota), kAlice, ""}},
        {1, {METHOD_AUDIT_DROP, drop_request(1, 1), 0, ""}},
        {1, delivery},
        {1, {METHOD_SCOPE_REVOKE, tenant_requests::scope_revoke(1, 5).op, 0, ""}},
        {1, {METHOD_QUOTA_SET, tenant_requests::checked({METHOD_QUOTA_SET, pack(quota)}, 1, 5).op, kAlice, ""}},
        {0, {METHOD_DOMAIN_SET, made.prefix() + pack(domain), 0, ""}},
        {0, {METHOD_AUDIT_ADD, line.add(1, 300) + line.add(2, 300), 0, ""}},
        {0, {METHOD_TRACE_ADD, refusal_request("nobody@example.test"), 0, ""}}};
    for (auto &e : all) {
        e.second.level = LEVEL_AUDIT;
    }
    Pb__TraceAuthor author = PB__TRACE_AUTHOR__INIT;
    author.account = kAlice;
    traced.author = &author;
    delivery.op += pack(traced);
    delivery.level = LEVEL_TRACE_USERS;
    all.emplace_back(1, delivery);
    return all;
}

/* Each follows the earlier ones of its shard. */
inline std::vector<std::pair<uint32_t, Entry>> usage_entries()
{
    using namespace tenant_requests;
    std::vector<std::pair<uint32_t, Entry>> all = {{1, shard_entries()[1]}, {1, {METHOD_MAIL_COUNTS_CLOSE, "", 0, ""}}};
    std::vector<Entry> before[2];
    Shard directory(0);
    set_up_directory(directory);
    const uint64_t tenant = tenant_of(directory, "one").id;
    for (const Request &r : {domain_give("billed.test", tenant), usage_measure(tenant, 100),
                             mail_count_add("billed.test"), domain_set("billed.test", true)}) {
        all.push_back({0, {r.method, r.op, 0, ""}});
    }
    for (auto &[shard, e] : all) {
        e.level = LEVEL_USAGE_RECORDS;
        e.before = before[shard];
        before[shard].push_back(e);
    }
    return all;
}

inline Entry invitation_failure_entry()
{
    SettingOp invited(PB__SETTING_KIND__SETTING_RECOVERY, "alice@example.test");
    Pb__Invitation invitation = PB__INVITATION__INIT;
    invitation.mail_id = const_cast<char *>("id");
    invited.recovery.invitation = &invitation;
    Entry invite = {METHOD_SETTING_SET, pack(invited.op), 0, ""};
    Entry fail = {METHOD_INVITATION_FAIL, pack(InvitationFailOp("alice@example.test", "id", "550").op), 0, ""};
    invite.level = fail.level = LEVEL_INVITATIONS;
    fail.before = {invite};
    return fail;
}

/* Each entry of the directory follows the earlier ones. The webhook keeps three events, so they push each other out. */
inline std::vector<std::pair<uint32_t, Entry>> webhook_entries()
{
    using namespace tenant_requests;
    using namespace webhook_requests;
    Shard directory(0);
    set_up_directory(directory);
    const uint64_t hook = directory.index;
    const std::string id(WEBHOOK_EVENT_ID_BYTES, 'i');
    std::vector<std::pair<uint32_t, Entry>> all;
    std::vector<Entry> before;
    for (const Request &r :
         {hook_set("billing", 0, 3), event_add(id, "alice@example.test"), hook_lease(hook, 1, 1000),
          hook_attempt(hook, id, hook + 1, 500), hook_send(hook), hook_send(hook, id),
          hook_attempt(hook, id, hook + 5, 200), hook_send(hook, "", true),
          domain_give("told.test", tenant_of(directory, "one").id),
          user_rename("alice@example.test", "alice@told.test", 1), domain_give("told.test", 0), health_seen(false, 0),
          health_seen(false, 0), hook_set("billing", hook, 0), events_drop(0)}) {
        all.push_back({0, {r.method, r.op, 0, ""}});
        all.back().second.before = before;
        before.push_back({r.method, r.op, 0, ""});
    }
    for (const Request &r : {account_hold(kAlice), account_quota(kAlice, 1)}) {
        all.push_back({1, {r.method, r.op, kAlice, ""}});
    }
    for (auto &e : all) {
        e.second.level = LEVEL_WEBHOOKS;
    }
    return all;
}

using Loop = std::function<void(uint32_t shard, const Entry &)>;

inline void each_entry(const Loop &loop)
{
    const std::set<int> change_summaries = {METHOD_APPEND, METHOD_STORE, METHOD_EXPUNGE, METHOD_MOVE, METHOD_UNDELETE};
    std::set<int> done;
    for (Entry e : shard_entries()) {
        loop(1, e);
        e.summaries = change_summaries.count(e.method) != 0 && done.insert(e.method).second;
        if (e.summaries) {
            loop(1, e);
        }
    }
    loop(1, {METHOD_SUMMARIZE, "", 0, ""});
    Pb__OpUidsSkip skip = PB__OP_UIDS_SKIP__INIT;
    skip.from_account = 1;
    loop(1, {METHOD_UIDS_SKIP, pack(skip), 0, "", 0, 0, false, 0, {}, 0, 0, LEVEL_OWNERSHIP});
    size_t queued = 0;
    for (const auto &step : queue_steps()) {
        loop(1, {step.method, step.op, 12, step.body, 0, 0, false, 0, {}, queued++});
    }
    Pb__OpPurge purge = PB__OP_PURGE__INIT;
    purge.account = 12;
    loop(1, {METHOD_PURGE, pack(purge), 12, "", 0, 12, false, 0, {}, queued});
    loop(1, {METHOD_PURGE, pack(purge), 12, "", 0, 12, false, 0, {}, 1, 0, LEVEL_NOTICES}); /* a notice outlives it */
    loop(1, {METHOD_TRACE_DROP, "", 0, "", 0, 0, false, 0, {}, queued});                    /* keeps no byte */
    loop(1, {METHOD_TRACE_DROP, "", 0, "", 0, 0, false, 0, {}, queued, 0, LEVEL_TRACE_USERS});
    for (const Entry &e : move_entries()) {
        loop(1, e);
    }
    for (const Entry &e : packed_entries()) {
        loop(1, e);
    }
    for (Entry &e : script_entries()) {
        e.level = LEVEL_SCRIPT_COMPARE;
        loop(1, e);
    }
    for (const Entry &e : outcome_entries()) {
        loop(1, e);
    }
    for (const auto &c : rights_requests::share_cases(kAlice)) {
        Entry e = {c.method, c.op, c.account, ""};
        e.shared = true;
        loop(c.account != 0, e);
    }
    for (const Entry &e : restore_entries()) {
        loop(1, e);
    }
    for (const auto &step : restoring_requests::shard_steps(kAlice)) {
        loop(1, loading_entry(step));
    }
    loop(0, loading_entry(restoring_requests::step_of(PB__OP_RESTORE__STEP__OPEN, RESTORING_READY, 0)));
    for (uint32_t shard : {0, 1}) {
        for (const Entry &e : failover_entries(shard)) {
            loop(shard, e);
        }
    }
    for (Entry e : directory_entries()) {
        loop(0, e);
        e.indexed =
            (e.method == METHOD_ALIAS_SET || e.method == METHOD_DIR_ACCOUNT_RENAME) && done.insert(e.method).second;
        if (e.indexed) {
            loop(0, e);
        }
    }
    Entry indexing = {METHOD_REFERRERS_INDEX, "", 0, ""};
    indexing.level = LEVEL_REFERRERS;
    loop(0, indexing);
    for (const Entry &e : growth_entries()) {
        loop(0, e);
    }
    loop(0, invitation_failure_entry());
    for (const auto &e : usage_entries()) {
        loop(e.first, e.second);
    }
    for (const auto &e : webhook_entries()) {
        loop(e.first, e.second);
    }
    for (const auto &e : audit_entries()) {
        loop(e.first, e.second);
    }
}

} // namespace failure_cases
