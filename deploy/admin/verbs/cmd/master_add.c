/* The master is stored before its domains, so a command that is cut short leaves one that can do less, and no id of
 * nobody. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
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
        return verb_refuse(v, p->name,
                           "--networks must be a comma-separated list of at most %d networks, such as 192.0.2.0/24",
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
    VERB_PASSWORD_PARAM,
    {NULL},
};

struct new_master {
    Pb__Master master;
    struct verb_texts domains; /* as they are stored */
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
            return verb_refuse(v, "domains", "--domains must not contain an empty entry");
        }
        TRY(verb_missing(v, verb_domain_find(v, domain, &domain), domain, VERB_NO_SUCH_DOMAIN));
        found.list[found.n] = (char *)(uintptr_t)domain;
    }
    *out = found;
    return OK;
}

/* No login could replace another hash. */
static enum err master_password_ask(struct verb *v, Pb__Master *io)
{
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    TRY(verb_credentials(v, &made));
    if (made.argon2id.len == 0) {
        return verb_fail(v, ERR_INVAL, "password",
                         "a master user's password must be given in plain text, or as a hash in the scheme that "
                         "Pillarbox itself uses; other hash schemes are not accepted");
    }
    io->argon2id = made.argon2id;
    return OK;
}

static enum err master_put(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct new_master *m = user;
    if (op->setting->version != 0) {
        return ERR_EXISTS;
    }
    verb_audit(v, op->setting->name, "", verb_master_words(v, &m->master, m->domains));
    op->setting->master = &m->master;
    return OK;
}

static enum err master_add_run(struct verb *v)
{
    const char *name = verb_text(v, "name");
    struct new_master m = {.master = PB__MASTER__INIT};
    m.master.id = rng_u64(rng_system()) | 1;
    m.master.all_domains = !verb_given(v, "domains");
    m.master.networks = (char *)(uintptr_t)verb_text_or(v, "networks", "");
    m.master.protocols = verb_protocols(v);
    TRY(verb_require(v, FEATURE_MASTERS));
    TRY(master_domains_find(v, verb_text_or(v, "domains", ""), &m.domains));
    TRY(master_password_ask(v, &m.master));
    TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_MASTER, name, master_put, &m));
    for (size_t i = 0; i < m.domains.n; i++) {
        enum err e = verb_master_grant(v, m.master.id, m.domains.list[i]);
        if (e != OK) {
            return verb_fail_on(v, e, NULL, name,
                                "the master user was created, but could not be granted access to the domain %s: %s; "
                                "remove the master user, and add it again",
                                m.domains.list[i], err_text(e));
        }
    }
    return OK;
}

VERB(master_add) = {
    .name = "master add",
    .group = GROUP_USERS,
    .help = "add a master user, who can log in as other users; the password is read from a prompt or from stdin",
    .summary = "add a master user, who can log in as other users",
    .params = master_add_params,
    .errors = {{ERR_EXISTS, "a master user with this name already exists; to change it, remove it first"},
               {ERR_LIMIT, "there are 100 master users already, which is the limit; remove one first"}},
    .run = master_add_run,
    .route = "POST /v1/masters",
};
