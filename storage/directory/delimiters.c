#include "storage/directory/delimiters.h"

#include "storage/directory/settings.h"

enum err dir_delimiters_get(const struct store *s, struct arena *a, struct detail_delimiters *out)
{
    Pb__Setting *setting = NULL;
    TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_DELIMITERS, "*", a, &setting)));
    *out = detail_delimiters_stored(setting != NULL ? setting->delimiters->characters : NULL);
    return OK;
}
