#include "deploy/admin/verbs/import/workbook.h"

#include "deploy/admin/account_files/import.h"

#define SEARCHED_BYTES 1024

extern VERB(account_import);

const struct phrase *verb_workbook_advice(const struct verb_def *def, struct slice body)
{
    /* The signatures of ZIP and of OLE2: as they are, and as parts of a JSON text. */
    static const char *const marks[] = {"PK\x03\x04", "\xd0\xcf\x11\xe0", "\"PK\\u0003\\u0004", "\\u0011"};
    const struct slice start = slice_sub(body, 0, SEARCHED_BYTES);
    for (size_t i = 0; def == &verbs_account_import && i < sizeof(marks) / sizeof(marks[0]); i++) {
        if (memmem(start.p, start.n, marks[i], strlen(marks[i])) != NULL) {
            return IMPORT_WORKBOOK;
        }
    }
    return NULL;
}
