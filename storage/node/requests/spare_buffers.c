#include "storage/node/requests/spare_buffers.h"

#include <stdbool.h>

void spare_buffers_init(struct spare_buffers *s)
{
    s->n = 0;
    pthread_mutex_init(&s->lock, NULL);
}

void spare_buffers_fini(struct spare_buffers *s)
{
    while (s->n > 0) {
        buf_fini(&s->kept[--s->n]);
    }
    pthread_mutex_destroy(&s->lock);
}

void spare_buffers_take(struct spare_buffers *s, struct buf *b)
{
    struct buf unused = *b;
    pthread_mutex_lock(&s->lock);
    const bool has_spare = s->n > 0;
    if (has_spare) {
        *b = s->kept[--s->n];
    }
    pthread_mutex_unlock(&s->lock);
    if (has_spare) {
        buf_fini(&unused);
    }
}

void spare_buffers_return(struct spare_buffers *s, struct buf *b)
{
    buf_reset(b);
    if (b->cap <= SPARE_BUFFERS_SMALL_BYTES) {
        return;
    }
    pthread_mutex_lock(&s->lock);
    if (s->n < SPARE_BUFFERS_MAX) {
        s->kept[s->n++] = *b;
        buf_init(b, b->limit_bytes);
    }
    pthread_mutex_unlock(&s->lock);
    buf_shrink(b);
}
