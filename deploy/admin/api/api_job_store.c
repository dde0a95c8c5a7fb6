#include "deploy/admin/api/api_job_store.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/backend/settings.h"
#include "proto/base/hash.h"
#include "proto/base/hex.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define OWNER_DIGITS 16
#define NAME_DIGITS 18
#define SLOTS 128
#define SLOT_TRIES 16
#define SLOT_KEEP_S 60 /* since its last write; then another job may take it */
#define LOST_S 20
#define ARENA_BYTES (1024 * 1024)

static void rights_write(const struct verb_principal *who, char out[API_JOB_RIGHTS_BYTES])
{
    const struct slice scope = slice_str(who->scope);
    snprintf(out, API_JOB_RIGHTS_BYTES, "%s %" PRIu64 " %.*s", verb_role_name(who->role), who->tenant_id, (int)scope.n,
             (const char *)scope.p);
}

bool api_job_is_visible(const char *rights, const struct verb *v)
{
    char own[API_JOB_RIGHTS_BYTES];
    rights_write(verb_principal(v), own);
    return strcmp(rights, own) == 0 || verb_has_role(v, ROLE_OPERATOR);
}

/* Its tenant, or else its domain. Providers and operators share 0. */
static uint64_t owner_number(const struct verb_principal *who)
{
    if (who->tenant_id != 0 || who->scope == NULL) {
        return who->tenant_id;
    }
    const char *domain = mail_address_domain(who->scope);
    return hash_stable(domain, strlen(domain));
}

void api_job_state_init(struct api_job_state *s, const struct verb_principal *who)
{
    const uint64_t owner = owner_number(who);
    const uint64_t id[] = {hash_stable(&owner, sizeof(owner)), rng_u64(rng_system())};
    *s = (struct api_job_state){.ended = false};
    hex_encode(slice_make(id, sizeof(id)), s->id);
    rights_write(who, s->rights);
}

static int64_t cluster_wall_s(const struct backend *b)
{
    return (int64_t)(backend_wall_ms(b) / 1000);
}

/* ERR_STALE: the slot that the id names is another job's. */
static enum err slot_write(struct backend *b, struct api_job_state *s, struct slice document)
{
    char name[NAME_DIGITS + 1];
    Pb__ApiJob job = PB__API_JOB__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    const Pb__Setting *stored;
    SCOPED_ARENA(arena, ARENA_BYTES);
    snprintf(name, sizeof(name), "%.*s", NAME_DIGITS, s->id);
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_API_JOB, name, &arena, &stored));
    job.written_s = cluster_wall_s(b);
    if (stored != NULL) {
        if (strcmp(stored->api_job->id, s->id) != 0 && stored->api_job->written_s + SLOT_KEEP_S > job.written_s) {
            return ERR_STALE;
        }
        setting.version = stored->version;
    }
    job.id = s->id;
    job.rights = s->rights;
    job.document = (ProtobufCBinaryData){document.n, (uint8_t *)(uintptr_t)document.p};
    job.ended = s->ended;
    job.expires_s = job.written_s + API_JOB_KEEP_S;
    setting.kind = PB__SETTING_KIND__SETTING_API_JOB;
    setting.name = name;
    setting.api_job = &job;
    op.setting = &setting;
    op.compare = true;
    return settings_set(b, &op);
}

enum err api_job_store_write(struct backend *b, struct api_job_state *io, struct slice document)
{
    if (io->has_slot) {
        return slot_write(b, io, document);
    }
    for (unsigned i = 0; i < SLOT_TRIES; i++) {
        const uint8_t slot = (uint8_t)rng_below(rng_system(), SLOTS);
        hex_encode(slice_make(&slot, 1), io->id + OWNER_DIGITS);
        enum err e = slot_write(b, io, document);
        if (e != ERR_STALE) {
            io->has_slot = e == OK;
            return e;
        }
    }
    return ERR_LIMIT;
}

static enum err loss_describe(struct api_answer *out)
{
    SCOPED(api_answer_fini) struct api_answer lost = {0};
    api_answer_init(&lost);
    api_answer_fail(&lost, API_JOB_LOST, NULL);
    if (lost.body.len == 0) {
        return ERR_NOMEM;
    }
    TRY(buf_printf(&out->body, "{\"state\":\"failed\",\"status\":%u}", lost.status));
    return api_answer_add(out, "problem", buf_slice(&lost.body));
}

enum err api_job_store_read(struct verb *v, const char *id, struct api_answer *out)
{
    char name[NAME_DIGITS + 1];
    uint8_t bytes[API_JOB_ID_BYTES / 2];
    Pb__Setting *stored;
    if (strlen(id) != API_JOB_ID_BYTES - 1 || !hex_decode(slice_str(id), bytes)) {
        return ERR_NOTFOUND;
    }
    snprintf(name, sizeof(name), "%.*s", NAME_DIGITS, id);
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_API_JOB, name, &stored));
    const int64_t wall_s = cluster_wall_s(v->backend);
    if (stored == NULL || strcmp(stored->api_job->id, id) != 0 || !api_job_is_visible(stored->api_job->rights, v) ||
        stored->api_job->expires_s <= wall_s || stored->api_job->document.len == 0) {
        return ERR_NOTFOUND;
    }
    if (!stored->api_job->ended && stored->api_job->written_s + LOST_S < wall_s) {
        return loss_describe(out);
    }
    return buf_append(&out->body, stored->api_job->document.data, stored->api_job->document.len);
}
