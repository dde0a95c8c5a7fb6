#include "frontend/backend/packing.h"

#include <pthread.h>

#include "frontend/backend/backend_internal.h"
#include "frontend/net/fiber.h"
#include "proto/cluster/level.h"
#include "proto/pack/blob.h"

#define WAIT_STEP_MS 20
#define WAIT_STEPS_MAX 150

static pthread_once_t encoders_once = PTHREAD_ONCE_INIT;
static pthread_key_t encoders;
static bool encoders_made;

/* The level that the frontend has heard of never falls, but its nodes may have been replaced by those of a restored
 * cluster. An older program among them would not even refuse the new fields. */
bool packing_allowed(const struct backend *b)
{
    if (b->nodes == NULL) { /* a gateway does not follow the nodes */
        return false;
    }
    for (unsigned i = 0; i < WAIT_STEPS_MAX && nodes_level_due(b->nodes); i++) {
        fiber_sleep(WAIT_STEP_MS);
    }
    return nodes_level(b->nodes) >= LEVEL_PACKED && nodes_know(b->nodes, LEVEL_PACKED);
}

static void encoder_end(void *encoder)
{
    pack_encoder_free(encoder);
}

static void encoders_make(void)
{
    encoders_made = pthread_key_create(&encoders, encoder_end) == 0;
}

enum err packing_encoder(struct pack_encoder **out)
{
    (void)pthread_once(&encoders_once, encoders_make);
    if (!encoders_made) {
        return ERR_NOMEM;
    }
    struct pack_encoder *e = pthread_getspecific(encoders);
    if (e == NULL) {
        TRY(pack_encoder_new(&e));
        if (pthread_setspecific(encoders, e) != 0) {
            pack_encoder_free(e);
            return ERR_NOMEM;
        }
    }
    *out = e;
    return OK;
}

enum err packing_undo(struct slice blob, struct buf *out)
{
    struct pack_decoder *decoder;
    TRY(pack_decoder_new(&decoder));
    const enum err e = pack_blob_decode(decoder, blob, out);
    pack_decoder_free(decoder);
    return e;
}
