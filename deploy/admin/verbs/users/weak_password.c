#include "deploy/admin/verbs/users/weak_password.h"

#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define AFFIX_BYTES_MAX 10 /* of digits and signs, before and after a word together */
#define DATE_DIGITS 8
#define SEQUENCE_BYTES_MIN 3
#define PADDING_BYTES_MAX 3
#define PADDED_BYTES_MIN 5

/* English and German. */
static const char common_words[] =
    "password passwort passwd pass passphrase mypassword newpassword yourpassword meinpasswort neuespasswort "
    "keinpasswort startpasswort kennwort geheim geheimnis strenggeheim secret topsecret "
    "admin administrator root user benutzer login letmein welcome willkommen changeme changeit default standard "
    "initial start temp temporary test tester testing demo guest gast master access zugang security sicherheit "
    "private privat "
    "mail email mailbox postfach postmaster webmail webmaster info kontakt contact office buero büro firma "
    "company business service support server system computer internet online pillarbox microsoft windows outlook "
    "google apple iphone samsung facebook linkedin "
    "hello hallo helloworld hallowelt halloich servus moin gutentag whatever nothing keineahnung vergessen "
    "trustno iloveyou iloveu loveyou loveme love lovely ichliebedich liebe liebling schatz schatzi hase hasi maus "
    "mausi engel angel baby babygirl princess prinzessin sweetheart beautiful forever family familie friends "
    "freunde mama papa mother freedom freiheit jesus blessed "
    "spring summer autumn fall winter fruehling frühling sommer herbst christmas weihnachten urlaub holiday "
    "monday montag friday freitag sunday sonntag "
    "january february march april may june july august september october november december januar februar maerz "
    "märz mai juni juli oktober dezember "
    "sunshine sonne sonnenschein sonnenblume blume flower rainbow regenbogen butterfly schmetterling sternchen "
    "chocolate schokolade cookie cheese coffee kaffee banana banane orange erdbeere pepper purple silver diamond "
    "shadow midnight "
    "monkey dragon drache tiger tigger elephant dolphin katze hund pferd snoopy football fussball fußball "
    "baseball basketball soccer hockey liverpool arsenal chelsea barcelona bayern fcbayern schalke borussia "
    "dortmund werder eintracht "
    "deutschland germany berlin hamburg muenchen münchen frankfurt stuttgart schweiz london america mercedes "
    "porsche ferrari mustang corvette harley "
    "superman batman spiderman starwars pokemon minecraft matrix metallica killer hunter ranger buster maverick "
    "fuckyou asshole ficken arschloch scheisse "
    "michael michelle jennifer jessica jordan charlie thomas daniel andrea andreas alexander christian sebastian "
    "stefan martin robert nicole ashley matthew andrew joshua william samantha victoria "
    "qweasd qweasdzxc qweasdyxc asdfjkl ";

/* The alphabet, the digits, and the rows and columns of English, German and French keyboards. */
static const char sequences[] =
    "abcdefghijklmnopqrstuvwxyz 01234567890 12345678910 112233445566778899 147258369 789456123 "
    "qwertyuiopasdfghjklzxcvbnm qwertzuiopasdfghjklyxcvbnm azertyuiop !@#$%^&*() "
    "1q2w3e4r5t6y7u8i9o0p 1q2w3e4r5t6z q1w2e3r4t5y6 a1b2c3d4e5 1a2b3c4d5e "
    "1qaz2wsx3edc4rfv 1qay2wsx3edc4rfv qazwsxedcrfv qaywsxedcrfv ";

bool password_is_short(struct slice password)
{
    size_t characters = 0;
    for (size_t i = 0; i < password.n; i++) {
        characters += (password.p[i] & 0xc0) != 0x80;
    }
    return characters < PASSWORD_CHARACTERS_MIN;
}

/* --- words --- */

/* Gives one letter for all that is written in its place, as in "P@ssw0rd". */
static uint8_t letter_of(uint8_t c)
{
    static const char written[] = "@4310$57!l";
    const char *at = memchr(written, ascii_lower(c), sizeof(written) - 1);
    return at != NULL ? (uint8_t) "aaeiosstii"[at - written] : ascii_lower(c);
}

/* The word's dots and dashes may be left out. */
static bool spells(struct slice text, struct slice word)
{
    size_t n = 0;
    for (size_t i = 0; i < word.n; i++) {
        if (n < text.n && letter_of(text.p[n]) == letter_of(word.p[i])) {
            n++;
        } else if (word.p[i] != '.' && word.p[i] != '-') {
            return false;
        }
    }
    return n == text.n;
}

static bool spells_one_of(struct slice text, struct slice words, uint8_t separator)
{
    while (words.n > 0) {
        if (spells(text, piece_cut(&words, separator))) {
            return true;
        }
    }
    return false;
}

static bool is_of_address(struct slice text, struct slice address)
{
    return spells(text, address) || spells_one_of(text, address, '@') ||
           spells_one_of(text, mail_address_split(address).local, '.') ||
           spells_one_of(text, mail_address_split(address).domain, '.');
}

/* --- sequences and repeats --- */

/* How many bytes at its beginning are one character, or follow a sequence in either direction. */
static size_t sequence_bytes(struct slice text)
{
    size_t longest = 0;
    while (longest < text.n && ascii_lower(text.p[longest]) == ascii_lower(text.p[0])) {
        longest++;
    }
    for (size_t at = 0; at < sizeof(sequences); at++) {
        size_t up = 0;
        size_t down = 0;
        while (up < text.n && at + up < sizeof(sequences) && ascii_lower(text.p[up]) == (uint8_t)sequences[at + up]) {
            up++;
        }
        while (down < text.n && down <= at && ascii_lower(text.p[down]) == (uint8_t)sequences[at - down]) {
            down++;
        }
        longest = size_max(longest, size_max(up, down));
    }
    return longest;
}

/* One or two of them, as in "abcd1234". */
static bool is_sequence(struct slice text)
{
    const size_t first = sequence_bytes(text);
    return first >= SEQUENCE_BYTES_MIN && first + sequence_bytes(slice_sub(text, first, text.n)) == text.n;
}

/* A longer one with a few other characters around it, as in "Aa123456" or "123456aA". */
static bool is_padded_sequence(struct slice text)
{
    for (size_t from = 0; from <= size_min(text.n, PADDING_BYTES_MAX); from++) {
        const size_t n = sequence_bytes(slice_sub(text, from, text.n));
        if (n >= PADDED_BYTES_MIN && text.n - n <= PADDING_BYTES_MAX) {
            return true;
        }
    }
    return false;
}

/* "abc" of "abcabcab"; the whole text, unless its beginning comes at least twice. */
static struct slice repeated_part(struct slice text)
{
    for (size_t n = 1; n <= text.n / 2; n++) {
        if (slice_ieq(slice_sub(text, 0, text.n - n), slice_sub(text, n, text.n))) {
            return slice_sub(text, 0, n);
        }
    }
    return text;
}

/* --- the whole --- */

static bool is_letter(uint8_t c)
{
    return c >= 0x80 || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

static bool is_guessed(struct slice text, struct slice address)
{
    return is_sequence(text) || is_of_address(text, address) || spells_one_of(text, slice_str(common_words), ' ');
}

/* Each cut is tried, since a digit may stand for a letter of the word. */
static bool is_guessed_with_affixes(struct slice text, struct slice address)
{
    for (size_t from = 0; from < text.n && (from == 0 || !is_letter(text.p[from - 1])); from++) {
        for (size_t to = text.n; to > from && from + text.n - to <= AFFIX_BYTES_MAX; to--) {
            if (is_guessed(slice_sub(text, from, to), address)) {
                return true;
            }
            if (is_letter(text.p[to - 1])) {
                break;
            }
        }
    }
    return false;
}

static bool is_date(struct slice text)
{
    size_t digits = 0;
    size_t separators = 0;
    for (size_t i = 0; i < text.n; i++) {
        digits += text.p[i] >= '0' && text.p[i] <= '9';
        separators += text.p[i] == '.' || text.p[i] == '-' || text.p[i] == '/';
    }
    return digits + separators == text.n && digits <= DATE_DIGITS && separators <= 2;
}

bool password_is_weak(struct slice password, struct slice address)
{
    const struct slice part = repeated_part(password);
    return password_is_short(part) || is_date(part) || is_padded_sequence(part) ||
           is_guessed_with_affixes(part, address);
}
