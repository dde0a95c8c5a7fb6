#include "frontend/smtp/syntax/smtp_xclient.h"

#include "frontend/net/peer.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/message/domain_name.h"

#define IPV6_PREFIX "IPV6:"

struct told {
    struct smtp_xclient client;
    bool has_port; /* PORT may stand before ADDR */
    uint16_t port;
};

/* Each of these gets its value decoded, and empty for [UNAVAILABLE] and [TEMPUNAVAIL]. */

static bool take_addr(struct told *t, struct slice value)
{
    if (value.n == 0) {
        t->client.peer = (struct sockaddr_storage){.ss_family = AF_UNSPEC};
        return true;
    }
    if (slice_istarts_with(value, IPV6_PREFIX)) {
        return peer_parse(AF_INET6, slice_sub(value, strlen(IPV6_PREFIX), value.n), &t->client.peer) == OK;
    }
    return peer_parse(AF_INET, value, &t->client.peer) == OK || peer_parse(AF_INET6, value, &t->client.peer) == OK;
}

static bool take_port(struct told *t, struct slice value)
{
    t->has_port = true;
    t->port = 0;
    return value.n == 0 || peer_port_parse(value, &t->port) == OK;
}

static void text_set(char out[SMTP_XCLIENT_VALUE_BYTES_MAX + 1], struct slice value)
{
    memcpy(out, value.p, value.n);
    out[value.n] = '\0';
}

static bool take_name(struct told *t, struct slice value)
{
    text_set(t->client.name, value);
    return value.n == 0 || domain_name_valid(value, DOMAIN_SMTP);
}

static bool take_helo(struct told *t, struct slice value)
{
    text_set(t->client.helo, value);
    return true;
}

/* Dovecot's proxy says LMTP. */
static bool take_proto(struct told *t, struct slice value)
{
    if (slice_ieq_str(value, "SMTP")) {
        t->client.proto = SMTP_XCLIENT_PROTO_SMTP;
    } else if (slice_ieq_str(value, "ESMTP") || slice_ieq_str(value, "LMTP")) {
        t->client.proto = SMTP_XCLIENT_PROTO_EXTENDED;
    } else {
        t->client.proto = SMTP_XCLIENT_PROTO_UNKNOWN;
        return value.n == 0;
    }
    return true;
}

static bool take_unused(struct told *t, struct slice value)
{
    (void)t;
    (void)value;
    return true;
}

static const struct attribute {
    const char *name;
    bool (*take)(struct told *t, struct slice value); /* NULL: it is refused */
    const char *refusal;
} attributes[] = {
    {"ADDR", take_addr, "syntax: ADDR=192.0.2.1 or ADDR=IPV6:2001:db8::1"},
    {"PORT", take_port, "syntax: PORT=number, up to 65535"},
    {"NAME", take_name, "syntax: NAME=host name"},
    {"HELO", take_helo, "syntax: HELO=xtext, up to 255 characters"},
    {"PROTO", take_proto, "syntax: PROTO=SMTP or PROTO=ESMTP"},
    {"LOGIN", NULL, "LOGIN is not supported: users log in on the submission port"},
    /* These are not offered, but some programs send them without looking. */
    {"REVERSE_NAME", take_unused, "syntax: REVERSE_NAME=xtext"},
    {"DESTADDR", take_unused, "syntax: DESTADDR=xtext"},
    {"DESTPORT", take_unused, "syntax: DESTPORT=xtext"},
};

static const struct attribute *attribute_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(attributes) / sizeof(attributes[0]); i++) {
        if (slice_ieq_str(name, attributes[i].name)) {
            return &attributes[i];
        }
    }
    return NULL;
}

/* xtext = *(xchar / "+" 2HEXDIG) (RFC 3461, 4). Any other "+" stands for itself, since older senders encode nothing. */
static bool xtext_decode(struct slice text, uint8_t out[SMTP_XCLIENT_VALUE_BYTES_MAX], struct slice *out_value)
{
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c == '+' && hex_octet(text, i + 1) >= 0) {
            c = (uint8_t)hex_octet(text, i + 1);
            i += 2;
        }
        if (c == '\0' || n == SMTP_XCLIENT_VALUE_BYTES_MAX) {
            return false;
        }
        out[n++] = c;
    }
    *out_value = slice_make(out, n);
    return n > 0;
}

static bool attribute_take(const struct attribute *a, struct slice xtext, struct told *t)
{
    uint8_t decoded[SMTP_XCLIENT_VALUE_BYTES_MAX];
    struct slice value;
    if (a->take == NULL || !xtext_decode(xtext, decoded, &value)) {
        return false;
    }
    if (slice_ieq_str(value, "[UNAVAILABLE]") || slice_ieq_str(value, "[TEMPUNAVAIL]")) {
        value.n = 0;
    }
    return a->take(t, value);
}

/* XCLIENT 1*(SP attribute-name "=" xtext) */
struct smtp_status smtp_xclient_parse(struct slice args, struct smtp_xclient *io_client)
{
    struct told t = {.client = *io_client};
    for (args = slice_trim(args); args.n > 0; args = slice_trim(args)) {
        struct slice word = piece_cut(&args, ' ');
        const struct attribute *a = attribute_find(piece_cut(&word, '='));
        if (a == NULL) {
            return (struct smtp_status){501, "5.5.4", "unknown attribute"};
        }
        if (!attribute_take(a, word, &t)) {
            return (struct smtp_status){501, "5.5.4", a->refusal};
        }
    }
    if (t.has_port) {
        peer_set_port(&t.client.peer, t.port);
    }
    *io_client = t.client;
    return (struct smtp_status){220, "2.0.0", ""};
}
