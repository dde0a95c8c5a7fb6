#include "frontend/sign/dkim_canon.h"

#include "proto/base/assert.h"

/* Of a field that occurs more often only the last ones are signed, so that the signature's size has a bound. */
#define REPEATS_MAX 4

/* A field that is oversigned is named once more than it occurs, so nobody can add one (RFC 6376, 8.15). The others are
 * added in good faith by mailing lists and forwarders. */
static const struct {
    const char *name;
    bool oversigned;
} signed_fields[] = {
    {"from", true},
    {"to", true},
    {"cc", true},
    {"reply-to", true},
    {"subject", true},
    {"date", true},
    {"message-id", true},
    {"in-reply-to", true},
    {"references", true},
    {"mime-version", true},
    {"content-type", true},
    {"content-transfer-encoding", true},
    {"content-disposition", false},
    {"sender", false},
    {"resent-from", false},
    {"resent-to", false},
    {"resent-cc", false},
    {"resent-date", false},
    {"list-id", false},
    {"list-post", false},
    {"list-unsubscribe", false},
    {"list-unsubscribe-post", false}, /* RFC 8058, 4 */
    {"feedback-id", false},
    {"auto-submitted", false},
    {"autocrypt", false},
    {"tls-report-domain", false}, /* RFC 8460, 5.3 */
    {"tls-report-submitter", false},
    {"dkim-signature", false}, /* only for ARC */
};
#define N_SIGNED (sizeof(signed_fields) / sizeof(signed_fields[0]))

/* N_SIGNED for a field that is not signed. */
static size_t field_index(struct slice name)
{
    size_t i = 0;
    while (i < N_SIGNED && !slice_eq_str(name, signed_fields[i].name)) {
        i++;
    }
    return i;
}

static bool is_space(uint8_t b)
{
    return b == ' ' || b == '\t';
}

static bool is_line_end(uint8_t b)
{
    return b == '\r' || b == '\n';
}

void dkim_canon_init(struct dkim_canon *c)
{
    *c = (struct dkim_canon){.state = DKIM_CANON_SKIP, .line_ends = 1};
    buf_init(&c->fields, DKIM_FIELDS_BYTES_MAX);
    dkim_body_init(&c->body, DKIM_RELAXED, DKIM_LINES_ANY);
}

void dkim_canon_init_arc(struct dkim_canon *c)
{
    dkim_canon_init(c);
    c->for_arc = true;
}

void dkim_canon_fini(struct dkim_canon *c)
{
    buf_fini(&c->fields);
}

static enum err name_end(struct dkim_canon *c)
{
    struct slice name = slice_make(c->name, c->name_bytes);
    c->seals += slice_eq_str(name, "arc-seal");
    if (field_index(name) == N_SIGNED || (!c->for_arc && slice_eq_str(name, "dkim-signature"))) {
        c->state = DKIM_CANON_SKIP;
        return OK;
    }
    c->state = DKIM_CANON_COLON;
    c->has_from |= slice_eq_str(name, "from");
    TRY(buf_append_u8(&c->fields, '\n'));
    TRY(buf_append_slice(&c->fields, name));
    return buf_append_u8(&c->fields, ':');
}

/* field-name *WSP ":" */
static enum err name_byte(struct dkim_canon *c, uint8_t b)
{
    if (b == ':') {
        return name_end(c);
    }
    if (c->space || c->name_bytes == sizeof(c->name)) {
        c->state = DKIM_CANON_SKIP;
    } else {
        c->name[c->name_bytes++] = (char)ascii_lower(b);
    }
    return OK;
}

static enum err value_text(struct dkim_canon *c, struct slice text)
{
    if (c->state == DKIM_CANON_SKIP) {
        return OK;
    }
    if (c->space && c->state == DKIM_CANON_VALUE) {
        TRY(buf_append_u8(&c->fields, ' '));
    }
    c->state = DKIM_CANON_VALUE;
    return buf_append_slice(&c->fields, text);
}

/* The first byte and what follows that is canonical as it stands: words with single spaces between them. */
static struct slice text_run(struct slice s)
{
    size_t n = 1;
    while (n + 1 < s.n && s.p[n] + (s.p[n + 1] > ' ') > ' ') { /* a sum, since a branch for spaces is mispredicted */
        n++;
    }
    return slice_make(s.p, n);
}

static enum err take_text(struct dkim_canon *c, struct slice rest, size_t *out_taken)
{
    if (c->line_ends > 0) {
        c->state = DKIM_CANON_NAME;
        c->name_bytes = 0;
    }
    struct slice text = slice_make(rest.p, 1);
    if (c->state == DKIM_CANON_NAME) {
        TRY(name_byte(c, text.p[0]));
    } else {
        text = text_run(rest);
        TRY(value_text(c, text));
    }
    c->space = false;
    c->line_ends = 0;
    *out_taken = text.n;
    return OK;
}

static void take_line_end(struct dkim_canon *c)
{
    c->space = false;
    if (++c->line_ends == 2) {
        c->state = DKIM_CANON_BODY;
    }
}

/* The header may have ended with the CR of its empty line. */
static void take_body(struct dkim_canon *c, struct slice bytes)
{
    if (bytes.n > 0) {
        dkim_body_write(&c->body, slice_sub(bytes, c->after_cr && bytes.p[0] == '\n', bytes.n));
        c->after_cr = false;
    }
}

enum err dkim_canon_write(struct dkim_canon *c, struct slice bytes)
{
    while (bytes.n > 0 && c->state != DKIM_CANON_BODY) {
        uint8_t b = bytes.p[0];
        size_t taken = 1;
        if (is_space(b)) {
            c->space = true;
            c->line_ends = 0; /* the field is folded */
        } else if (!is_line_end(b)) {
            TRY(take_text(c, bytes, &taken));
        } else if (b == '\r' || !c->after_cr) {
            take_line_end(c);
        }
        c->after_cr = b == '\r';
        bytes = slice_sub(bytes, taken, bytes.n);
    }
    take_body(c, bytes);
    return OK;
}

static enum err names_add(struct buf *names, size_t field)
{
    if (names->len > 0) {
        TRY(buf_append_u8(names, ':'));
    }
    return buf_append_str(names, signed_fields[field].name);
}

/* Verifiers take fields of one name from the bottom up (RFC 6376, 5.4.2), so all are hashed in that order. */
static enum err hash_fields(struct slice fields, SHA256_CTX *header, struct buf *names)
{
    uint32_t counts[N_SIGNED] = {0};
    while (fields.n > 0) {
        size_t start = (size_t)((const uint8_t *)memrchr(fields.p, '\n', fields.n) - fields.p);
        struct slice field = slice_sub(fields, start + 1, fields.n);
        size_t i = field_index(slice_sub(field, 0, slice_find(field, ':')));
        ASSERT(i < N_SIGNED);
        if (++counts[i] <= REPEATS_MAX) {
            SHA256_Update(header, field.p, field.n);
            SHA256_Update(header, "\r\n", 2);
            TRY(names_add(names, i));
        }
        fields.n = start;
    }
    for (size_t i = 0; i < N_SIGNED; i++) {
        if (signed_fields[i].oversigned && counts[i] <= REPEATS_MAX) {
            TRY(names_add(names, i));
        }
    }
    return OK;
}

enum err dkim_canon_finish(struct dkim_canon *c, struct dkim_digest *out, struct buf *out_names)
{
    dkim_body_finish(&c->body);
    memcpy(out->body, c->body.hash, sizeof(out->body));
    SHA256_Init(&out->header);
    return hash_fields(buf_slice(&c->fields), &out->header, out_names);
}
