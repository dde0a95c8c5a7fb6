/* Gives a row's texts their meaning, and merges it with what other lines say of the same address. */
#include <strings.h>

#include "deploy/admin/account_files/reader.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

#define ID_BYTES_MAX 512

/* --- cells --- */

static enum err row_address(struct import_set *s, const struct import_row *r, const char **out)
{
    struct slice address = r->cells[FIELD_ADDRESS];
    struct slice user = r->cells[FIELD_USER];
    if (address.n > 0 && mail_address_has_at(user) && !slice_ieq(address, user)) {
        return import_bad(
            s, r->line,
            CODED("import.two_addresses first second",
                  "there are two addresses, %s and %s: rename the column that does not hold the account's own address"),
            import_shown(s, address), import_shown(s, user));
    }
    struct slice domain = r->cells[FIELD_DOMAIN];
    struct mail_address parts = mail_address_split(address);
    if (user.n > 0 && domain.n > 0 && parts.has_at && !slice_ieq(parts.domain, domain)) {
        return import_bad(
            s, r->line,
            CODED("import.other_domain address domain",
                  "%s is not in the domain %s: rename the column that does not describe the account's own address"),
            import_shown(s, address), import_shown(s, domain));
    }
    if (address.n == 0 && user.n == 0) {
        return import_bad(s, r->line, CODED("import.no_address", "the row has no address"));
    }
    return import_name(s, r, import_or(address, user), out);
}

static enum err flag_take(struct import_set *s, uint32_t line, struct slice text, struct property_value *out)
{
    *out = (struct property_value){1, .number = slice_iamong(text, "1 true t yes y on ja wahr oui vrai ")};
    if (out->number == 0 && !slice_iamong(text, "0 false f no n off nein falsch non faux ")) {
        return import_bad(s, line, CODED("import.yes_no value", "%s is neither yes nor no"), import_shown(s, text));
    }
    return OK;
}

/* yes: what the column's "yes" means for `disabled`. */
static enum err state_take(struct import_set *s, uint32_t line, struct slice text, bool yes, struct property_value *io)
{
    if (text.n == 0) {
        return OK;
    }
    struct property_value said = {1, .number = slice_iamong(text, "inactive disabled locked suspended gesperrt ")};
    if (said.number == 0 && !slice_iamong(text, "active enabled aktiv ")) {
        TRY(flag_take(s, line, text, &said));
        said.number = said.number == yes;
    }
    if (io->n > 0 && io->number != said.number) {
        return import_bad(s, line,
                          CODED("import.active_and_disabled", "the row marks the user as both active and disabled"));
    }
    *io = said;
    return OK;
}

/* Takes the next address off a list. Empty: there is none. */
static struct slice item_take(const struct import_row *r, struct slice *io_list)
{
    struct slice item = {.n = 0};
    while (item.n == 0 && io_list->n > 0) {
        size_t n = import_find_any(*io_list, r->json ? " " : " \t\n,;");
        item = import_trim(slice_sub(*io_list, 0, n));
        *io_list = slice_sub(*io_list, n + 1, io_list->n);
    }
    return item;
}

static enum err text_take(struct import_set *s, uint32_t line, const struct property *p, struct slice text,
                          struct property_value *io)
{
    const struct phrase *problem = property_text_problem(p, text, io->n);
    if (problem != NULL && p->id == PROPERTY_NAME) { /* no reason to refuse a user */
        return import_note(s, line, CODED("import.name_left_out reason", "the name is left out: %p"), NESTED(problem));
    }
    if (problem != NULL) {
        return import_bad(s, line, CODED("import.bad_property value property reason", "%s in %s: %p"),
                          import_shown(s, text), p->name, NESTED(problem));
    }
    const char *copy = arena_slice_str(&s->scratch, text);
    TRY_ALLOC(copy);
    return import_text_append(s, copy, &io->texts, &io->n);
}

/* By its type alone. */
static enum err value_take(struct import_set *s, const struct import_row *r, const struct property *p,
                           struct property_value *out)
{
    struct slice cell = r->cells[FIELD_OF(p->id)];
    if (cell.n == 0) {
        return OK;
    }
    if (p->type == VALUE_BOOL) {
        return flag_take(s, r->line, cell, out);
    }
    if (p->type == VALUE_TEXT) {
        return text_take(s, r->line, p, cell, out);
    }
    if (p->type != VALUE_TEXTS) {
        return import_number(s, r, p->id, 1, out);
    }
    for (struct slice item = item_take(r, &cell); item.n > 0; item = item_take(r, &cell)) {
        TRY(text_take(s, r->line, p, item, out));
    }
    return OK;
}

/* --- entries --- */

static enum err target_add(struct import_set *s, uint32_t line, struct import_entry *e, const char *target)
{
    size_t n = e->n_targets;
    if (import_target_exists(s, e, target)) {
        return OK;
    }
    if (n == DIR_LIST_MEMBERS_MAX) {
        e->bad = true; /* The line may be that of a member, and the list must not be imported without it. */
        return import_bad(s, line, CODED("import.many_targets address most", "%s has more than %d targets"), e->address,
                          DIR_LIST_MEMBERS_MAX);
    }
    if (n > 0 && (mail_address_is_whole_domain(target) || mail_address_is_whole_domain(e->targets[0]))) {
        return import_bad(
            s, line,
            CODED(
                "import.domain_among_targets address",
                "%s has a whole domain among its targets; an alias with such a target must not have any other target"),
            e->address);
    }
    return import_target_append(s, e, target);
}

/* PostfixAdmin hands mail to its vacation program by the target "user#domain@some.domain". The address has the same
 * user, but may be in an alias domain. */
static bool is_vacation(const char *target, const char *address)
{
    size_t n = mail_address_split_str(address).local.n;
    return n > 0 && strncasecmp(target, address, n) == 0 && target[n] == '#' &&
           target[n + strcspn(target + n, ".@")] == '.';
}

static enum err targets_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    struct slice list = r->cells[FIELD_TARGETS];
    size_t had = e->n_targets;
    for (struct slice item = item_take(r, &list); item.n > 0; item = item_take(r, &list)) {
        const char *target = NULL;
        TRY(import_target(s, r, item, &target));
        if (mail_address_is_whole_domain(target) && !mail_address_is_whole_domain(e->address)) {
            return import_bad(s, r->line,
                              CODED("import.domain_target target",
                                    "the target %s is a whole domain, which is allowed only for an @DOMAIN alias"),
                              import_shown(s, item));
        }
        if (is_vacation(target, e->address)) {
            TRY(import_note(
                s, r->line,
                CODED("import.vacation_target target", "the target %s is a vacation reply, and is left out"), target));
        } else {
            TRY(target_add(s, r->line, e, target));
        }
    }
    if (r->targets_once && had > 0 && e->n_targets != had) {
        return import_bad(s, r->line, CODED("import.other_targets address line", "%s has other targets in line %u"),
                          e->address, e->line);
    }
    return OK;
}

/* They are only compared with stored targets, so they are not checked. */
static enum err inactive_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    struct slice list = r->cells[FIELD_TARGETS];
    for (struct slice item = item_take(r, &list); item.n > 0 && e->inactive.n < DIR_TARGETS_MAX;
         item = item_take(r, &list)) {
        const char *target = arena_slice_str(&s->scratch, item);
        TRY_ALLOC(target);
        TRY(import_text_append(s, target, &e->inactive.items, &e->inactive.n));
    }
    return OK;
}

static enum err aliases_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    struct slice list = r->cells[FIELD_ALIASES];
    for (struct slice item = item_take(r, &list); item.n > 0; item = item_take(r, &list)) {
        const char *address = NULL;
        struct import_entry *alias;
        TRY(import_name(s, r, item, &address));
        TRY(import_entry_get(s, address, r->line, &alias));
        if (alias == e) {
            continue;
        }
        alias->only_alias = true;
        TRY(target_add(s, r->line, alias, e->address));
        if (s->options.staff) {
            TRY(import_text_append(s, alias->address, &e->aliases.items, &e->aliases.n));
        }
    }
    return OK;
}

static enum err senders_merge(struct import_set *s, const struct import_row *r, enum property_id id,
                              struct import_entry *e)
{
    struct slice list = r->cells[FIELD_OF(id)];
    struct import_list senders = {e->values[id].texts, e->values[id].n};
    size_t n_bad = s->n_bad;
    for (struct slice item = item_take(r, &list); item.n > 0; item = item_take(r, &list)) {
        TRY(import_list_add(s, import_item_sender, r->line, item, &senders));
    }
    e->values[id] = (struct property_value){senders.n, .texts = senders.items};
    if (s->n_bad != n_bad) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err login_merge(struct import_set *s, uint32_t line, struct slice item, struct import_entry *e)
{
    if (!login_name_valid(item)) {
        return import_bad(s, line, CODED("login.invalid name", "%s is not a valid login name: " LOGIN_NAME_RULE),
                          import_shown(s, item));
    }
    const char *name = arena_slice_str(&s->scratch, item);
    TRY_ALLOC(name);
    const struct import_entry *owner = import_login_find(s, name);
    if (owner == e) {
        return OK;
    }
    if (owner != NULL) {
        return import_bad(s, line,
                          CODED("import.login_twice name address line", "%s is the login name of %s in line %u"),
                          import_shown(s, item), owner->address, owner->line);
    }
    if (e->values[PROPERTY_LOGIN_NAMES].n == LOGIN_NAMES_MAX) {
        return import_bad(s, line, CODED("import.many_logins address most", "%s has more than %d login names"),
                          e->address, LOGIN_NAMES_MAX);
    }
    return import_login_add(s, name, e);
}

static enum err logins_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    struct slice list = r->cells[FIELD_OF(PROPERTY_LOGIN_NAMES)];
    for (struct slice item = item_take(r, &list); item.n > 0; item = item_take(r, &list)) {
        TRY(login_merge(s, r->line, item, e));
    }
    return OK;
}

/* Unless the file is a panel's, the column may mean anything, and so it is no reason to refuse a row. */
static enum err id_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    const struct slice id = r->cells[FIELD_ID];
    if (id.n == 0 || (e->id != NULL && slice_eq_str(id, e->id))) {
        return OK;
    }
    if (s->options.staff) { /* Offices renumber their rows, so this id must never decide who gets a mailbox. */
        e->staff_id = arena_slice_str(&s->arena, slice_sub(id, 0, ID_BYTES_MAX));
        TRY_ALLOC(e->staff_id);
        return OK;
    }
    if (e->id == NULL && id.n <= ID_BYTES_MAX) {
        e->id = arena_slice_str(&s->arena, id);
        return e->id == NULL ? ERR_NOMEM : OK;
    }
    if (!s->options.follows) {
        return OK;
    }
    if (e->id != NULL) {
        return import_bad(s, r->line, CODED("import.second_id address line", "%s has another id in line %u"),
                          e->address, e->line);
    }
    return import_bad(s, r->line, CODED("import.long_id most", "the id has more than %d bytes"), ID_BYTES_MAX);
}

static enum err private_address_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    struct slice to = import_or(r->cells[FIELD_PRIVATE], r->cells[FIELD_SECONDARY]);
    to = import_trim(slice_sub(to, 0, import_find_any(to, ";\n")));
    if (to.n == 0 || slice_eq_str(to, "-") || slice_ieq_str(to, e->address)) {
        return OK;
    }
    if (!mail_address_valid(to, MAIL_ADDRESS_REMOTE)) {
        return import_bad(s, r->line,
                          CODED("staff_private address",
                                "no invitation can be sent to %s: correct the private address, or leave it empty"),
                          import_shown(s, to));
    }
    if (e->invite_to != NULL && !slice_ieq_str(to, e->invite_to)) {
        return import_bad(s, r->line,
                          CODED("import.other_private address line", "%s has another private address in line %u"),
                          e->address, e->line);
    }
    e->invite_to = arena_slice_str(&s->arena, to);
    TRY_ALLOC(e->invite_to);
    return OK;
}

static enum err value_merge(struct import_set *s, uint32_t line, const struct property *p, struct property_value said,
                            struct import_entry *e)
{
    const struct property_value had = e->values[p->id];
    /* Of several names the first counts, but in a staff list they are two people. */
    if (said.n == 0 || (p->id == PROPERTY_NAME && had.n > 0 && !s->options.staff)) {
        return OK;
    }
    e->values[p->id] = said;
    if (had.n == 0 || property_same(p, had, said)) {
        return OK;
    }
    if (p->id == PROPERTY_NAME) {
        return import_bad(s, line,
                          CODED("import.other_name address line",
                                "%s has another name in line %u: each person needs their own address"),
                          e->address, e->line);
    }
    if (p->setting == PB__SETTING_KIND__SETTING_NONE) {
        return import_bad(s, line, CODED("import.other_quota address line", "%s has another quota or state in line %u"),
                          e->address, e->line);
    }
    return import_bad(s, line, CODED("import.other_property address _ property line", "%s has %s %s in line %u"),
                      e->address, property_other(p), p->words, e->line);
}

static enum err networks_merge(struct import_set *s, uint32_t line, const char *networks, struct import_entry *e)
{
    if (networks == NULL) {
        return OK;
    }
    if (e->networks != NULL && strcmp(e->networks, networks) != 0) {
        return import_bad(s, line,
                          CODED("import.other_networks address line", "%s has other allowed networks in line %u"),
                          e->address, e->line);
    }
    e->networks = arena_strdup(&s->arena, networks);
    TRY_ALLOC(e->networks);
    return OK;
}

static enum err user_merge(struct import_set *s, uint32_t line, const struct import_entry *said, struct import_entry *e)
{
    if (said->password != NULL && e->password != NULL && strcmp(said->password, e->password) != 0) {
        return import_bad(s, line, CODED("import.other_password address line", "%s has another password in line %u"),
                          e->address, e->line);
    }
    PROPERTY_FOREACH (p, PROPERTIES_QUOTA | PROPERTIES_ORDINARY) {
        TRY(value_merge(s, line, p, said->values[p->id], e));
    }
    TRY(networks_merge(s, line, said->networks, e));
    if (said->password == NULL || e->password != NULL) {
        return OK;
    }
    if (mail_address_is_whole_domain(e->address)) {
        return import_bad(
            s, line, CODED("import.catch_all address", "%s is a catch-all, so it must have targets and no password"),
            e->address);
    }
    e->clear = said->clear;
    e->unsalted = said->unsalted;
    e->password = arena_strdup(&s->arena, said->password);
    TRY_ALLOC(e->password);
    return OK;
}

/* Checks all cells, so that one run shows all that is wrong with them. */
static enum err cells_parse(struct import_set *s, const struct import_row *r, struct import_entry *out,
                            bool *out_inactive)
{
    struct property_value *disabled = &out->values[PROPERTY_DISABLED];
    size_t n_bad = s->n_bad;
    TRY(import_go_on(import_password(s, r, out)));
    TRY(import_go_on(import_quotas(s, r, out)));
    TRY(import_go_on(state_take(s, r->line, r->cells[FIELD_ACTIVE], false, disabled)));
    TRY(import_go_on(state_take(s, r->line, r->cells[FIELD_OF(PROPERTY_DISABLED)], true, disabled)));
    PROPERTY_FOREACH (p, PROPERTIES_ORDINARY & ~PROPERTIES_IN_ACCOUNT) {
        TRY(import_go_on(value_take(s, r, p, &out->values[p->id])));
    }
    if (s->n_bad != n_bad) {
        return ERR_INVAL;
    }
    *out_inactive = disabled->number != 0 && r->cells[FIELD_ACTIVE].n + r->cells[FIELD_OF(PROPERTY_DISABLED)].n > 0;
    if (r->cells[FIELD_NETWORKS].n == 0) {
        return OK;
    }
    TRY(import_networks(s, r->cells[FIELD_NETWORKS], &out->networks));
    if (out->networks != NULL) {
        return OK;
    }
    *disabled = (struct property_value){1, .number = true};
    return import_note(
        s, r->line,
        CODED("import.allow_nets",
              "the user is disabled, because allow_nets cannot be converted to an access restriction; set the "
              "networks with `access set`, and then enable the user"));
}

static enum err row_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    struct import_entry said = {.password = NULL};
    bool inactive = false;
    TRY(import_rules_merge(s, r, e));
    TRY(cells_parse(s, r, &said, &inactive));
    const bool ends = inactive && s->options.follows;
    const bool is_person = r->is_person && said.password == NULL && !inactive;
    if (said.password == NULL && r->cells[FIELD_TARGETS].n > 0 && !is_person) { /* an alias: its state is its own */
        if (ends) {
            return inactive_merge(s, r, e);
        }
        if (said.values[PROPERTY_DISABLED].number != 0) {
            return import_note(s, r->line,
                               CODED("import.inactive_alias address", "the alias %s is not active, and is left out"),
                               e->address);
        }
        e->is_named_alias = e->is_named_alias || said.values[PROPERTY_NAME].n > 0;
        said.values[PROPERTY_DISABLED].n = 0;
        said.values[PROPERTY_NAME].n = 0;
    } else {
        TRY(id_merge(s, r, e));
    }
    TRY(user_merge(s, r->line, &said, e));
    TRY(ends ? inactive_merge(s, r, e) : targets_merge(s, r, e));
    if (is_person) {
        e->is_person = e->named = true;
        TRY(target_add(s, r->line, e, e->address));
    }
    TRY(senders_merge(s, r, PROPERTY_BLOCKED, e));
    TRY(senders_merge(s, r, PROPERTY_ALLOWED, e));
    TRY(logins_merge(s, r, e));
    TRY(private_address_merge(s, r, e));
    if (r->vacation != NULL && e->values[PROPERTY_VACATION].n > 0) {
        return import_bad(s, r->line,
                          CODED("import.second_vacation address", "%s already has a vacation reply in an earlier line"),
                          e->address);
    }
    if (r->vacation != NULL) {
        e->values[PROPERTY_VACATION] = (struct property_value){1, .vacation = r->vacation};
    }
    return aliases_merge(s, r, e);
}

/* In "alias,target" the first is the address, and in "address,password,alias" it is another one. */
static struct import_row row_arrange(struct import_row r)
{
    if (r.cells[FIELD_ADDRESS].n == 0 && r.cells[FIELD_USER].n == 0 && r.cells[FIELD_TARGETS].n > 0) {
        r.cells[FIELD_ADDRESS] = r.cells[FIELD_ALIASES];
        r.cells[FIELD_ALIASES].n = 0;
    }
    return r;
}

enum err import_row_add(struct import_set *s, const struct import_row *given)
{
    const struct import_row r = row_arrange(*given);
    const char *address = NULL;
    struct import_entry *entry;
    TRY(row_address(s, &r, &address));
    TRY(import_entry_get(s, address, r.line, &entry));
    enum err e = row_merge(s, &r, entry);
    entry->bad = entry->bad || e == ERR_INVAL;
    entry->named = entry->named || (r.cells[FIELD_TARGETS].n == 0 && !mail_address_is_whole_domain(address));
    s->properties |= properties_given(entry->values);
    entry->unended = entry->unended || r.line == s->unended_line;
    return e;
}

enum err import_row_reject(struct import_set *s, const struct import_row *r)
{
    struct slice text = import_or(r->cells[FIELD_ADDRESS], r->cells[FIELD_USER]);
    const char *address = NULL;
    struct import_entry *entry;
    if (mail_address_has_at(text) && import_address_is_plain(text) &&
        import_address_fold(&s->scratch, text, &address) == OK) {
        TRY(import_entry_get(s, address, r->line, &entry));
        entry->bad = true;
    }
    return ERR_INVAL;
}
