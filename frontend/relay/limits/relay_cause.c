#include "frontend/relay/limits/relay_cause.h"

#include <arpa/inet.h>

#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define SENDER_WORDS "spf dkim dmarc unauthenticated message-id "
#define ADDRESS_WORDS "ip ips ipv4 ipv6 netblock ptr rdns "

static bool is_token_byte(uint8_t c)
{
    const uint8_t lower = ascii_lower(c);
    return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == ':' || c >= 0x80;
}

/* A reply may repeat a recipient's address. The sender chooses that address, so its words must not count. */
static size_t separator_bytes(struct slice text)
{
    const struct slice bracketed = slice_sub(text, 0, slice_find(text, '>'));
    if (text.p[0] == '<' && mail_address_has_at(bracketed)) {
        return bracketed.n;
    }
    return 1;
}

/* Takes the next word, host name or IP address off the front, without the punctuation behind it. It may be empty. */
static struct slice token_take(struct slice *io_text)
{
    struct slice token = slice_sub(*io_text, 0, 0);
    while (token.n < io_text->n && is_token_byte(io_text->p[token.n])) {
        token.n++;
    }
    *io_text = slice_sub(*io_text, token.n, io_text->n);
    if (io_text->n > 0) {
        const bool is_local_part = io_text->p[0] == '@';
        *io_text = slice_sub(*io_text, separator_bytes(*io_text), io_text->n);
        token.n = is_local_part ? 0 : token.n;
    }
    while (token.n > 0 && (token.p[token.n - 1] == '.' || token.p[token.n - 1] == ':')) {
        token.n--;
    }
    return token;
}

static bool is_ip_address(struct slice token, int family)
{
    char text[INET6_ADDRSTRLEN] = "";
    struct in6_addr parsed;
    if (token.n >= sizeof(text)) {
        return false;
    }
    memcpy(text, token.p, token.n);
    return inet_pton(family, text, &parsed) == 1;
}

/* Any IP address counts, because a relay behind NAT does not know its public one. An IPv4 address may be followed by a
 * port, and a label such as "IP:" may precede either kind. */
static bool names_our_address(struct slice token, const char *helo)
{
    struct slice rest = token;
    const struct slice first = piece_cut(&rest, ':');
    return slice_iamong(first, ADDRESS_WORDS) || slice_ieq_str(token, helo) || is_ip_address(first, AF_INET) ||
           is_ip_address(rest, AF_INET) || is_ip_address(token, AF_INET6);
}

/* The sender takes precedence, because a report of a failed SPF check also names the IP address that was checked. */
enum relay_cause relay_cause_of(const char *text, const char *originator, const char *helo)
{
    enum relay_cause cause = RELAY_CAUSE_UNKNOWN;
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        const struct slice token = token_take(&rest);
        if (token.n == 0) {
            continue;
        }
        if (slice_iamong(token, SENDER_WORDS) || slice_ieq_str(token, mail_address_domain(originator))) {
            return RELAY_CAUSE_SENDER;
        }
        if (names_our_address(token, helo)) {
            cause = RELAY_CAUSE_ADDRESS;
        }
    }
    return cause;
}
