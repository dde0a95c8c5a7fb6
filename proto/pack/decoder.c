#include "proto/base/mem.h"
#include "proto/pack/pack_internal.h"

static bool decoder_init(struct pack_decoder *d)
{
    base64_tables_init(&d->base64);
    for (size_t i = 1; i < PACK_DICTIONARIES; i++) {
        d->dictionaries[i] = ZSTD_createDDict(pack_body_dictionaries[i].p, pack_body_dictionaries[i].n);
        if (d->dictionaries[i] == NULL) {
            return false;
        }
    }
    d->zstd = ZSTD_createDCtx();
    return d->zstd != NULL;
}

enum err pack_decoder_new(struct pack_decoder **out)
{
    struct pack_decoder *d = mem_zalloc(sizeof(*d));
    if (d == NULL || !decoder_init(d)) {
        pack_decoder_free(d);
        return ERR_NOMEM;
    }
    *out = d;
    return OK;
}

void pack_decoder_free(struct pack_decoder *d)
{
    if (d == NULL) {
        return;
    }
    for (size_t i = 0; i < PACK_DICTIONARIES; i++) {
        (void)ZSTD_freeDDict(d->dictionaries[i]);
    }
    (void)ZSTD_freeDCtx(d->zstd);
    mem_free(d);
}
