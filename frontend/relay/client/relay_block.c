#include "frontend/relay/client/relay_block.h"

#include <arpa/inet.h>
#include <string.h>

#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

static bool is_word_byte(char c)
{
    const uint8_t lower = ascii_lower((uint8_t)c);
    return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9');
}

/* Writes the reply's words in lower case, each with one space before and after it. Mail addresses are left out, since
 * the sender chooses them. */
static void words_write(const struct relay_reply *reply, char out[QUEUE_REPLY_BYTES_MAX + 3])
{
    struct slice rest = slice_str(reply->text);
    size_t n = 0;
    out[n++] = ' ';
    while (rest.n > 0) {
        const struct slice piece = piece_cut(&rest, ' ');
        const size_t length = mail_address_has_at(piece) ? 0 : piece.n;
        for (size_t i = 0; i <= length; i++) {
            if (i < length && is_word_byte((char)piece.p[i])) {
                out[n++] = (char)ascii_lower(piece.p[i]);
            } else if (out[n - 1] != ' ') {
                out[n++] = ' ';
            }
        }
    }
    out[n] = '\0';
}

static bool has_phrase(const char *words, const char *const *phrases)
{
    for (size_t i = 0; phrases[i] != NULL; i++) {
        if (strstr(words, phrases[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_ip_address(const char *text, size_t n)
{
    char copy[INET6_ADDRSTRLEN];
    struct in6_addr address;
    while (n > 0 && (text[n - 1] == '.' || text[n - 1] == ':')) { /* The address may end a sentence. */
        n--;
    }
    if (n >= sizeof(copy)) {
        return false;
    }
    memcpy(copy, text, n);
    copy[n] = '\0';
    return inet_pton(AF_INET, copy, &address) == 1 || inet_pton(AF_INET6, copy, &address) == 1;
}

/* Tries each run of letters, digits, dots and colons. */
static bool quotes_ip_address(const char *text)
{
    for (size_t start = 0, end = 0; text[start] != '\0'; start = end + (text[end] != '\0')) {
        end = start;
        while (is_word_byte(text[end]) || text[end] == '.' || text[end] == ':') {
            end++;
        }
        if (is_ip_address(text + start, end - start)) {
            return true;
        }
    }
    return false;
}

/* RFC 3463, 3.2 and 3.3. X.1.0, X.1.7 and X.1.8 may concern the sender instead. */
static bool status_names_recipient(const char *status)
{
    static const char *const statuses[] = {"5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10", "5.2.1", "5.2.2"};
    for (size_t i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++) {
        if (strcmp(status, statuses[i]) == 0) {
            return true;
        }
    }
    return false;
}

bool relay_reply_is_own_block(const struct relay_reply *reply)
{
    /* Each phrase is matched against the output of words_write, so a space marks the start or the end of a word. */
    static const char *const link_lists[] = {" uribl ", " surbl ", NULL};
    static const char *const reverse_dns[] = {" ptr ", " rdns ", " reverse dns ", " reverse hostname ", NULL};
    static const char *const recipient_or_link[] = {" user unknown ",
                                                    " unknown user ",
                                                    " unknown recipient",
                                                    " recipient unknown ",
                                                    " no such ",
                                                    " not exist ",
                                                    " invalid recipient",
                                                    " user not found ",
                                                    " mailbox not found ",
                                                    " recipient not found ",
                                                    " url ",
                                                    " urls ",
                                                    NULL};
    static const char *const server[] = {
        " ip ",          " ips ",       " client host ", " your host ", " your server ",
        " mail server ", " network ",   " helo ",        " ehlo ",      " reverse ",
        " reputation ",  "dnsbl",       " rbl",          "blocklist",   "blacklist",
        "denylist",      " block list", " black list",   " spamhaus ",  " spamcop ",
        " barracuda",    " abusix ",    " uceprotect ",  " cloudmark ", NULL};
    static const char *const content[] = {" this message ", " content ", " virus ", " mailbox ", NULL};
    char words[QUEUE_REPLY_BYTES_MAX + 3];
    words_write(reply, words);
    if (status_names_recipient(reply->status) || has_phrase(words, link_lists)) {
        return false;
    }
    const bool quotes_ip = quotes_ip_address(reply->text);
    /* Such a reply may go on to say that a record does not exist, or to point to a URL. */
    if (has_phrase(words, reverse_dns) || (quotes_ip && strstr(words, " is listed ") != NULL)) {
        return true;
    }
    return !has_phrase(words, recipient_or_link) &&
           (has_phrase(words, server) || (quotes_ip && !has_phrase(words, content)));
}
