#include "frontend/imap/search/imap_esearch.h"

#include "frontend/imap/session/imap_search_read.h"
#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define YIELD_STEPS 1024

/* Consecutive UIDs or sequence numbers. */
struct numbers {
    uint32_t first;
    uint32_t count;
};

/* Goes through the matches at some positions. */
struct match_reader {
    const struct imap_matches *m;
    struct imap_span rest;
    size_t run; /* of m->uids: none before it has the next match */
    struct imap_view_walk walk;
};

static void yield_at(uint32_t step)
{
    if (step % YIELD_STEPS == 0) {
        fiber_yield();
    }
}

static bool has_more(const struct match_reader *r)
{
    return r->rest.from < r->rest.to;
}

/* The next matches of a set, as far as their UIDs are consecutive. */
static struct numbers take_run(struct match_reader *r)
{
    const struct uidset *set = r->m->uids;
    while (r->run + 1 < set->n && set->runs[r->run + 1].before <= r->rest.from) {
        r->run++;
    }
    const struct uidset_run *run = &set->runs[r->run];
    struct numbers taken = {.first = run->first + (r->rest.from - run->before)};
    taken.count = u32_min(run->last - taken.first + 1, r->rest.to - r->rest.from);
    if (r->m->view != NULL) {
        taken.first = imap_view_walk(r->m->view, &r->walk, (struct imap_uid){taken.first}).v;
    }
    r->rest.from += taken.count;
    return taken;
}

/* At least one match is left. */
static struct numbers take_numbers(struct match_reader *r)
{
    if (r->m->uids != NULL) {
        return take_run(r);
    }
    struct numbers taken = {.first = r->m->sorted[r->rest.from++], .count = 1};
    if (r->m->view != NULL) {
        taken.first = imap_view_seq(r->m->view, (struct imap_uid){taken.first}).v;
    }
    return taken;
}

static uint32_t number_at(const struct imap_matches *m, uint32_t position)
{
    struct match_reader one = {.m = m, .rest = {position, position + 1}};
    return take_numbers(&one).first;
}

/* "* SEARCH 2 84 882 (MODSEQ 917162500)" */
static void write_plain(struct imap_out *o, const struct imap_matches *m)
{
    imap_out_str(o, m->uids == NULL ? "* SORT" : "* SEARCH");
    struct match_reader reader = {.m = m, .rest = {0, m->n}};
    while (has_more(&reader) && o->err == OK) {
        struct numbers run = take_numbers(&reader);
        for (uint32_t i = 0; i < run.count; i++) {
            imap_out_char(o, ' ');
            imap_out_u64(o, run.first + i);
        }
    }
    if (m->modseq != 0) {
        imap_out_str(o, " (MODSEQ ");
        imap_out_u64(o, m->modseq);
        imap_out_char(o, ')');
    }
    imap_out_str(o, "\r\n");
}

static void write_range(struct imap_out *o, struct numbers range)
{
    imap_out_u64(o, range.first);
    if (range.count > 1) {
        imap_out_char(o, ':');
        imap_out_u64(o, range.first + (range.count - 1));
    }
}

/* A sequence set in the order of the matches. Only ascending numbers make a range (RFC 5267, 3.2). */
static void write_set(struct imap_out *o, const struct imap_matches *m, struct imap_span span)
{
    struct match_reader reader = {.m = m, .rest = span};
    struct numbers range = take_numbers(&reader);
    for (uint32_t step = 1; has_more(&reader) && o->err == OK; step++) {
        struct numbers next = take_numbers(&reader);
        yield_at(step); /* output yields too, but one range can take all matches */
        if (next.first == (uint64_t)range.first + range.count) {
            range.count += next.count;
            continue;
        }
        write_range(o, range);
        imap_out_char(o, ',');
        range = next;
    }
    write_range(o, range);
}

static void write_item(struct imap_out *o, const char *name, uint64_t value)
{
    imap_out_str(o, name);
    imap_out_u64(o, value);
}

/* ret-data-partial = "PARTIAL" SP "(" partial-range SP (sequence-set / "NIL") ")" */
static void write_partial(struct imap_out *o, const struct imap_partial *p, const struct imap_matches *m)
{
    struct imap_span span = imap_partial_span(p, m->n);
    write_item(o, p->from_end ? " PARTIAL (-" : " PARTIAL (", p->first);
    write_item(o, p->from_end ? ":-" : ":", p->last);
    imap_out_char(o, ' ');
    if (span.from < span.to) {
        write_set(o, m, span);
    } else {
        imap_out_str(o, "NIL");
    }
    imap_out_char(o, ')');
}

/* The tag is quoted, as some clients need it, though an atom would do in IMAP4rev2. */
static void write_head(struct imap_out *o, struct slice tag, const struct imap_matches *m)
{
    imap_out_str(o, "* ESEARCH (TAG ");
    imap_out_string(o, tag);
    if (m->name != NULL) {
        imap_out_str(o, " MAILBOX ");
        imap_out_mailbox(o, m->name);
        write_item(o, " UIDVALIDITY ", m->uidvalidity);
    }
    imap_out_str(o, m->view == NULL ? ") UID" : ")");
}

/* esearch-response = "ESEARCH" [search-correlator] [SP "UID"] *(SP search-return-data) (RFC 4466) */
static void write_extended(struct imap_out *o, struct slice tag, const struct imap_return *r,
                           const struct imap_matches *m)
{
    write_head(o, tag, m);
    if (r->min && m->n > 0) {
        write_item(o, " MIN ", number_at(m, 0));
    }
    if (r->max && m->n > 0) {
        write_item(o, " MAX ", number_at(m, m->n - 1));
    }
    if (r->all && m->n > 0) {
        imap_out_str(o, " ALL ");
        write_set(o, m, (struct imap_span){0, m->n});
    }
    if (r->partial.first != 0) {
        write_partial(o, &r->partial, m);
    }
    if (r->count) {
        write_item(o, " COUNT ", m->n);
    }
    if (m->modseq != 0) {
        write_item(o, " MODSEQ ", m->modseq);
    }
    imap_out_str(o, "\r\n");
}

/* Whether the options name only some of the matches. Then "$" (RFC 9394, 3.2) and MODSEQ (RFC 4731, 3.2) are about
 * those alone. */
static bool names_some(const struct imap_return *r)
{
    return !r->all && !r->count && (r->min || r->max || r->partial.first != 0);
}

void imap_esearch_write(struct imap_out *o, struct slice tag, const struct imap_return *returns,
                        const struct imap_matches *m)
{
    bool only_saves = !returns->all && !returns->count && !names_some(returns);
    if (!returns->extended) {
        write_plain(o, m);
    } else if (!only_saves && (m->name == NULL || m->n > 0)) { /* RFC 7377, 2.1: none for a mailbox without matches */
        write_extended(o, tag, returns, m);
    }
}

/* Adding UIDs to a set out of order takes quadratic time, so they are marked by their sequence numbers first. */
static enum err add_sorted(const struct imap_view *v, const uint32_t *uids, struct imap_span span, struct uidset *io)
{
    uint32_t exists = imap_view_exists(v);
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    SCOPED_UIDSET(members);
    uint8_t *marks = arena_zalloc(&arena, (size_t)exists / 8 + 1);
    TRY_ALLOC(marks);
    for (uint32_t i = span.from; i < span.to; i++) {
        uint32_t position = uidset_rank(&v->uids, uids[i]);
        marks[position / 8] |= (uint8_t)(1u << position % 8);
        yield_at(i);
    }
    for (uint32_t position = 0; position < exists; position++) {
        if ((marks[position / 8] >> position % 8 & 1) != 0) {
            TRY(uidset_add(&members, uidset_at(&v->uids, position)));
        }
        yield_at(position);
    }
    return uidset_union(io, &members);
}

static enum err add_matches(const struct imap_session *s, const struct imap_matches *m, struct imap_span span,
                            struct uidset *io)
{
    if (m->uids != NULL) {
        return imap_span_add(m->uids, span, io);
    }
    return add_sorted(s->view, m->sorted, span, io);
}

/* The UIDs of the matches that the options name. */
static enum err named_uids(const struct imap_session *s, const struct imap_return *r, const struct imap_matches *m,
                           struct uidset *out)
{
    if (!names_some(r)) {
        return add_matches(s, m, (struct imap_span){0, m->n}, out);
    }
    if (r->partial.first != 0) {
        TRY(add_matches(s, m, imap_partial_span(&r->partial, m->n), out));
    }
    if (r->min && m->n > 0) {
        TRY(add_matches(s, m, (struct imap_span){0, 1}, out));
    }
    if (r->max && m->n > 0) {
        TRY(add_matches(s, m, (struct imap_span){m->n - 1, m->n}, out));
    }
    return OK;
}

static enum err highest_modseq(struct imap_session *s, const struct imap_matches *m, const struct uidset *uids,
                               uint64_t *out)
{
    Pb__SearchKey key = PB__SEARCH_KEY__INIT;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(again);
    key.op = PB__SEARCH_KEY__OP__UIDS;
    TRY(imap_put_uids(uids, &arena, &key.uids));
    return imap_search_mailbox(s, m->account, m->mailbox, &key, &again, out);
}

enum err imap_esearch_answer(struct imap_session *s, const struct imap_command *cmd, const struct imap_search *search,
                             struct imap_matches m)
{
    const struct imap_return *r = &search->returns;
    SCOPED_UIDSET(named);
    if (!search->has_modseq || m.n == 0) {
        m.modseq = 0;
    }
    bool narrow = m.modseq != 0 && names_some(r);
    if (narrow || r->save) {
        TRY(named_uids(s, r, &m, &named));
    }
    if (narrow) {
        TRY(highest_modseq(s, &m, &named, &m.modseq));
    }
    if (r->save) {
        TRY(imap_view_save(s->view, &named));
    }
    imap_esearch_write(&s->out, cmd->tag, r, &m);
    return OK;
}

static struct imap_matches selected_matches(struct imap_session *s, const struct imap_command *cmd, uint64_t modseq)
{
    return (struct imap_matches){
        .modseq = modseq,
        .view = cmd->uid ? NULL : s->view,
        .account = imap_selected_account(s),
        .mailbox = s->view->mailbox,
    };
}

enum err imap_esearch_found(struct imap_session *s, const struct imap_command *cmd, const struct imap_search *search,
                            const struct uidset *uids, uint64_t modseq)
{
    struct imap_matches m = selected_matches(s, cmd, modseq);
    m.uids = uids;
    m.n = uidset_count(uids);
    return imap_esearch_answer(s, cmd, search, m);
}

enum err imap_esearch_sorted(struct imap_session *s, const struct imap_command *cmd, const struct imap_search *search,
                             const uint32_t *uids, size_t n, uint64_t modseq)
{
    struct imap_matches m = selected_matches(s, cmd, modseq);
    m.sorted = uids;
    m.n = (uint32_t)n;
    return imap_esearch_answer(s, cmd, search, m);
}
