#include "frontend/verify/dmarc/dmarc_walk.h"

#include "frontend/verify/dmarc/dmarc_record.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define PREFIX "_dmarc."
#define PARENT_LABELS_MAX 7 /* so that a walk has eight steps at most */

/* One byte more than DNS has, so that a name that is too long stays too long. */
struct record_name {
    char text[DNS_NAME_BYTES_MAX + 2];
};

struct ancestry {
    const char *organisation;
    const char *suffix; /* that says psd=y; NULL: none does */
};

static struct record_name record_name_of(const char *domain)
{
    struct record_name name = {PREFIX};
    memcpy(name.text + strlen(PREFIX), domain, size_min(strlen(domain), sizeof(name.text) - sizeof(PREFIX)));
    return name;
}

void dmarc_walk_prefetch(struct resolver *dns, const char *domain)
{
    struct record_name name = record_name_of(domain);
    dns->prefetch(dns, name.text, DNS_TXT);
}

/* The text lies in the arena. It is empty if the domain has no record, or several. */
static enum err fetch_text(struct resolver *dns, const char *domain, struct arena *arena, struct slice *out)
{
    struct record_name name = record_name_of(domain);
    struct dns_answer answer = {0};
    size_t found = 0;
    enum err e = dns->lookup(dns, name.text, DNS_TXT, arena, &answer);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        if (dmarc_is_record(answer.records[i].data)) {
            *out = answer.records[i].data;
            found++;
        }
    }
    if (found != 1) {
        *out = slice_str("");
    }
    return OK;
}

/* The longest parent that is short enough. NULL above a top-level domain. */
static const char *next_step(const char *domain)
{
    const char *parent = NULL;
    unsigned labels = 0;
    for (size_t at = strlen(domain); at > 0 && labels < PARENT_LABELS_MAX; at--) {
        if (domain[at - 1] == '.') {
            parent = domain + at;
            labels++;
        }
    }
    return parent;
}

/* The name between the two that has one label more than the parent. */
static const char *one_below(const char *parent, const char *domain)
{
    const char *below = parent - 1;
    while (below > domain && below[-1] != '.') {
        below--;
    }
    return below;
}

/* RFC 9989, 4.10.2. */
static enum err walk_up(struct resolver *dns, const char *domain, struct ancestry *out)
{
    struct ancestry found = {.organisation = domain};
    enum dmarc_suffix suffix = DMARC_SUFFIX_UNKNOWN;
    for (const char *at = domain; at != NULL; at = next_step(at)) {
        dmarc_walk_prefetch(dns, at);
    }
    for (const char *at = domain; at != NULL && suffix == DMARC_SUFFIX_UNKNOWN; at = next_step(at)) {
        SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
        struct slice text;
        TRY(fetch_text(dns, at, &memory, &text));
        suffix = dmarc_record_suffix(text);
        if (suffix == DMARC_SUFFIX_YES && at != domain) {
            found = (struct ancestry){.organisation = one_below(at, domain), .suffix = at};
        } else if (text.n > 0) {
            found.organisation = at;
        }
    }
    *out = found;
    return OK;
}

enum err dmarc_organisation(struct resolver *dns, const char *domain, const char **out)
{
    struct ancestry found;
    TRY(walk_up(dns, domain, &found));
    *out = found.organisation;
    return OK;
}

static enum err fetch_policy(struct resolver *dns, const char *domain, struct arena *arena, struct dmarc_record *out)
{
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct slice text;
    TRY(fetch_text(dns, domain, &memory, &text));
    if (text.n == 0) {
        return ERR_NOTFOUND;
    }
    TRY(dmarc_record_parse(text, arena, out));
    out->domain = domain;
    return OK;
}

/* What the walk has seen is asked for again, which the resolver's cache answers. */
enum err dmarc_discover(struct resolver *dns, const char *domain, struct arena *arena, struct dmarc_record *out)
{
    struct ancestry found;
    enum err e = fetch_policy(dns, domain, arena, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(walk_up(dns, domain, &found));
    if (found.organisation != domain) {
        e = fetch_policy(dns, found.organisation, arena, out);
    }
    if (e == ERR_NOTFOUND && found.suffix != NULL) {
        return fetch_policy(dns, found.suffix, arena, out);
    }
    return e;
}
