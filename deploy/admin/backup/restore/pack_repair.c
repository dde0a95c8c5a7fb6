#include "deploy/admin/backup/restore/pack_repair.h"

#include <inttypes.h>

#include "deploy/admin/backup/known_damage.h"
#include "deploy/admin/backup/offline_store.h"
#include "deploy/admin/backup/restore/pack_repair_email.h"
#include "deploy/admin/verbs/archive/lost.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/restore/backup_account.h"

#define LOST_LIST_BYTES_MAX ((size_t)1 << 30)
#define LOST_NAMED_MAX 1000 /* Naming messages walks their shard, so further ones are only counted. */

struct lost_account {
    uint64_t id;
    const char *name;
    uint64_t created_ms;
    uint64_t archived_ms; /* The latest time at which a remaining email was archived, or 0. */
    uint64_t repaired;
    bool needs_own_search; /* The search for all accounts of the shard may have missed some of its emails. */
};

struct pack_repair {
    struct verb *verb;
    const struct restore_asked *asked;
    const struct mail_side *only;
    struct pack_encoder *encoder;
    struct archive_buckets buckets; /* Borrowed. It becomes empty when a bucket fails. */
    struct pack_repair_counts counts;
    /* The affected accounts of the shard that is being repaired. */
    struct lost_account *accounts;
    size_t n_accounts;
    /* The account that is being repaired. */
    struct lost_account *account;
    struct mail_side to;
    struct arena *lost_arena;
    struct buf *lost_list;
    Pb__ArchiveLostEmail **lost; /* Emails that are not repaired yet. */
    size_t n_lost;
};

/* The account as one backup has it at one time. */
struct saved_account {
    struct tmp_store store;
    struct archive_window window;
    struct mail_side side;
};

static void saved_account_fini(struct saved_account *s)
{
    if (s->side.saved != NULL) {
        kv_abort(s->side.saved);
    }
    tmp_store_remove(&s->store);
    archive_window_fini(&s->window);
}

static void repair_warn(const struct pack_repair *r, enum err e, struct buf *why)
{
    const struct slice reason = why->len > 0 ? buf_slice(why) : slice_str(err_text(e));
    verb_warn(r->verb, "%s: %.*s", r->to.user, (int)reason.n, (const char *)reason.p);
    buf_reset(why);
}

/* --- one state of one backup --- */

/* The backup's directory only suggests the shard, because the account may have been renamed. */
static enum err saved_account_open(const struct pack_repair *r, struct backup_account_config cfg,
                                   struct saved_account *io, struct buf *why)
{
    struct backup_account found;
    if (backup_account_find(&cfg, slice_str(r->to.user), &found, why) != OK || found.account.v != r->to.account.v) {
        found = (struct backup_account){.account = r->to.account, .shard = {u32_min(r->to.shard.v, cfg.set->shards)}};
        buf_reset(why);
    }
    TRY(tmp_store_open(r->asked->tmp, r->asked->map_bytes, &io->store, why));
    cfg.kv = io->store.kv;
    TRY(backup_account_fill(&cfg, &found, why));
    io->side = (struct mail_side){.account = found.account, .archive = &io->window, .archive_why = why};
    memcpy(io->side.prefix, found.prefix, sizeof(found.prefix));
    return kv_begin(cfg.kv, false, &io->side.saved);
}

static enum err emails_repair(struct pack_repair *r, const struct mail_side *from)
{
    for (size_t i = r->n_lost; i > 0; i--) {
        const enum err e = pack_repair_email(from, &r->to, r->lost[i - 1]);
        if (e == OK || e == ERR_EXPUNGED) {
            r->account->repaired += e == OK;
            r->lost[i - 1] = r->lost[--r->n_lost];
        } else if (from->archive_why->len > 0) { /* The backup may still have complete copies of other emails. */
            repair_warn(r, e, from->archive_why);
            r->buckets.n = 0;
        } else if (e != ERR_COLD) {
            return e;
        }
    }
    return OK;
}

/* A backup that is damaged, lacks the account or does not cover the time is skipped. */
static enum err state_search(struct pack_repair *r, struct backup_account_config cfg, uint64_t until_ms,
                             struct buf *why)
{
    SCOPED(saved_account_fini) struct saved_account saved = {.store.kv = NULL};
    archive_window_init(&saved.window, &r->buckets);
    cfg.until_ms = until_ms;
    const enum err e = saved_account_open(r, cfg, &saved, why);
    if (e == OK) {
        return emails_repair(r, &saved.side);
    }
    if (backup_error_is_outage(e)) {
        return e;
    }
    if (e != ERR_INVAL && (e != ERR_NOTFOUND || why->len > 0)) {
        repair_warn(r, e, why);
    }
    buf_reset(why);
    return OK;
}

/* --- choosing the states --- */

/* Returns the latest time before `limit_ms` at which a remaining email was archived, or 0. */
static uint64_t archived_before(const struct pack_repair *r, uint64_t limit_ms)
{
    uint64_t latest_ms = 0;
    for (size_t i = 0; i < r->n_lost; i++) {
        if (r->lost[i]->archived_ms < limit_ms) {
            latest_ms = u64_max(latest_ms, r->lost[i]->archived_ms);
        }
    }
    return latest_ms;
}

static bool set_may_repair(const struct backup_set *set, const struct lost_account *a)
{
    return set->n > 0 && set->files[0].wall_ms <= a->archived_ms + BACKUP_CLOCKS_MS &&
           backup_set_reach_ms(set) + BACKUP_CLOCKS_MS >= a->created_ms;
}

/* The latest state has only stubs if the shard was saved whole again, or the account moved, after the archiving. So
 * the states before each such full backup and at each time of archiving are searched too. */
static enum err states_search(struct pack_repair *r, struct backup_account_config cfg, struct buf *why)
{
    const uint64_t reach_ms = backup_set_reach_ms(cfg.set);
    const uint64_t began_ms = cfg.set->n > 0 ? cfg.set->files[0].wall_ms : UINT64_MAX;
    r->account->archived_ms = archived_before(r, UINT64_MAX);
    if (!set_may_repair(cfg.set, r->account)) {
        return OK;
    }
    TRY(state_search(r, cfg, BACKUP_NOW, why));
    for (const struct backup_entry *f = backup_set_tip(cfg.set, r->to.shard); f != NULL && r->n_lost > 0;) {
        const struct backup_entry *before = backup_set_before(cfg.set, f);
        if (f->kind == BACKUP_FULL && before != NULL) {
            TRY(state_search(r, cfg, before->wall_ms, why));
        }
        f = before;
    }
    for (uint64_t ms = archived_before(r, reach_ms); ms > began_ms; ms = archived_before(r, ms)) {
        TRY(state_search(r, cfg, ms, why));
    }
    return OK;
}

typedef enum err (*chain_searcher)(struct pack_repair *r, struct backup_account_config cfg, struct buf *why);

static enum err chains_search(struct pack_repair *r, chain_searcher search, struct buf *why)
{
    struct backup_chains backups;
    TRY(place_backups(r->asked->place, &backups, why));
    for (size_t i = 0; i < backups.n; i++) {
        char path[BACKUP_PATH_BYTES_MAX];
        SCOPED(backup_set_fini) struct backup_set set = {0};
        const struct backup_account_config cfg = {.set = &set,
                                                  .dir = place_path(r->asked->place, backups.began_s[i], path),
                                                  .dedupe_ms = r->asked->dedupe_ms,
                                                  .keeps_bodies = true,
                                                  .keeps_packs = true};
        /* A time before the chain's own full backups also loads the chain that it continues. */
        const enum err e = place_load(r->asked->place, backups.began_s[i], backups.began_s[i] * 1000, &set, why);
        if (e != OK && !backup_error_is_outage(e)) {
            repair_warn(r, e, why);
            continue;
        }
        TRY(e);
        TRY(search(r, cfg, why));
    }
    return OK;
}

/* --- one account --- */

/* Appends pointers to ArchiveLostEmail, which are allocated in the arena. */
static enum err lost_emails_list(const struct pack_repair *r, struct arena *arena, struct buf *out)
{
    Pb__ReadArchivePacks req = PB__READ_ARCHIVE_PACKS__INIT;
    const Pb__ReadArchivePacksResult *page = NULL;
    const struct verb_exchange x = {.shard = r->to.shard, .call = rpc_archive_packs(&req, &page), .arena = arena};
    req.lost_account = r->to.account.v;
    do {
        TRY(verb_exchange(r->verb, &x));
        TRY(buf_append(out, page->lost_emails, page->n_lost_emails * sizeof(void *)));
        req.lost_from = page->lost_next;
    } while (req.lost_from != 0);
    return OK;
}

/* Makes the account the current one, and asks the cluster which of its emails are still lost. */
static enum err lost_account_select(struct pack_repair *r, struct lost_account *a)
{
    r->account = a;
    r->to.user = a->name;
    r->to.account.v = a->id;
    arena_reset(r->lost_arena);
    buf_reset(r->lost_list);
    TRY(lost_emails_list(r, r->lost_arena, r->lost_list));
    r->lost = (void *)r->lost_list->base;
    r->n_lost = r->lost_list->len / sizeof(void *);
    a->archived_ms = archived_before(r, UINT64_MAX);
    return OK;
}

/* Describes the email as a damaged row, so that ReadDamageNames finds its folders and UIDs. */
static enum err lost_email_as_damage(const struct pack_repair *r, uint64_t email, Pb__Damage **out)
{
    Pb__Damage d = PB__DAMAGE__INIT;
    struct key k = {.n = 0};
    key_u8(&k, 'S');
    key_u8(&k, SHARD_ACCOUNTS);
    key_u64(&k, r->to.account.v);
    key_u8(&k, ACCOUNT_EMAILS);
    key_u64(&k, email);
    d.has_shard = true;
    d.shard = r->to.shard.v;
    d.key = (ProtobufCBinaryData){k.n, arena_dup(&r->verb->arena, key_slice(&k).p, k.n)};
    TRY_ALLOC(d.key.data);
    *out = arena_dup(&r->verb->arena, &d, sizeof(d));
    TRY_ALLOC(*out);
    return OK;
}

static enum err unrepaired_print(const struct pack_repair *r)
{
    Pb__Damage *list[LOST_NAMED_MAX];
    uint64_t nodes[LOST_NAMED_MAX] = {0};
    struct known_damage damage = {.list = list, .nodes = nodes};
    struct known_damage_lines lines;
    arena_reset(&r->verb->arena);
    for (; damage.n < r->n_lost && r->counts.left + damage.n < LOST_NAMED_MAX; damage.n++) {
        TRY(lost_email_as_damage(r, r->lost[damage.n]->email, &list[damage.n]));
    }
    TRY(known_damage_lines(r->verb, &damage, &lines));
    for (size_t i = 0; i < lines.n; i++) {
        verb_say(r->verb, "still damaged: %s", lines.at[i]);
    }
    if (damage.n < r->n_lost) {
        verb_say(r->verb, "still damaged: %s, further messages: %zu", r->to.user, r->n_lost - damage.n);
    }
    return OK;
}

/* One account's failure, for example because it is moving, does not stop the repair of the others. */
static enum err lost_account_repair(struct pack_repair *r, struct lost_account *a)
{
    enum err e = OK;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    TRY(lost_account_select(r, a));
    if (a->needs_own_search && r->n_lost > 0) {
        e = chains_search(r, states_search, &why);
    }
    if (e != OK) {
        repair_warn(r, e, &why);
    }
    if (a->repaired > 0) {
        verb_say(r->verb, "restored: %s, messages of lost packs: %" PRIu64, r->to.user, a->repaired);
    }
    TRY(unrepaired_print(r));
    r->counts.repaired += a->repaired;
    r->counts.left += r->n_lost;
    verb_flush(r->verb);
    if (backup_error_is_outage(e)) {
        return e;
    }
    return OK;
}

/* --- all accounts of a shard at once --- */

static enum err saved_shard_open(const struct pack_repair *r, struct backup_account_config cfg,
                                 struct backup_accounts *accounts, struct saved_account *io, struct buf *why)
{
    if (backup_set_tip(cfg.set, accounts->shard) == NULL) { /* The accounts were in other shards then. */
        return OK;
    }
    TRY(tmp_store_open(r->asked->tmp, r->asked->map_bytes, &io->store, why));
    cfg.kv = io->store.kv;
    TRY(backup_accounts_fill(&cfg, accounts, why));
    io->side = (struct mail_side){.archive = &io->window, .archive_why = why};
    memcpy(io->side.prefix, accounts->prefix, sizeof(accounts->prefix));
    return kv_begin(cfg.kv, false, &io->side.saved);
}

static enum err lost_account_repair_from(struct pack_repair *r, struct lost_account *a, struct mail_side from)
{
    from.account.v = a->id;
    TRY(lost_account_select(r, a));
    TRY(emails_repair(r, &from));
    a->archived_ms = archived_before(r, UINT64_MAX);
    return OK;
}

/* After a failure, such as a lack of temporary space, the accounts are left to their own searches. */
static enum err shard_state_search(struct pack_repair *r, struct backup_account_config cfg, struct buf *why)
{
    SCOPED(backup_accounts_fini) struct backup_accounts found = {.shard = r->to.shard};
    SCOPED(saved_account_fini) struct saved_account saved = {.store.kv = NULL};
    archive_window_init(&saved.window, &r->buckets);
    for (size_t i = 0; i < r->n_accounts; i++) {
        if (set_may_repair(cfg.set, &r->accounts[i])) {
            TRY(backup_numbers_add(&found.wanted, r->accounts[i].id));
        }
    }
    if (found.wanted.n == 0) {
        return OK;
    }
    const enum err e = saved_shard_open(r, cfg, &found, &saved, why);
    if (backup_error_is_outage(e)) {
        return e;
    }
    if (e != OK) {
        verb_warn(r->verb,
                  "%s: shard %" PRIu32 " will now be read once for each account, which is slower, because reading it "
                  "for all accounts in one pass failed: %s",
                  cfg.dir, found.shard.v, err_text(e));
        buf_reset(why);
    }
    for (struct lost_account *a = r->accounts; a < r->accounts + r->n_accounts; a++) {
        if (set_may_repair(cfg.set, a) &&
            (e != OK || !backup_numbers_has(&found.whole, a->id) || lost_account_repair_from(r, a, saved.side) != OK ||
             backup_numbers_has(&found.arrived, a->id))) {
            a->needs_own_search = true;
        }
    }
    return OK;
}

/* Searches the latest state, and the state before each further full backup of the shard. */
static enum err shard_states_search(struct pack_repair *r, struct backup_account_config cfg, struct buf *why)
{
    cfg.until_ms = BACKUP_NOW;
    TRY(shard_state_search(r, cfg, why));
    for (const struct backup_entry *f = backup_set_tip(cfg.set, r->to.shard); f != NULL;) {
        const struct backup_entry *before = backup_set_before(cfg.set, f);
        if (f->kind == BACKUP_FULL && before != NULL) {
            cfg.until_ms = before->wall_ms;
            TRY(shard_state_search(r, cfg, why));
        }
        f = before;
    }
    const struct backup_entry *base = backup_set_last_base(cfg.set, r->to.shard);
    if (base != NULL && backup_set_covers(cfg.set, base->wall_ms - 1)) { /* It lies beside the log. */
        cfg.until_ms = base->wall_ms - 1;
        TRY(shard_state_search(r, cfg, why));
    }
    return OK;
}

static enum err shard_chains_search(struct pack_repair *r)
{
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    for (size_t i = 0; i < r->n_accounts; i++) {
        TRY(lost_account_select(r, &r->accounts[i]));
    }
    const enum err e = chains_search(r, shard_states_search, &why);
    if (e != OK) {
        repair_warn(r, e, &why);
    }
    return e;
}

struct lost_accounts {
    const struct mail_side *only;
    struct arena *names;
    struct buf *list;
};

static enum err lost_account_collect(void *user, struct shard_id shard, const Pb__ArchiveLostAccount *account)
{
    const struct lost_accounts *all = user;
    (void)shard;
    if (all->only != NULL && all->only->account.v != account->account) {
        return OK;
    }
    const char *name = arena_strdup(all->names, account->name);
    TRY_ALLOC(name);
    const struct lost_account a = {
        .id = account->account, .name = verb_safe(all->names, name), .created_ms = account->created_ms};
    return buf_append(all->list, &a, sizeof(a));
}

static enum err lost_shard_repair(struct pack_repair *r, uint32_t shard)
{
    SCOPED_ARENA(names, LOST_LIST_BYTES_MAX);
    SCOPED_BUF(list, LOST_LIST_BYTES_MAX);
    struct lost_accounts all = {.only = r->only, .names = &names, .list = &list};
    TRY(verb_lost_accounts(r->verb, (struct verb_archive_shards){shard, shard}, lost_account_collect, &all));
    r->to = (struct mail_side){.verb = r->verb, .shard = {shard}, .encoder = r->encoder};
    r->accounts = (void *)list.base;
    r->n_accounts = list.len / sizeof(*r->accounts);
    if (r->n_accounts == 1) {
        r->accounts[0].needs_own_search = true;
    } else if (r->n_accounts > 1) {
        TRY(shard_chains_search(r));
    }
    for (size_t i = 0; i < r->n_accounts; i++) {
        TRY(lost_account_repair(r, &r->accounts[i]));
    }
    return OK;
}

enum err pack_repair(struct verb *v, const struct restore_asked *a, const struct mail_side *only,
                     struct pack_repair_counts *out)
{
    SCOPED_ARENA(arena, LOST_LIST_BYTES_MAX);
    SCOPED_BUF(list, LOST_LIST_BYTES_MAX);
    struct pack_repair r = {
        .verb = v, .asked = a, .only = only, .buckets = *a->archive, .lost_arena = &arena, .lost_list = &list};
    struct verb_archive_shards shards;
    TRY(verb_archive_shards(v, NULL, NULL, &shards));
    if (only != NULL) {
        shards.first = shards.last = only->shard.v;
    }
    TRY(pack_encoder_new(&r.encoder));
    enum err e = OK;
    for (uint32_t shard = shards.first; e == OK && shard <= shards.last; shard++) {
        e = lost_shard_repair(&r, shard);
    }
    pack_encoder_free(r.encoder);
    if (e != ERR_UNSUPPORTED) { /* A cluster below LEVEL_ARCHIVE has no packs. */
        TRY(e);
    }
    *out = r.counts;
    return OK;
}
