#include "bench/load/day/scripts.h"

#define IMAP(command)                                                                                                  \
    {                                                                                                                  \
        REPLY_TAG command "\r\n", REPLY_TAGGED                                                                         \
    }
#define LIST_ITEMS "UID FLAGS INTERNALDATE RFC822.SIZE ENVELOPE"

static const struct step deliver[] = {
    {"", REPLY_SMTP},
    {"EHLO out.sender.example\r\n", REPLY_SMTP},
    {SCRIPT_STARTTLS, REPLY_SMTP},
    {"EHLO out.sender.example\r\n", REPLY_SMTP},
    {"MAIL FROM:<news@sender.example>\r\nRCPT TO:<$u>\r\nDATA\r\n", REPLY_SMTP, 3},
    {"$m.\r\n", REPLY_SMTP},
    {0},
};

static const struct step submit[] = {
    {"", REPLY_SMTP},
    {"EHLO load.example.test\r\n", REPLY_SMTP},
    {"AUTH PLAIN $a\r\n", REPLY_SMTP},
    {"MAIL FROM:<$u>\r\nRCPT TO:<friend@far.test>\r\nDATA\r\n", REPLY_SMTP, 3},
    {"$o.\r\n", REPLY_SMTP},
    {0},
};

static const struct step list[] = {
    {"", REPLY_LINE},
    IMAP("LOGIN $u $p"),
    IMAP("LIST \"\" *"),
    IMAP("STATUS Lists (MESSAGES UNSEEN)"),
    IMAP("SELECT INBOX"),
    IMAP("UID SORT (REVERSE DATE) UTF-8 ALL"),
    IMAP("UID FETCH $h (" LIST_ITEMS ")"),
    {0},
};

static const struct step read_one[] = {
    {"", REPLY_LINE},
    IMAP("LOGIN $u $p"),
    IMAP("SELECT INBOX"),
    IMAP("FETCH $s (FLAGS BODYSTRUCTURE)"),
    IMAP("FETCH $s BODY.PEEK[]"),
    IMAP("STORE $s $f (\\Flagged)"),
    {0},
};

static const struct step search[] = {
    {"", REPLY_LINE},
    IMAP("LOGIN $u $p"),
    IMAP("SELECT INBOX"),
    IMAP("UID SORT (REVERSE DATE) UTF-8 OR SUBJECT $w FROM $w"),
    IMAP("UID FETCH $h (" LIST_ITEMS ")"),
    {0},
};

static const struct step pop3[] = {
    {"", REPLY_LINE},
    {"USER $u\r\n", REPLY_LINE},
    {"PASS $p\r\n", REPLY_LINE},
    {"STAT\r\n", REPLY_LINE},
    {"UIDL\r\n", REPLY_DOT},
    {"RETR $e\r\n", REPLY_DOT},
    {0},
};

static const struct step new_phone[] = {
    {"", REPLY_LINE},
    IMAP("LOGIN $u $p"),
    IMAP("ENABLE QRESYNC"),
    IMAP("SELECT INBOX"),
    {REPLY_TAG "IDLE\r\n", REPLY_PLUS},
    {0},
};

static const struct step reconnect[] = {
    {"", REPLY_LINE},
    IMAP("LOGIN $u $p"),
    IMAP("ENABLE QRESYNC"),
    IMAP("SELECT INBOX (QRESYNC ($q))"),
    {REPLY_TAG "IDLE\r\n", REPLY_PLUS},
    {0},
};

static const struct step resync[] = {
    {"DONE\r\n", REPLY_TAGGED},
    IMAP("FETCH $n (" LIST_ITEMS " BODYSTRUCTURE)"),
    {REPLY_TAG "IDLE\r\n", REPLY_PLUS},
    {0},
};

static const struct step leave_smtp = {"QUIT\r\n", REPLY_SMTP};
static const struct step leave_imap = IMAP("LOGOUT");
static const struct step leave_pop3 = {"QUIT\r\n", REPLY_LINE};

const struct script scripts[KINDS] = {
    [KIND_DELIVER] = {deliver, &leave_smtp}, [KIND_LIST] = {list, &leave_imap},
    [KIND_READ] = {read_one, &leave_imap},   [KIND_SEARCH] = {search, &leave_imap},
    [KIND_SUBMIT] = {submit, &leave_smtp},   [KIND_POP3] = {pop3, &leave_pop3},
    [KIND_RECONNECT] = {reconnect},          [KIND_RESYNC] = {resync},
};

const struct script script_new_phone = {new_phone};
