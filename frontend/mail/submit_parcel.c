#include "frontend/mail/submit_parcel.h"

#include "frontend/mail/site_hint.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define RCPT_EXTRA_BYTES 12 /* as QUEUE_PARCEL_BYTES_MAX counts */

/* The recipients of all parcels lie in one array, parcel after parcel. */
struct packing {
    const struct submit_rcpt *from;
    size_t n_from;
    bool *packed; /* for each of them */
    Pb__QueueMail *mail;
    Pb__QueueParcel *parcels;
    Pb__QueueRcpt *rcpts;
    Pb__QueueRcpt **pointers;
    size_t n_rcpts;
};

bool submit_rcpts_share_row(const struct submit_rcpt *a, const struct submit_rcpt *b)
{
    if (a->quarantined != b->quarantined || a->alias_held != b->alias_held) {
        return false;
    }
    if (a->alias_held && strcmp(mail_address_domain(a->alias), mail_address_domain(b->alias)) != 0) {
        return false; /* The domains may belong to different tenants, which are released separately. */
    }
    if (a->list || b->list) { /* The lists of one row share their progress, so a member of several gets one copy. */
        return a->list == b->list;
    }
    return a->local == b->local && a->ret == b->ret && a->originator_is_sender == b->originator_is_sender;
}

static Pb__QueueParcel *parcel_begin(struct packing *p, const struct submit_rcpt *first)
{
    Pb__QueueParcel *parcel = &p->parcels[p->mail->n_parcels];
    pb__queue_parcel__init(parcel);
    if (first->local) {
        parcel->site = queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME));
    } else {
        parcel->site = site_hint_get(p->mail->message->originator, first->domain);
    }
    parcel->domain = first->domain;
    parcel->privacy = first->owner.privacy;
    parcel->owner = first->owner.account;
    parcel->owner_shard = first->owner.shard;
    parcel->rcpts = &p->pointers[p->n_rcpts];
    p->mail->parcels[p->mail->n_parcels++] = parcel;
    return parcel;
}

static void parcel_add(struct packing *p, Pb__QueueParcel *parcel, const struct submit_rcpt *r)
{
    Pb__QueueRcpt *rcpt = &p->rcpts[p->n_rcpts++];
    pb__queue_rcpt__init(rcpt);
    rcpt->address = r->address;
    rcpt->orcpt = r->orcpt;
    rcpt->notify = r->notify;
    if (r->owner.account != 0) { /* Any DSN, ours or the next server's, would show the target to the sender. */
        rcpt->notify = QUEUE_NOTIFY_NEVER;
    }
    parcel->rcpts[parcel->n_rcpts++] = rcpt;
}

/* first: the first recipient of its domain. Each of our own users gets a parcel, since one entry delivers it. */
static void pack_domain(struct packing *p, size_t first)
{
    const struct submit_rcpt *lead = &p->from[first];
    const size_t rcpts_max = lead->local ? 1 : QUEUE_PARCEL_RCPTS_MAX;
    Pb__QueueParcel *parcel = parcel_begin(p, lead);
    size_t bytes = 0;
    for (size_t i = first; i < p->n_from; i++) {
        const struct submit_rcpt *r = &p->from[i];
        if (p->packed[i] || !submit_rcpts_share_row(lead, r) || strcmp(r->domain, lead->domain) != 0 ||
            r->owner.account != lead->owner.account) {
            continue;
        }
        size_t more = strlen(r->address) + strlen(r->orcpt) + RCPT_EXTRA_BYTES;
        if (parcel->n_rcpts == rcpts_max || (parcel->n_rcpts > 0 && bytes + more > QUEUE_PARCEL_BYTES_MAX)) {
            parcel = parcel_begin(p, r);
            bytes = 0;
        }
        parcel_add(p, parcel, r);
        p->packed[i] = true;
        bytes += more;
    }
}

enum err submit_parcels_fill(const struct submit_rcpt *rcpts, size_t n, struct arena *arena, Pb__QueueMail *out)
{
    struct packing p = {.from = rcpts, .n_from = n, .mail = out};
    p.packed = arena_calloc(arena, n, sizeof(*p.packed));
    p.parcels = arena_calloc(arena, n, sizeof(*p.parcels));
    p.rcpts = arena_calloc(arena, n, sizeof(*p.rcpts));
    p.pointers = arena_calloc(arena, n, sizeof(Pb__QueueRcpt *));
    out->parcels = arena_calloc(arena, n, sizeof(Pb__QueueParcel *));
    if (p.packed == NULL || p.parcels == NULL || p.rcpts == NULL || p.pointers == NULL || out->parcels == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (!p.packed[i] && submit_rcpts_share_row(&rcpts[0], &rcpts[i])) {
            pack_domain(&p, i);
        }
    }
    return OK;
}
