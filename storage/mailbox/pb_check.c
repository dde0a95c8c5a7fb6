#include "storage/mailbox/pb_check.h"

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/schema/archive.pb-c.h"
#include "proto/schema/audit.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/outcome.pb-c.h"
#include "proto/schema/rights.pb-c.h"
#include "proto/schema/tenant.pb-c.h"

#define FIELD_NUMBER_MAX ((1u << 29) - 1)
#define FIELDS_MAX 128    /* of a message of the schema */
#define OCCURRENCES_MAX 2 /* of a single message field: a handoff appends one to its stored request */

/* The only field of each may stand in front of any request. */
static const ProtobufCMessageDescriptor *const fronts[] = {&pb__audited__descriptor, &pb__audit_prefixed__descriptor,
                                                           &pb__acting__descriptor, &pb__scope_checked__descriptor};

/* The fields of type `bytes` that apply unpacks. */
static const struct {
    const ProtobufCMessageDescriptor *parent;
    size_t offset;
    const ProtobufCMessageDescriptor *type;
} embedded[] = {
    {&pb__recipient__descriptor, offsetof(Pb__Recipient, outcome), &pb__outcome__descriptor},
    {&pb__post__descriptor, offsetof(Pb__Post, actor), &pb__actor__descriptor},
    {&pb__post__descriptor, offsetof(Pb__Post, fallback), &pb__outcome__descriptor},
    {&pb__op_archive_pack__descriptor, offsetof(Pb__OpArchivePack, contents), &pb__archive_contents__descriptor},
};

struct wire_field {
    uint32_t number;
    struct slice content; /* empty unless it has a length */
};

static enum err wire_field_next(struct reader *r, struct wire_field *out)
{
    const uint64_t tag = reader_varint(r);
    struct slice content = slice_make(NULL, 0);
    switch (tag & 7) {
    case PROTOBUF_C_WIRE_TYPE_VARINT:
        (void)reader_varint(r);
        break;
    case PROTOBUF_C_WIRE_TYPE_64BIT:
        (void)reader_bytes(r, 8);
        break;
    case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
        content = reader_bytes(r, reader_varint(r));
        break;
    case PROTOBUF_C_WIRE_TYPE_32BIT:
        (void)reader_bytes(r, 4);
        break;
    default:
        return ERR_INVAL;
    }
    if (r->failed || tag >> 3 == 0 || tag >> 3 > FIELD_NUMBER_MAX) {
        return ERR_INVAL;
    }
    *out = (struct wire_field){(uint32_t)(tag >> 3), content};
    return OK;
}

static const ProtobufCMessageDescriptor *front_type(uint32_t number)
{
    for (size_t i = 0; i < sizeof(fronts) / sizeof(fronts[0]); i++) {
        if (fronts[i]->fields[0].id == number) {
            return fronts[i]->fields[0].descriptor;
        }
    }
    return NULL;
}

/* NULL: the field holds no message. */
static const ProtobufCMessageDescriptor *content_type(const ProtobufCMessageDescriptor *parent,
                                                      const ProtobufCFieldDescriptor *field)
{
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        return field->descriptor;
    }
    for (size_t i = 0; i < sizeof(embedded) / sizeof(embedded[0]); i++) {
        if (embedded[i].parent == parent && embedded[i].offset == field->offset) {
            return embedded[i].type;
        }
    }
    return NULL;
}

static enum err check_repeats(const ProtobufCMessageDescriptor *parent, const ProtobufCFieldDescriptor *field,
                              uint8_t *io_seen)
{
    const size_t index = (size_t)(field - parent->fields);
    ASSERT(parent->n_fields <= FIELDS_MAX);
    if (field->type == PROTOBUF_C_TYPE_MESSAGE && field->label != PROTOBUF_C_LABEL_REPEATED &&
        ++io_seen[index] > OCCURRENCES_MAX) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err check_message(const ProtobufCMessageDescriptor *type, struct slice packed, unsigned depth)
{
    uint8_t seen[FIELDS_MAX] = {0};
    if (depth > PB_DEPTH_MAX) {
        return ERR_LIMIT;
    }
    for (struct reader r = reader_make(packed); reader_left(&r) > 0;) {
        struct wire_field f;
        TRY(wire_field_next(&r, &f));
        const ProtobufCFieldDescriptor *known =
            type == NULL ? NULL : protobuf_c_message_descriptor_get_field(type, f.number);
        if (known != NULL) {
            TRY(check_repeats(type, known, seen));
        }
        const ProtobufCMessageDescriptor *inner = known == NULL ? front_type(f.number) : content_type(type, known);
        if (inner != NULL && f.content.n > 0) {
            TRY(check_message(inner, f.content, depth + 1));
        }
    }
    return OK;
}

enum err pb_check(const ProtobufCMessageDescriptor *type, struct slice packed)
{
    return check_message(type, packed, 0);
}

bool pb_has_field(struct slice packed, uint32_t number)
{
    struct reader r = reader_make(packed);
    struct wire_field f;
    while (wire_field_next(&r, &f) == OK) {
        if (f.number == number) {
            return true;
        }
    }
    return false;
}
