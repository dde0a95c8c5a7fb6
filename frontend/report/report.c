#include "frontend/report/report.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/report/report_address.h"
#include "proto/base/bytes.h"
#include "proto/base/calendar.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/mail/report.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

enum err report_author_make(const char *sender, const char *organization, struct arena *arena,
                            struct report_author *out, struct buf *why)
{
    const char *address;
    enum err e = report_address_parse(slice_str(sender), arena, &address);
    if (e == ERR_INVAL) {
        return EXPLAIN(why, e, "reports.sender must be one plain mail address, such as reports@example.org");
    }
    TRY(e);
    const char *domain = mail_address_domain(address);
    *out = (struct report_author){address, domain, organization[0] != '\0' ? organization : domain};
    return OK;
}

const char *report_kind_name(const Pb__Report *head)
{
    return head->kind == PB__REPORT__KIND__TLS ? "tls" : "dmarc";
}

void report_day_text(uint32_t day, char out[REPORT_DAY_BYTES])
{
    calendar_format((int64_t)day * DAY_S, CALENDAR_DATE, out, REPORT_DAY_BYTES);
}

struct u128 report_key(const Pb__Report *head)
{
    struct u128 key;
    uint8_t seed[16] = {(uint8_t)head->kind};
    put_be32(seed + 4, head->day);
    for (size_t half = 0; half < 2; half++) {
        seed[1] = (uint8_t)half;
        put_be64(key.b + 8 * half, siphash24(seed, head->domain, strlen(head->domain)));
    }
    return key;
}

/* The author's address tells apart the reports of two clusters that send from one domain. */
void report_id(const Pb__Report *head, const struct report_author *by, char out[REPORT_ID_BYTES])
{
    char day[REPORT_DAY_BYTES];
    struct u128 key = report_key(head);
    report_day_text(head->day, day);
    (void)snprintf(out, REPORT_ID_BYTES, "%s.%s.%016" PRIx64 "@%s", report_kind_name(head), day,
                   siphash24(key.b, by->address, strlen(by->address)), by->domain);
}

/* C0, DEL and C1, and U+FFFE and U+FFFF, which XML does not have. */
static bool is_unfit(struct slice c)
{
    return c.p[0] < ' ' || c.p[0] == 0x7f || (c.p[0] == 0xc2 && c.p[1] < 0xa0) ||
           (c.p[0] == 0xef && c.p[1] == 0xbf && c.p[2] >= 0xbe);
}

enum err report_clean_text(struct slice text, struct buf *out)
{
    while (text.n > 0) {
        struct slice c = slice_sub(text, 0, utf8_character_bytes(text));
        TRY(buf_append_slice(out, c.n == 0 || is_unfit(c) ? slice_str("?") : c));
        text = slice_sub(text, c.n > 0 ? c.n : 1, text.n);
    }
    return OK;
}
