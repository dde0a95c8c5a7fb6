/* A report with all that it says, and its document. Pure. Texts of the counts may be any bytes. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/schema/report.pb-c.h"
#include "proto/schema/tls_report.pb-c.h"

#define REPORT_ARENA_BYTES (64u * 1024 * 1024)    /* for one report as it is read */
#define REPORT_DOCUMENT_BYTES (64u * 1024 * 1024) /* above what the largest one needs */
#define REPORT_DAY_BYTES 16
#define REPORT_ID_BYTES 320

/* Who reports. */
struct report_author {
    const char *address; /* in ASCII */
    const char *domain;  /* of the address */
    const char *organization;
};

/* organization may be empty. The texts lie in the arena, or in the arguments. ERR_INVAL with the reason: sender is no
 * plain address. */
MUST_CHECK enum err report_author_make(const char *sender, const char *organization, struct arena *arena,
                                       struct report_author *out, struct buf *why);

struct report {
    const Pb__Report *head;
    Pb__DmarcRow **rows; /* of a DMARC report */
    size_t n_rows;
    Pb__TlsCount **counts; /* of a TLS report */
    size_t n_counts;
};

/* "dmarc" or "tls". */
const char *report_kind_name(const Pb__Report *head);
/* "2026-11-30". */
void report_day_text(uint32_t day, char out[REPORT_DAY_BYTES]);
/* Stands for day, kind and domain. All frontends and all versions must agree on it. */
struct u128 report_key(const Pb__Report *head);
/* In the form of a Message-ID without its brackets. */
void report_id(const Pb__Report *head, const struct report_author *by, char out[REPORT_ID_BYTES]);

MUST_CHECK enum err report_write_dmarc(const struct report *r, const struct report_author *by, struct buf *out);
MUST_CHECK enum err report_write_tls(const struct report *r, const struct report_author *by, struct buf *out);

/* Appends the document: XML for DMARC, JSON for TLS. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK static inline enum err report_write(const struct report *r, const struct report_author *by, struct buf *out)
{
    if (r->head->kind == PB__REPORT__KIND__TLS) {
        return report_write_tls(r, by, out);
    }
    return report_write_dmarc(r, by, out);
}

/* Appends the text as UTF-8 that XML and JSON can hold: controls and bad bytes become question marks. */
MUST_CHECK enum err report_clean_text(struct slice text, struct buf *out);
