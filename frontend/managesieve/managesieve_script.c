/* Shared by the commands on scripts: compiling, the log of changes, and the memory that scripts may take. */
#include <stdio.h>

#include "frontend/managesieve/managesieve_session.h"
#include "frontend/sieve_host/script_compile.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/outage.h"

/* Scripts up to this size are not charged, so that those who use up the budget do not stop ordinary users. */
#define UNCHARGED_BYTES (32 * 1024)

METRIC_COUNTER(metric_changes, "pillarbox_managesieve_changes_total",
               "Number of scripts stored, activated, renamed or deleted through ManageSieve.");
METRIC_COUNTER(metric_invalid, "pillarbox_managesieve_invalid_scripts_total",
               "Number of scripts that ManageSieve refused because they contain an error.");

static uint64_t charged_bytes; /* of all sessions; atomic */

bool managesieve_script_reserve(struct managesieve_session *s, uint64_t bytes)
{
    (void)__atomic_sub_fetch(&charged_bytes, s->charged_bytes, __ATOMIC_RELAXED);
    s->charged_bytes = 0;
    if (bytes <= UNCHARGED_BYTES) {
        return true;
    }
    if (__atomic_add_fetch(&charged_bytes, bytes, __ATOMIC_RELAXED) > s->cfg->budget_bytes) {
        (void)__atomic_sub_fetch(&charged_bytes, bytes, __ATOMIC_RELAXED);
        outage_note(OUTAGE_SIEVE);
        return false;
    }
    s->charged_bytes = bytes;
    return true;
}

enum err managesieve_script_compile(struct managesieve_session *s, struct slice text, struct buf *out_program,
                                    bool *out_valid)
{
    struct sieve_problem problem;
    char message[sizeof(problem.text) + 48];
    *out_valid = false;
    if (text.n > SIEVE_SCRIPT_BYTES_MAX) {
        return managesieve_reply_no(s, managesieve_too_large.code, managesieve_too_large.text);
    }
    enum err e = script_compile(text, out_program, &problem);
    if (e == OK) {
        *out_valid = true;
        return OK;
    }
    if (e != ERR_INVAL) {
        return managesieve_reply_result(s, ERR_OVERLOAD);
    }
    metric_inc(&metric_invalid);
    /* Clients look for "line N:" to mark the place in their editor. Roundcube would show a quoted string with its
     * quotes and backslashes, so this is a literal. */
    (void)snprintf(message, sizeof(message), "line %u: column %u: %s", (unsigned)problem.line, (unsigned)problem.column,
                   problem.text);
    TRY(conn_write_str(s->conn, "NO "));
    TRY(managesieve_write_literal(s, slice_str(message)));
    return conn_write_str(s->conn, "\r\n");
}

enum err managesieve_script_changed(struct managesieve_session *s, const char *command, const char *name,
                                    enum err result)
{
    if (result == OK) {
        metric_inc(&metric_changes);
        log_info("managesieve.changed", "a user's Sieve scripts have changed", LOG_STR("user", s->account.name),
                 LOG_STR("ip", conn_peer_ip(s->conn)), LOG_STR("command", command), LOG_STR("script", name),
                 LOG_U64("conn", conn_id(s->conn)));
    } else {
        log_info("managesieve.refused", "a change to a user's Sieve scripts has failed",
                 LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)), LOG_STR("command", command),
                 LOG_STR("script", name), LOG_U64("conn", conn_id(s->conn)), LOG_ERR(result));
    }
    return managesieve_reply_result(s, result);
}
