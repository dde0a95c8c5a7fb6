#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/context/search.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/mailbox/pb.h"

#define CURSOR_BYTES 34
#define PAGE_CALLS_MAX 20 /* a page of a search ends after these, also if it is short */
#define STATE_BYTES_MAX (16 * 1024)
#define SEARCHED_BYTES_MAX (4 * 1024 * 1024)
#define HIDDEN "(hidden)"
#define PROVIDER_LOGIN "provider"

static const struct verb_param audit_list_params[] = {
    {"subject", PARAM_WORD, PARAM_POSITION | PARAM_UNSCOPED, "List only changes to this user, alias or other object."},
    {"domain", PARAM_DOMAIN, PARAM_OPTION | PARAM_STRICT, "List only changes within this domain."},
    {"tenant", PARAM_TENANT, PARAM_OPTION, "List only changes within this tenant."},
    {"since", PARAM_TIME, PARAM_OPTION, "List only changes made at or after this time.", .label = "TIME"},
    {"by_link", PARAM_FLAG, PARAM_OPTION,
     "List only changes that were made by using an invitation link, a password reset link, or a link that confirms a "
     "recovery address."},
    {"search", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "List only changes that have each of these words in their author, command, subject or state.", .label = "TEXT"},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell audit_list_rows[] = {
    {"time", CELL_TIME_MS, "Time at which the change was requested."},
    {"who", CELL_TEXT,
     "Login or API token that made the change, as reported by ctl or the API server. If a customer reads the audit "
     "log, changes that were not made by that customer's own logins or tokens show \"provider\"."},
    {"verb", CELL_TEXT, "Command that made the change."},
    {"subject", CELL_TEXT, "Name of the object that was changed, such as a user or an alias."},
    {"before", CELL_TEXT, "State of the object before the change. Empty if there was no previous state."},
    {"after", CELL_TEXT, "State of the object after the change. Empty if there is no new state."},
    {"domain", CELL_TEXT, "Domain to which the changed object belonged. Empty if it belonged to no domain.",
     .only = FORM_JSON},
    {"tenant", CELL_TEXT, "Tenant to which the changed object belonged. Empty if it belonged to no tenant.",
     .only = FORM_JSON},
    {"client", CELL_TEXT, "IP address of the API client that made the change. Empty for changes made with ctl.",
     .only = FORM_JSON},
    {"host", CELL_TEXT,
     "Host on which ctl or the API server ran, as reported by that program. Empty when a customer reads the audit log.",
     .only = FORM_JSON},
    {"peer", CELL_TEXT,
     "Identity of the program (ctl or the API server) that sent the change, as the storage node saw it: a certificate, "
     "a local user or a network address. Empty when a customer reads the audit log.",
     .only = FORM_JSON},
    {"request", CELL_TEXT, "Id of the request, which also appears in the storage node's log.", .only = FORM_JSON},
    {NULL},
};

/* --- what a customer does not see --- */

static bool key_names_domain(struct slice key)
{
    return slice_eq_str(key, "name") || slice_eq_str(key, "domain") || slice_eq_str(key, "domains") ||
           slice_eq_str(key, "alias_of") || slice_eq_str(key, "scope");
}

static enum err value_is_shown(struct verb *v, const Pb__AuditScope *scope, struct slice key, struct slice value,
                               bool *out)
{
    const char *name = arena_slice_str(&v->arena, value);
    TRY_ALLOC(name);
    if (slice_eq_str(key, "tenant")) {
        *out = value.n == 0 || strcmp(name, scope->tenant_name) == 0;
        return OK;
    }
    const bool is_name = mail_address_has_at(value) || (key_names_domain(key) && strchr(name, '.') != NULL);
    *out = !is_name || slice_ieq_str(slice_str(mail_address_domain(name)), scope->domain) ||
           strcmp(name, scope->tenant_name) == 0;
    if (*out) {
        return OK;
    }
    return verb_in_scope(v, name, out);
}

/* Appends a state without the names that lie outside the caller's scope. A key also counts behind a comma. */
static enum err state_hide(struct verb *v, const Pb__AuditScope *scope, const char *state, struct buf *out)
{
    struct slice key = slice_str("");
    const bool by_provider = strstr(state, " set_by=provider") != NULL; /* A journal's target is then always hidden. */
    for (const char *at = state; *at != '\0';) {
        const size_t key_bytes = strspn(at, "abcdefghijklmnopqrstuvwxyz_");
        bool shown;
        if (at[key_bytes] == '=') {
            key = slice_make(at, key_bytes);
            TRY(buf_append(out, at, key_bytes + 1));
            at += key_bytes + 1;
        }
        const struct slice value = slice_make(at, strcspn(at, " ,"));
        TRY(value_is_shown(v, scope, key, value, &shown));
        shown = shown && !(by_provider && slice_eq_str(key, "to"));
        TRY(buf_append_slice(out, shown ? value : slice_str(HIDDEN)));
        at += value.n;
        if (*at == ' ') {
            key = slice_str("");
        }
        if (*at != '\0') {
            TRY(buf_append(out, at++, 1));
        }
    }
    return OK;
}

static enum err text_hide(struct verb *v, const Pb__AuditScope *scope, char **io)
{
    SCOPED_BUF(shown, STATE_BYTES_MAX);
    TRY(state_hide(v, scope, *io, &shown));
    *io = arena_slice_str(&v->arena, buf_slice(&shown));
    TRY_ALLOC(*io);
    return OK;
}

/* A customer reads the targets of its aliases and its lists of senders anyway, wherever they are. */
static bool states_are_own(const char *verb)
{
    const struct slice name = slice_str(verb);
    return slice_istarts_with(name, "alias ") || slice_istarts_with(name, "forward ") ||
           slice_istarts_with(name, "sender ") || slice_istarts_with(name, "apply alias ");
}

/* A sign-in link's login names its maker. Unless that is a mailbox of the scope, it may work for the provider. */
static enum err customer_login_hide(struct verb *v, const Pb__AuditScope *scope, Pb__Audit *io)
{
    const bool by_link = slice_istarts_with(slice_str(io->login), "link:");
    TRY(text_hide(v, scope, &io->login));
    if (by_link && !mail_address_has_at(slice_str(io->login))) {
        io->login = (char *)(uintptr_t) "link:" HIDDEN;
        io->client = (char *)(uintptr_t)protobuf_c_empty_string;
    }
    return OK;
}

static enum err line_hide(struct verb *v, Pb__AuditLine *line)
{
    char *none = (char *)(uintptr_t)protobuf_c_empty_string;
    Pb__AuditChange *change = line->change;
    line->peer = line->audit->host = none;
    if (line->audit->by_customer) {
        TRY(customer_login_hide(v, change->scope, line->audit));
    } else {
        line->audit->login = (char *)(uintptr_t)PROVIDER_LOGIN;
        line->audit->client = none;
    }
    if (states_are_own(line->audit->verb)) {
        return OK;
    }
    TRY(text_hide(v, change->scope, &change->before));
    return text_hide(v, change->scope, &change->after);
}

/* --- pages --- */

static void line_give(struct verb *v, const Pb__AuditLine *line)
{
    char request[2 * sizeof(struct u128) + 1] = "";
    const Pb__AuditChange *change = line->change;
    hex_encode(pb_slice(line->request), request);
    VERB_ROW(v, {"time", .number = line->ms}, {"who", .text = line->audit->login}, {"verb", .text = line->audit->verb},
             {"subject", .text = change->subject}, {"before", .text = change->before}, {"after", .text = change->after},
             {"domain", .text = change->scope->domain}, {"tenant", .text = change->scope->tenant_name},
             {"client", .text = line->audit->client}, {"host", .text = line->audit->host}, {"peer", .text = line->peer},
             {"request", .text = request});
}

/* The request, and the texts that it points to, which outlast the arena. */
struct audit_reading {
    Pb__ReadAudit req;
    char domain[1024];
    uint8_t cursor[CURSOR_BYTES];
};

/* A provider may name a domain that is gone, and sees the lines of all its owners. */
static enum err domain_choose(struct verb *v, const char *name, struct audit_reading *r)
{
    const Pb__HostedDomain *domain;
    enum err e = verb_domain_owner(v, name, &domain);
    if (e == ERR_NOTFOUND && !verb_is_scoped(v)) {
        TRY(verb_domain_new(v, name, &name));
    } else {
        TRY(e);
        name = domain->name;
        r->req.has_generation = verb_is_scoped(v);
        r->req.generation = domain->generation;
    }
    snprintf(r->domain, sizeof(r->domain), "%s", name);
    r->req.domain = r->domain;
    return OK;
}

/* The same for a tenant, but the lines of one that is gone are not in one list. */
static enum err tenant_choose(struct verb *v, const char *name, Pb__ReadAudit *req)
{
    const Pb__Tenant *tenant;
    enum err e = verb_tenant_get(v, name, &tenant);
    if (e == ERR_NOTFOUND) {
        req->tenant_name = (char *)(uintptr_t)name;
        return OK;
    }
    TRY(e);
    req->tenant = tenant->id;
    return OK;
}

static enum err reading_begin(struct verb *v, struct audit_reading *r)
{
    const struct verb_principal *who = verb_principal(v);
    const struct slice after = slice_str(verb_text_or(v, "after", ""));
    if (after.n > 2 * sizeof(r->cursor) || !hex_decode(after, r->cursor)) {
        return ERR_INVAL;
    }
    r->req.after = pb_bytes(slice_make(r->cursor, after.n / 2));
    r->req.subject = (char *)(uintptr_t)verb_text_or(v, "subject", "");
    r->req.since_ms = verb_number(v, "since");
    r->req.for_customer = verb_is_scoped(v);
    r->req.tenant = who->tenant_id;
    if (who->role == ROLE_DOMAIN) {
        return domain_choose(v, who->scope, r);
    }
    if (verb_given(v, "domain")) {
        TRY(domain_choose(v, verb_text(v, "domain"), r));
    }
    if (verb_given(v, "tenant") && !verb_is_scoped(v)) {
        return tenant_choose(v, verb_text(v, "tenant"), &r->req);
    }
    return OK;
}

/* These are the verbs of api_recovery.c that use a link up. */
static bool line_is_by_link(const Pb__AuditLine *line)
{
    return strcmp(line->audit->verb, "recovery password") == 0 || strcmp(line->audit->verb, "recovery confirm") == 0;
}

/* `other_login` is searched in addition to the line's texts. */
static enum err line_matches(const struct verb_search *words, const Pb__AuditLine *line, const char *other_login,
                             bool *out)
{
    const Pb__AuditChange *change = line->change;
    SCOPED_BUF(text, SEARCHED_BYTES_MAX);
    if (!verb_search_is_empty(words)) {
        TRY(buf_printf(&text, "%s %s %s %s %s %s", other_login, line->audit->login, line->audit->verb, change->subject,
                       change->before, change->after));
    }
    return verb_search_matches(words, buf_slice(&text), out);
}

/* Also hides what a customer does not see. The search is repeated after that, so that it reveals no hidden name. Hiding
 * asks the directory, so it is skipped for lines that cannot match. */
static enum err line_select(struct verb *v, const struct verb_search *words, Pb__AuditLine *line, bool *out_listed)
{
    bool may_match;
    if (line->audit == NULL || line->change == NULL || line->change->scope == NULL ||
        line->request.len != sizeof(struct u128)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    /* The subject of such a line is the target of a provider's journal. */
    const bool is_secret =
        verb_is_scoped(v) && !line->audit->by_customer && strcmp(line->change->after, VERB_JOURNAL_MARK_WORDS) == 0;
    TRY(line_matches(words, line, PROVIDER_LOGIN, &may_match));
    if (is_secret || !may_match || (verb_given(v, "by_link") && !line_is_by_link(line))) {
        *out_listed = false;
        return OK;
    }
    if (verb_is_scoped(v)) {
        TRY(line_hide(v, line));
    }
    return line_matches(words, line, "", out_listed);
}

/* Replaces the lines that are not to be listed by NULL. */
static enum err page_filter(struct verb *v, const Pb__ReadAuditResult *page)
{
    struct verb_search words;
    TRY(verb_search_take(v, &v->arena, &words));
    for (size_t i = 0; i < page->n_lines; i++) {
        bool listed;
        TRY(line_select(v, &words, page->lines[i], &listed));
        if (!listed) {
            page->lines[i] = NULL;
        }
    }
    return OK;
}

/* Returns how many of the page's lines it takes to list `wanted` of them, or all if the page has too few. */
static size_t lines_needed(const Pb__ReadAuditResult *page, size_t wanted)
{
    size_t n = 0;
    for (; n < page->n_lines && wanted > 0; n++) {
        if (page->lines[n] != NULL) {
            wanted--;
        }
    }
    return n;
}

/* Reads a page with at most `wanted` lines to list. Storage cannot filter by link or text, so those searches read full
 * pages. A page that goes too far is read again with a lower limit, because storage returns a cursor only for its end.
 */
static enum err reading_fetch(struct verb *v, struct audit_reading *r, size_t wanted, const Pb__ReadAuditResult **out)
{
    const Pb__ReadAuditResult *page;
    size_t limit = VERB_PAGE_ROWS_MAX;
    if (!verb_given(v, "by_link") && !verb_given(v, "search")) {
        limit = u64_min(wanted, limit);
    }
    do {
        const Pb__ReadAuditResult *reply = NULL;
        r->req.limit = (uint32_t)limit;
        TRY(verb_directory_call(v, rpc_audit(&r->req, &reply)));
        page = reply;
        if (page->next.len > sizeof(r->cursor) || page->n_lines > limit) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(page_filter(v, page));
        limit = lines_needed(page, wanted);
    } while (limit < page->n_lines);
    *out = page;
    return OK;
}

static enum err reading_step(struct verb *v, struct audit_reading *r, size_t *io_left)
{
    const Pb__ReadAuditResult *page;
    TRY(reading_fetch(v, r, *io_left, &page));
    for (size_t i = 0; i < page->n_lines; i++) {
        if (page->lines[i] != NULL) {
            line_give(v, page->lines[i]);
            --*io_left;
        }
    }
    r->req.after.len = page->next.len;
    if (page->next.len > 0) {
        memcpy(r->cursor, page->next.data, page->next.len);
    }
    arena_reset(&v->arena);
    return verb_flush(v);
}

static enum err audit_list_run(struct verb *v)
{
    struct audit_reading r = {.req = PB__READ_AUDIT__INIT};
    char next[2 * CURSOR_BYTES + 1] = "";
    size_t left = verb_page_limit(v);
    size_t calls = verb_form(v) == FORM_DATA ? PAGE_CALLS_MAX : SIZE_MAX;
    TRY(reading_begin(v, &r));
    do {
        TRY(reading_step(v, &r, &left));
    } while (r.req.after.len > 0 && left > 0 && --calls > 0);
    if (r.req.after.len == 0) {
        return OK;
    }
    hex_encode(pb_slice(r.req.after), next);
    return verb_next(v, next);
}

VERB(audit_list) = {
    .name = "audit list",
    .group = GROUP_CUSTOMERS,
    .help = "list the audit log, which records who changed what, newest first",
    .params = audit_list_params,
    .rows = audit_list_rows,
    .forms = FORMS_ALL,
    .errors = {{ERR_INVAL, PHRASE("audit.bad_cursor", "the cursor given in --after is not valid for this list")}},
    .run = audit_list_run,
    .route = "GET /v1/audit",
    .role = ROLE_DOMAIN,
};
