extern "C" {
#include "deploy/admin/account_files/property.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "deploy/admin/account_files/reader.h"
#include "proto/base/scope.h"
}

namespace
{
/* A row that the table does not have, for a field that the schema has. */
struct property row_of(enum property_type type, Pb__SettingKind kind, const char *field)
{
    struct property p = {};
    p.name = field;
    p.type = type;
    p.setting = kind;
    return p;
}

struct property_value number(uint64_t n)
{
    struct property_value x = {};
    x.n = 1;
    x.number = n;
    return x;
}

struct property_value texts(char **list, size_t n)
{
    struct property_value x = {};
    x.n = n;
    x.texts = list;
    return x;
}
} // namespace

TEST(Property, EachRowFitsTheSchemaAndIsFoundByItsColumn)
{
    const ProtobufCType types[] = {PROTOBUF_C_TYPE_BOOL, PROTOBUF_C_TYPE_UINT64, PROTOBUF_C_TYPE_UINT64,
                                   PROTOBUF_C_TYPE_STRING, PROTOBUF_C_TYPE_STRING};
    PROPERTY_FOREACH (p, PROPERTIES_ALL & ~PROPERTY_BIT(PROPERTY_VACATION)) {
        SCOPED_TRACE(p->name);
        const ProtobufCMessageDescriptor *message = &pb__read_account_result__descriptor;
        if ((PROPERTIES_IN_ACCOUNT & PROPERTY_BIT(p->id)) == 0) {
            const auto *kind = protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, p->setting);
            ASSERT_NE(kind, nullptr);
            message = static_cast<const ProtobufCMessageDescriptor *>(kind->descriptor);
        }
        const auto *f = protobuf_c_message_descriptor_get_field_by_name(message, p->field ? p->field : p->name);
        ASSERT_NE(f, nullptr);
        EXPECT_EQ(f->type, types[p->type]);
        EXPECT_EQ(f->label == PROTOBUF_C_LABEL_REPEATED, p->type == VALUE_TEXTS);
        EXPECT_TRUE(p->words != nullptr || (PROPERTIES_MERGED & PROPERTY_BIT(p->id)) != 0);
        for (const char *name : {p->name, property_column(p)}) {
            EXPECT_EQ(import_column_find(slice_str(name)).field, FIELD_OF(p->id));
        }
    }
}

TEST(Property, ASettingGivesEachTypeBackAndGoesWithItsLastValue)
{
    char ann[] = "Ann Smith";
    char *list[] = {ann, ann};
    const struct {
        struct property p;
        struct property_value x;
        const char *cell;
    } cases[] = {
        {row_of(VALUE_BOOL, PB__SETTING_KIND__SETTING_IMPORT_ID, "missing"), number(1), "yes"},
        {row_of(VALUE_NUMBER, PB__SETTING_KIND__SETTING_QUOTA, "messages"), number(2048), "2048"},
        {row_of(VALUE_BYTES, PB__SETTING_KIND__SETTING_QUOTA, "bytes"), number(2048), "2KiB"},
        {row_of(VALUE_TEXT, PB__SETTING_KIND__SETTING_IMPORT_ID, "text"), texts(list, 1), "Ann Smith"},
        {row_of(VALUE_TEXTS, PB__SETTING_KIND__SETTING_SENDERS, "allowed"), texts(list, 2), "Ann Smith Ann Smith"}};
    for (const auto &c : cases) {
        SCOPED_TRACE(c.p.name);
        SCOPED_ARENA(arena, 1 << 16);
        Pb__Setting setting = PB__SETTING__INIT;
        Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
        op.setting = &setting;
        EXPECT_TRUE(property_is_empty(&c.p, property_of_setting(&c.p, &setting)));
        ASSERT_EQ(property_store(&arena, &c.p, c.x, &op), OK);
        EXPECT_FALSE(op.remove);
        EXPECT_TRUE(property_same(&c.p, property_of_setting(&c.p, &setting), c.x));
        EXPECT_STREQ(property_format(&arena, &c.p, property_of_setting(&c.p, &setting)), c.cell);
        ASSERT_EQ(property_store(&arena, &c.p, {}, &op), OK);
        EXPECT_TRUE(op.remove);
    }
}

TEST(Property, ATextThatAFileWouldChangeIsRefused)
{
    const struct property text = row_of(VALUE_TEXT, PB__SETTING_KIND__SETTING_IMPORT_ID, "text");
    const struct property list = row_of(VALUE_TEXTS, PB__SETTING_KIND__SETTING_SENDERS, "allowed");
    for (const std::string &bad : std::initializer_list<std::string>{" a", "a\tb", "\xff", std::string(256, 'a')}) {
        EXPECT_NE(property_text_problem(&text, slice_str(bad.c_str()), 0), nullptr) << bad;
    }
    EXPECT_EQ(property_text_problem(&text, slice_str("Smith, Zo\xc3\xab"), 0), nullptr);
    EXPECT_NE(property_text_problem(&list, slice_str("a,b"), 0), nullptr);
    EXPECT_EQ(property_text_problem(&list, slice_str("a"), 99), nullptr);
    EXPECT_NE(property_text_problem(&list, slice_str("a"), 100), nullptr);
}
