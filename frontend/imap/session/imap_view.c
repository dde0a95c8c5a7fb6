#include "frontend/imap/session/imap_view.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

void imap_view_init(struct imap_view *v)
{
    memset(v, 0, sizeof(*v));
    v->rights = RIGHTS_ALL;
    uidset_init(&v->uids);
    uidset_init(&v->gone);
    uidset_init(&v->recent);
    uidset_init(&v->claimed);
}

void imap_view_unsave(struct imap_view *v)
{
    if (v->saved != NULL) {
        uidset_fini(v->saved);
        mem_free(v->saved);
        v->saved = NULL;
    }
}

enum err imap_view_save(struct imap_view *v, const struct uidset *uids)
{
    imap_view_unsave(v);
    if (uids->n == 0) {
        return OK;
    }
    v->saved = mem_zalloc(sizeof(*v->saved));
    TRY_ALLOC(v->saved);
    uidset_init(v->saved);
    return uidset_copy(v->saved, uids);
}

void imap_view_fini(struct imap_view *v)
{
    imap_view_unsave(v);
    imap_view_own_prune(v, UINT64_MAX);
    mem_free(v->own);
    uidset_fini(&v->uids);
    uidset_fini(&v->gone);
    uidset_fini(&v->recent);
    uidset_fini(&v->claimed);
    mem_free(v->keywords.ends);
    mem_free(v->owner);
    imap_view_init(v);
}

uint32_t imap_view_exists(const struct imap_view *v)
{
    return uidset_count(&v->uids);
}

uint32_t imap_view_recent(const struct imap_view *v)
{
    return uidset_count(&v->recent);
}

struct imap_seq imap_view_seq(const struct imap_view *v, struct imap_uid uid)
{
    struct imap_seq seq = {0};
    if (uidset_has(&v->uids, uid.v)) {
        seq.v = uidset_rank(&v->uids, uid.v) + 1;
    }
    return seq;
}

struct imap_uid imap_view_uid(const struct imap_view *v, struct imap_seq seq)
{
    struct imap_uid uid = {seq.v == 0 ? 0 : uidset_at(&v->uids, seq.v - 1)};
    return uid;
}

struct imap_seq imap_view_walk(const struct imap_view *v, struct imap_view_walk *w, struct imap_uid uid)
{
    struct imap_seq seq = {0};
    while (w->run < v->uids.n && v->uids.runs[w->run].last < uid.v) {
        size_t step = 1; /* doubles, so that a far UID is reached in few steps */
        while (w->run + 2 * step <= v->uids.n && v->uids.runs[w->run + 2 * step - 1].last < uid.v) {
            step *= 2;
        }
        w->run += step;
    }
    if (w->run < v->uids.n && v->uids.runs[w->run].first <= uid.v) {
        seq.v = v->uids.runs[w->run].before + (uid.v - v->uids.runs[w->run].first) + 1;
    }
    return seq;
}

static int range_cmp(const void *a, const void *b)
{
    const struct imap_range *x = a;
    const struct imap_range *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

/* Adds the UIDs at positions [first, last] (1-based), run by run. */
static enum err add_positions(const struct uidset *uids, uint32_t first, uint32_t last, struct uidset *out)
{
    size_t lo = 0;
    size_t hi = uids->n;
    while (hi - lo > 1) {
        size_t mid = lo + (hi - lo) / 2;
        if (uids->runs[mid].before < first) {
            lo = mid;
        } else {
            hi = mid;
        }
    }
    for (size_t i = lo; i < uids->n && uids->runs[i].before < last; i++) {
        const struct uidset_run *r = &uids->runs[i];
        uint32_t count = r->last - r->first + 1;
        uint32_t a = first > r->before + 1 ? first - r->before - 1 : 0;
        uint32_t b = last - r->before < count ? last - r->before - 1 : count - 1;
        TRY(uidset_add_range(out, r->first + a, r->first + b));
    }
    return OK;
}

/* Puts a number for "*" and brings each range in order. */
static struct imap_range fixed(struct imap_range r, uint32_t star)
{
    uint32_t a = r.first == 0 ? star : r.first;
    uint32_t b = r.last == 0 ? star : r.last;
    return (struct imap_range){u32_min(a, b), u32_max(a, b)};
}

static enum err resolve_seqs(const struct imap_view *v, const struct imap_range *ranges, size_t n, struct uidset *out)
{
    uint32_t exists = imap_view_exists(v);
    for (size_t i = 0; i < n && ranges[i].first <= exists; i++) {
        TRY(add_positions(&v->uids, ranges[i].first, u32_min(ranges[i].last, exists), out));
    }
    return OK;
}

static enum err resolve_uids(const struct imap_view *v, const struct imap_range *ranges, size_t n, struct uidset *out)
{
    SCOPED_UIDSET(named);
    for (size_t i = 0; i < n; i++) {
        TRY(uidset_add_range(&named, ranges[i].first, ranges[i].last));
    }
    return uidset_intersect(out, &named, &v->uids);
}

enum err imap_view_find(const struct imap_view *v, const struct imap_set *set, bool by_uid, struct uidset *out)
{
    uidset_clear(out);
    uint32_t exists = imap_view_exists(v);
    if (exists == 0 || (set->saved && v->saved == NULL)) {
        return OK;
    }
    if (set->saved) {
        return uidset_intersect(out, v->saved, &v->uids);
    }
    struct imap_range *ranges = mem_calloc(set->n, sizeof(*ranges));
    TRY_ALLOC(ranges);
    uint32_t star = by_uid ? uidset_max(&v->uids) : exists;
    for (size_t i = 0; i < set->n; i++) {
        ranges[i] = fixed(set->ranges[i], star);
    }
    /* In order, so that each addition is at the end of the set. */
    qsort(ranges, set->n, sizeof(*ranges), range_cmp);
    enum err e;
    if (by_uid) {
        e = resolve_uids(v, ranges, set->n, out);
    } else {
        e = resolve_seqs(v, ranges, set->n, out);
    }
    mem_free(ranges);
    return e;
}

enum err imap_view_resolve(const struct imap_view *v, const struct imap_set *set, bool by_uid, struct uidset *out)
{
    uint32_t exists = imap_view_exists(v);
    /* "1:*" of an empty mailbox is nothing rather than an error: clients ask it. */
    bool strict = !by_uid && (exists > 0 || !set->star);
    for (size_t i = 0; i < set->n && strict; i++) {
        if (set->ranges[i].first > exists || set->ranges[i].last > exists) {
            return ERR_INVAL;
        }
    }
    return imap_view_find(v, set, by_uid, out);
}

enum err imap_view_to_seqs(const struct imap_view *v, const struct uidset *uids, struct uidset *out_seqs)
{
    uidset_clear(out_seqs);
    struct imap_view_walk walk = {0};
    for (size_t i = 0; i < uids->n; i++) {
        struct imap_seq first = imap_view_walk(v, &walk, (struct imap_uid){uids->runs[i].first});
        struct imap_seq last = imap_view_walk(v, &walk, (struct imap_uid){uids->runs[i].last});
        if (first.v == 0 || last.v == 0) {
            return ERR_INVAL;
        }
        TRY(uidset_add_range(out_seqs, first.v, last.v));
    }
    return OK;
}

enum err imap_view_compact(const struct imap_view *v, const struct uidset *uids, struct uidset *out)
{
    uidset_clear(out);
    size_t i = 0;
    struct imap_view_walk walk = {0};
    while (i < uids->n) {
        uint32_t first = uids->runs[i].first;
        uint32_t last = uids->runs[i].last;
        uint32_t seq = imap_view_walk(v, &walk, (struct imap_uid){last}).v;
        for (i++; i < uids->n; i++) {
            uint32_t next = imap_view_walk(v, &walk, (struct imap_uid){uids->runs[i].first}).v;
            if (seq == 0 || next != seq + 1) {
                break;
            }
            seq += 1 + (uids->runs[i].last - uids->runs[i].first);
            last = uids->runs[i].last;
        }
        TRY(uidset_add_range(out, first, last));
    }
    return OK;
}

enum err imap_view_add(struct imap_view *v, const struct uidset *new_uids)
{
    TRY(uidset_union(&v->uids, new_uids));
    return imap_view_mark_recent(v, new_uids);
}

enum err imap_view_mark_recent(struct imap_view *v, const struct uidset *new_uids)
{
    SCOPED_UIDSET(recent);
    TRY(uidset_intersect(&recent, new_uids, &v->claimed));
    TRY(uidset_union(&v->recent, &recent));
    uint32_t last = uidset_max(&v->uids);
    if (last == 0) {
        return OK;
    }
    return uidset_remove_range(&v->claimed, 1, last);
}

uint64_t imap_view_known_modseq(const struct imap_view *v)
{
    return v->gone.n > 0 || v->flags_held ? v->held_modseq : v->modseq;
}

void imap_view_hold_flags(struct imap_view *v)
{
    v->held_modseq = imap_view_known_modseq(v);
    v->flags_held = true;
}

enum err imap_view_vanish(struct imap_view *v, const struct uidset *vanished)
{
    SCOPED_UIDSET(ours);
    v->held_modseq = imap_view_known_modseq(v);
    TRY(uidset_intersect(&ours, vanished, &v->uids));
    return uidset_union(&v->gone, &ours);
}

enum err imap_view_drop_gone(struct imap_view *v)
{
    TRY(uidset_subtract(&v->uids, &v->gone));
    TRY(uidset_subtract(&v->recent, &v->gone));
    uidset_clear(&v->gone);
    return OK;
}

struct slice imap_view_keyword(const struct imap_view *v, uint32_t i)
{
    const struct imap_keywords *k = &v->keywords;
    if (i >= k->n) {
        return slice_make(NULL, 0);
    }
    uint32_t from = i == 0 ? 0 : k->ends[i - 1];
    return slice_make(k->text + from, k->ends[i] - from);
}

static bool same_keywords(const struct imap_view *v, char *const *names, size_t n)
{
    if (v->keywords.n != n) {
        return false;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (!slice_eq_str(imap_view_keyword(v, i), names[i])) {
            return false;
        }
    }
    return true;
}

enum err imap_view_set_keywords(struct imap_view *v, char *const *names, size_t n, bool *out_changed)
{
    n = size_min(n, IMAP_KEYWORDS_MAX);
    if (same_keywords(v, names, n)) {
        *out_changed = false;
        return OK;
    }
    size_t total = 0;
    for (size_t i = 0; i < n; i++) {
        total += strlen(names[i]);
    }
    uint32_t *ends = total > UINT32_MAX ? NULL : mem_alloc(n * sizeof(*ends) + total);
    TRY_ALLOC(ends);
    mem_free(v->keywords.ends);
    char *text = (char *)(ends + n);
    v->keywords = (struct imap_keywords){.ends = ends, .text = text, .n = (uint32_t)n};
    uint32_t at = 0;
    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(names[i]);
        memcpy(text + at, names[i], len);
        at += (uint32_t)len;
        v->keywords.ends[i] = at;
    }
    *out_changed = true;
    return OK;
}

static enum err own_reserve(struct imap_view *v)
{
    if (v->n_own == IMAP_OWN_MAX) {
        uidset_fini(&v->own[0].uids);
        memmove(v->own, v->own + 1, (IMAP_OWN_MAX - 1) * sizeof(v->own[0]));
        v->n_own--;
        v->ahead = true;
    }
    if (v->n_own < v->own_cap) {
        return OK;
    }
    size_t cap = size_max(4, 2 * v->own_cap);
    struct imap_own *own = mem_realloc(v->own, cap * sizeof(*own));
    TRY_ALLOC(own);
    v->own = own;
    v->own_cap = cap;
    return OK;
}

enum err imap_view_own_told(struct imap_view *v, uint64_t modseq, const struct uidset *uids)
{
    TRY(own_reserve(v));
    struct imap_own *o = &v->own[v->n_own];
    *o = (struct imap_own){.modseq = modseq};
    uidset_init(&o->uids);
    if (uids != NULL) {
        TRY(uidset_copy(&o->uids, uids));
    }
    v->n_own++;
    return OK;
}

enum err imap_view_own_add(struct imap_view *v, uint64_t modseq, const struct uidset *uids)
{
    TRY(imap_view_own_told(v, modseq, uids));
    v->own[v->n_own - 1].made = true;
    return OK;
}

bool imap_view_own_has(const struct imap_view *v, struct imap_uid uid, uint64_t modseq)
{
    for (size_t i = 0; i < v->n_own; i++) {
        if (v->own[i].modseq >= modseq && uidset_has(&v->own[i].uids, uid.v)) {
            return true;
        }
    }
    return false;
}

bool imap_view_own_has_any(const struct imap_view *v, const struct uidset *uids)
{
    for (size_t i = 0; i < v->n_own; i++) {
        const struct uidset *own = &v->own[i].uids;
        for (uint32_t uid = uidset_next(own, 0); uid != 0; uid = uidset_next(own, uid)) {
            if (uidset_has(uids, uid)) {
                return true;
            }
        }
    }
    return false;
}

bool imap_view_own_made(const struct imap_view *v, uint64_t modseq)
{
    for (size_t i = 0; i < v->n_own; i++) {
        if (v->own[i].modseq == modseq && v->own[i].made) {
            return true;
        }
    }
    return false;
}

void imap_view_own_prune(struct imap_view *v, uint64_t modseq)
{
    size_t kept = 0;
    for (size_t i = 0; i < v->n_own; i++) {
        if (v->own[i].modseq <= modseq) {
            uidset_fini(&v->own[i].uids);
        } else {
            v->own[kept++] = v->own[i];
        }
    }
    v->n_own = kept;
}

enum err imap_chunk_next(struct imap_chunks *it, uint32_t max, struct uidset *out, bool *out_more)
{
    uidset_clear(out);
    uint32_t left = max;
    while (left > 0 && it->run < it->set->n) {
        const struct uidset_run *r = &it->set->runs[it->run];
        uint32_t first = u32_max(it->from, r->first);
        uint32_t last = r->last - first < left ? r->last : first + left - 1;
        TRY(uidset_add_range(out, first, last));
        left -= last - first + 1;
        it->from = last + 1; /* 0 after 2^32 - 1, when the run ends anyway */
        if (last == r->last) {
            it->run++;
        }
    }
    *out_more = out->n > 0;
    return OK;
}
