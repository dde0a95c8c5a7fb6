/* Recognises the cells of a staff list that stand for a missing value. */
#include "deploy/admin/account_files/reader.h"
#include "proto/base/minmax.h"
#include "proto/message/utf8.h"

bool import_staff_is_placeholder(struct slice text)
{
    if (slice_iamong(text, "n/a n.a. k.a. #N/A #NV ") || slice_ieq_str(text, "k. A.")) {
        return true;
    }
    while (text.n > 0) {
        const struct slice character = slice_sub(text, 0, size_max(utf8_character_bytes(text), 1));
        if (!slice_iamong(character, "- _ . / ? \xe2\x80\x93 \xe2\x80\x94 \xe2\x80\xa2 \xe2\x80\xa6 ")) {
            return false;
        }
        text = slice_sub(text, character.n, text.n);
    }
    return true;
}

bool import_staff_says_none(struct slice text)
{
    if (text.n > 2 && text.p[0] == '(' && text.p[text.n - 1] == ')') {
        text = slice_sub(text, 1, text.n - 1);
    }
    return import_staff_is_placeholder(text) ||
           slice_iamong(text, "0 none no unknown tbd kein keine keins nein unbekannt ");
}
