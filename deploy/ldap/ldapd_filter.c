#include "deploy/ldap/ldapd_filter.h"

#include "proto/message/mail_address.h"

bool ldapd_filter_valid(const char *pattern)
{
    bool has_user = false;
    for (const char *p = strchr(pattern, '%'); p != NULL; p = strchr(p + 2, '%')) {
        if (p[1] == '\0' || strchr("und%", p[1]) == NULL) {
            return false;
        }
        has_user = has_user || p[1] == 'u' || p[1] == 'n';
    }
    return has_user;
}

static bool filter_has_code(const char *pattern, char code)
{
    const char *p = strchr(pattern, '%');
    while (p != NULL && p[1] != code) {
        p = strchr(p + 2, '%');
    }
    return p != NULL;
}

bool ldapd_filter_ignores_domain(const char *pattern)
{
    return filter_has_code(pattern, 'n') && !filter_has_code(pattern, 'd');
}

/* Any octet may be escaped. Doing so with all but the usual ones also covers a pattern that has %u outside a value. */
static enum err filter_value_write(struct slice value, struct buf *out)
{
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = ascii_lower(value.p[i]);
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_' || c == '@') {
            TRY(buf_append_u8(out, value.p[i]));
        } else {
            TRY(buf_printf(out, "\\%02x", value.p[i]));
        }
    }
    return OK;
}

static enum err filter_code_write(char code, struct slice user, struct buf *out)
{
    switch (code) {
    case 'u':
        return filter_value_write(user, out);
    case 'n':
        return filter_value_write(mail_address_split(user).local, out);
    case 'd':
        return filter_value_write(mail_address_split(user).domain, out);
    case '%':
        return buf_append_u8(out, '%');
    default:
        return ERR_INVAL;
    }
}

enum err ldapd_filter_write(const char *pattern, struct slice user, struct buf *out)
{
    for (const char *p = pattern; *p != '\0'; p++) {
        if (*p == '%') {
            TRY(filter_code_write(*++p, user, out));
        } else {
            TRY(buf_append_u8(out, (uint8_t)*p));
        }
    }
    return OK;
}
