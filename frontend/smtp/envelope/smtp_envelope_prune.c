/* Removes the targets, remotes and mails that only stopped forwards led to. */
#include "frontend/smtp/envelope/smtp_envelope_internal.h"

/* For each item of the envelope's arrays: first whether it is in use, and after compaction its new index. */
struct renumbering {
    uint32_t *targets, *remotes, *mails;
};

static void prune_array(void *array, uint32_t *io_n, size_t item_bytes, uint32_t *io_numbers)
{
    uint8_t *items = array;
    uint32_t n = 0;
    for (uint32_t i = 0; i < *io_n; i++) {
        if (io_numbers[i] != 0) {
            memmove(items + n * item_bytes, items + i * item_bytes, item_bytes);
            io_numbers[i] = n++;
        }
    }
    *io_n = n;
}

static void prune_mark(const struct smtp_envelope *e, const struct smtp_rcpt *r, struct renumbering used)
{
    for (uint32_t i = 0; i < r->n; i++) {
        used.targets[r->targets[i]] = 1;
    }
    for (uint32_t i = 0; i < r->n_remotes; i++) {
        used.remotes[r->remotes[i]] = 1;
        used.mails[e->remotes[r->remotes[i]].mail] = 1;
    }
}

static void prune_renumber(uint32_t *indexes, uint32_t n, const uint32_t *numbers)
{
    for (uint32_t i = 0; i < n; i++) {
        indexes[i] = numbers[indexes[i]];
    }
}

enum err smtp_envelope_prune(struct smtp_envelope *e)
{
    uint32_t *all = arena_calloc(e->arena, e->n_targets + e->n_remotes + e->n_mails + 1, sizeof(*all));
    TRY_ALLOC(all);
    const struct renumbering numbers = {all, all + e->n_targets, all + e->n_targets + e->n_remotes};
    numbers.mails[0] = e->user != NULL; /* The first mail of a submission needs no remotes. */
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        prune_mark(e, &e->rcpts[i], numbers);
    }
    prune_array(e->targets, &e->n_targets, sizeof(*e->targets), numbers.targets);
    prune_array(e->remotes, &e->n_remotes, sizeof(*e->remotes), numbers.remotes);
    prune_array(e->mails, &e->n_mails, sizeof(*e->mails), numbers.mails);
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        prune_renumber(e->rcpts[i].targets, e->rcpts[i].n, numbers.targets);
        prune_renumber(e->rcpts[i].remotes, e->rcpts[i].n_remotes, numbers.remotes);
    }
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        e->remotes[i].mail = numbers.mails[e->remotes[i].mail];
    }
    return OK;
}
