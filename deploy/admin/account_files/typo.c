#include "deploy/admin/account_files/typo.h"

#include <ctype.h>
#include <string.h>

#define LABEL_BYTES_MIN 4

bool import_is_typo(const char *a, const char *b)
{
    if (strcspn(a, ".") < LABEL_BYTES_MIN && strcspn(b, ".") < LABEL_BYTES_MIN) {
        return false;
    }
    for (; *a == *b; a++, b++) {
        if (*a == '\0') {
            return false;
        }
    }
    if (isdigit((unsigned char)*a) || isdigit((unsigned char)*b)) {
        return false;
    }
    if ((*a != '\0' && strcmp(a + 1, b) == 0) || (*b != '\0' && strcmp(a, b + 1) == 0)) {
        return true;
    }
    return *a != '\0' && *b != '\0' &&
           (strcmp(a + 1, b + 1) == 0 || (a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0));
}
