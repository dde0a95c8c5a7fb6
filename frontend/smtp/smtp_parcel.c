#include "frontend/smtp/smtp_parcel.h"

#include "frontend/session/site_hint.h"
#include "proto/rpc/queue.h"

#define RCPT_EXTRA_BYTES 12 /* as QUEUE_PARCEL_BYTES_MAX counts */

/* The recipients of all parcels lie in one array, parcel after parcel. */
struct packing {
    const struct smtp_envelope *envelope;
    Pb__QueueMail *mail;
    Pb__QueueParcel *parcels;
    Pb__QueueRcpt *rcpts;
    Pb__QueueRcpt **pointers;
    size_t n_rcpts;
};

static Pb__QueueParcel *parcel_begin(struct packing *p, char *domain)
{
    Pb__QueueParcel *parcel = &p->parcels[p->mail->n_parcels];
    pb__queue_parcel__init(parcel);
    parcel->site = site_hint_get(p->mail->message->tenant, domain);
    parcel->domain = domain;
    parcel->rcpts = &p->pointers[p->n_rcpts];
    p->mail->parcels[p->mail->n_parcels++] = parcel;
    return parcel;
}

static void parcel_add(struct packing *p, Pb__QueueParcel *parcel, const struct smtp_remote *r)
{
    Pb__QueueRcpt *rcpt = &p->rcpts[p->n_rcpts++];
    pb__queue_rcpt__init(rcpt);
    rcpt->address = r->address;
    rcpt->orcpt = r->dsn.orcpt;
    rcpt->notify = r->dsn.notify;
    parcel->rcpts[parcel->n_rcpts++] = rcpt;
}

/* first: the first remote of its domain. */
static void pack_domain(struct packing *p, uint32_t first)
{
    const struct smtp_envelope *e = p->envelope;
    Pb__QueueParcel *parcel = parcel_begin(p, e->remotes[first].domain);
    size_t bytes = 0;
    for (uint32_t i = first; i < e->n_remotes; i++) {
        const struct smtp_remote *r = &e->remotes[i];
        if (r->first != first) {
            continue;
        }
        size_t more = strlen(r->address) + strlen(r->dsn.orcpt) + RCPT_EXTRA_BYTES;
        if (parcel->n_rcpts == QUEUE_PARCEL_RCPTS_MAX || bytes + more > QUEUE_PARCEL_BYTES_MAX) {
            parcel = parcel_begin(p, r->domain);
            bytes = 0;
        }
        parcel_add(p, parcel, r);
        bytes += more;
    }
}

enum err smtp_parcel_fill(const struct smtp_envelope *e, uint32_t mail, struct arena *arena, Pb__QueueMail *out)
{
    size_t n = 0;
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        n += e->remotes[i].mail == mail;
    }
    struct packing p = {.envelope = e, .mail = out};
    p.parcels = arena_calloc(arena, n, sizeof(*p.parcels));
    p.rcpts = arena_calloc(arena, n, sizeof(*p.rcpts));
    p.pointers = arena_calloc(arena, n, sizeof(Pb__QueueRcpt *));
    out->parcels = arena_calloc(arena, n, sizeof(Pb__QueueParcel *));
    if (p.parcels == NULL || p.rcpts == NULL || p.pointers == NULL || out->parcels == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        if (e->remotes[i].mail == mail && e->remotes[i].first == i) {
            pack_domain(&p, i);
        }
    }
    return OK;
}
