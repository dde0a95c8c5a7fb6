#include "deploy/admin/account_files/vacation.h"

#include "deploy/admin/account_files/reader.h"

#define SUBJECT_BYTES_MAX 256
#define TEXT_BYTES_MAX 8000
#define TIME_S_MAX INT64_C(253402300799) /* the end of the year 9999 */

const struct phrase *import_vacation_problem(const Pb__Vacation *vacation, const char **out_member)
{
    *out_member = "subject";
    if (!import_text_is_plain(slice_str(vacation->subject), SUBJECT_BYTES_MAX, "")) {
        return PHRASE("away.subject", "the subject must be one line of UTF-8 with 256 bytes at most");
    }
    *out_member = "text";
    if (!import_text_is_plain(slice_str(vacation->text), TEXT_BYTES_MAX, "\t\r\n")) {
        return PHRASE("away.text", "the text must be UTF-8 with 8,000 bytes at most, and without control characters");
    }
    if (vacation->enabled && slice_trim(slice_str(vacation->text)).n == 0) {
        return PHRASE("away.no_text", "an automatic reply that is enabled must have a text");
    }
    *out_member = "from";
    if (vacation->from_s < 0 || vacation->from_s > TIME_S_MAX) {
        return PHRASE("away.start_range", "the start time must be between the years 1970 and 9999");
    }
    *out_member = "until";
    if (vacation->until_s < 0 || vacation->until_s > TIME_S_MAX) {
        return PHRASE("away.end_range", "the end time must be between the years 1970 and 9999");
    }
    if (vacation->until_s != 0 && vacation->until_s <= vacation->from_s) {
        return PHRASE("away.order", "the end time must be later than the start time");
    }
    return NULL;
}
