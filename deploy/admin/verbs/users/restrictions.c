#include "deploy/admin/verbs/users/restrictions.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/health/older_frontends.h"
#include "deploy/admin/verbs/logins/options.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/tokens/restricted.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ACCESS PB__SETTING_KIND__SETTING_ACCESS
#define ACCESS_PROTOCOLS_MAX 5
#define ACCESS_WHY_BYTES 1024

static const char *const party_names[ACCESS_PARTIES] = {[ACCESS_PROVIDER] = "provider", [ACCESS_CUSTOMER] = "customer"};

const struct verb_cell verb_access_rule_cells[] = {
    {"name", CELL_TEXT, "User or domain for which the restrictions are set."},
    {"set_by", CELL_TEXT, "Whose restrictions these are: `provider` or `customer`."},
    {"protocols", CELL_TEXT, "Comma-separated list of the allowed protocols, or `none`. Absent if it is not set here.",
     .optional = true, .before = "\tprotocols="},
    {"networks", CELL_TEXT, "Comma-separated list of the allowed networks, or `any`. Absent if it is not set here.",
     .optional = true, .before = "\tnetworks="},
    {"allow", CELL_TEXT, "Protocols that the user may use whatever the domain's rule says. Absent if there are none.",
     .optional = true, .before = "\tallow="},
    {"deny", CELL_TEXT,
     "Protocols that the user may not use whatever the domain's rule says. Absent if there are none.", .optional = true,
     .before = "\tdeny="},
    {NULL},
};

const struct verb_cell verb_access_fields[] = {
    {"allowed_protocols", CELL_TEXTS, "Protocols that logins may use, after all restrictions have been applied."},
    {"allowed_networks", CELL_TEXTS,
     "Up to two comma-separated lists of networks. A client must be in each of them. Empty if any address is allowed.",
     .between = " and "},
    {"protocols", CELL_TEXT,
     "Protocols that the caller's own rule for this user or domain allows. Null if it sets none.", .only = FORM_DATA},
    {"networks", CELL_TEXT, "Networks that the caller's own rule for this user or domain allows. Null if it sets none.",
     .only = FORM_DATA},
    {"allow", CELL_TEXT, "Single protocols that the caller's own rule for this user allows. Null if there are none.",
     .only = FORM_DATA},
    {"deny", CELL_TEXT, "Single protocols that the caller's own rule for this user denies. Null if there are none.",
     .only = FORM_DATA},
    {"rules", CELL_LIST, "Restrictions that are set for the domain and for the user.", verb_access_rule_cells},
    {NULL},
};

/* --- parameters --- */

static uint32_t access_protocol_bit(struct slice name)
{
    for (uint32_t bit = 1; bit <= ACCESS_PROTOCOLS_ALL; bit <<= 1) {
        if (slice_ieq_str(name, login_protocol_name((enum login_protocol)bit))) {
            return bit;
        }
    }
    return 0;
}

enum err verb_access_protocols_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (strcmp(text, "all") == 0) {
        *out = ACCESS_PROTOCOLS_ALL;
        return OK;
    }
    *out = 0;
    if (strcmp(text, "none") == 0) {
        return OK;
    }
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        const uint32_t bit = access_protocol_bit(piece_take(&rest, ','));
        if (bit == 0) {
            return verb_refuse(
                v, p->name,
                CODED("access.bad_protocols option",
                      "--%s must be `all`, `none`, or a comma-separated list of imap, pop3, managesieve, "
                      "submission and console"),
                p->name);
        }
        *out |= bit;
    }
    return OK;
}

enum err verb_access_networks_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct networks networks;
    SCOPED_BUF(why, ACCESS_WHY_BYTES);
    (void)out;
    if (strcmp(text, ACCESS_ANY_NETWORK) != 0 && (strlen(text) > ACCESS_NETWORKS_BYTES_MAX || !verb_printable(text) ||
                                                  networks_parse(text, &networks, &why) != OK || networks.n == 0)) {
        return verb_refuse(
            v, p->name,
            CODED("access.bad_networks",
                  "--networks must be `any`, or a comma-separated list of networks such as 192.0.2.0/24, with "
                  "at most 256 networks and 4,000 characters"));
    }
    return OK;
}

/* --- results --- */

static struct verb_texts access_protocol_names(uint32_t protocols, char *room[ACCESS_PROTOCOLS_MAX])
{
    struct verb_texts names = verb_protocol_names(protocols, room);
    if ((protocols & LOGIN_CONSOLE) != 0) {
        room[names.n++] = (char *)(uintptr_t)login_protocol_name(LOGIN_CONSOLE);
    }
    return names;
}

/* Returns NULL if memory runs out. */
static const char *access_protocol_list(struct verb *v, uint32_t protocols)
{
    char *room[ACCESS_PROTOCOLS_MAX];
    if (protocols == 0) {
        return "";
    }
    return verb_texts_join(v, access_protocol_names(protocols, room), ",");
}

enum err verb_access_words_make(struct verb *v, const Pb__AccessRule *rule, struct verb_access_words *out)
{
    struct verb_access_words words = {"", "", ""};
    if (rule->inherited_protocols != 0) {
        words.allow = access_protocol_list(v, access_rule_allowed(rule));
        words.deny = access_protocol_list(v, access_rule_denied(rule));
    } else if (rule->has_protocols) {
        words.protocols = rule->protocols == 0 ? "none" : access_protocol_list(v, rule->protocols);
    }
    if (words.protocols == NULL || words.allow == NULL || words.deny == NULL) {
        return ERR_NOMEM;
    }
    *out = words;
    return OK;
}

enum err verb_access_rule_rows(struct verb *v, const Pb__Setting *setting)
{
    for (enum access_party party = 0; party < ACCESS_PARTIES && setting != NULL; party++) {
        const Pb__AccessRule *rule = access_rule_of(setting->access, party);
        struct verb_access_words words;
        if (!access_rule_is_empty(rule)) {
            TRY(verb_access_words_make(v, rule, &words));
            VERB_ROW(v, {"name", .text = setting->name}, {"set_by", .text = party_names[party]},
                     {"protocols", .text = words.protocols}, {"networks", .text = rule->networks},
                     {"allow", .text = words.allow}, {"deny", .text = words.deny});
        }
    }
    return OK;
}

static const Pb__Access *access_of(const Pb__Setting *setting)
{
    if (setting != NULL) {
        return setting->access;
    }
    return NULL;
}

static enum access_party access_party_of(const struct verb *v)
{
    if (verb_is_scoped(v) || (verb_param_find(v->def, "customer") != NULL && verb_given(v, "customer"))) {
        return ACCESS_CUSTOMER;
    }
    return ACCESS_PROVIDER;
}

const Pb__AccessRule *verb_access_own_rule(const struct verb *v, const Pb__Setting *setting)
{
    return access_rule_of(access_of(setting), access_party_of(v));
}

/* Outputs the members of a PUT, so that a client can send back what it has read. */
static enum err access_own_rule_give(struct verb *v, const Pb__Setting *setting)
{
    const Pb__AccessRule *rule = verb_access_own_rule(v, setting);
    struct verb_access_words words;
    TRY(verb_access_words_make(v, rule, &words));
    VERB_FIELDS(v, verb_text_value("protocols", words.protocols), verb_text_value("networks", rule->networks),
                verb_text_value("allow", words.allow), verb_text_value("deny", words.deny));
    return OK;
}

enum err verb_access_give(struct verb *v, const struct verb_setting_owner *owner)
{
    Pb__Setting *domain;
    Pb__Setting *user = NULL;
    char *room[ACCESS_PROTOCOLS_MAX];
    char *networks[ACCESS_PARTIES];
    size_t n_networks = 0;
    TRY(verb_setting_get(v, ACCESS, owner->domain, &domain));
    const Pb__Setting *own = domain;
    if (owner->user != NULL) {
        TRY(verb_setting_get(v, ACCESS, owner->name, &user));
        own = user;
    }
    const struct access_rules rules = access_rules_combine(access_of(user), access_of(domain));
    const struct verb_texts protocols = access_protocol_names(~rules.denied_protocols, room);
    for (enum access_party party = 0; party < ACCESS_PARTIES; party++) {
        if (rules.networks[party] != NULL) {
            networks[n_networks++] = (char *)(uintptr_t)rules.networks[party];
        }
    }
    VERB_FIELDS(
        v, {"allowed_protocols", .texts = protocols.list, .n = protocols.n, .shown = protocols.n == 0 ? "none" : NULL},
        {"allowed_networks", .texts = networks, .n = n_networks, .shown = n_networks == 0 ? ACCESS_ANY_NETWORK : NULL});
    TRY(access_own_rule_give(v, own));
    verb_list(v, "rules");
    TRY(verb_access_rule_rows(v, domain));
    return verb_access_rule_rows(v, user);
}

/* --- changes --- */

/* The state of one change. The setting that is written points into this struct. */
struct access_editing {
    const struct verb_access_edit *edit;
    enum access_party party;
    bool processes_checked; /* The caller has called verb_access_require. */
    Pb__Access access;
    Pb__AccessRule rule;
};

static const char *access_rule_words(struct verb *v, enum access_party party, const Pb__AccessRule *rule)
{
    struct verb_access_words words;
    if (verb_access_words_make(v, rule, &words) != OK) {
        return NULL;
    }
    if (access_rule_is_empty(rule)) {
        return "";
    }
    if (rule->inherited_protocols != 0) {
        return arena_printf(&v->arena, "set_by=%s allow=%s deny=%s networks=%s", party_names[party], words.allow,
                            words.deny, rule->networks);
    }
    return arena_printf(&v->arena, "set_by=%s protocols=%s networks=%s", party_names[party], words.protocols,
                        rule->networks);
}

enum err verb_access_require(struct verb *v)
{
    return health_require_processes(v, HEALTH_ACCESS_ROLES, LEVEL_ACCESS,
                                    PHRASE("older_frontend.restrictions", "would ignore the restrictions"));
}

/* Allows and denies single protocols. The other protocols of a user who had no rule go on following the domain. */
static void access_exceptions_apply(const struct verb_access_edit *edit, const char *name, Pb__AccessRule *io)
{
    if ((edit->allow | edit->deny) == 0) {
        return;
    }
    if (!io->has_protocols) {
        io->has_protocols = true;
        io->protocols = ACCESS_PROTOCOLS_ALL;
        io->inherited_protocols = 0;
        if (mail_address_has_at(slice_str(name))) {
            io->inherited_protocols = ACCESS_PROTOCOLS_ALL;
        }
    }
    io->protocols = (io->protocols | edit->allow) & ~edit->deny;
    io->inherited_protocols &= ~(edit->allow | edit->deny);
}

/* Returns the new restrictions if they are those of `name`, and else the stored ones. */
static enum err access_after_change(struct verb *v, const Pb__Setting *changed, const char *name,
                                    const Pb__Access **out)
{
    Pb__Setting *stored;
    if (strcmp(changed->name, name) == 0) {
        *out = changed->access;
        return OK;
    }
    TRY(verb_setting_get(v, ACCESS, name, &stored));
    *out = access_of(stored);
    return OK;
}

/* Refuses a change of restrictions after which the caller's own session or token would stop working. */
static enum err access_lockout_check(struct verb *v, const Pb__Setting *changed)
{
    const char *person = verb_bearer_person(v);
    const Pb__Access *user;
    const Pb__Access *domain;
    if (person == NULL) {
        return OK;
    }
    TRY(access_after_change(v, changed, person, &user));
    TRY(access_after_change(v, changed, mail_address_domain(person), &domain));
    const struct access_rules rules = access_rules_combine(user, domain);
    return verb_access_lockout_guard(v, &rules);
}

/* Applies the change to the stored setting. Returns ERR_EXISTS if the setting stays the same. */
static enum err access_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct access_editing *e = user;
    const Pb__AccessRule *old = access_rule_of(op->setting->access, e->party);
    e->access = op->setting->access != NULL ? *op->setting->access : (Pb__Access)PB__ACCESS__INIT;
    e->rule = *old;
    if (e->edit->sets_protocols) {
        e->rule.has_protocols = e->edit->values.has_protocols;
        e->rule.protocols = e->edit->values.protocols;
        e->rule.inherited_protocols = 0;
    }
    access_exceptions_apply(e->edit, op->setting->name, &e->rule);
    if (e->edit->sets_networks) {
        e->rule.networks = e->edit->values.networks;
    }
    if (access_rule_equal(old, &e->rule)) {
        return ERR_EXISTS;
    }
    if (e->rule.inherited_protocols != 0) {
        TRY(verb_require(v, FEATURE_PROTOCOL_EXCEPTIONS));
    }
    if (!access_rule_is_empty(&e->rule) && !e->processes_checked) {
        TRY(verb_access_require(v));
    }
    *(e->party == ACCESS_PROVIDER ? &e->access.provider : &e->access.customer) = &e->rule;
    op->setting->access = &e->access;
    if (!e->edit->force) {
        TRY(access_lockout_check(v, op->setting));
    }
    verb_audit(v, op->setting->name, access_rule_words(v, e->party, old), access_rule_words(v, e->party, &e->rule));
    return OK;
}

static enum err access_write(struct verb *v, const char *name, struct access_editing *editing)
{
    const enum err e = verb_setting_change(v, ACCESS, name, access_edit, editing);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

enum err verb_access_change(struct verb *v, const struct verb_setting_owner *owner, const struct verb_access_edit *edit)
{
    struct access_editing editing = {.edit = edit, .party = access_party_of(v)};
    if (owner->user != NULL) {
        TRY(verb_administrator_guard(v, "domain", owner->name));
    } else if (!verb_has_role(
                   v, ROLE_TENANT)) { /* The default also applies to the mailboxes of stronger administrators. */
        return verb_fail(
            v, ERR_PERM, "domain",
            CODED("access.domain_role", "only a tenant's administrator can change the default of a domain"));
    }
    return access_write(v, owner->name, &editing);
}

enum err verb_access_networks_set(struct verb *v, const char *user, const char *networks)
{
    struct verb_access_edit edit = {.sets_networks = true, .values = PB__ACCESS_RULE__INIT};
    struct access_editing editing = {.edit = &edit, .party = access_party_of(v), .processes_checked = true};
    edit.values.networks = (char *)(uintptr_t)networks;
    TRY(verb_administrator_guard(v, "file", user));
    return access_write(v, user, &editing);
}
