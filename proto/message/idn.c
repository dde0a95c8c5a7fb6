#include "proto/message/idn.h"

#include <idn2.h>

/* Other names are kept from the library. It would also check their hyphens, and "r3---sn.example" exists. */
bool idn_is_international(struct slice domain)
{
    bool begins = true;
    for (size_t i = 0; i < domain.n; i++) {
        if (domain.p[i] >= 0x80 || (begins && slice_istarts_with(slice_sub(domain, i, domain.n), "xn--"))) {
            return true;
        }
        begins = domain.p[i] == '.';
    }
    return false;
}

static enum err to_lower(struct arena *a, struct slice in, struct slice *out)
{
    uint8_t *low = arena_alloc(a, in.n + 1);
    TRY_ALLOC(low);
    for (size_t i = 0; i < in.n; i++) {
        low[i] = ascii_lower(in.p[i]);
    }
    *out = slice_make(low, in.n);
    return OK;
}

/* The library's result in the arena. */
static enum err idn_take(struct arena *a, int rc, char *made, struct slice *out)
{
    if (rc == IDN2_MALLOC) {
        return ERR_NOMEM;
    }
    if (rc != IDN2_OK) {
        return ERR_INVAL;
    }
    struct slice s = slice_str(made);
    const uint8_t *copy = arena_dup(a, s.p, s.n);
    idn2_free(made);
    TRY_ALLOC(copy);
    *out = slice_make(copy, s.n);
    return OK;
}

enum err idn_to_ascii(struct arena *a, struct slice domain, struct slice *out)
{
    if (domain.n == 0 || domain.n > IDN_DOMAIN_BYTES_MAX || slice_find(domain, 0) < domain.n) {
        return ERR_INVAL;
    }
    if (!idn_is_international(domain)) {
        return to_lower(a, domain, out);
    }
    char *made = NULL;
    const char *text = arena_slice_str(a, domain);
    TRY_ALLOC(text);
    int rc = idn2_to_ascii_8z(text, &made, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL);
    return idn_take(a, rc, made, out);
}

enum err idn_to_unicode(struct arena *a, struct slice domain, struct slice *out)
{
    struct slice ascii;
    char *made = NULL;
    TRY(idn_to_ascii(a, domain, &ascii)); /* maps capitals and other forms of the same letters */
    if (!idn_is_international(ascii)) {
        *out = ascii;
        return OK;
    }
    const char *text = arena_slice_str(a, ascii);
    TRY_ALLOC(text);
    int rc = idn2_to_unicode_8z8z(text, &made, 0);
    return idn_take(a, rc, made, out);
}
