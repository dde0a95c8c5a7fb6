#include "deploy/admin/readers/protocols/protocols_reader.h"

#include "deploy/admin/readers/protocols/imap_client_folders.h"
#include "deploy/admin/readers/protocols/imap_client_measure.h"
#include "deploy/admin/readers/protocols/imap_client_messages.h"
#include "deploy/admin/readers/protocols/pop3_client.h"
#include "deploy/admin/readers/protocols/sieve_client.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"

struct protocols_reader {
    struct mail_reader reader; /* first */
    struct source_account account;
    struct imap_client imap;
};

static struct protocols_reader *protocols_of(struct mail_reader *r)
{
    return (struct protocols_reader *)(void *)r;
}

static enum err protocols_account(struct mail_reader *r, struct arena *arena, struct reader_account *out,
                                  struct buf *why)
{
    struct protocols_reader *p = protocols_of(r);
    struct reader_account account;
    TRY(imap_client_folders(&p->imap, arena, &account, why));
    if (p->account.source->managesieve != NULL) {
        TRY(sieve_client_scripts(&p->account, arena, &account, why));
    }
    *out = account;
    return OK;
}

static enum err protocols_list(struct mail_reader *r, const struct reader_folder *folder, struct arena *arena,
                               struct reader_list *out, struct buf *why)
{
    return imap_client_list(&protocols_of(r)->imap, folder, arena, out, why);
}

static enum err protocols_pop3(struct mail_reader *r, struct reader_list *inbox, struct arena *arena, struct buf *why)
{
    return pop3_client_uidls(&protocols_of(r)->imap, inbox, arena, why);
}

static enum err protocols_bodies(struct mail_reader *r, const struct reader_folder *folder,
                                 const struct reader_message *const *wanted, size_t n, reader_body_fn fn, void *user,
                                 struct buf *why)
{
    struct imap_client *imap = &protocols_of(r)->imap;
    const struct imap_client_folder *own = folder->own;
    if (imap->folder.name != own->quoted_name) {
        return EXPLAIN(why, ERR_STALE,
                       "IMAP: the folder is not open on the old server, so its messages cannot be read");
    }
    return imap_client_bodies(imap, wanted, n, fn, user, why);
}

static enum err protocols_rights(struct mail_reader *r, const struct reader_folder *folder, struct arena *arena,
                                 struct reader_right **out_rights, size_t *out_n, struct buf *why)
{
    return imap_client_rights(&protocols_of(r)->imap, folder, arena, out_rights, out_n, why);
}

static enum err protocols_measure(struct mail_reader *r, struct reader_measure *io, size_t n, struct buf *why)
{
    return imap_client_measure(&protocols_of(r)->imap, io, n, why);
}

static void protocols_close(struct mail_reader *r)
{
    imap_client_fini(&protocols_of(r)->imap);
    mem_free(r);
}

static const struct reader_ops with_pop3 = {protocols_account, protocols_list,  protocols_pop3,   protocols_bodies,
                                            protocols_rights,  protocols_close, protocols_measure};
static const struct reader_ops without_pop3 = {
    protocols_account, protocols_list, NULL, protocols_bodies, protocols_rights, protocols_close, protocols_measure};

enum err protocols_reader_open(struct sources *sources, const Pb__Source *source, const struct reader_options *options,
                               struct mail_reader **out, struct buf *why)
{
    if (source->user[0] == '\0' && options->password.n == 0) {
        return EXPLAIN(why, ERR_INVAL,
                       "the source has no master user (--user) for logging in to the old server, and --passwords gives "
                       "no password for this account");
    }
    struct protocols_reader *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->reader.ops = &without_pop3;
    if (source->pop3 != NULL) {
        p->reader.ops = &with_pop3;
    }
    p->account = (struct source_account){sources, source, *options};
    imap_client_init(&p->imap, &p->account);
    *out = &p->reader;
    return OK;
}

struct imap_client *protocols_reader_session(struct mail_reader *r)
{
    return &protocols_of(r)->imap;
}
