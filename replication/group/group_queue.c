/* The proposals of a group: those that wait, and those in flight, which are in raft's log and not applied yet. */
#include "replication/group/group_run.h"

#define ROWS_OVERHEAD_BYTES 512 /* log row, keys, the pages that an apply touches */

static void proposals_push(struct proposals *q, struct proposal *p)
{
    p->node.next = NULL;
    if (q->last == NULL) {
        q->first = p;
    } else {
        q->last->node.next = &p->node;
    }
    q->last = p;
}

static struct proposal *proposals_pop(struct proposals *q)
{
    struct proposal *p = q->first;
    if (p == NULL) {
        return NULL;
    }
    q->first = proposal_next(p);
    if (q->first == NULL) {
        q->last = NULL;
    }
    return p;
}

void group_push(struct group *g, struct proposal *p)
{
    proposals_push(&g->waiting, p);
}

struct proposal *group_pop(struct group *g)
{
    return proposals_pop(&g->waiting);
}

void group_fly(struct group *g, uint64_t first, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct proposal *p = group_pop(g);
        p->index = first + i;
        proposals_push(&g->flights, p);
        g->n_flights++;
        g->flight_bytes += group_cost(p);
    }
}

struct proposal *group_land(struct group *g)
{
    struct proposal *p = proposals_pop(&g->flights);
    if (p != NULL) {
        g->n_flights--;
        g->flight_bytes -= group_cost(p);
    }
    return p;
}

size_t group_cost(const struct proposal *p)
{
    return p->data.n + p->body.n + ROWS_OVERHEAD_BYTES;
}

void group_entry_of(struct proposal *p, uint64_t index, uint64_t term, struct repl_entry *out)
{
    memset(out, 0, sizeof(*out));
    out->head.index = index;
    out->head.term = term;
    out->head.type = REPL_ENTRY_COMMAND;
    out->head.body_bytes = (uint32_t)p->body.n;
    out->head.data = p->data;
    out->body = p->body;
    if (p->staged_index != 0) {
        const struct body_piece piece = {
            .staged = p->staged_index, .offset = p->staged_offset, .raw_bytes = p->staged_raw_bytes};
        out->head.type = REPL_ENTRY_CHUNK;
        out->head.data = slice_make(p->piece, body_piece_put(&piece, p->piece));
    }
}
