/* The new domain is added, users and aliases each move there and leave aliases behind, and what refers to them
 * follows. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_list.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "deploy/program/ctl/ctl_parallel.h"
#include "deploy/program/ctl/ctl_relayed.h"
#include "deploy/program/ctl/ctl_rename.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "proto/message/mail_address.h"
#include "proto/rpc/level.h"
#include "storage/directory/settings.h"

#define VERB "domain rename"
#define USERS PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS
#define ALIASES PB__READ_DIRECTORY_LIST__WHAT__ALIASES

#define BATCH_MAX 200

struct member {
    char name[DIR_ADDRESS_BYTES_MAX + 1];
    struct shard_id shard;
    struct account_id account;
};

/* Users or aliases that get their step at the same time, so that their writes share commits. */
struct batch {
    ctl_step step;
    struct member members[BATCH_MAX];
    size_t n;
    struct ctl_progress progress;
};

struct renaming {
    struct ctl_rename names;
    const char *old_domain; /* in `names` */
    const char *new_domain;
    bool merges; /* the new domain was there before */
    bool begun;
    uint64_t conflicts;
    uint64_t users;
    uint64_t aliases;
    struct batch batch;
};

/* What the new domain has under the name of a user or alias of the old one. */
struct twin {
    const char *name;
    const Pb__ResolvedTarget *user; /* NULL: none */
    struct ctl_targets alias;
};

static enum err user_or_null(struct ctl *c, const char *name, const Pb__ResolvedTarget **out)
{
    *out = NULL;
    enum err e = ctl_account_find(c, name, out);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

static enum err twin_find(struct ctl *c, const struct renaming *r, const char *old_name, struct twin *out)
{
    TRY(ctl_rename_address(c, &r->names, old_name, &out->name));
    TRY(user_or_null(c, out->name, &out->user));
    return ctl_alias_get(c, out->name, &out->alias);
}

/* --- names that both domains have --- */

/* An alias that only leads to the old name gives way. */
static bool twin_is_free(struct ctl *c, const struct twin *t, const char *old_name)
{
    return t->user == NULL && (t->alias.n == 0 || ctl_rename_leads_to(c, &t->alias, old_name));
}

static void conflict_say(struct renaming *r, const char *name)
{
    r->conflicts++;
    fprintf(stderr, "pillarbox ctl: " VERB ": %s is taken\n", name);
}

static enum err user_check(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct twin t;
    TRY(twin_find(c, user, item->name, &t));
    if (!twin_is_free(c, &t, item->name)) {
        conflict_say(user, t.name);
    }
    return OK;
}

/* Whether both lead to the same people: one is an earlier run's copy of the other. */
static enum err is_copy(struct ctl *c, const struct renaming *r, const Pb__DirectoryItem *item, const struct twin *t,
                        bool *out)
{
    *out = t->user == NULL && t->alias.n == item->n_targets;
    for (size_t i = 0; *out && i < item->n_targets; i++) {
        const char *here;
        const char *there;
        TRY(ctl_rename_address(c, &r->names, item->targets[i], &here));
        TRY(ctl_rename_address(c, &r->names, t->alias.list[i], &there));
        *out = strcmp(here, there) == 0;
    }
    return OK;
}

static bool has_moved(struct ctl *c, const Pb__DirectoryItem *alias, const char *new_name)
{
    return ctl_rename_leads_to(c, &(struct ctl_targets){alias->targets, alias->n_targets}, new_name);
}

static enum err alias_check(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct twin t;
    const Pb__ResolvedTarget *forwarder;
    bool copy;
    TRY(user_or_null(c, item->name, &forwarder));
    TRY(twin_find(c, user, item->name, &t));
    TRY(is_copy(c, user, item, &t, &copy));
    if (forwarder == NULL && !copy && !has_moved(c, item, t.name) && !twin_is_free(c, &t, item->name)) {
        conflict_say(user, t.name);
    }
    return OK;
}

/* --- batches --- */

static enum err batch_run(struct ctl *c, struct renaming *r)
{
    size_t n = r->batch.n;
    r->batch.n = 0;
    TRY(ctl_parallel(c, VERB, CTL_CALLERS, n, r->batch.step, r));
    ctl_progress_add(&r->batch.progress, n);
    return OK;
}

static enum err batch_add(struct ctl *c, struct renaming *r, const Pb__DirectoryItem *item)
{
    struct member *m = &r->batch.members[r->batch.n++];
    *m = (struct member){.shard = {item->shard}, .account = {item->account}};
    snprintf(m->name, sizeof(m->name), "%s", item->name);
    if (r->batch.n == BATCH_MAX) {
        return batch_run(c, r);
    }
    return OK;
}

/* `choose` calls batch_add for those of the old domain that are to get the step. */
static enum err batches_run(struct ctl *c, struct renaming *r, Pb__ReadDirectoryList__What what,
                            enum err (*choose)(struct ctl *c, const Pb__DirectoryItem *item, void *user), ctl_step step)
{
    r->batch.step = step;
    r->batch.progress = ctl_progress_begin(what == USERS ? "users moved" : "old addresses removed", 0);
    enum err e = ctl_list_visit(c, what, r->old_domain, choose, r);
    if (e == OK) {
        e = batch_run(c, r);
    }
    ctl_progress_end(&r->batch.progress);
    return e;
}

/* --- the steps --- */

static enum err domain_set(struct ctl *c, const char *domain, bool remove)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    op.name = (char *)(uintptr_t)domain;
    op.remove = remove;
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DOMAIN_SET, &op.base, NULL);
}

/* The list comes first, so that it is whole when it counts. It joins the one that the new domain may have. */
static enum err relayed_copy(struct ctl *c, const struct renaming *r)
{
    enum ctl_relayed how;
    struct ctl_set names;
    TRY(ctl_relayed_get(c, r->old_domain, &how));
    if (how != CTL_RELAYED_LISTED) {
        return OK;
    }
    TRY(ctl_relayed_list(c, r->old_domain, &names));
    return ctl_relayed_list_change(c, r->new_domain, ctl_set_add, &names);
}

/* All but the certificates, which are for the old domain's names. */
static enum err settings_copy(struct ctl *c, const struct renaming *r)
{
    TRY(relayed_copy(c, r));
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
        Pb__Setting *setting = NULL;
        if ((k->forms & DIR_SETTING_DOMAIN) != 0 && k->id != PB__SETTING_KIND__SETTING_ACME_DOMAIN) {
            TRY(ctl_setting_get(c, k->id, r->old_domain, &setting));
        }
        if (setting != NULL) {
            TRY(ctl_setting_copy(c, setting, r->new_domain));
        }
    }
    return OK;
}

static enum err user_choose(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    r->users++;
    return batch_add(c, r, item);
}

static enum err user_move(struct ctl *c, size_t i, void *user)
{
    const struct renaming *r = user;
    const struct member *m = &r->batch.members[i];
    const char *name;
    TRY(ctl_rename_address(c, &r->names, m->name, &name));
    TRY(ctl_rename_in_directory(c, m->name, name, m->account.v));
    return ctl_rename_in_shard(c, name, m->shard, m->account);
}

/* The copy keeps the old targets, as the new ones may not be there yet. The old catch-all or alias domain keeps its
 * targets, too. */
static enum err alias_move(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    struct twin t;
    const Pb__ResolvedTarget *forwarder;
    TRY(twin_find(c, r, item->name, &t));
    if (has_moved(c, item, t.name) && t.user != NULL) { /* an earlier run may have ended between a user's two steps */
        return ctl_rename_in_shard(c, t.name, (struct shard_id){t.user->shard}, (struct account_id){t.user->account});
    }
    TRY(user_or_null(c, item->name, &forwarder));
    if (has_moved(c, item, t.name) || forwarder != NULL) {
        return OK;
    }
    if (t.user != NULL) {
        return ERR_EXISTS;
    }
    TRY(ctl_alias_replace(c, t.name, &(struct ctl_targets){item->targets, item->n_targets}, NULL));
    r->aliases++;
    if (mail_address_is_whole_domain(item->name)) {
        return OK;
    }
    char *pointer = (char *)(uintptr_t)t.name;
    return ctl_alias_replace(c, item->name, &(struct ctl_targets){&pointer, 1}, NULL);
}

/* Only what the rename has left: an alias that somebody has made meanwhile keeps the domain from being removed. */
static enum err leftover_choose(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct renaming *r = user;
    const char *name;
    TRY(ctl_rename_address(c, &r->names, item->name, &name));
    if (!mail_address_is_whole_domain(item->name) && !has_moved(c, item, name)) {
        return OK;
    }
    return batch_add(c, r, item);
}

static enum err leftover_drop(struct ctl *c, size_t i, void *user)
{
    const struct renaming *r = user;
    return ctl_alias_replace(c, r->batch.members[i].name, &(struct ctl_targets){.n = 0}, NULL);
}

static enum err domain_rename(struct ctl *c, struct renaming *r)
{
    TRY(ctl_level_await(c, LEVEL_ACCOUNTS));
    if (r->merges) {
        TRY(ctl_list_visit(c, USERS, r->old_domain, user_check, r));
        TRY(ctl_list_visit(c, ALIASES, r->old_domain, alias_check, r));
    }
    if (r->conflicts > 0) {
        return ERR_EXISTS;
    }
    ctl_audit(c, r->old_domain, arena_printf(&c->arena, "name=%s", r->old_domain),
              arena_printf(&c->arena, "name=%s", r->new_domain));
    TRY(domain_set(c, r->new_domain, false));
    r->begun = true;
    TRY(settings_copy(c, r));
    TRY(ctl_list_visit(c, ALIASES, r->old_domain, alias_move, r));
    TRY(batches_run(c, r, USERS, user_choose, user_move));
    TRY(ctl_rename_references(c, &r->names));
    if (r->names.keep_old) {
        return OK;
    }
    TRY(batches_run(c, r, ALIASES, leftover_choose, leftover_drop));
    ctl_audit(c, r->old_domain, arena_printf(&c->arena, "name=%s", r->old_domain), "");
    return domain_set(c, r->old_domain, true);
}

/* --- the command --- */

/* A store of an older version may have both spellings of an internationalised domain, each with users of its own. An
 * address does not say which of them it means. */
static enum err spelled_once(struct ctl *c, const char *stored)
{
    struct dir_spellings all;
    TRY(dir_domain_spellings(&c->arena, slice_str(stored), &all));
    for (size_t i = 0; i < all.n; i++) {
        const char *found = arena_slice_str(&c->arena, all.list[i]);
        if (found == NULL) {
            return ERR_NOMEM;
        }
        TRY(ctl_domain_find(c, found, &found));
        if (strcmp(found, stored) != 0) {
            return ERR_EXISTS;
        }
    }
    return OK;
}

static enum err domains_find(struct ctl *c, const char *from, const char *to, struct renaming *r)
{
    TRY(ctl_domain_find(c, from, &from));
    TRY(spelled_once(c, from));
    enum err e = ctl_domain_find(c, to, &to);
    r->merges = e != ERR_NOTFOUND;
    if (!r->merges) {
        e = ctl_domain_new(c, to, &to);
    }
    TRY(e);
    from = arena_printf(&c->arena, "@%s", from);
    to = arena_printf(&c->arena, "@%s", to);
    if (from == NULL || to == NULL) {
        return ERR_NOMEM;
    }
    r->old_domain = r->names.from + 1;
    r->new_domain = r->names.to + 1;
    return ctl_rename_init(c, from, to, &r->names);
}

static int domain_rename_fail(const struct renaming *r, enum err e)
{
    if (r->conflicts > 0) {
        fprintf(stderr, "pillarbox ctl: " VERB ": nothing was changed; rename or remove those addresses first\n");
        return 1;
    }
    ctl_level_fail(VERB, r->old_domain, e);
    if (r->begun) {
        fprintf(stderr, "pillarbox ctl: no mail is lost meanwhile; the same command finishes the rename\n");
    }
    return 1;
}

static int domain_rename_run(struct ctl *c, int argc, char **argv)
{
    struct renaming r = {.names.keep_old = !ctl_flag(&argc, argv, "--no-alias")};
    if (argc != 2) {
        return CTL_USAGE;
    }
    if (!ctl_domain_check(VERB, argv[0]) || !ctl_new_domain_check(VERB, argv[1])) {
        return 1;
    }
    enum err e = domains_find(c, argv[0], argv[1], &r);
    if (e == ERR_EXISTS) {
        fprintf(stderr, "pillarbox ctl: " VERB ": %s is stored in two spellings; merge them first\n", argv[0]);
        return 1;
    }
    if (e != OK) {
        return ctl_missing(VERB, argv[0], e, CTL_NO_SUCH_DOMAIN);
    }
    if (strcmp(r.old_domain, r.new_domain) == 0) {
        fprintf(stderr, "pillarbox ctl: " VERB ": %s and %s are the same domain\n", argv[0], argv[1]);
        return 1;
    }
    e = domain_rename(c, &r);
    if (e != OK) {
        return domain_rename_fail(&r, e);
    }
    printf("users moved: %" PRIu64 "\naliases moved: %" PRIu64 "\n", r.users, r.aliases);
    printf("Users log in with their new addresses. %s %s.\nPublish what `pillarbox ctl domain dns %s` prints.\n",
           r.old_domain, r.names.keep_old ? "still gets mail, by aliases" : "was removed", r.new_domain);
    return 0;
}

CTL_CMD(domain_rename) = {
    .name = VERB,
    .args = "DOMAIN NEW-DOMAIN [--no-alias]",
    .help = "move all users, aliases and settings to another domain; the old addresses stay as aliases, unless "
            "--no-alias",
    .run = domain_rename_run,
};
