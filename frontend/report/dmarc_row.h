/* What a DMARC report says of one message (RFC 9990). Pure. */
#pragma once

#include "frontend/report/dmarc_counter.h"
#include "proto/schema/report.pb-c.h"

/* `count` points into this structure, and to the event's texts. */
struct dmarc_row {
    Pb__DmarcCount count;
    Pb__DmarcPolicy policy;
    Pb__DmarcRow row;
    Pb__DmarcSignature signatures[DKIM_SIGNATURES_MAX];
    Pb__DmarcSignature *signature_list[DKIM_SIGNATURES_MAX];
};

/* Whether the message belongs in a report. sender: as for dmarc_counter_open. */
bool dmarc_row_wanted(const struct dmarc_event *event, const char *sender);
/* The number of messages is left 0. Signatures are left out where the count would be too large for a report_counter. */
void dmarc_row_make(const struct dmarc_event *event, uint32_t day, struct dmarc_row *out);
