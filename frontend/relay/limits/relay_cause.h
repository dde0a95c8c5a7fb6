/* Reads from a server's request to slow down whether it concerns one sender or all our mail. SMTP has no status code
 * for this distinction, so the words of the reply decide. Pure. */
#pragma once

enum relay_cause {
    RELAY_CAUSE_UNKNOWN,
    RELAY_CAUSE_SENDER, /* The reply names the sender's domain, or the authentication of the message. */
    RELAY_CAUSE_ADDRESS /* The reply names our IP address or our host name. */
};

/* `text` is a relay_reply.text, `originator` is the address of ours that answers for the message, and `helo` is the
 * name with which we have greeted the server. */
enum relay_cause relay_cause_of(const char *text, const char *originator, const char *helo);
