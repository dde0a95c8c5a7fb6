#include "storage/directory/tables.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/cluster.h"
#include "storage/directory/settings.h"
#include "storage/directory/tenants.h"
#include "storage/mailbox/pb.h"

#define SETTING_ARENA_BYTES (64 * 1024)
#define FACTS_BYTES_MAX 64

/* --- from the store --- */

static enum err cluster_read(const struct store *s, struct tables *out)
{
    struct key k;
    struct slice value;
    dir_key(&k, s, DIRECTORY_CLUSTER);
    enum err e = store_get(s, &k, &value);
    if (e != OK) {
        return store_optional(e);
    }
    return tables_append(out, PB__TABLE_KIND__TABLE_CLUSTER, 0, value);
}

static enum err facts_read(const struct store *s, struct tables *out)
{
    Pb__DirectoryFacts facts = PB__DIRECTORY_FACTS__INIT;
    Pb__Setting *setting;
    bool no_domains;
    struct dir_serials serials;
    SCOPED_ARENA(arena, SETTING_ARENA_BYTES);
    SCOPED_BUF(value, FACTS_BYTES_MAX);
    TRY(dir_domains_empty(s, &no_domains));
    facts.no_domains = no_domains;
    TRY(dir_serials_get(s, &serials));
    facts.suspensions = serials.suspensions;
    enum err e = dir_setting_get(s, PB__SETTING_KIND__SETTING_BACKUP, "*", &arena, &setting);
    TRY(store_optional(e));
    if (e == OK && setting->backup != NULL) {
        facts.backup_s = setting->backup->taken_s;
    }
    TRY(pb_pack(&facts.base, &value));
    return tables_append(out, PB__TABLE_KIND__TABLE_FACTS, 0, buf_slice(&value));
}

/* Their keys end in a node's id or a shard's number. */
static enum err rows_read(const struct store *s, enum directory_table table, Pb__TableKind kind, struct tables *out)
{
    const size_t id_bytes = kind == PB__TABLE_KIND__TABLE_NODE ? 8 : 4;
    struct key k;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, table);
    TRY(scan_open(&sc, s, &k));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (rest.n != id_bytes) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(tables_append(out, kind, id_bytes == 8 ? get_be64(rest.p) : get_be32(rest.p), value));
    }
    return store_optional(e);
}

enum err dir_tables_read(const struct store *s, Pb__TableKind last, struct tables *out)
{
    static const struct {
        enum directory_table table;
        Pb__TableKind kind;
    } many[] = {{DIRECTORY_NODES, PB__TABLE_KIND__TABLE_NODE},
                {DIRECTORY_PINS, PB__TABLE_KIND__TABLE_PIN},
                {DIRECTORY_PLANS, PB__TABLE_KIND__TABLE_PLAN}};
    TRY(cluster_read(s, out));
    TRY(facts_read(s, out));
    for (size_t i = 0; i < sizeof(many) / sizeof(many[0]) && many[i].kind <= last; i++) {
        TRY(rows_read(s, many[i].table, many[i].kind, out));
    }
    return OK;
}

/* --- as messages --- */

static enum err single_unpack(const struct tables *t, Pb__TableKind kind, const ProtobufCMessageDescriptor *type,
                              struct arena *a, ProtobufCMessage **out)
{
    const struct tables_row *row = tables_find(t, kind, 0);
    return pb_unpack_stored(type, row != NULL ? row->value : slice_str(""), a, out);
}

enum err dir_tables_facts(const struct tables *t, struct arena *a, Pb__DirectoryFacts **out)
{
    ProtobufCMessage *m;
    TRY(single_unpack(t, PB__TABLE_KIND__TABLE_FACTS, &pb__directory_facts__descriptor, a, &m));
    *out = (Pb__DirectoryFacts *)(void *)m;
    return OK;
}

static enum err cluster_unpack(const struct tables *t, struct arena *a, Pb__ClusterRow **out)
{
    ProtobufCMessage *m;
    TRY(single_unpack(t, PB__TABLE_KIND__TABLE_CLUSTER, &pb__cluster_row__descriptor, a, &m));
    Pb__ClusterRow *row = (Pb__ClusterRow *)(void *)m;
    row->level = u32_max(row->level, LEVEL_FIRST);
    if (row->replicas == 0) {
        row->replicas = DIR_REPLICAS_MAX;
    }
    row->growth.len = 0; /* it may be large, and has a method of its own */
    *out = row;
    return OK;
}

/* *out is an array of pointers to the type's struct. */
static enum err rows_unpack(const struct tables *t, Pb__TableKind kind, const ProtobufCMessageDescriptor *type,
                            struct arena *a, void **out, size_t *out_n)
{
    const size_t first = tables_seek(t, kind, 0);
    const size_t end = tables_seek(t, (Pb__TableKind)(kind + 1), 0);
    ProtobufCMessage **rows = arena_calloc(a, end - first + 1, sizeof(ProtobufCMessage *));
    size_t n = 0;
    TRY_ALLOC(rows);
    for (size_t i = first; i < end; i++) {
        if (!t->rows[i].gone) {
            TRY(pb_unpack_stored(type, t->rows[i].value, a, &rows[n++]));
        }
    }
    *out = rows;
    *out_n = n;
    return OK;
}

enum err dir_tables_map(const struct tables *t, Pb__TableKind last, struct arena *a, Pb__ReadMapResult *out)
{
    Pb__DirectoryFacts *facts;
    void *rows;
    TRY(cluster_unpack(t, a, &out->cluster));
    TRY(dir_tables_facts(t, a, &facts));
    out->no_domains = facts->no_domains;
    out->suspensions = facts->suspensions;
    if (last >= PB__TABLE_KIND__TABLE_NODE) {
        TRY(rows_unpack(t, PB__TABLE_KIND__TABLE_NODE, &pb__node_row__descriptor, a, &rows, &out->n_nodes));
        out->nodes = rows;
    }
    if (last >= PB__TABLE_KIND__TABLE_PIN) {
        TRY(rows_unpack(t, PB__TABLE_KIND__TABLE_PIN, &pb__shard_row__descriptor, a, &rows, &out->n_pins));
        out->pins = rows;
    }
    return OK;
}
