#include "deploy/admin/verbs/context/resource.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/context/role.h"
#include "proto/base/hash.h"

enum verb_write_mode verb_write_mode(const struct verb *v)
{
    return v->caller->write_mode;
}

bool verb_sets(const struct verb *v, const char *name)
{
    if (verb_given(v, name) || verb_cleared(v, name)) {
        return true;
    }
    const enum verb_role role = verb_param_find(v->def, name)->role;
    return verb_write_mode(v) == WRITE_REPLACE && (role == ROLE_UNSET || verb_has_role(v, role));
}

static void etag_write(char etag[VERB_ETAG_BYTES], uint64_t version)
{
    snprintf(etag, VERB_ETAG_BYTES, "\"%" PRIx64 "\"", version);
}

/* A proxy that compresses answers marks their tags as weak, so those count too. */
static bool etag_is_listed(const char *list, uint64_t version)
{
    char etag[VERB_ETAG_BYTES];
    etag_write(etag, version);
    return strcmp(list, "*") == 0 || strstr(list, etag) != NULL;
}

enum err verb_precondition(struct verb *v, bool exists, uint64_t version)
{
    const struct verb_caller *c = v->caller;
    v->precondition_checked = true;
    if (!exists && c->write_mode == WRITE_PATCH) {
        return ERR_NOTFOUND;
    }
    if (c->if_match != NULL && !(exists && etag_is_listed(c->if_match, version))) {
        verb_code(v, "precondition_failed");
        return verb_fail(v, ERR_STALE, NULL, CODED("changed", "the entry has changed since it was read"));
    }
    if (c->if_none_match != NULL && exists && etag_is_listed(c->if_none_match, version)) {
        verb_code(v, "precondition_failed");
        return verb_fail(v, ERR_STALE, NULL, CODED("exists", "an entry with this name exists already"));
    }
    return OK;
}

void verb_version(struct verb *v, uint64_t version)
{
    etag_write(v->etag, version);
}

uint64_t verb_version_of_texts(uint64_t before, char *const *texts, size_t n)
{
    uint64_t parts[2] = {before, n};
    for (size_t i = 0; i < n; i++) {
        parts[0] = hash_stable(parts, sizeof(parts));
        parts[1] = hash_stable(texts[i], strlen(texts[i]));
    }
    return hash_stable(parts, sizeof(parts));
}

void verb_created(struct verb *v)
{
    v->created = true;
}
