#include "deploy/admin/verbs/cluster/damage.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "replication/volume_health.h"

#define ASKED_MAX 256   /* bodies and rows of one request; with the longest keys they fit into a frame */
#define NAMES_MAX 65536 /* one body may belong to thousands of messages */

/* --- one node --- */

enum err verb_scrub(struct verb *v, uint64_t node, const Pb__ReadScrub *req, Pb__ReadScrubResult **out)
{
    Pb__ReadScrub addressed = *req;
    addressed.node = node;
    return verb_directory_call(v, rpc_scrub(&addressed, RPC_MUTABLE(out)));
}

enum err verb_scrub_order(struct verb *v, uint64_t node, const Pb__ReadScrub *req, const char *what,
                          Pb__ReadScrubResult **out)
{
    verb_audit(v, arena_printf(&v->arena, "node %" PRIu64, node), "", what);
    verb_audit_with_read(v->audit);
    return verb_scrub(v, node, req, out);
}

enum err verb_scrub_report(struct verb *v, uint64_t node, enum err e)
{
    const char *why = err_text(e);
    if (e == OK) {
        return OK;
    }
    if (e == ERR_UNSUPPORTED) {
        why = "either this node or the node that ctl is connected to runs an older version, which does not support "
              "scrubbing";
    } else if (e == ERR_UNAVAILABLE) {
        why = "it does not answer";
    }
    return verb_fail(v, e, NULL, CODED("node.failure node diagnosis", "node %" PRIu64 ": %s"), node, why);
}

enum err verb_damage_list(struct verb *v, uint64_t node, Pb__Damage ***out, size_t *out_n)
{
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    Pb__Damage **all = arena_calloc(&v->arena, VOLUME_DAMAGE_MAX, sizeof(Pb__Damage *));
    size_t n = 0;
    TRY_ALLOC(all);
    do {
        Pb__ReadScrubResult *page;
        TRY(verb_scrub(v, node, &req, &page));
        for (size_t i = 0; i < page->n_damage && n < VOLUME_DAMAGE_MAX; i++) {
            all[n++] = page->damage[i];
        }
        req.damage_from = page->damage_next;
    } while (req.damage_from != 0 && n < VOLUME_DAMAGE_MAX);
    *out = all;
    *out_n = n;
    return OK;
}

/* --- names --- */

/* One request about damage of one shard. */
struct question {
    size_t n;
    Pb__Damage *damage[ASKED_MAX];
    uint32_t positions[ASKED_MAX]; /* in the caller's list */
};

static enum err question_ask(struct verb *v, struct question *q, Pb__DamageName **names, size_t *io_n)
{
    Pb__ReadDamageNames req = PB__READ_DAMAGE_NAMES__INIT;
    const struct shard_id shard = {q->damage[0]->shard};
    req.n_damage = q->n;
    req.damage = q->damage;
    do {
        const Pb__ReadDamageNamesResult *page = NULL;
        TRY(verb_call(v, shard, (struct account_id){0}, rpc_damage_names(&req, &page)));
        for (size_t i = 0; i < page->n_names; i++) {
            if (*io_n == NAMES_MAX || page->names[i]->damage >= q->n) {
                return ERR_LIMIT;
            }
            page->names[i]->damage = q->positions[page->names[i]->damage];
            names[(*io_n)++] = page->names[i];
        }
        req.position = page->next_position;
    } while (req.position.len > 0);
    return OK;
}

/* Takes damage of the same shard as damage[first], and marks it in `asked`. */
static void question_make(Pb__Damage *const *damage, size_t first, size_t n, bool *asked, struct question *out)
{
    out->n = 0;
    for (size_t i = first; i < n && out->n < ASKED_MAX; i++) {
        if (!asked[i] && damage[i]->has_shard && damage[i]->shard == damage[first]->shard) {
            asked[i] = true;
            out->damage[out->n] = damage[i];
            out->positions[out->n++] = (uint32_t)i;
        }
    }
}

enum err verb_damage_names(struct verb *v, Pb__Damage *const *damage, size_t n, Pb__DamageName ***out, size_t *out_n)
{
    struct question q;
    enum err failed = OK;
    *out_n = 0;
    if (n == 0) {
        return OK;
    }
    bool *asked = arena_calloc(&v->arena, n, sizeof(*asked));
    *out = arena_calloc(&v->arena, NAMES_MAX, sizeof(Pb__DamageName *));
    if (asked == NULL || *out == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (asked[i] || !damage[i]->has_shard) {
            continue;
        }
        question_make(damage, i, n, asked, &q);
        enum err e = question_ask(v, &q, *out, out_n);
        if (e != OK) {
            failed = e;
        }
    }
    return failed;
}

static enum err name_describe(const void *of, struct buf *out)
{
    static const char *const kinds[] = {[PB__DAMAGE_NAME__KIND__MESSAGE] = "",
                                        [PB__DAMAGE_NAME__KIND__KEPT] = ", expunged and kept",
                                        [PB__DAMAGE_NAME__KIND__QUEUED] = ", in the queue",
                                        [PB__DAMAGE_NAME__KIND__HANDOFF] = ", on its way to another account"};
    const Pb__DamageName *name = of;
    if (name->name[0] != '\0') {
        TRY(buf_append_str(out, name->name));
    } else if (name->account != 0) {
        TRY(buf_printf(out, "account %" PRIu64, name->account));
    } else {
        TRY(buf_append_str(out, "no account"));
    }
    if (name->folder[0] != '\0') {
        TRY(buf_printf(out, ", folder %s", name->folder));
    }
    if (name->uid != 0) {
        TRY(buf_printf(out, ", UID %u", name->uid));
    }
    if ((size_t)name->kind < sizeof(kinds) / sizeof(kinds[0])) {
        TRY(buf_append_str(out, kinds[name->kind]));
    }
    if (name->what[0] == '\0') {
        return OK;
    }
    return buf_printf(out, ": %s", name->what);
}

const char *verb_damage_text(struct arena *arena, const Pb__DamageName *name)
{
    const char *text = verb_text_of(arena, name_describe, name);
    if (text == NULL) {
        return "?";
    }
    return verb_safe(arena, text);
}

/* --- replicas --- */

const char *verb_health_name(Pb__ReplicaHealth health)
{
    static const char *const names[] = {[PB__REPLICA_HEALTH__REPLICA_REPAIRING] = "repairing",
                                        [PB__REPLICA_HEALTH__REPLICA_REBUILDING] = "rebuilding",
                                        [PB__REPLICA_HEALTH__REPLICA_DAMAGED] = "damaged",
                                        [PB__REPLICA_HEALTH__REPLICA_DISPUTED] = "disputed"};
    if ((size_t)health >= sizeof(names) / sizeof(names[0])) {
        return "unknown";
    }
    return names[health];
}

enum err verb_unsound_find(struct verb *v, struct verb_unsound *out)
{
    const Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    *out = (struct verb_unsound){.nodes = arena_calloc(&v->arena, map->n_states + 1, sizeof(Pb__ReadScrubResult *))};
    TRY_ALLOC(out->nodes);
    if (map->n_states == 0) { /* a single server is in no table of nodes */
        out->n += verb_scrub(v, map->node, &req, &out->nodes[0]) == OK;
    }
    for (size_t i = 0; i < map->n_states; i++) {
        const Pb__NodeState *s = map->states[i];
        if (s->damage != PB__REPLICA_HEALTH__REPLICA_SOUND && !s->down) {
            out->n += verb_scrub(v, s->node, &req, &out->nodes[out->n]) == OK;
        }
    }
    return OK;
}

Pb__ReplicaHealth verb_unsound_health(const struct verb_unsound *u, uint64_t node, uint32_t shard)
{
    for (size_t i = 0; i < u->n; i++) {
        const Pb__ReadScrubResult *r = u->nodes[i];
        for (size_t k = 0; r->node == node && k < r->n_unsound; k++) {
            if (r->unsound[k]->shard == shard) {
                return r->unsound[k]->health;
            }
        }
    }
    return PB__REPLICA_HEALTH__REPLICA_SOUND;
}
