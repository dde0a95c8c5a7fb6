/* The settings of the codecs. They may change in any release: no reader depends on them. */
#include "proto/pack/encoder.h"

#include "proto/base/mem.h"
#include "proto/pack/pack_internal.h"

static bool zstd_set(ZSTD_CCtx *zstd, ZSTD_cParameter parameter, int value)
{
    return !ZSTD_isError(ZSTD_CCtx_setParameter(zstd, parameter, value));
}

/* Without these two the frame header has ZSTD_HEAD_BYTES. */
static bool zstd_set_short_head(ZSTD_CCtx *zstd)
{
    return zstd != NULL && zstd_set(zstd, ZSTD_c_contentSizeFlag, 0) && zstd_set(zstd, ZSTD_c_dictIDFlag, 0);
}

/* For 16 to 32 KiB of prose or HTML this leaves 0.6 % more than level 3 does, in two thirds of the time. */
static bool zstd_set_fast(ZSTD_CCtx *zstd)
{
    return zstd_set(zstd, ZSTD_c_strategy, ZSTD_fast) && zstd_set(zstd, ZSTD_c_minMatch, 6) &&
           zstd_set(zstd, ZSTD_c_hashLog, 14);
}

/* With a dictionary this leaves 3 % more than level 3 does, in little more than half the time. */
static bool zstd_set_small(ZSTD_CCtx *zstd)
{
    struct slice dictionary = pack_body_dictionaries[PACK_DICTIONARY_NOW];
    return zstd_set_fast(zstd) && !ZSTD_isError(ZSTD_CCtx_loadDictionary(zstd, dictionary.p, dictionary.n));
}

/* Matches of five bytes come by chance in text without repetitions, and keep zstd from skipping over it. Without them
 * prose and HTML take 2 % more. */
static bool zstd_set_large(ZSTD_CCtx *zstd)
{
    return zstd_set(zstd, ZSTD_c_compressionLevel, 3) && zstd_set(zstd, ZSTD_c_minMatch, 6);
}

/* LZ4's HC mode would save 2 to 7 % of small mail's pages, but take a tenth of a delivery's time: its state of
 * 256 KiB has to be copied for each record. */
static void lz4_load(struct pack_encoder *e)
{
    struct slice dictionary = pack_record_dictionaries[PACK_DICTIONARY_NOW];
    memcpy(e->window, dictionary.p, dictionary.n);
    (void)LZ4_loadDict(LZ4_initStream(&e->lz4_loaded, sizeof(e->lz4_loaded)), (const char *)e->window,
                       (int)dictionary.n);
}

static bool encoder_init(struct pack_encoder *e)
{
    uint8_t *scratch;
    lz4_load(e);
    buf_init(&e->unpacked, PACK_RECORD_RAW_MAX);
    e->zstd_small = ZSTD_createCCtx();
    e->zstd_medium = ZSTD_createCCtx();
    e->zstd_large = ZSTD_createCCtx();
    return zstd_set_short_head(e->zstd_small) && zstd_set_small(e->zstd_small) && zstd_set_short_head(e->zstd_medium) &&
           zstd_set_fast(e->zstd_medium) && zstd_set_short_head(e->zstd_large) && zstd_set_large(e->zstd_large) &&
           buf_reserve(&e->unpacked, PACK_RECORD_RAW_MAX, &scratch) == OK && pack_decoder_new(&e->decoder) == OK;
}

enum err pack_encoder_new(struct pack_encoder **out)
{
    struct pack_encoder *e = mem_zalloc(sizeof(*e));
    if (e == NULL || !encoder_init(e)) {
        pack_encoder_free(e);
        return ERR_NOMEM;
    }
    *out = e;
    return OK;
}

void pack_encoder_free(struct pack_encoder *e)
{
    if (e == NULL) {
        return;
    }
    (void)ZSTD_freeCCtx(e->zstd_small);
    (void)ZSTD_freeCCtx(e->zstd_medium);
    (void)ZSTD_freeCCtx(e->zstd_large);
    pack_decoder_free(e->decoder);
    buf_fini(&e->unpacked);
    mem_free(e);
}

struct pack_decoder *pack_encoder_decoder(struct pack_encoder *e)
{
    return e->decoder;
}
