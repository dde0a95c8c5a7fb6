#include "proto/message/detail.h"

#include "proto/message/mail_address.h"

#define OWNER "owner-"
#define REQUEST "-request"

/* --- the set --- */

struct detail_delimiters detail_delimiters_usual(void)
{
    return (struct detail_delimiters){{DETAIL_USUAL_DELIMITER}};
}

struct detail_delimiters detail_delimiters_possible(void)
{
    return (struct detail_delimiters){DETAIL_POSSIBLE_DELIMITERS};
}

struct detail_delimiters detail_delimiters_stored(const char *text)
{
    struct detail_delimiters d;
    if (text == NULL || detail_delimiters_parse(text, &d) != OK) {
        return detail_delimiters_usual();
    }
    return d;
}

enum err detail_delimiters_parse(const char *text, struct detail_delimiters *out)
{
    struct detail_delimiters d = {{0}};
    size_t n = 0;
    for (; *text != '\0'; text++) {
        if (strchr(DETAIL_POSSIBLE_DELIMITERS, *text) == NULL) {
            return ERR_INVAL;
        }
        if (!detail_delimiters_have(&d, (uint8_t)*text)) {
            d.text[n++] = *text;
        }
    }
    *out = d;
    return OK;
}

bool detail_delimiters_have(const struct detail_delimiters *d, uint8_t c)
{
    return c != '\0' && strchr(d->text, c) != NULL;
}

/* --- local parts --- */

/* Requests to a list would otherwise be posted to it, and the user "owner" would get the mail of all lists' owners. */
static bool hyphen_is_in_name(const struct detail_delimiters *d, struct slice local, size_t at)
{
    size_t end = at + 1;
    while (end < local.n && end < MAIL_LOCAL_BYTES_MAX &&
           (local.p[end] == '-' || !detail_delimiters_have(d, local.p[end]))) {
        end++;
    }
    const struct slice name = slice_sub(local, 0, end);
    return slice_ieq_str(slice_sub(local, 0, at + 1), OWNER) ||
           (end >= strlen(REQUEST) && slice_ieq_str(slice_sub(name, end - strlen(REQUEST), end), REQUEST)) ||
           slice_iamong(name, "mailer-daemon double-bounce ");
}

bool detail_begins_at(const struct detail_delimiters *d, struct slice local, size_t at)
{
    if (at >= local.n || !detail_delimiters_have(d, local.p[at])) {
        return false;
    }
    if (local.p[at] == '-') {
        return !hyphen_is_in_name(d, local, at);
    }
    return local.p[at] != '=' || !mail_address_is_srs(local);
}

size_t detail_find_first(const struct detail_delimiters *d, struct slice local)
{
    size_t at = 0;
    while (at < local.n && !detail_begins_at(d, local, at)) {
        at++;
    }
    return at;
}

size_t detail_find_possible(struct slice local)
{
    const struct detail_delimiters all = detail_delimiters_possible();
    size_t at = 0;
    while (at < local.n && !detail_delimiters_have(&all, local.p[at])) {
        at++;
    }
    return at;
}

size_t detail_find_before(const struct detail_delimiters *d, struct slice local, size_t before)
{
    for (size_t at = before; at > 0; at--) {
        if (detail_begins_at(d, local, at - 1)) {
            return at - 1;
        }
    }
    return local.n;
}

bool detail_local_has_name(const struct detail_delimiters *d, struct slice local, struct slice name)
{
    return slice_ieq(slice_sub(local, 0, name.n), name) && (local.n == name.n || detail_begins_at(d, local, name.n));
}
