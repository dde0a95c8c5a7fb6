#include "frontend/sign/dkim.h"

#include "frontend/backend/settings.h"
#include "frontend/sign/dkim_pool.h"
#include "frontend/sign/dkim_ring.h"
#include "proto/base/clock.h"
#include "proto/base/cpus.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"

#define THREADS_MAX 8
#define QUEUE_MAX 2048 /* a second of one thread's work */
#define ARENA_BYTES (256 * 1024)
#define SET_BYTES_MAX (16 * 1024)

struct dkim_signer {
    struct backend *backend;
    struct dkim_pool *pool;
};

struct dkim_message {
    struct dkim_signer *signer;
    struct dkim_canon canon;
    struct arena arena;
    bool keyless;             /* the domain is known, and has no key that signs */
    const Pb__DkimKeys *ring; /* NULL unless it has one */
    struct slice domain;
    struct dkim_field field; /* has the digest and the names once the message has ended */
    struct buf names;
    enum err failure;       /* of a write to a forwarded message */
    struct buf set;         /* the last ARC set: most forwards of a message are of one domain */
    const char *set_domain; /* NULL: there is none */
};

enum err dkim_signer_open(struct backend *b, struct dkim_signer **out)
{
    struct dkim_signer *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->backend = b;
    enum err e = dkim_pool_open(u32_min(cpus_usable(), THREADS_MAX), QUEUE_MAX, &s->pool);
    if (e != OK) {
        mem_free(s);
        return e;
    }
    *out = s;
    return OK;
}

enum err dkim_signer_open_blocking(struct backend *b, struct dkim_signer **out)
{
    struct dkim_signer *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->backend = b;
    *out = s;
    return OK;
}

void dkim_signer_close(struct dkim_signer *s)
{
    if (s != NULL) {
        dkim_pool_close(s->pool);
        mem_free(s);
    }
}

enum err dkim_message_new(struct dkim_signer *s, struct dkim_message **out)
{
    struct dkim_message *m = mem_zalloc(sizeof(*m));
    TRY_ALLOC(m);
    m->signer = s;
    dkim_canon_init(&m->canon);
    arena_init(&m->arena, ARENA_BYTES);
    buf_init(&m->names, DKIM_FIELD_BYTES_MAX);
    buf_init(&m->set, SET_BYTES_MAX);
    *out = m;
    return OK;
}

enum err dkim_message_new_forward(struct dkim_signer *s, struct dkim_message **out)
{
    TRY(dkim_message_new(s, out));
    dkim_canon_init_arc(&(*out)->canon);
    return OK;
}

void dkim_message_free(struct dkim_message *m)
{
    if (m != NULL) {
        dkim_canon_fini(&m->canon);
        arena_fini(&m->arena);
        buf_fini(&m->names);
        buf_fini(&m->set);
        mem_free(m);
    }
}

enum err dkim_message_write(struct dkim_message *m, struct slice bytes)
{
    if (m->keyless || m->failure != OK) {
        return OK;
    }
    if (m->canon.for_arc) {
        m->failure = dkim_canon_write(&m->canon, bytes);
        return OK;
    }
    return dkim_canon_write(&m->canon, bytes);
}

size_t dkim_message_bytes(const struct dkim_message *m)
{
    return m->canon.fields.len + m->arena.used_bytes;
}

static int64_t cluster_wall_s(const struct dkim_signer *s)
{
    return (int64_t)(backend_wall_ms(s->backend) / 1000);
}

enum err dkim_message_set_domain(struct dkim_message *m, const char *domain)
{
    const Pb__Setting *setting;
    TRY(settings_get(m->signer->backend, PB__SETTING_KIND__SETTING_DKIM, domain, &m->arena, &setting));
    m->ring = NULL;
    m->keyless = setting == NULL || dkim_ring_count(setting->dkim, DKIM_SIGNING, cluster_wall_s(m->signer)) == 0;
    if (m->keyless) {
        return OK;
    }
    TRY(idn_to_ascii(&m->arena, slice_str(setting->name), &m->domain));
    m->ring = setting->dkim;
    return OK;
}

static enum err sign_field(struct dkim_message *m, struct buf *out)
{
    if (m->names.len == 0) {
        m->failure = dkim_canon_finish(&m->canon, &m->field.digest, &m->names);
    }
    TRY(m->failure);
    m->field.names = buf_slice(&m->names);
    m->field.domain = m->domain;
    m->field.now_s = cluster_wall_s(m->signer);
    return dkim_pool_sign(m->signer->pool, &m->field, m->ring, out);
}

enum err dkim_message_sign(struct dkim_message *m, struct buf *out)
{
    if (m->ring == NULL || !m->canon.has_from) {
        return OK;
    }
    return sign_field(m, out);
}

static enum err seal_anew(struct dkim_message *m, const char *domain)
{
    m->set_domain = NULL;
    m->ring = NULL;
    buf_reset(&m->set);
    arena_reset(&m->arena);
    TRY(dkim_message_set_domain(m, domain));
    if (m->ring != NULL) {
        TRY(sign_field(m, &m->set));
    }
    m->set_domain = arena_strdup(&m->arena, domain);
    return OK;
}

enum err dkim_message_seal(struct dkim_message *m, const char *domain, const struct arc_result *arc,
                           struct slice results, struct slice *out)
{
    TRY(m->failure);
    m->field.arc = arc;
    m->field.results = results;
    bool instance_taken = arc->verdict != VERDICT_FAIL && m->canon.seals != arc->instances;
    if (!instance_taken && (m->set_domain == NULL || strcmp(m->set_domain, domain) != 0)) {
        TRY(seal_anew(m, domain));
    }
    *out = buf_slice(&m->set);
    return OK;
}
