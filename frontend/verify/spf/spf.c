#include "frontend/verify/spf/spf.h"

#include "frontend/verify/lexical.h"
#include "frontend/verify/spf/spf_match.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define CHECK_BYTES_MAX (1024 * 1024) /* eleven records of the largest size that DNS has, and some names */
#define IDENTITY_BYTES_MAX 1024

/* A record that is being evaluated. Reading it settles all, ip4 and ip6, so only the terms that ask DNS are left. */
struct frame {
    struct frame *includer; /* NULL: this record gives the verdict */
    const char *domain;
    struct spf_term terms[SPF_LOOKUPS_MAX + 1]; /* one more than can be evaluated, to run into the limit */
    size_t n_terms, n_begun;
    enum verdict verdict; /* unless one of the terms that are left matches */
    struct slice exp;
};

struct evaluation {
    struct spf_client client;
    struct frame *frame; /* the innermost one */
    unsigned announced;  /* terms of all records so far; no question is sent ahead beyond the limit */
};

/* --- reading a record --- */

/* ERR_NOTFOUND: the domain has none. */
static enum err fetch_record(struct spf_client *c, const char *domain, struct slice *out)
{
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct dns_answer answer;
    struct dns_record found = {0};
    if (strchr(domain, '.') == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(spf_lookup(c, domain, DNS_TXT, &memory, &answer));
    for (size_t i = 0; i < answer.n_records; i++) {
        if (!spf_is_record(answer.records[i].data)) {
            continue;
        }
        if (found.data.n > 0) {
            return spf_permerror(c, "several records");
        }
        TRY(dns_record_set(&found, answer.records[i].data, c->arena));
    }
    if (found.data.n == 0) {
        return ERR_NOTFOUND;
    }
    *out = found.data;
    return OK;
}

static void frame_add(struct frame *f, const struct spf_term *t)
{
    if (f->n_terms < sizeof(f->terms) / sizeof(f->terms[0])) {
        f->terms[f->n_terms++] = *t;
    }
}

/* Terms behind a match are read as well: one bad term spoils the record (RFC 7208, 4.6). */
static enum err frame_read(struct spf_client *c, struct slice record, struct frame *f)
{
    struct spf_reader reader = spf_reader_make(record);
    struct spf_term t;
    bool settled = false;
    while (spf_reader_next(&reader, &t)) {
        bool network = t.kind == SPF_IP4 || t.kind == SPF_IP6;
        if (!settled && (t.kind == SPF_ALL || (network && spf_term_covers(&t, &t.address, &c->values.ip)))) {
            f->verdict = t.qualifier;
            settled = true;
        } else if (!settled && !network) {
            frame_add(f, &t);
        }
    }
    if (reader.failed) {
        return spf_permerror(c, "malformed record");
    }
    if (!settled && reader.redirect.n > 0) {
        frame_add(f, &(struct spf_term){.kind = SPF_REDIRECT, .domain = reader.redirect});
    }
    f->exp = reader.exp;
    return OK;
}

static void frame_prefetch(struct evaluation *ev, const struct frame *f)
{
    for (size_t i = 0; i < f->n_terms && ++ev->announced <= SPF_LOOKUPS_MAX; i++) {
        if (f->n_terms > 1) {
            spf_term_prefetch(&ev->client, &f->terms[i], f->domain);
        }
    }
}

static enum err frame_enter(struct evaluation *ev, const char *domain, struct frame *includer)
{
    struct slice record;
    TRY(fetch_record(&ev->client, domain, &record));
    struct frame *f = arena_alloc(ev->client.arena, sizeof(*f));
    TRY_ALLOC(f);
    *f = (struct frame){.includer = includer, .domain = domain, .verdict = VERDICT_NEUTRAL};
    TRY(frame_read(&ev->client, record, f));
    frame_prefetch(ev, f);
    ev->frame = f;
    return OK;
}

/* --- check_host(), RFC 7208, 4 --- */

static void frame_matched(struct frame *f)
{
    f->verdict = f->terms[f->n_begun - 1].qualifier;
    f->n_terms = f->n_begun;
}

static enum err follow_reference(struct evaluation *ev, const char *domain, struct frame *includer)
{
    enum err e = frame_enter(ev, domain, includer);
    if (e == ERR_NOTFOUND) {
        return spf_permerror(&ev->client, "reference to a domain without a record");
    }
    return e;
}

static enum err run_next_term(struct evaluation *ev)
{
    struct frame *f = ev->frame;
    const struct spf_term *t = &f->terms[f->n_begun++];
    const char *target;
    bool match = false;
    enum err e = spf_term_begin(&ev->client, t, f->domain, &target);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    if (t->kind == SPF_INCLUDE) {
        return follow_reference(ev, target, f);
    }
    if (t->kind == SPF_REDIRECT) {
        return follow_reference(ev, target, f->includer);
    }
    TRY(spf_match(&ev->client, t, target, &match));
    if (match) {
        frame_matched(f);
    }
    return OK;
}

static void return_to_includer(struct evaluation *ev)
{
    if (ev->frame->verdict == VERDICT_PASS) {
        frame_matched(ev->frame->includer);
    }
    ev->frame = ev->frame->includer;
}

/* Leaves the record that has the verdict in ev->frame. ERR_NOTFOUND: there is no record. */
static enum err check_host(struct evaluation *ev)
{
    TRY(frame_enter(ev, ev->client.values.sender_domain, NULL));
    while (ev->frame->n_begun < ev->frame->n_terms || ev->frame->includer != NULL) {
        if (ev->frame->n_begun < ev->frame->n_terms) {
            TRY(run_next_term(ev));
        } else {
            return_to_includer(ev);
        }
    }
    return OK;
}

/* RFC 7208, 6.2. */
static enum err fetch_explanation(struct spf_client *c, const struct frame *f, struct arena *arena, const char **out)
{
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct dns_answer answer;
    const char *name;
    TRY(spf_prepare_values(c, f->domain, f->exp));
    TRY(spf_macro_name(f->exp, &c->values, c->arena, &name));
    TRY(spf_lookup(c, name, DNS_TXT, &memory, &answer));
    if (answer.n_records != 1) {
        return ERR_NOTFOUND;
    }
    TRY(spf_prepare_values(c, f->domain, answer.records[0].data));
    return spf_macro_explanation(answer.records[0].data, &c->values, arena, out);
}

/* --- the sender --- */

/* The null sender is postmaster at the client's name for itself (RFC 7208, 2.4). ERR_INVAL: there is no domain. */
static enum err read_sender(const struct spf_query *q, struct arena *arena, struct spf_macro_values *v)
{
    struct mail_address sender = mail_address_split_str(q->sender);
    *v = (struct spf_macro_values){.ip = q->ip, .helo = q->helo, .local_part = slice_str("postmaster")};
    if (q->sender[0] == '\0') {
        return lexical_domain(slice_str(q->helo), arena, &v->sender_domain);
    }
    if (!sender.has_at) {
        return ERR_INVAL;
    }
    if (sender.local.n > 0) {
        v->local_part = sender.local;
    }
    return lexical_domain(sender.domain, arena, &v->sender_domain);
}

void spf_prefetch(struct resolver *dns, const struct spf_query *q)
{
    SCOPED_ARENA(memory, IDENTITY_BYTES_MAX);
    struct spf_macro_values v;
    if (read_sender(q, &memory, &v) == OK && strchr(v.sender_domain, '.') != NULL) {
        dns->prefetch(dns, v.sender_domain, DNS_TXT);
    }
}

static const char *verdict_reason(enum verdict v)
{
    if (v == VERDICT_PASS) {
        return "the domain permits this host";
    }
    if (v == VERDICT_NEUTRAL) {
        return "the domain says nothing of this host";
    }
    return "the domain does not permit this host";
}

static enum err check_sender(struct evaluation *ev, const struct spf_query *q, struct arena *arena,
                             struct spf_result *out)
{
    TRY(read_sender(q, arena, &ev->client.values));
    out->domain = ev->client.values.sender_domain;
    TRY(check_host(ev));
    out->verdict = ev->frame->verdict;
    out->why = verdict_reason(out->verdict);
    if (q->explain && out->verdict == VERDICT_FAIL && ev->frame->exp.n > 0) {
        enum err e = fetch_explanation(&ev->client, ev->frame, arena, &out->explanation);
        (void)e; /* the verdict stands without one */
    }
    return OK;
}

void spf_check(struct resolver *dns, const struct spf_query *q, struct arena *arena, struct spf_result *out)
{
    SCOPED_ARENA(memory, CHECK_BYTES_MAX);
    struct evaluation ev = {.client = {.dns = dns, .arena = &memory}};
    *out =
        (struct spf_result){.verdict = VERDICT_NONE, .domain = "", .of_helo = q->sender[0] == '\0', .explanation = ""};
    enum err e = check_sender(&ev, q, arena, out);
    if (e == ERR_INVAL) {
        out->why = "the sender has no domain";
    } else if (e == ERR_NOTFOUND) {
        out->why = "no record";
    } else if (e == ERR_PROTOCOL) {
        out->verdict = VERDICT_PERMERROR;
        out->why = ev.client.why;
    } else if (e != OK) {
        out->verdict = VERDICT_TEMPERROR;
        out->why = "no answer from DNS";
    }
}
