/* The cluster's map, whatever its size. */
#include "deploy/program/verbs/verb.h"
#include "proto/base/scope.h"
#include "storage/directory/tables.h"

#define PAGES_MAX 1000

static enum err map_ask(struct verb *v, const Pb__ReadMap *req, Pb__ReadMapResult **out)
{
    ProtobufCMessage *reply = NULL;
    TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_MAP, &req->base, &reply));
    *out = (Pb__ReadMapResult *)(void *)reply;
    return OK;
}

static enum err tables_fetch(struct verb *v, struct tables_fetch *fetch)
{
    const struct tables none = {.n = 0};
    enum tables_step step = TABLES_MORE;
    for (unsigned i = 0; i < PAGES_MAX && step == TABLES_MORE; i++) {
        Pb__ReadMap req = PB__READ_MAP__INIT;
        Pb__MapSince since = PB__MAP_SINCE__INIT;
        Pb__TablesAsk ask = tables_fetch_ask(fetch, &none);
        Pb__ReadMapResult *page;
        req.since = &since;
        since.tables = &ask;
        TRY(map_ask(v, &req, &page));
        if (page->changes == NULL) {
            return ERR_UNSUPPORTED;
        }
        TRY(tables_fetch_take(fetch, &none, page->changes, &step));
    }
    return step == TABLES_READY ? OK : ERR_UNAVAILABLE;
}

static enum err parts_ask(struct verb *v, Pb__ReadMapResult **out)
{
    Pb__ReadMap req = PB__READ_MAP__INIT;
    SCOPED(tables_fetch_fini) struct tables_fetch fetch = {.begun = false};
    req.no_tables = true;
    TRY(tables_fetch(v, &fetch));
    TRY(map_ask(v, &req, out));
    return dir_tables_map(&fetch.draft, PB__TABLE_KIND__TABLE_PIN, &v->arena, *out);
}

enum err verb_map(struct verb *v, const Pb__ReadMapResult **out)
{
    const Pb__ReadMap req = PB__READ_MAP__INIT;
    Pb__ReadMapResult *map;
    enum err e = map_ask(v, &req, &map);
    if (e == ERR_LIMIT) { /* it exceeds a frame */
        e = parts_ask(v, &map);
    }
    TRY(e);
    *out = map;
    return OK;
}
