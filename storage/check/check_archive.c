/* The archive's rows of an account: each location has its email and its pack, and each pack counts its locations. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/archive_location.h"

struct archive_walk {
    struct check_account *a;
    struct counts packs;
};

static void archive_walk_fini(struct archive_walk *w)
{
    counts_fini(&w->packs);
}

static enum err location_count(struct archive_walk *w, uint64_t number)
{
    const struct store *s = &w->a->run->store;
    struct email_row email;
    struct archive_pack pack;
    Pb__ArchiveLocation *l;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(email_get(s, w->a->id, number, &email));
    TRY(archive_location_get(s, &email, &arena, &l));
    const struct archive_name name = archive_location_pack(l, w->a->id);
    TRY(archive_pack_get(s, ARCHIVE_PACKS, &name, &pack));
    struct counted *c = counts_get(&w->packs, get_le64(name.id.b), get_le64(name.id.b + 8));
    TRY_ALLOC(c);
    c->refs++;
    c->value += l->frame_ends[l->n_frame_ends - 1];
    return OK;
}

/* Locations sort before packs. */
static enum err archive_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct archive_walk *w = ctx;
    struct archive_pack pack;
    bool fits;
    if (!archive_row_is_valid(rest, value)) {
        check_problem_row(w->a->run, prefix, rest, "a row that describes archived mail cannot be read");
    } else if (rest.p[0] == ARCHIVE_LOCATIONS && get_be16(rest.p + 9) == 0) {
        TRY(check_found(location_count(w, get_be64(rest.p + 1)), &fits));
        if (!fits) {
            check_problem_row(
                w->a->run, prefix, rest,
                "the record of an email's location in the archive refers to a missing email or archive pack");
        }
    } else if (rest.p[0] == ARCHIVE_PACKS) {
        const struct counted *c = counts_get(&w->packs, get_le64(rest.p + 1), get_le64(rest.p + 9));
        TRY_ALLOC(c);
        memcpy(&pack, value.p, sizeof(pack));
        if (pack.emails != c->refs || pack.live_bytes != c->value) {
            check_problem_row(w->a->run, prefix, rest, "an archive pack's stored count of emails is wrong");
        }
    }
    return OK;
}

enum err check_archive(struct check_account *a)
{
    struct key prefix;
    SCOPED(archive_walk_fini) struct archive_walk w = {.a = a};
    counts_init(&w.packs);
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_ARCHIVE);
    return check_walk(a->run, &prefix, &w, archive_row);
}

enum err check_archived_email(struct check_run *r, const struct email_row *email, const struct key *prefix,
                              struct slice rest)
{
    Pb__ArchiveLocation *l;
    bool fits;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(check_found(archive_location_get(&r->store, email, &arena, &l), &fits));
    if (!fits) {
        check_problem_row(r, prefix, rest,
                          "the local part and the archived parts of an email do not add up to the email's size");
    }
    return OK;
}
