/* The names of columns and keys. They are compared without case, spaces and punctuation: "E-Mail" is "email". */
#include "deploy/admin/account_files/reader.h"

#define NAME_BYTES_MAX 48
#define REQUIRED "required" /* Google Workspace writes "Password [Required]" */

static const char *const names[FIELD_FIRST_NAME] = {
    [FIELD_ADDRESS] = "address email emailaddress mail mailaddress primaryemail primaryaddress adresse emailadresse "
                      "mailadresse courriel source ",
    [FIELD_USER] = "user username login loginname account mailbox localpart benutzer benutzername postfach ",
    [FIELD_DOMAIN] = "domain domainname maildomain ",
    [FIELD_PASSWORD] = "password passwd pass pw pwd userpassword passwort kennwort motdepasse ",
    [FIELD_HASH] = "hash passwordhash pwhash hashedpassword encryptedpassword crypt ",
    [FIELD_CLEAR] =
        "plainpassword clearpassword plaintextpassword cleartextpassword passwordplain plaintext cleartext ",
    [FIELD_ACTIVE] = "active isactive enabled isenabled status aktiv ",
    [FIELD_NETWORKS] = "allownets allowrealnets ",
    [FIELD_RULES] = "pillarboxrules ",
    [FIELD_ALIASES] = "alias aliases aliase ",
    [FIELD_TARGETS] = "target targets goto destination destinations forward forwards forwardto forwarding forwardings "
                      "recipients weiterleitung ziel ",
    [FIELD_ID] = "id ",
};

/* Letters beyond ASCII are not compared: "geschäftlich" is "geschftlich". */
static const char *const staff_names[FIELD_N] = {
    [FIELD_ADDRESS] =
        "workemail workemailaddress emailwork businessemail companyemail primarysmtpaddress primaryemailaddress "
        "dienstlicheemail dienstlicheemailadresse emaildienstlich geschftlicheemail "
        "geschftlicheemailadresse emailgeschftlich firmenemail ",
    [FIELD_ACTIVE] = "accountenabled statusreadonly ",
    [FIELD_FIRST_NAME] = "firstname givenname forename vorname namegivenname ",
    [FIELD_LAST_NAME] = "lastname surname familyname nachname familienname zuname namefamilyname ",
    [FIELD_PRINCIPAL] = "userprincipalname upn benutzerprinzipalname ",
    [FIELD_PRIVATE] = "privateemail privateemailaddress privatemail emailprivate personalemail personalemailaddress "
                      "homeemail recoveryemail privateemailadresse privatemailadresse emailprivat emailadresseprivat "
                      "privatemailaddress privatmail ",
    [FIELD_SECONDARY] = "alternateemail alternateemailaddress alternateemailaddresses alternativeemail "
                        "alternativeemailadresse alternativeemailadressen secondaryemail homesecondaryemail ",
    [FIELD_PROXIES] = "proxyaddresses proxyaddress proxyadressen emailaddresses emailadressen ",
    [FIELD_FORWARD] = "forward forwards forwardto forwarding forwardings weiterleitung ",
    [FIELD_ARCHIVED] = "archived archiviert ",
    [FIELD_OF(PROPERTY_DISABLED)] = "blockcredential anmeldeinformationenblockieren deaktiviert ",
    [FIELD_OF(PROPERTY_NAME)] = "name displayname fullname anzeigename vollstndigername namefullname ",
};

/* A staff list may have several such columns, with a number behind the name: "Alias 2", "aliases.0". */
static const char staff_alias_names[] = "alias aliases aliase aliasse emailalias emailaliases emailaliase emailaliasse "
                                        "mailalias aliasemail aliasaddress aliasaddresses aliasadresse aliasadressen ";

static bool is_column_of(const struct property *p, struct slice letters)
{
    const char *own = property_column(p);
    size_t n = 0;
    for (; *own == '_' || (n < letters.n && *own == (char)letters.p[n]); own++) {
        n += *own != '_';
    }
    return (*own == '\0' && n == letters.n) || (p->other_columns != NULL && slice_iamong(letters, p->other_columns));
}

/* "quotamb", "quotainbytes". 0: it is no such name. */
static uint64_t quota_name_unit(struct slice name)
{
    for (size_t n = 1; n < name.n; n++) {
        struct slice unit = slice_sub(name, n, name.n);
        if (slice_istarts_with(unit, "in")) {
            unit = slice_sub(unit, 2, unit.n);
        }
        if (import_unit(unit) != 0 && is_column_of(&user_properties[PROPERTY_QUOTA], slice_sub(name, 0, n))) {
            return import_unit(unit);
        }
    }
    return 0;
}

static size_t letters_take(struct slice name, uint8_t letters[NAME_BYTES_MAX])
{
    size_t n = 0;
    name = import_trim(name);
    for (size_t i = 0; i < name.n && n < NAME_BYTES_MAX; i++) {
        uint8_t c = ascii_lower(name.p[i]);
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '@') {
            letters[n++] = c;
        }
    }
    if (n > strlen(REQUIRED) && memcmp(letters + n - strlen(REQUIRED), REQUIRED, strlen(REQUIRED)) == 0) {
        n -= strlen(REQUIRED);
    }
    return n;
}

bool import_letters_among(struct slice text, const char *words)
{
    uint8_t letters[NAME_BYTES_MAX];
    const size_t n = letters_take(text, letters);
    return slice_iamong(slice_make(letters, n), words);
}

enum import_field import_staff_field(struct slice name)
{
    uint8_t letters[NAME_BYTES_MAX];
    size_t n = letters_take(name, letters);
    for (enum import_field field = FIELD_ADDRESS; field < FIELD_N; field++) {
        if (staff_names[field] != NULL && slice_iamong(slice_make(letters, n), staff_names[field])) {
            return field;
        }
    }
    while (n > 0 && letters[n - 1] >= '0' && letters[n - 1] <= '9') {
        n--;
    }
    if (slice_iamong(slice_make(letters, n), staff_alias_names)) {
        return FIELD_ALIASES;
    }
    return FIELD_IGNORED;
}

struct import_column import_column_find(struct slice name)
{
    uint8_t letters[NAME_BYTES_MAX];
    const size_t n = letters_take(name, letters);
    for (enum import_field field = FIELD_ADDRESS; field < FIELD_FIRST_NAME; field++) {
        if (slice_iamong(slice_make(letters, n), names[field])) {
            return (struct import_column){.field = field};
        }
    }
    PROPERTY_FOREACH (p, PROPERTIES_ALL & ~PROPERTY_BIT(PROPERTY_VACATION)) { /* which no cell can hold */
        if (is_column_of(p, slice_make(letters, n))) {
            return (struct import_column){.field = FIELD_OF(p->id)};
        }
    }
    uint64_t unit = quota_name_unit(slice_make(letters, n));
    if (unit == 0) {
        return (struct import_column){.field = FIELD_IGNORED};
    }
    return (struct import_column){.field = FIELD_OF(PROPERTY_QUOTA), .unit = unit};
}

enum property_type import_field_type(enum import_field field)
{
    if (field >= FIELD_PROPERTIES) {
        return user_properties[field - FIELD_PROPERTIES].type;
    }
    if (field == FIELD_ALIASES || field == FIELD_TARGETS) {
        return VALUE_TEXTS;
    }
    return field == FIELD_ACTIVE ? VALUE_BOOL : VALUE_TEXT;
}
