/* Arguments for every command. */
#pragma once

#include <map>
#include <string>

struct Sample {
    const char *good;     /* arguments */
    const char *bad;      /* arguments that must be refused */
    const char *uid_good; /* with the UID prefix, when they differ */
};

inline const std::map<std::string, Sample> samples = {
    {"APPEND", {" INBOX (\\Seen) \" 1-Jan-2020 00:00:00 +0000\" {5}\r\n", " INBOX (\\Seen) {5}", nullptr}},
    {"AUTHENTICATE", {" PLAIN", "", nullptr}},
    {"CAPABILITY", {"", " x", nullptr}},
    {"CHECK", {"", " x", nullptr}},
    {"CLOSE", {"", " x", nullptr}},
    {"COMPRESS", {" DEFLATE", " ZSTD", nullptr}},
    {"COPY", {" 1:* Trash", " 1:*", nullptr}},
    {"CREATE", {" a/b (USE (\\Sent))", "", nullptr}},
    {"DELETE", {" a", "", nullptr}},
    {"DELETEACL", {" INBOX bob", " INBOX \"\"", nullptr}},
    {"ENABLE", {" CONDSTORE FOO", "", nullptr}},
    {"ESEARCH", {" IN (personal subtree (a b)) RETURN (COUNT) UNSEEN", " IN (selected-delayed) ALL", nullptr}},
    {"EXAMINE", {" INBOX", "", nullptr}},
    {"EXPUNGE", {"", " 1", " 1:5"}},
    {"FETCH", {" 1 (FLAGS BODY[])", " 1", nullptr}},
    {"FILTER", {" SIEVE SCRIPT \"keep;\" UNSEEN", " SIEVE DELIVERY", nullptr}},
    {"GETACL", {" INBOX", " INBOX bob", nullptr}},
    {"GETMETADATA", {" (MAXSIZE 10 DEPTH infinity) INBOX (/shared/a /private)", " INBOX /other/a", nullptr}},
    {"GETQUOTA", {" \"\"", "", nullptr}},
    {"GETQUOTAROOT", {" INBOX", " INBOX x", nullptr}},
    {"ID", {" (\"name\" \"x\" \"version\" NIL)", "", nullptr}},
    {"IDLE", {"", " x", nullptr}},
    {"LIST", {" (SUBSCRIBED) \"\" (\"*\" a) RETURN (STATUS (MESSAGES) CHILDREN)", " \"\"", nullptr}},
    {"LISTRIGHTS", {" INBOX anyone", " INBOX", nullptr}},
    {"LOGIN", {" a b", " a", nullptr}},
    {"LOGOUT", {"", " x", nullptr}},
    {"LSUB", {" \"\" %", " \"\"", nullptr}},
    {"MOVE", {" 1 Trash", " 1", nullptr}},
    {"MYRIGHTS", {" INBOX", "", nullptr}},
    {"NAMESPACE", {"", " x", nullptr}},
    {"NOOP", {"", " x", nullptr}},
    {"NOTIFY", {" SET STATUS (selected (MessageNew (UID) MessageExpunge)) (subtree a NONE)", " SET", nullptr}},
    {"RENAME", {" a b", " a", nullptr}},
    {"REPLACE", {" 1 INBOX (\\Seen) {5}\r\n", " 1:2 INBOX {5}\r\n", nullptr}},
    {"SEARCH", {" UNSEEN", "", nullptr}},
    {"SELECT", {" INBOX (CONDSTORE)", "", nullptr}},
    {"SETACL", {" INBOX bob@example.test +lrcd", " INBOX bob lrQ", nullptr}},
    {"SETMETADATA", {" \"\" (/shared/a \"b\" /private/c NIL)", " INBOX (/shared/a)", nullptr}},
    {"SETQUOTA", {" \"\" (STORAGE 512 MESSAGE 10)", " \"\" (STORAGE)", nullptr}},
    {"SORT", {" RETURN (MIN) (REVERSE DATE SUBJECT) UTF-8 UNSEEN", " (REVERSE) UTF-8 ALL", nullptr}},
    {"STARTTLS", {"", " x", nullptr}},
    {"STATUS", {" INBOX (MESSAGES UIDNEXT)", " INBOX ()", nullptr}},
    {"STORE", {" 1 (UNCHANGEDSINCE 5) +FLAGS.SILENT (\\Seen)", " 1 FOO (\\Seen)", nullptr}},
    {"SUBSCRIBE", {" a", "", nullptr}},
    {"THREAD", {" REFERENCES UTF-8 ALL", " REFERENCES ALL", nullptr}},
    {"UNSELECT", {"", " x", nullptr}},
    {"UNSUBSCRIBE", {" a", "", nullptr}},
};
