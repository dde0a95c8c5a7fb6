#include "deploy/admin/account_files/property.h"

#include <inttypes.h>

#include "deploy/admin/account_files/reader.h"

#define TEXT_BYTES_MAX 255
#define TEXTS_MAX 100

#define SPECIAL_ROW(row, text, kind, who, ...)                                                                         \
    {.id = PROPERTY_##row, .name = (text), .type = VALUE_##kind, .setter = SET_BY_##who, __VA_ARGS__},
#define ORDINARY_ROW(row, text, kind, who, help, ...) SPECIAL_ROW(row, text, kind, who, __VA_ARGS__)

const struct property user_properties[PROPERTY_N] = {USER_PROPERTIES(ORDINARY_ROW, SPECIAL_ROW)};

const struct property *property_from(unsigned set, unsigned id)
{
    if (set >> id == 0) {
        return NULL;
    }
    return &user_properties[id + (unsigned)__builtin_ctz(set >> id)];
}

/* --- values --- */

bool property_is_empty(const struct property *p, struct property_value x)
{
    return x.n == 0 || (!property_has_texts(p) && p->type != VALUE_VACATION && x.number == 0);
}

bool property_same(const struct property *p, struct property_value a, struct property_value b)
{
    if (!property_has_texts(p)) {
        return a.number == b.number;
    }
    bool same = a.n == b.n;
    for (size_t i = 0; i < a.n && same; i++) {
        same = strcmp(a.texts[i], b.texts[i]) == 0;
    }
    return same;
}

unsigned properties_differing(unsigned set, const struct property_value a[PROPERTY_N],
                              const struct property_value b[PROPERTY_N])
{
    unsigned differing = 0;
    PROPERTY_FOREACH (p, set) {
        differing |= (unsigned)!property_same(p, a[p->id], b[p->id]) << p->id;
    }
    return differing;
}

unsigned properties_given(const struct property_value values[PROPERTY_N])
{
    unsigned given = 0;
    for (unsigned id = 0; id < PROPERTY_N; id++) {
        given |= (unsigned)(values[id].n > 0) << id;
    }
    return given;
}

unsigned properties_present(const struct property_value values[PROPERTY_N])
{
    unsigned present = 0;
    PROPERTY_FOREACH (p, PROPERTIES_ALL) {
        present |= (unsigned)!property_is_empty(p, values[p->id]) << p->id;
    }
    return present;
}

/* What passes comes back the same from a table and from JSON. */
const struct phrase *property_text_problem(const struct property *p, struct slice text, size_t nth)
{
    if (!import_text_is_plain(text, TEXT_BYTES_MAX, "") || import_trim(text).n < text.n) {
        return PHRASE("bad_name",
                      "the text must be one line of UTF-8, at most 255 bytes long, without leading or trailing spaces");
    }
    if (p->type == VALUE_TEXTS && (nth >= TEXTS_MAX || import_find_any(text, " ,;") < text.n)) {
        return PHRASE("value.bad_items",
                      "a list may have at most 100 items, and an item must not contain spaces, commas or semicolons");
    }
    return NULL;
}

/* With a unit a spreadsheet leaves it as text, and does not round it. */
static const char *size_format(struct arena *a, uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    size_t unit = 0;
    while (bytes % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        bytes /= 1024;
        unit++;
    }
    return arena_printf(a, "%" PRIu64 "%s", bytes, units[unit]);
}

const char *property_format(struct arena *a, const struct property *p, struct property_value x)
{
    if (p->type == VALUE_BOOL) {
        return x.number != 0 ? "yes" : "no";
    }
    if (property_has_texts(p)) {
        return import_texts_join(a, x.texts, x.n, " ");
    }
    return p->type == VALUE_BYTES && x.number != 0 ? size_format(a, x.number) : arena_printf(a, "%" PRIu64, x.number);
}

/* --- where they are stored --- */

static const ProtobufCFieldDescriptor *field_of(const struct property *p, const ProtobufCMessage *m)
{
    return protobuf_c_message_descriptor_get_field_by_name(m->descriptor, p->field != NULL ? p->field : p->name);
}

static void *member_at(const ProtobufCMessage *m, unsigned offset)
{
    return (char *)(uintptr_t)m + offset;
}

static struct property_value value_of(const struct property *p, const ProtobufCMessage *m)
{
    if (p->type == VALUE_VACATION) {
        return (struct property_value){1, .vacation = (const Pb__Vacation *)(const void *)m};
    }
    const ProtobufCFieldDescriptor *f = field_of(p, m);
    void *at = member_at(m, f->offset);
    if (p->type == VALUE_TEXTS) {
        return (struct property_value){*(size_t *)member_at(m, f->quantifier_offset), .texts = *(char ***)at};
    }
    if (p->type == VALUE_TEXT) {
        return (struct property_value){**(char **)at != '\0', .texts = at};
    }
    if (p->type == VALUE_BOOL) {
        return (struct property_value){1, .number = *(protobuf_c_boolean *)at != 0};
    }
    return (struct property_value){1, .number = *(uint64_t *)at};
}

void properties_of_account(const Pb__ReadAccountResult *row, struct property_value io[PROPERTY_N])
{
    PROPERTY_FOREACH (p, PROPERTIES_IN_ACCOUNT) {
        io[p->id] = value_of(p, &row->base);
    }
}

/* Each kind has the number of its field in Setting. */
static const ProtobufCFieldDescriptor *kind_field(const struct property *p)
{
    return protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, p->setting);
}

static ProtobufCMessage *message_of(const struct property *p, const Pb__Setting *setting)
{
    void *m = NULL;
    if (setting != NULL) {
        memcpy(&m, member_at(&setting->base, kind_field(p)->offset), sizeof(m));
    }
    return m;
}

struct property_value property_of_setting(const struct property *p, const Pb__Setting *setting)
{
    const ProtobufCMessage *m = message_of(p, setting);
    return m != NULL ? value_of(p, m) : (struct property_value){.n = 0};
}

enum err property_store(struct arena *a, const struct property *p, struct property_value x, Pb__OpSettingSet *io)
{
    void *m = message_of(p, io->setting);
    if (m == NULL) {
        const ProtobufCMessageDescriptor *type = kind_field(p)->descriptor;
        m = arena_alloc(a, type->sizeof_message);
        TRY_ALLOC(m);
        protobuf_c_message_init(type, m);
        memcpy(member_at(&io->setting->base, kind_field(p)->offset), &m, sizeof(m));
    }
    const ProtobufCFieldDescriptor *f = field_of(p, m);
    void *at = member_at(m, f->offset);
    if (p->type == VALUE_TEXTS) {
        *(size_t *)member_at(m, f->quantifier_offset) = x.n;
        *(char ***)at = x.texts;
    } else if (p->type == VALUE_TEXT) {
        *(char **)at = x.n > 0 ? x.texts[0] : (char *)(uintptr_t)protobuf_c_empty_string;
    } else if (p->type == VALUE_BOOL) {
        *(protobuf_c_boolean *)at = x.number != 0;
    } else {
        *(uint64_t *)at = x.number;
    }
    io->remove = protobuf_c_message_get_packed_size(m) == 0;
    return OK;
}
