#include "frontend/imap/imap_capability.h"
#include "frontend/imap/session/imap_session.h"

struct extension {
    const char *name;
    unsigned bits;
};

static const struct extension extensions[] = {
    {"CONDSTORE", IMAP_ENABLED_CONDSTORE},
    {"QRESYNC", IMAP_ENABLED_QRESYNC | IMAP_ENABLED_CONDSTORE},
    {"UTF8=ACCEPT", IMAP_ENABLED_UTF8},
    {"IMAP4rev2", IMAP_ENABLED_REV2},
};
#define N_EXTENSIONS (sizeof(extensions) / sizeof(extensions[0]))

/* Each extension once, in the client's order. */
struct enable_args {
    const struct extension *asked[N_EXTENSIONS];
    size_t n;
};

static void enable_ask(struct enable_args *a, struct slice word)
{
    for (size_t i = 0; i < a->n; i++) {
        if (slice_ieq_str(word, a->asked[i]->name)) {
            return;
        }
    }
    for (size_t i = 0; i < N_EXTENSIONS; i++) {
        if (slice_ieq_str(word, extensions[i].name)) {
            a->asked[a->n++] = &extensions[i];
        }
    }
}

/* enable = "ENABLE" 1*(SP capability): unknown ones are ignored (RFC 5161). */
static bool enable_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct enable_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c)) {
        return false;
    }
    do {
        struct slice word;
        if (!imap_parse_atom(c, &word)) {
            return false;
        }
        enable_ask(a, word);
    } while (imap_take_sp(c));
    return imap_parse_end(c);
}

static enum err enable_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct enable_args *a = cmd->args;
    unsigned bits = 0;
    imap_out_str(&s->out, "* ENABLED");
    for (size_t i = 0; i < a->n; i++) {
        if (imap_offers(s, a->asked[i]->name)) {
            imap_out_char(&s->out, ' ');
            imap_out_str(&s->out, a->asked[i]->name);
            bits |= a->asked[i]->bits;
        }
    }
    imap_out_str(&s->out, "\r\n");
    imap_session_enable(s, bits);
    return OK;
}

/* Clients must not enable with a mailbox selected, but some do, and RFC 5161 lets a server accept it. */
IMAP_CMD(enable) = {
    .name = "ENABLE",
    .capability = "ENABLE UTF8=ACCEPT IMAP4rev2",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = enable_parse,
    .run = enable_run,
};
