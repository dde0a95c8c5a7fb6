/* The master is stored before its domains, so a command that is cut short leaves one that can do less, and no id of
 * nobody. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/set.h"
#include "deploy/admin/verbs/logins/masters.h"
#include "deploy/admin/verbs/logins/options.h"
#include "deploy/admin/verbs/users/credentials.h"
#include "proto/base/networks.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 1024

static enum err master_networks_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct networks networks;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    (void)out;
    if (networks_parse(text, &networks, &why) != OK || networks.n == 0) {
        return verb_refuse(
            v, p->name,
            CODED("master.bad_networks most",
                  "--networks must be a comma-separated list of at most %d networks, such as 192.0.2.0/24"),
            NETWORKS_MAX);
    }
    return OK;
}

static const struct verb_param master_add_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Login name of the master user.", .check = verb_label_check},
    {"domains", PARAM_WORD, PARAM_OPTION,
     "Comma-separated list of the domains whose users the master user may log in as. By default, all domains are "
     "allowed."},
    {"networks", PARAM_WORD, PARAM_OPTION,
     "Comma-separated list of the networks from which the master user may connect. By default, all networks are "
     "allowed.",
     .check = master_networks_check},
    {"protocols", PARAM_WORD, PARAM_OPTION,
     "Comma-separated list of the protocols that the master user may use, out of imap, pop3, managesieve and "
     "submission.",
     .label = "LIST", .otherwise = "imap,pop3,managesieve", .check = verb_protocols_check},
    {"replace", PARAM_FLAG, PARAM_OPTION,
     "Replace an existing master user that has the same name. If anything changes, its sessions end."},
    VERB_PASSWORD_PARAM,
    {NULL},
};

struct new_master {
    Pb__Master master;
    struct verb_texts domains;     /* The names are sorted, and spelled as they are stored. */
    const Pb__Master *old;         /* The master that is replaced, or NULL. */
    struct verb_texts old_domains; /* The domains of `old`. */
};

static enum err master_domains_find(struct verb *v, const char *text, struct verb_texts *out)
{
    struct verb_texts found = {.list = arena_calloc(&v->arena, strlen(text) + 1, sizeof(*found.list))};
    for (struct slice rest = slice_str(text); rest.n > 0; found.n++) {
        const char *domain = arena_slice_str(&v->arena, piece_take(&rest, ','));
        if (found.list == NULL || domain == NULL) {
            return ERR_NOMEM;
        }
        if (domain[0] == '\0') {
            return verb_refuse(v, "domains", CODED("master.empty_domain", "--domains must not contain an empty entry"));
        }
        TRY(verb_missing(v, verb_domain_find(v, domain, &domain), domain, VERB_NO_SUCH_DOMAIN));
        found.list[found.n] = (char *)(uintptr_t)domain;
    }
    const struct verb_set distinct = verb_set_of(found.list, found.n);
    *out = (struct verb_texts){distinct.list, distinct.n};
    return OK;
}

static enum err old_master_read(struct verb *v, const char *name, struct new_master *m)
{
    Pb__Setting *stored;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_MASTER, name, &stored));
    if (stored == NULL) {
        return OK;
    }
    m->old = stored->master;
    return verb_master_domains(v, m->old->id, &m->old_domains);
}

/* A hash of another scheme is refused, because a master's login never converts it. */
static enum err master_password_ask(struct verb *v, struct new_master *m)
{
    Pb__Credentials has = PB__CREDENTIALS__INIT;
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    if (m->old == NULL) {
        TRY(verb_credentials(v, &made));
    } else {
        has.argon2id = m->old->argon2id;
        TRY(verb_credentials_replace(v, &has, &made));
    }
    if (made.argon2id.len == 0) {
        return verb_fail(v, ERR_INVAL, "password",
                         CODED("master.bad_password",
                               "a master user's password must be given in plain text, or as a hash in the scheme that "
                               "Pillarbox itself uses; other hash schemes are not accepted"));
    }
    m->master.argon2id = made.argon2id;
    return OK;
}

static enum err master_is_stored(struct verb *v, const char *name, const struct new_master *m, bool *out)
{
    Pb__Master with_old_id = m->master;
    const struct verb_set has = verb_set_of(m->old_domains.list, m->old_domains.n);
    const struct verb_set wants = {m->domains.list, m->domains.n};
    if (!verb_set_same(&has, &wants)) {
        *out = false;
        return OK;
    }
    with_old_id.id = m->old->id;
    return verb_setting_is(v, PB__SETTING_KIND__SETTING_MASTER, name, &with_old_id.base, out);
}

static enum err master_put(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct new_master *m = user;
    const char *before = "";
    if (op->setting->version != 0 && m->old == NULL) {
        return ERR_EXISTS;
    }
    if (m->old != NULL) {
        before = verb_master_words(v, m->old, m->old_domains);
    }
    verb_audit(v, op->setting->name, before, verb_master_words(v, &m->master, m->domains));
    op->setting->master = &m->master;
    return OK;
}

/* A replacement gets a new id, which ends the sessions of the former master. */
static enum err master_add_run(struct verb *v)
{
    const char *name = verb_text(v, "name");
    struct new_master m = {.master = PB__MASTER__INIT};
    bool is_stored = false;
    m.master.id = rng_u64(rng_system()) | 1;
    m.master.all_domains = !verb_given(v, "domains");
    m.master.networks = (char *)(uintptr_t)verb_text_or(v, "networks", "");
    m.master.protocols = verb_protocols(v);
    TRY(verb_require(v, FEATURE_MASTERS));
    TRY(master_domains_find(v, verb_text_or(v, "domains", ""), &m.domains));
    if (verb_given(v, "replace")) {
        TRY(old_master_read(v, name, &m));
    }
    TRY(master_password_ask(v, &m));
    if (m.old != NULL) {
        TRY(master_is_stored(v, name, &m, &is_stored));
    }
    if (is_stored) {
        return OK;
    }
    TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_MASTER, name, master_put, &m));
    for (size_t i = 0; i < m.domains.n; i++) {
        enum err e = verb_master_grant(v, m.master.id, m.domains.list[i]);
        if (e != OK) {
            return verb_fail_on(
                v, e, NULL, name,
                CODED("master.not_granted domain error",
                      "the master user was created, but could not be granted access to the domain %s: %p; "
                      "remove the master user, and add it again"),
                m.domains.list[i], NESTED_ERR(e));
        }
    }
    for (size_t i = 0; m.old != NULL && i < m.old_domains.n; i++) {
        TRY(verb_master_revoke(v, m.old->id, m.old_domains.list[i]));
    }
    return OK;
}

VERB(master_add) = {
    .name = "master add",
    .group = GROUP_USERS,
    .help = "add a master user, who can log in as other users; the password is read from a prompt or from stdin",
    .summary = "add a master user, who can log in as other users",
    .params = master_add_params,
    .errors = {{ERR_EXISTS,
                PHRASE("master.exists", "a master user with this name already exists; use --replace to change it")},
               {ERR_LIMIT,
                PHRASE("master.limit", "there are 100 master users already, which is the limit; remove one first")}},
    .run = master_add_run,
    .route = "POST /v1/masters",
};
