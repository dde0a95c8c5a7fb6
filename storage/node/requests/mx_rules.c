#include "storage/node/requests/mx_rules.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/script.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/schema/queue.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "proto/schema/script.pb-c.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/method/method.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/node_rpc.h"

#define CALL_MS_MAX 2000
#define ARENA_BYTES (16 * 1024 * 1024)

struct check {
    const struct cluster *cluster;
    const Pb__QueueMail *mail;
    uint64_t deadline_ms;
    struct arena *arena;
};

static enum err asked_if(bool asked)
{
    if (!asked) {
        return ERR_STALE;
    }
    return OK;
}

/* --- reading a shard --- */

static enum err read_here(const struct node_common *n, const struct rpc_call *call, struct buf *meta,
                          struct buf *attach)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct read_context rc = {.shard = call->head.shard, .wall_ms = clock_wall_ms(n->clock), .arena = &arena};
    if (volume_state_prefix(n->volume, rc.shard, rc.prefix) != OK) {
        return ERR_NOT_LEADER;
    }
    TRY(volume_snapshot(n->volume, rc.shard, &rc.txn));
    enum err e = storage_method_run(&rc, call->head.method, call->meta, meta, attach);
    kv_abort(rc.txn);
    return e;
}

static enum err read_at_leader(const struct check *k, struct rpc_call *call, struct buf *meta, struct buf *attach)
{
    const struct cluster *c = k->cluster;
    const uint64_t left_ms = u64_minus(k->deadline_ms, clock_mono_ms(c->node->clock));
    uint64_t term;
    if (left_ms == 0 || call->head.shard.v >= node_n_shards(c->node)) {
        return ERR_UNAVAILABLE;
    }
    if (volume_leads(c->node->volume, call->head.shard, &term)) {
        return read_here(c->node, call, meta, attach);
    }
    call->timeout_ms = call->head.budget_ms = (uint32_t)u64_min(left_ms, CALL_MS_MAX);
    enum err e = node_rpc_call(c->rpc, leaders_get(c->leaders, call->head.shard, NULL), call);
    SCOPED(rpc_reply_fini) struct rpc_reply reply = call->reply;
    TRY(e);
    TRY(buf_append_slice(meta, reply.meta));
    return buf_append_slice(attach, reply.attach);
}

/* Appends the reply's attachment to `attach`. ERR_NOTFOUND, ERR_UNAVAILABLE. */
static enum err shard_read_attached(const struct check *k, struct rpc_head head, struct method_call call,
                                    struct buf *attach)
{
    SCOPED_BUF(packed, RPC_FRAME_BYTES_MAX);
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX);
    head.method = (uint16_t)call.method;
    TRY(pb_pack(call.request, &packed));
    enum err e = read_at_leader(k, &(struct rpc_call){.head = head, .meta = buf_slice(&packed)}, &meta, attach);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return ERR_NOTFOUND;
    }
    if (e != OK) {
        return ERR_UNAVAILABLE;
    }
    return pb_unpack_reply(call, buf_slice(&meta), k->arena);
}

static enum err shard_read(const struct check *k, struct rpc_head head, struct method_call call)
{
    SCOPED_BUF(attach, RPC_FRAME_BYTES_MAX);
    return shard_read_attached(k, head, call, &attach);
}

static enum err resolve(const struct check *k, const char *address, const Pb__ReadResolveResult **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    TRY_ALLOC(address);
    req.address = (char *)(uintptr_t)address;
    return shard_read(k, (struct rpc_head){.shard = {0}}, rpc_resolve(&req, out));
}

/* --- forwards --- */

static bool same_domain(const struct check *k, const char *a, const char *b)
{
    struct slice x, y;
    return idn_to_ascii(k->arena, slice_str(mail_address_domain(a)), &x) == OK &&
           idn_to_ascii(k->arena, slice_str(mail_address_domain(b)), &y) == OK && slice_eq(x, y);
}

/* SPF would vouch for a sender in another customer's domain. */
static enum err sender_check(const struct check *k)
{
    const Pb__QueueMessage *m = k->mail->message;
    return asked_if(m->reverse_path[0] == '\0' || (m->flags & QUEUE_FLAG_LOCAL) != 0 ||
                    same_domain(k, m->reverse_path, m->originator));
}

/* NULL: there is none. Older programs stored targets with a dot after the domain. */
static const Pb__ResolvedTarget *target_find(const struct check *k, const Pb__ReadResolveResult *r, const char *address)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        struct slice target = slice_str(r->targets[i]->remote_address);
        target.n -= target.n > 0 && target.p[target.n - 1] == '.';
        if (r->targets[i]->forwarder == k->mail->account && mail_address_same(k->arena, target, slice_str(address))) {
            return r->targets[i];
        }
    }
    return NULL;
}

static enum err targets_check(const struct check *k, const Pb__ReadResolveResult *r)
{
    bool has_originator = false;
    bool relayed = true;
    for (size_t i = 0; i < k->mail->n_parcels; i++) {
        const Pb__QueueParcel *p = k->mail->parcels[i];
        for (size_t n = 0; n < p->n_rcpts; n++) {
            const Pb__ResolvedTarget *t = target_find(k, r, p->rcpts[n]->address);
            if (t == NULL) {
                return ERR_STALE;
            }
            has_originator = has_originator || strcmp(t->alias, k->mail->message->originator) == 0;
            relayed = relayed && t->relayed;
        }
    }
    TRY(asked_if(has_originator));
    if (relayed) {
        return OK;
    }
    return sender_check(k);
}

static enum err forward_check(const struct check *k)
{
    const Pb__ReadResolveResult *r;
    TRY(resolve(k, k->mail->forwarded_for, &r));
    if (r->forwarded != NULL && r->forwarded->n_targets > 0) {
        return targets_check(k, r->forwarded);
    }
    return targets_check(k, r);
}

/* The frontend names only the list. A relay reads the members from the directory. */
static enum err list_address_check(const struct check *k, const char *address)
{
    const Pb__ReadResolveResult *r;
    TRY(resolve(k, address, &r));
    if (r->forwarded != NULL && r->n_targets + r->n_nobody == 1) {
        r = r->forwarded;
    }
    return asked_if(r->list || r->n_targets + r->n_nobody > 1);
}

static enum err lists_check(const struct check *k)
{
    const Pb__QueueMail *mail = k->mail;
    TRY(asked_if(mail->account == 0 && mail->message->signing == NULL &&
                 same_domain(k, mail->message->originator, mail->parcels[0]->rcpts[0]->address)));
    for (size_t i = 0; i < mail->n_parcels; i++) {
        TRY(asked_if(mail->parcels[i]->n_rcpts == 1));
        TRY(list_address_check(k, mail->parcels[i]->rcpts[0]->address));
    }
    return OK;
}

/* One recipient shows that the domain is relayed. */
static enum err relayed_check(const struct check *k)
{
    const char *originator = k->mail->message->originator;
    const Pb__ReadResolveResult *r;
    SCOPED_BUF(name, RPC_FRAME_BYTES_MAX);
    for (size_t i = 0; i < k->mail->n_parcels; i++) {
        TRY(asked_if(strcmp(k->mail->parcels[i]->domain, mail_address_domain(originator)) == 0));
    }
    TRY(mail_local_unquote(mail_address_split_str(k->mail->parcels[0]->rcpts[0]->address).local, &name));
    TRY(buf_append_str(&name, originator));
    TRY(resolve(k, arena_slice_str(k->arena, buf_slice(&name)), &r));
    return asked_if(r->n_targets == 1 && r->targets[0]->relayed && r->targets[0]->forwarder == 0 && r->n_aliases == 0);
}

/* The frontend has the SRS key, so such mail can name any recipient. No domain of ours vouches for it. The SRS
 * addresses at the relays' host names, which are in no hosted domain, share one rate. */
static enum err returned_check(const struct check *k, struct mx_charge *out)
{
    const Pb__QueueMessage *m = k->mail->message;
    const Pb__ReadResolveResult *r;
    TRY(asked_if(mail_address_is_srs(slice_str(m->originator)) && m->reverse_path[0] == '\0' && m->signing == NULL));
    TRY(asked_if(k->mail->n_parcels == 1 && k->mail->parcels[0]->n_rcpts == 1));
    TRY(resolve(k, arena_printf(k->arena, "postmaster@%s", mail_address_domain(m->originator)), &r));
    out->name = r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL ? "*" : r->domain;
    return OK;
}

/* --- scripts --- */

/* Storage does not parse Sieve. A script cannot run a command without spelling its name. */
static bool has_word(struct slice text, const char *word)
{
    for (size_t i = 0; i < text.n; i++) {
        if ((text.p[i] | 0x20) == word[0] && slice_istarts_with(slice_sub(text, i, text.n), word)) {
            return true;
        }
    }
    return false;
}

static bool is_redirect(const struct check *k)
{
    return (k->mail->message->flags & QUEUE_FLAG_REDIRECTED) != 0;
}

struct rule_search {
    const struct check *check;
    const Pb__ResolvedTarget *user;
    bool found;
    bool includes; /* so scripts that are not active count too */
};

static void search_text(struct rule_search *s, struct slice text)
{
    s->includes = s->includes || has_word(text, "include");
    if (is_redirect(s->check)) {
        s->found = s->found || has_word(text, "redirect");
    } else {
        s->found = s->found || has_word(text, "vacation") || has_word(text, "notify") || has_word(text, "reject");
    }
}

static struct rpc_head user_head(const struct rule_search *s)
{
    return (struct rpc_head){.shard = {s->user->shard}, .account = {s->user->account}};
}

/* name: "" for the active script. */
static enum err search_script(struct rule_search *s, const char *name)
{
    Pb__ReadScript req = PB__READ_SCRIPT__INIT;
    SCOPED_BUF(text, SCRIPT_TEXT_BYTES_MAX + SCRIPT_PIECE_BYTES);
    req.account = s->user->account;
    req.name = (char *)(uintptr_t)name;
    req.text = true;
    for (; !s->found && req.offset == text.len; req.offset += SCRIPT_PIECE_BYTES) {
        enum err e = shard_read_attached(s->check, user_head(s), rpc_script(&req, NULL), &text);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    search_text(s, buf_slice(&text));
    return OK;
}

static enum err search_included(struct rule_search *s)
{
    Pb__ReadScriptList req = PB__READ_SCRIPT_LIST__INIT;
    const Pb__ReadScriptListResult *list;
    req.account = s->user->account;
    TRY(shard_read(s->check, user_head(s), rpc_script_list(&req, &list)));
    for (size_t i = 0; i < list->n_scripts; i++) {
        TRY(search_script(s, list->scripts[i]->name));
    }
    return OK;
}

static enum err search_global(struct rule_search *s, const char *owner)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *found;
    if (s->found) {
        return OK;
    }
    req.kind = PB__SETTING_KIND__SETTING_SIEVE_GLOBAL;
    req.name = (char *)(uintptr_t)owner;
    TRY(shard_read(s->check, (struct rpc_head){.shard = {0}}, rpc_settings(&req, &found)));
    const Pb__GlobalScripts *all = found->n_settings > 0 ? found->settings[0]->sieve_global : NULL;
    for (size_t i = 0; all != NULL && i < all->n_scripts; i++) {
        search_text(s, pb_slice(all->scripts[i]->text));
    }
    return OK;
}

static enum err rule_find(const struct check *k, const Pb__ResolvedTarget *user)
{
    struct rule_search s = {.check = k, .user = user, .found = user->has_vacation && !is_redirect(k)};
    TRY(search_script(&s, ""));
    TRY(search_global(&s, mail_address_domain(user->name)));
    TRY(search_global(&s, "*"));
    if (!s.found && s.includes) {
        TRY(search_included(&s));
    }
    return asked_if(s.found);
}

/* The relay checks the sender of a reply, which may be any of its owner's identities. */
static enum err script_mail_check(const struct check *k, uint64_t owner, const char *name, struct mx_charge *out)
{
    const Pb__ReadResolveResult *r;
    if (is_redirect(k)) {
        TRY(sender_check(k));
    }
    TRY(resolve(k, name, &r));
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == owner && !r->targets[i]->other_owner) {
            out->name = r->targets[i]->name;
            return rule_find(k, r->targets[i]);
        }
    }
    return ERR_STALE;
}

/* --- journals --- */

static enum err journal_check(const struct check *k, const Pb__QueueJournal *claimed)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *found;
    TRY(asked_if(claimed->owner[0] != '\0'));
    req.kind = PB__SETTING_KIND__SETTING_JOURNAL;
    req.name = claimed->owner;
    TRY(shard_read(k, (struct rpc_head){.shard = {0}}, rpc_settings(&req, &found)));
    TRY(asked_if(found->n_settings > 0));
    const Pb__Journal *journal = found->settings[0]->journal;
    const char *address = k->mail->parcels[0]->rcpts[0]->address;
    return asked_if(journal->account == claimed->account && journal->to_tenant == claimed->to_tenant &&
                    mail_address_same(k->arena, slice_str(journal->to), slice_str(address)));
}

/* --- any mail --- */

static enum err mail_check(const struct check *k, uint64_t script_owner, struct mx_charge *out)
{
    if (k->mail->message->journal != NULL && (k->mail->message->flags & QUEUE_FLAG_JOURNAL) != 0) {
        const Pb__QueueSigning *signing = k->mail->message->signing;
        if (signing != NULL) {
            TRY(script_mail_check(k, script_owner, signing->user, &(struct mx_charge){.name = NULL}));
        }
        out->exempt = true;
        return journal_check(k, k->mail->message->journal);
    }
    if (script_owner != 0) {
        return script_mail_check(k, script_owner, k->mail->message->originator, out);
    }
    if ((k->mail->message->flags & QUEUE_FLAG_LIST) != 0) {
        return lists_check(k);
    }
    if (k->mail->forwarded_for[0] != '\0') {
        return forward_check(k);
    }
    TRY(asked_if(k->mail->account == 0));
    if (mail_address_is_whole_domain(k->mail->message->originator)) {
        return relayed_check(k);
    }
    return returned_check(k, out);
}

enum err mx_rules_check(const struct cluster *c, const struct grant_mail *m, uint64_t deadline_ms, struct arena *arena,
                        struct mx_charge *out)
{
    const struct check k = {.cluster = c, .mail = m->mail, .deadline_ms = deadline_ms, .arena = arena};
    *out = (struct mx_charge){.name = NULL};
    enum err e = mail_check(&k, m->script_owner, out);
    if (e == ERR_NOTFOUND) {
        return ERR_STALE;
    }
    return e;
}
