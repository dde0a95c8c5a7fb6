/* Recognises the cells of a staff list that stand for a missing value. */
#include "deploy/admin/account_files/reader.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/utf8.h"

/* The words of remarks in a password cell, in English and German. Letters beyond ASCII are not compared: "unverändert"
 * is "unverndert". The first list makes a remark of any text that has one of its words. */
#define REMARK_WORDS                                                                                                   \
    "tba tbc tbd todo unchanged ditto separately helpdesk keepass bitwarden lastpass 1password "                       \
    "unverndert unveraendert bisher bisherig bisheriges ausstehend dito separat telefonisch mndlich nachfragen "       \
    "erfragen fragen nachgereicht mitgeteilt vergeben "
/* These words make a remark if they stand first. Further back they may belong to a passphrase. */
#define REMARK_FIRST_WORDS                                                                                             \
    "ask see same sent contact please existing pending forgotten unknown invite invited invitation "                   \
    "siehe vgl wie bitte frag frage bleibt folgt bekannt unbekannt vorhanden vergessen einladen eingeladen einladung "
/* These words make a remark only if a phrase has no others, as "will be set later" and "per SMS". */
#define REMARK_PHRASE_WORDS                                                                                            \
    "a above admin already applicable as at available be before below by call change changed choose chooses chosen "   \
    "come comes current default email emailed first follow follows from given has hr in is it keep known knows later " \
    "letter list login mail needed new no none not old on one own password per phone previous pw required reset send " \
    "set sms sso the to use user usual via will yet "                                                                  \
    "alt alte altes anfrage anmeldung auf bei beim benutzer brief das erster gendert gesetzt gleich gleiches hat ist " \
    "kein kennwort kommt liste mitarbeiter neu neues nicht noch oben offen passwort post s schon selbst setzen setzt " \
    "spter telefon unten vom von whlt wird zurcksetzen "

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

bool import_staff_is_remark(struct slice text)
{
    if (text.n == 0 || text.p[0] == '{') {
        return false;
    }
    const struct slice first = slice_sub(text, 0, slice_find(text, ' '));
    const bool is_phrase = first.n < text.n;
    const bool bracketed = text.p[0] == '(' && text.p[text.n - 1] == ')';
    if (import_letters_among(first, REMARK_FIRST_WORDS) || (is_phrase && bracketed)) {
        return true;
    }
    bool has_other_word = false;
    while (text.n > 0) {
        const struct slice word = piece_take(&text, ' ');
        if (import_letters_among(word, REMARK_WORDS)) {
            return true;
        }
        if (!import_staff_is_placeholder(word) && !import_letters_among(word, REMARK_FIRST_WORDS REMARK_PHRASE_WORDS)) {
            has_other_word = true;
        }
    }
    return is_phrase && !has_other_word;
}
