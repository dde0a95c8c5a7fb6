#include "frontend/sieve/compose/generated_sender.h"

#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define NESTED_TAGS_MAX 4

/* The local part is the name, one of the separators, fields that end in "=", and the former local part. */
struct sender_tag {
    const char *name;
    const char *separators;
    unsigned fields;
    bool has_domain;   /* the last field is the former domain */
    bool after_detail; /* it follows the forwarder's own local part and a "+" */
};

static const struct sender_tag sender_tags[] = {
    {"SRS0", "=+-", 3, true, false},   /* SRS0=hash=day=domain=local */
    {"SRS1", "=+-", 2, true, false},   /* SRS1=hash=forwarder==hash=day=domain=local: the rest is that of SRS0 */
    {"SRS", "=", 3, true, true},       /* Exchange: bounces+SRS=hash=day=domain=local */
    {"prvs", "=", 1, false, false},    /* BATV: prvs=tag=local */
    {"msprvs1", "=", 1, false, false}, /* msprvs1=tag=local */
    {"btv1", "=", 3, false, false},    /* Barracuda: btv1==tag==local */
};

struct path {
    struct slice local, domain;
};

static bool take_tag_name(const struct sender_tag *tag, struct slice *io_local)
{
    struct slice rest = *io_local;
    size_t n = strlen(tag->name);
    if (tag->after_detail) {
        (void)piece_cut(&rest, '+');
    }
    if (rest.n <= n || !slice_istarts_with(rest, tag->name) ||
        memchr(tag->separators, rest.p[n], strlen(tag->separators)) == NULL) {
        return false;
    }
    *io_local = slice_sub(rest, n + 1, rest.n);
    return true;
}

static struct slice take_tag_fields(unsigned n, struct slice *io_local)
{
    struct slice last = slice_str("");
    for (; n > 0; n--) {
        last = piece_cut(io_local, '=');
    }
    return last;
}

static bool take_tag(const struct sender_tag *tag, struct path *io)
{
    struct slice local = io->local;
    if (!take_tag_name(tag, &local)) {
        return false;
    }
    struct slice last = take_tag_fields(tag->fields, &local);
    if (strcmp(tag->name, "SRS1") == 0) {
        local = slice_sub(local, 1, local.n); /* the separator that followed SRS0 */
        last = take_tag_fields(sender_tags[0].fields, &local);
    }
    if (local.n == 0 || (tag->has_domain && slice_find(last, '.') == last.n)) {
        return false;
    }
    *io = (struct path){local, tag->has_domain ? last : io->domain};
    return true;
}

static bool take_any_tag(struct path *io)
{
    for (size_t i = 0; i < sizeof(sender_tags) / sizeof(sender_tags[0]); i++) {
        if (take_tag(&sender_tags[i], io)) {
            return true;
        }
    }
    return false;
}

enum err generated_sender_untagged(struct slice sender, struct arena *arena, struct slice *out)
{
    struct mail_address parts = mail_address_split(sender);
    struct path path = {.local = parts.local, .domain = parts.domain};
    unsigned tags = 0;
    while (tags < NESTED_TAGS_MAX && take_any_tag(&path)) {
        tags++;
    }
    if (tags == 0) {
        *out = sender;
        return OK;
    }
    const char *address = arena_printf(arena, "%.*s@%.*s", (int)path.local.n, (const char *)path.local.p,
                                       (int)path.domain.n, (const char *)path.domain.p);
    TRY_ALLOC(address);
    *out = slice_str(address);
    return OK;
}
