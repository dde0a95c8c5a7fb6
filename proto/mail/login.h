/* What frontends, storage and ctl agree on about the ways to log in of proto/schema/login.proto. Apply refuses by these
 * bounds, so changing one takes a new level. */
#pragma once

#include "proto/base/slice.h"
#include "proto/schema/op.pb-c.h"

#define LOGIN_NAMES_MAX 10
#define LOGIN_NAME_BYTES_MAX 128
#define LOGIN_LABEL_BYTES_MAX 32 /* of the name of a master or an application password */
#define MASTERS_MAX 100
#define APP_PASSWORDS_MAX 20
#define APP_PASSWORD_DIGEST_BYTES 32
#define LAST_LOGIN_ACCOUNTS_MAX 500 /* of one OpLastLoginSet */
#define LAST_LOGIN_PRECISION_S (6 * 3600)

enum login_protocol {
    LOGIN_IMAP = 1 << 0,
    LOGIN_POP3 = 1 << 1,
    LOGIN_MANAGESIEVE = 1 << 2,
    LOGIN_SUBMISSION = 1 << 3,
    LOGIN_CONSOLE = 1 << 4, /* no master and no application password has it */
};
#define LOGIN_PROTOCOLS_ALL 15U

/* "imap", "pop3", "managesieve", "submission", "console". */
const char *login_protocol_name(enum login_protocol protocol);
/* A login name is printable ASCII without spaces. It has no "*", which would name a master, and no "," or ";", which
 * separate the names in an imported file. */
#define LOGIN_NAME_RULE "a login name must have at most 128 ASCII characters, and must not contain * , ; or a space"
bool login_name_valid(struct slice name);
/* The name of a master or an application password has small letters, digits, and "-", "_" or "." between them. */
#define LOGIN_LABEL_RULE                                                                                               \
    "the name must have at most 32 lower-case letters and digits, optionally with - _ or . between them"
bool login_label_valid(struct slice name);
/* How a session names its application password: by the first bytes of the digest. Never 0. */
uint64_t app_password_id(const Pb__AppPassword *p);
/* Whether a login replaces the stored time of the last one. It also replaces one that a wrong clock has set. */
bool last_login_is_due(int64_t stored_s, int64_t now_s);

/* How a session has logged in. */
struct login_session {
    uint64_t version;      /* of the credentials; 0 counts as today's */
    uint64_t app_password; /* 0: none */
    bool by_master;
    bool submits;
};
/* Whether it may go on under today's credentials (deploy/docs/operating/logins.md has the table). */
bool login_session_goes_on(struct login_session session, const Pb__Credentials *c);
