#include "frontend/source/source_outage.h"

#include <string.h>

#include "proto/base/hash.h"
#include "proto/base/outage.h"

static uint64_t failed_server; /* atomic */

static uint64_t server_hash(const Pb__SourceServer *server)
{
    return hash_table_key(server->host, strlen(server->host)) + server->port;
}

void source_outage_note(const Pb__SourceServer *server, const char *user)
{
    __atomic_store_n(&failed_server, server_hash(server), __ATOMIC_RELAXED);
    if (user == NULL) {
        outage_note(OUTAGE_SOURCE);
    } else {
        outage_note_doubtful(OUTAGE_SOURCE, hash_table_key(user, strlen(user)));
    }
}

void source_outage_end(const Pb__SourceServer *server)
{
    if (__atomic_load_n(&failed_server, __ATOMIC_RELAXED) == server_hash(server)) {
        outage_end(OUTAGE_SOURCE);
    }
}
