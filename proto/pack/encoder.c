#include "proto/pack/encoder.h"

#include "proto/base/mem.h"
#include "proto/pack/pack_internal.h"

static enum err encoder_init(struct pack_encoder *e)
{
    e->zstd = ZSTD_createCCtx();
    e->lz4 = LZ4_createStreamHC();
    if (e->zstd == NULL || e->lz4 == NULL || ZSTD_isError(ZSTD_CCtx_setParameter(e->zstd, ZSTD_c_contentSizeFlag, 0))) {
        return ERR_NOMEM;
    }
    return pack_decoder_new(&e->decoder);
}

enum err pack_encoder_new(struct pack_encoder **out)
{
    struct pack_encoder *e = mem_zalloc(sizeof(*e));
    if (e == NULL) {
        return ERR_NOMEM;
    }
    enum err err = encoder_init(e);
    if (err != OK) {
        pack_encoder_free(e);
        return err;
    }
    *out = e;
    return OK;
}

void pack_encoder_free(struct pack_encoder *e)
{
    if (e == NULL) {
        return;
    }
    (void)ZSTD_freeCCtx(e->zstd);
    (void)LZ4_freeStreamHC(e->lz4);
    pack_decoder_free(e->decoder);
    mem_free(e);
}
