#include "deploy/program/verbs/scope_noted.h"

#include "deploy/program/verbs/access.h"
#include "deploy/program/verbs/note.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/pb.h"

#define NOTED_BYTES_MAX (256 * 1024) /* some 10,000 domains */

static const char *noted_next(const struct verb *v, size_t *io_at)
{
    if (*io_at == v->noted_domains.len) {
        return NULL;
    }
    const char *domain = (const char *)buf_slice(&v->noted_domains).p + *io_at;
    *io_at += strlen(domain) + 1;
    return domain;
}

static enum err noted_add(struct verb *v, struct slice domain)
{
    size_t at = 0;
    for (const char *known = noted_next(v, &at); known != NULL; known = noted_next(v, &at)) {
        if (slice_eq(slice_str(known), domain)) {
            return OK;
        }
    }
    if (v->noted_domains.len + domain.n >= NOTED_BYTES_MAX) {
        return verb_fail(v, ERR_LIMIT, NULL, "the request names too many domains");
    }
    return buf_printf(&v->noted_domains, "%.*s%c", (int)domain.n, (const char *)domain.p, '\0');
}

/* The next owner may add the domain in another spelling. */
enum err verb_scope_note(struct verb *v, const char *name)
{
    struct dir_spellings all;
    if (verb_principal(v)->scope == NULL) {
        return OK;
    }
    TRY(dir_domain_spellings(&v->arena, slice_str(mail_address_domain(name)), &all));
    for (size_t i = 0; i < all.n; i++) {
        TRY(noted_add(v, all.list[i]));
    }
    return OK;
}

enum err verb_scope_check(const struct verb *v, bool with_domains, struct arena *a, Pb__ScopeCheck *out)
{
    size_t at = 0;
    pb__scope_check__init(out);
    out->tenant = verb_principal(v)->tenant_id;
    out->serial = verb_principal(v)->serial;
    if (!with_domains || v->noted_domains.len == 0) {
        return OK;
    }
    out->domains = arena_calloc(a, v->noted_domains.len / 2, sizeof(*out->domains));
    if (out->domains == NULL) {
        return ERR_NOMEM;
    }
    for (const char *domain = noted_next(v, &at); domain != NULL; domain = noted_next(v, &at)) {
        out->domains[out->n_domains++] = (char *)(uintptr_t)domain;
    }
    return OK;
}

enum err verb_scope_pack(const struct verb *v, const struct backend_request *req, struct buf *out)
{
    Pb__ScopeChecked front = PB__SCOPE_CHECKED__INIT;
    Pb__ScopeCheck check;
    SCOPED_ARENA(arena, v->arena.limit_bytes);
    if (verb_principal(v)->scope == NULL) {
        return OK;
    }
    TRY(verb_scope_check(v, req->shard.v == 0, &arena, &check));
    front.check = &check;
    return pb_pack(&front.base, out);
}
