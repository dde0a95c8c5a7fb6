#include "frontend/imap/mailboxes/imap_metadata.h"

bool imap_metadata_capable(const struct imap_session *s)
{
    return s->cfg->backend != NULL && backend_has(s->cfg->backend, FEATURE_METADATA);
}

bool imap_parse_metadata_mailbox(struct imap_cursor *c, char **out)
{
    struct imap_cursor ahead = *c;
    struct slice name;
    if (!imap_parse_astring(&ahead, &name) || name.n > 0) {
        return imap_parse_mailbox(c, out);
    }
    *c = ahead;
    *out = arena_strdup(c->arena, "");
    return *out != NULL || imap_parse_nomem(c);
}

/* entry = astring */
bool imap_parse_entry(struct imap_cursor *c, bool (*is_fit)(struct slice name), char **out)
{
    struct slice name;
    if (!imap_parse_astring(c, &name)) {
        return false;
    }
    if (!is_fit(name)) {
        return imap_parse_fail(c,
                               "An entry's name begins with /private/ or /shared/, and has at most 255 characters of "
                               "ASCII without wildcards or empty levels");
    }
    *out = arena_slice_str(c->arena, name);
    return *out != NULL || imap_parse_nomem(c);
}
