#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define FILE_BYTES_MAX (256 * 1024)

#define WHY_BYTES_MAX 8192

static enum err selector_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!dkim_selector_valid(text) || strcasestr(text, "._domainkey") != NULL) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("dkim.bad_selector",
                               "the selector must be only the part before ._domainkey, and must consist of at most 63 "
                               "letters, digits, '-', '_' and '.'"));
    }
    return OK;
}

static const struct verb_param dkim_import_params[] = {
    VERB_DKIM_DOMAIN_PARAM,
    {"selector", PARAM_WORD, PARAM_ARG, "DKIM selector under which the key is published in DNS.",
     .check = selector_check},
    {"file", PARAM_INPUT, PARAM_ARG, "DKIM private key to import.", .member = "private_key"},
    {NULL},
};

static enum err key_read(struct verb *v, Pb__DkimKey *key, struct buf *why)
{
    SCOPED_BUF(file, FILE_BYTES_MAX);
    key->selector = (char *)(uintptr_t)verb_text(v, "selector");
    TRY(verb_read(v, "file", &file, why));
    return dkim_key_import(buf_slice(&file), &v->arena, key, why);
}

/* The same import twice is fine, so that a script over many domains can be run again. */
static enum err add_imported(struct verb *v, struct verb_dkim *d, void *user)
{
    Pb__DkimKey *key = user;
    const Pb__DkimKey *stored = dkim_ring_find(&d->ring, key->selector);
    if (stored != NULL && slice_eq(pb_slice(stored->private_key), pb_slice(key->private_key))) {
        return OK;
    }
    return dkim_ring_add(&d->ring, key, d->now_s, &v->arena);
}

static enum err dkim_import_run(struct verb *v)
{
    struct verb_dkim d;
    Pb__DkimKey key = PB__DKIM_KEY__INIT;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(verb_fail_coded(v, key_read(v, &key, &why), "dkim.bad_key", &why));
    TRY(verb_dkim_open(v, verb_text(v, "domain"), &d));
    TRY(verb_report(v, verb_dkim_change(v, &d, add_imported, &key), d.stored));
    return verb_dkim_pending_rows(v, &d);
}

VERB(dkim_import) = {
    .name = "dkim import",
    .group = GROUP_START,
    .help = "import a private key from another DKIM signer (use - for stdin); the key is used for signing after `dkim "
            "activate`",
    .summary = "import a private key from another DKIM signer; the key is used for signing once it is activated",
    .params = dkim_import_params,
    .rows = verb_zone_cells,
    .errors = {VERB_DKIM_ERRORS},
    .run = dkim_import_run,
    .route = "POST /v1/domains/{domain}/dkim/import",
};
