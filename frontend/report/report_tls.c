/* The JSON of a TLS report (RFC 8460, 4.4). Functions that return JSON return NULL without memory. Jansson's calls that
 * take a value over fail on NULL, and free the value when they fail. */
#include <jansson.h>

#include "frontend/report/report.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX (64 * 1024)

static json_t *json_text(struct slice text)
{
    SCOPED_BUF(clean, TEXT_BYTES_MAX);
    if (report_clean_text(text, &clean) != OK) {
        return NULL;
    }
    return json_stringn(clean.len > 0 ? (const char *)buf_slice(&clean).p : "", clean.len);
}

/* Appends to the array of this name, which is made if it is missing. */
static enum err append(json_t *object, const char *name, json_t *value)
{
    if (json_object_get(object, name) == NULL) {
        (void)json_object_set_new(object, name, json_array());
    }
    if (json_array_append_new(json_object_get(object, name), value) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* An empty text is left out. */
static enum err set_text(json_t *object, const char *name, const char *text)
{
    if (text[0] != '\0' && json_object_set_new(object, name, json_text(slice_str(text))) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err add_policy_lines(json_t *policy, struct slice text)
{
    while (text.n > 0) {
        struct slice line = piece_take(&text, '\n');
        if (line.n > 0) {
            TRY(append(policy, "policy-string", json_text(line)));
        }
        if (slice_eq_str(piece_take(&line, ':'), "mx")) {
            TRY(append(policy, "mx-host", json_text(slice_trim(line))));
        }
    }
    return OK;
}

static enum err add_failure(json_t *entry, const Pb__TlsCount *count)
{
    json_t *failure = json_pack("{s:o,s:I}", "result-type", json_text(slice_str(count->result)), "failed-session-count",
                                (json_int_t)count->sessions);
    TRY(append(entry, "failure-details", failure));
    TRY(set_text(failure, "sending-mta-ip", count->sending_ip));
    TRY(set_text(failure, "receiving-mx-hostname", count->host));
    return set_text(failure, "receiving-ip", count->receiving_ip);
}

static enum err add_count(json_t *entry, const Pb__TlsCount *count)
{
    bool failed = count->result[0] != '\0';
    json_t *total = json_object_get(json_object_get(entry, "summary"),
                                    failed ? "total-failure-session-count" : "total-successful-session-count");
    uint64_t sum = (uint64_t)json_integer_value(total) + count->sessions;
    (void)json_integer_set(total, (json_int_t)sum);
    if (failed) {
        return add_failure(entry, count);
    }
    return OK;
}

/* Counts share an entry of "policies" when their policy has the same type and text. `known` has the entries so far. */
static enum err entry_for(json_t *document, json_t *known, const Pb__TlsCount *count, json_t **out)
{
    SCOPED_BUF(key, TEXT_BYTES_MAX);
    TRY(buf_printf(&key, "%s %s%c", count->policy, count->policy_text, '\0'));
    json_t *entry = json_object_get(known, (const char *)buf_slice(&key).p);
    if (entry == NULL) {
        entry = json_pack("{s:{s:o,s:o},s:{s:i,s:i}}", "policy", "policy-type", json_text(slice_str(count->policy)),
                          "policy-domain", json_text(slice_str(count->domain)), "summary",
                          "total-successful-session-count", 0, "total-failure-session-count", 0);
        TRY(append(document, "policies", entry));
        TRY(add_policy_lines(json_object_get(entry, "policy"), slice_str(count->policy_text)));
        if (json_object_set_nocheck(known, (const char *)buf_slice(&key).p, entry) != 0) {
            return ERR_NOMEM;
        }
    }
    *out = entry;
    return OK;
}

static json_t *document_new(const Pb__Report *head, const struct report_author *by)
{
    char day[REPORT_DAY_BYTES];
    char id[REPORT_ID_BYTES];
    report_day_text(head->day, day);
    report_id(head, by, id);
    return json_pack("{s:o,s:{s:s+,s:s+},s:s,s:s,s:[]}", "organization-name", json_text(slice_str(by->organization)),
                     "date-range", "start-datetime", day, "T00:00:00Z", "end-datetime", day, "T23:59:59Z",
                     "contact-info", by->address, "report-id", id, "policies");
}

static int put_dumped(const char *text, size_t bytes, void *out)
{
    return buf_append(out, text, bytes) != OK;
}

enum err report_write_tls(const struct report *r, const struct report_author *by, struct buf *out)
{
    json_auto_t *document = document_new(r->head, by);
    json_auto_t *known = json_object();
    if (document == NULL || known == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->n_counts; i++) {
        json_t *entry;
        TRY(entry_for(document, known, r->counts[i], &entry));
        TRY(add_count(entry, r->counts[i]));
    }
    if (json_dump_callback(document, put_dumped, out, JSON_INDENT(2)) != 0) {
        return ERR_NOMEM;
    }
    return buf_append_u8(out, '\n');
}
