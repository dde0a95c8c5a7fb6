/* The addresses elsewhere of an envelope, and the mails that take them into the queue. */
#include "frontend/mail/submit_rcpt.h"
#include "frontend/smtp/envelope/smtp_envelope_internal.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"
#include "proto/message/utf8.h"

#define IDN_SCRATCH_BYTES 8192
#define USER_ALIAS_MAILS_MAX 4
#define RELAY_PASSES_MAX 3 /* a mailing list or a forward may bring a message to the same domain again */

/* What the entry needs beside the texts. */
#define REMOTE_BYTES 12
#define PARCEL_BYTES 16
#define OWNER_BYTES 20
#define MAIL_BYTES 160
#define USER_MAIL_BYTES 3072 /* signatures, limits */

static enum err mail_add(struct smtp_envelope *e, const struct smtp_mail *m)
{
    size_t texts = 2 * (strlen(e->reverse_path) + strlen(m->originator)) + slice_str(m->delivered_to).n + e->hold_bytes;
    if (m->delivered_to != NULL && strcmp(m->delivered_to, m->originator) != 0) {
        texts += strlen(m->delivered_to); /* QueueMessage.named */
    }
    TRY(smtp_envelope_charge(e, texts + strlen(e->options.envid) + (e->user != NULL ? USER_MAIL_BYTES : MAIL_BYTES)));
    if (e->n_mails == SMTP_MAILS_MAX) {
        return ERR_LIMIT;
    }
    TRY(smtp_envelope_grow(e, (void **)&e->mails, &e->cap_mails, e->n_mails + 1, sizeof(*e->mails)));
    e->mails[e->n_mails++] = *m;
    return OK;
}

enum err smtp_envelope_add_user_mail(struct smtp_envelope *e)
{
    struct smtp_mail m = {.account = e->user_account, .shard = e->shard, .originator = e->user};
    return mail_add(e, &m);
}

/* Each mail of a submission repeats the signatures, and mail programs give up on a 452. So later aliases share
 * one mail, without a Delivered-To; a loop through them is found one round later. Their ORCPT records the
 * alias, which works only for an address in ASCII. */
static bool may_have_own_mail(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    return e->n_mails <= USER_ALIAS_MAILS_MAX || e->mails[e->n_mails - 1].delivered_to == r->address ||
           !utf8_is_ascii(mail_address_split_str(r->address).local);
}

/* What a user sends through an alias is queued as that user's. What other customers pass on has a mail of its own,
 * because it is counted differently. */
static struct smtp_mail users_mail(const struct smtp_envelope *e, const struct smtp_rcpt *r,
                                   const Pb__ResolvedTarget *t)
{
    struct smtp_mail m = e->mails[0];
    m.passed_on = t->other_owner;
    m.behind_alias = t->alias[0] != '\0';
    if (m.behind_alias && may_have_own_mail(e, r)) {
        m.delivered_to = r->address;
    }
    return m;
}

/* The recipients that a stranger names in a relayed domain share a mail. It has no Delivered-To, which their own server
 * would take for a loop. The originator is NULL without memory. */
static struct smtp_mail unauthenticated_mail(const struct smtp_envelope *e, const struct smtp_rcpt *r,
                                             const Pb__ResolvedTarget *t, const char *domain)
{
    struct smtp_mail m = {
        .commit_shard = r->commit_shard, .account = {t->forwarder}, .shard = {t->shard}, .relayed = t->relayed};
    if (m.account.v == 0) {
        m.shard = e->commit_shards[r->commit_shard].shard;
    }
    if (t->relayed && t->alias[0] == '\0') {
        m.originator = arena_printf(e->arena, "@%s", domain);
    } else {
        m.originator = arena_strdup(e->arena, t->alias);
        m.delivered_to = r->address;
    }
    return m;
}

static bool mail_same(const struct smtp_mail *a, const struct smtp_mail *b)
{
    return a->delivered_to == b->delivered_to && a->account.v == b->account.v && a->commit_shard == b->commit_shard &&
           a->relayed == b->relayed && a->list == b->list && a->passed_on == b->passed_on &&
           a->behind_alias == b->behind_alias &&
           (a->delivered_to != NULL || a->list || strcmp(a->originator, b->originator) == 0);
}

/* Puts the remote into an equal mail, or into a new one. */
static enum err mail_join(struct smtp_envelope *e, struct smtp_mail m, struct smtp_remote *io)
{
    TRY_ALLOC(m.originator);
    for (io->mail = 0; io->mail < e->n_mails; io->mail++) {
        if (mail_same(&e->mails[io->mail], &m)) {
            return OK;
        }
    }
    return mail_add(e, &m);
}

/* The directory takes more as the target of an alias than SMTP does as an address: ERR_INVAL. */
static enum err remote_parse(struct arena *arena, const char *text, struct smtp_remote *out)
{
    struct smtp_path path;
    struct submit_rcpt rcpt;
    TRY(smtp_path_parse_remote(text, &path));
    TRY(submit_rcpt_remote(path.mailbox, arena, &rcpt));
    out->address = rcpt.address;
    out->domain = rcpt.domain;
    return OK;
}

/* Both return n_remotes when there is none. */
static uint32_t find_address(const struct smtp_envelope *e, uint32_t commit_shard, struct slice address)
{
    uint32_t i = 0;
    while (i < e->n_remotes && (e->mails[e->remotes[i].mail].commit_shard != commit_shard ||
                                !slice_ieq_str(address, e->remotes[i].address))) {
        i++;
    }
    return i;
}

uint32_t smtp_envelope_find_remote(const struct smtp_envelope *e, const char *address)
{
    struct smtp_remote wanted;
    SCOPED_ARENA(scratch, IDN_SCRATCH_BYTES);
    if (e->n_remotes == 0 || remote_parse(&scratch, address, &wanted) != OK) {
        return SMTP_NO_COMMIT_SHARD;
    }
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        if (slice_ieq_str(slice_str(wanted.address), e->remotes[i].address)) {
            return e->mails[e->remotes[i].mail].commit_shard;
        }
    }
    return SMTP_NO_COMMIT_SHARD;
}

static uint32_t find_domain(const struct smtp_envelope *e, uint32_t mail, const char *domain)
{
    uint32_t i = 0;
    while (i < e->n_remotes && (e->remotes[i].mail != mail || strcmp(e->remotes[i].domain, domain) != 0)) {
        i++;
    }
    return i;
}

static enum err remote_append(struct smtp_envelope *e, const struct smtp_remote *remote)
{
    if (e->n_remotes == QUEUE_SEND_PARCELS_MAX) {
        return ERR_LIMIT;
    }
    if (remote->owner.account != 0 || e->mails[remote->mail].list) { /* It has a parcel of its own. */
        TRY(smtp_envelope_charge(e, strlen(remote->domain) + PARCEL_BYTES + OWNER_BYTES));
    } else if (find_domain(e, remote->mail, remote->domain) == e->n_remotes) {
        TRY(smtp_envelope_charge(e, strlen(remote->domain) + PARCEL_BYTES));
    }
    TRY(smtp_envelope_charge(e, strlen(remote->address) + strlen(remote->dsn.orcpt) + REMOTE_BYTES));
    TRY(smtp_envelope_grow(e, (void **)&e->remotes, &e->cap_remotes, e->n_remotes + 1, sizeof(*e->remotes)));
    e->remotes[e->n_remotes++] = *remote;
    return OK;
}

enum err smtp_envelope_add_remote(struct smtp_envelope *e, const struct smtp_rcpt *r, const Pb__ResolvedTarget *t,
                                  uint32_t *out)
{
    struct smtp_remote remote = {.dsn = r->dsn, .rcpt = r->position, .owner = submit_owner_of(t, e->private_forwards)};
    TRY(remote_parse(e->arena, t->remote_address, &remote));
    *out = find_address(e, r->commit_shard, slice_str(remote.address));
    e->shares_remotes = e->shares_remotes || t->n_via > 1 || (t->n_via > 0 && *out < e->n_remotes);
    if (*out < e->n_remotes) {
        struct smtp_remote *known = &e->remotes[*out];
        /* If no mailbox has a copy for some path, the sender must hear of a failure. */
        if (known->owner_unknown || remote.owner.account == 0) {
            known->owner = remote.owner;
            known->owner_unknown = false;
        }
        return smtp_envelope_merge_dsn(e, &known->dsn, r);
    }
    if (e->n_targets + e->n_remotes >= e->targets_max) {
        return ERR_LIMIT;
    }
    TRY(mail_join(e, e->user != NULL ? users_mail(e, r, t) : unauthenticated_mail(e, r, t, remote.domain), &remote));
    const bool is_target =
        t->forwarder != 0 || (t->alias[0] != '\0' && !slice_ieq_str(slice_str(r->address), remote.address));
    if (is_target && e->mails[remote.mail].delivered_to == NULL && remote.dsn.orcpt[0] == '\0') {
        TRY(orcpt_of_address(e->arena, r->address, &remote.dsn.orcpt)); /* Nothing else records the given address. */
    }
    remote.alias = arena_strdup(e->arena, t->alias);
    TRY_ALLOC(remote.alias);
    return remote_append(e, &remote);
}

/* The mail waits in the shard's own queue, because a hold of its sender must not delay the local members. */
enum err smtp_envelope_add_list_remote(struct smtp_envelope *e, struct smtp_rcpt *r, const char *name)
{
    struct submit_rcpt list;
    TRY(submit_rcpt_list(name, r->domain, e->arena, &list));
    struct smtp_remote remote = {
        .dsn = r->dsn, .address = list.address, .domain = list.domain, .alias = list.address, .rcpt = r->position};
    struct smtp_mail m = {.commit_shard = r->commit_shard,
                          .shard = e->commit_shards[r->commit_shard].shard,
                          .originator = list.address,
                          .list = true};
    if (e->user != NULL) {
        m.originator = e->user;
        remote.alias = "";
    }
    r->remotes[r->n_remotes++] = e->n_remotes;
    e->n_lists++;
    TRY(mail_join(e, m, &remote));
    return remote_append(e, &remote);
}

static bool address_same(struct slice x, const char *y)
{
    SCOPED_ARENA(scratch, IDN_SCRATCH_BYTES);
    return mail_address_same(&scratch, x, slice_str(y));
}

void smtp_envelope_mark_loop(struct smtp_envelope *e, struct slice delivered_to)
{
    for (uint32_t i = 0; i < e->n_mails; i++) {
        struct smtp_mail *m = &e->mails[i];
        if (m->delivered_to != NULL && address_same(delivered_to, m->delivered_to)) {
            m->loops = true;
        }
        if (m->relayed && m->delivered_to == NULL && slice_ieq_str(delivered_to, m->originator)) {
            m->loops = ++m->passes >= RELAY_PASSES_MAX;
        }
    }
}

bool smtp_envelope_loops(const struct smtp_envelope *e, const struct smtp_rcpt *r)
{
    uint32_t n_targets = r == NULL ? e->n_targets : r->n;
    uint32_t n_remotes = r == NULL ? e->n_remotes : r->n_remotes;
    for (uint32_t i = 0; i < n_remotes; i++) {
        if (!e->mails[e->remotes[r == NULL ? i : r->remotes[i]].mail].loops) {
            return false;
        }
    }
    return n_targets == 0;
}
