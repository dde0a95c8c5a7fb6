#include "deploy/program/verbs/domains/dkim.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define FILE_BYTES_MAX (256 * 1024)

static enum err key_read(struct verb *v, const char *path, Pb__DkimKey *key, struct buf *why)
{
    SCOPED_BUF(file, FILE_BYTES_MAX);
    if (!dkim_selector_valid(key->selector) || strcasestr(key->selector, "._domainkey") != NULL) {
        return EXPLAIN(why, ERR_INVAL,
                       "the selector is what stands before ._domainkey: up to 63 letters, digits, '-', '_' and '.'");
    }
    if (strcmp(path, "-") == 0) {
        path = "/dev/stdin";
    }
    TRY(file_read(path, &file, why));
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

static int dkim_import_run(struct verb *v, int argc, char **argv)
{
    struct verb_dkim d;
    Pb__DkimKey key = PB__DKIM_KEY__INIT;
    SCOPED_BUF(why, 8192);
    if (argc != 3) {
        return CTL_USAGE;
    }
    key.selector = argv[1];
    enum err e = key_read(v, argv[2], &key, &why);
    if (e != OK) {
        return old_fail_why("dkim import", buf_slice(&why), e);
    }
    if (!verb_dkim_open(v, "dkim import", argv[0], &d)) {
        return 1;
    }
    e = verb_dkim_change(v, &d, add_imported, &key);
    if (e != OK) {
        return verb_dkim_fail(&d, e);
    }
    return verb_dkim_print_pending(v, &d);
}

VERB(dkim_import) = {
    .name = "dkim import",
    .old_args = "DOMAIN SELECTOR FILE",
    .help = "take over a private key of another signer (- reads stdin); it signs after `dkim activate`",
    .old_run = dkim_import_run,
};
