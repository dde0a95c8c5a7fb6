#include "frontend/smtp/smtp_greet.h"

#include <inttypes.h>
#include <string.h>

#include "frontend/smtp/checks/smtp_queue.h"
#include "frontend/smtp/smtp_state.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/base/calendar.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/message/domain_name.h"
#include "proto/message/utf8.h"

enum err smtp_greet_banner(struct smtp_session *s)
{
    return conn_printf(s->conn, "220 %s %s ready\r\n", s->cfg->hostname, s->role == SMTP_ROLE_LMTP ? "LMTP" : "ESMTP");
}

static enum err offer_commands(struct smtp_session *s)
{
    for (size_t i = 0; smtp_command_table[i] != NULL; i++) {
        const struct smtp_command *c = smtp_command_table[i];
        if (c->keyword != NULL && smtp_session_is(s, c->roles) && (c->offered == NULL || c->offered(s))) {
            TRY(conn_printf(s->conn, "250-%s%s\r\n", c->keyword, c->keyword_more != NULL ? c->keyword_more(s) : ""));
        }
    }
    return OK;
}

static enum err offer_schedule(struct smtp_session *s, uint64_t now_ms)
{
    char latest[CALENDAR_TEXT_BYTES];
    calendar_format((int64_t)(now_ms / 1000) + SMTP_RELEASE_DELAY_S_MAX, CALENDAR_RFC3339, latest, sizeof(latest));
    return conn_printf(s->conn, "250-DELIVERBY\r\n250-MT-PRIORITY\r\n250-FUTURERELEASE %d %s\r\n",
                       SMTP_RELEASE_DELAY_S_MAX, latest);
}

static enum err offer_parameters(struct smtp_session *s)
{
    static const struct {
        unsigned what;
        const char *line;
    } lines[] = {
        {SMTP_OFFER_BINARY, "250-BINARYMIME\r\n"},
        {SMTP_OFFER_REQUIRETLS, "250-REQUIRETLS\r\n"},
        {SMTP_OFFER_DSN, "250-DSN\r\n"},
    };
    struct smtp_offer offer = smtp_queue_offer(s);
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        if ((offer.what & lines[i].what) != 0) {
            TRY(conn_write_str(s->conn, lines[i].line));
        }
    }
    if ((offer.what & SMTP_OFFER_SCHEDULE) != 0) {
        return offer_schedule(s, offer.now_ms);
    }
    return OK;
}

/* RFC 9422. So many mailboxes fit into one transaction, whichever shards they are in. */
static enum err offer_limits(struct smtp_session *s)
{
    uint32_t recipients = u32_min(s->cfg->recipients_max, SMTP_COMMIT_SHARD_TARGETS_MAX);
    if (s->role == SMTP_ROLE_LMTP) {
        recipients = u32_min(recipients, SMTP_COMMIT_SHARDS_MAX);
    }
    return conn_printf(s->conn, "250-LIMITS RCPTMAX=%" PRIu32 "\r\n", recipients);
}

/* One character of a name that may stand in logs: no controls (those of U+0080 to U+009F neither), only UTF-8. */
static bool is_printable(struct slice character)
{
    if (character.n > 1) {
        return character.p[0] != 0xc2 || character.p[1] >= 0xa0;
    }
    return character.n == 1 && character.p[0] >= ' ' && character.p[0] != 0x7f;
}

/* What is not printable reads "?"; what is too long is cut. */
static struct slice clean_name(struct slice name, uint8_t out[SMTP_HELO_BYTES_MAX])
{
    size_t n = 0;
    while (name.n > 0) {
        size_t length = utf8_character_bytes(name);
        struct slice c = slice_sub(name, 0, length);
        if (!is_printable(c)) {
            c = slice_str("?");
        }
        if (n + c.n > SMTP_HELO_BYTES_MAX) {
            break;
        }
        memcpy(out + n, c.p, c.n);
        n += c.n;
        name = slice_sub(name, size_max(length, 1), name.n);
    }
    return slice_make(out, n);
}

void smtp_greet_name(struct smtp_session *s, struct slice name, bool extended)
{
    uint8_t text[SMTP_HELO_BYTES_MAX];
    struct slice clean = clean_name(name, text);
    if (s->state == SMTP_STATE_START && !domain_name_valid(name, DOMAIN_SMTP_OR_LITERAL)) {
        log_info("smtp.helo", "the client's HELO name is not a valid host name",
                 LOG_STR("role", smtp_role_name(s->role)), LOG_SLICE("helo", clean),
                 LOG_STR("ip", conn_peer_ip(s->conn)));
    }
    smtp_session_greet(s, clean, extended);
}

enum err smtp_greet_extended(struct smtp_session *s, struct slice args)
{
    smtp_greet_name(s, args, true);
    TRY(conn_printf(s->conn, "250-%s\r\n250-PIPELINING\r\n250-SIZE %" PRIu64 "\r\n", s->cfg->hostname,
                    s->cfg->message_bytes_max));
    TRY(offer_commands(s));
    TRY(offer_parameters(s));
    TRY(offer_limits(s));
    return conn_write_str(s->conn, "250-8BITMIME\r\n250-ENHANCEDSTATUSCODES\r\n250 SMTPUTF8\r\n");
}
