#include "tests/fuzz/proto_build.hh"

namespace proto_build
{

bool Input::done() const
{
    return n == 0;
}

uint8_t Input::u8()
{
    if (n == 0) {
        return 0;
    }
    n--;
    return *p++;
}

uint16_t Input::u16()
{
    uint16_t low = u8();
    return static_cast<uint16_t>(low | u8() << 8);
}

uint64_t Input::u64()
{
    uint64_t v = 0;
    for (int i = 0; i < 8; i++) {
        v = v << 8 | u8();
    }
    return v;
}

std::string Input::bytes(size_t want)
{
    want = want < n ? want : n;
    std::string s(reinterpret_cast<const char *>(p), want);
    p += want;
    n -= want;
    return s;
}

void varint(std::string *out, uint64_t v)
{
    for (; v >= 0x80; v >>= 7) {
        out->push_back(static_cast<char>(v | 0x80));
    }
    out->push_back(static_cast<char>(v));
}

std::string uid_runs(Input *in, unsigned choice)
{
    std::string set;
    unsigned runs = 1 + choice % 4;
    varint(&set, runs);
    for (unsigned i = 0; i < runs; i++) {
        varint(&set, 1 + in->u8() % 16 + (i > 0 ? 1u : 0u));
        varint(&set, choice >= 100 ? in->u16() : in->u8() % 8);
    }
    return set;
}

std::string text_of(const std::string &name, uint8_t choice, Input *in, const Words &w)
{
    bool set = name == "uids" || name == "known";
    if (set && choice < 128) {
        return uid_runs(in, choice);
    }
    if (name == "record" && choice < 128 && !w.records.empty()) {
        return w.records[choice % w.records.size()];
    }
    if (name == "rows" && choice < 200 && !w.rows.empty()) {
        return w.rows[choice % w.rows.size()];
    }
    if ((name == "copy_id" || name == "objectid" || name == "token") && choice < 200) {
        return std::string(16, static_cast<char>(choice % 3));
    }
    if ((name == "key" || name == "unless") && choice < 100) { /* of duplicate records */
        return std::string(16, static_cast<char>(choice % 5));
    }
    if (choice < 200 && !w.strings.empty()) {
        return w.strings[choice % w.strings.size()];
    }
    return in->bytes(choice < 250 ? in->u8() : in->u16());
}

std::string unknown_field(const Words &w)
{
    std::string out;
    if (w.unknown_bytes > 0) {
        varint(&out, 1000 << 3 | 2);
        varint(&out, w.unknown_bytes);
    }
    return out.append(w.unknown_bytes, 'u');
}

void field_put(const ProtobufCFieldDescriptor *f, uint8_t choice, Input *in, const Words &w, unsigned depth,
               std::string *out)
{
    if (f->type == PROTOBUF_C_TYPE_MESSAGE || f->type == PROTOBUF_C_TYPE_STRING || f->type == PROTOBUF_C_TYPE_BYTES) {
        std::string s;
        if (f->type != PROTOBUF_C_TYPE_MESSAGE) {
            s = text_of(f->name, choice, in, w);
        } else if (depth > 0) {
            s = build(static_cast<const ProtobufCMessageDescriptor *>(f->descriptor), in, w, depth - 1) +
                unknown_field(w);
        }
        varint(out, f->id << 3 | 2);
        varint(out, s.size());
        *out += s;
        return;
    }
    uint64_t v = choice < 240 ? choice - 1u : in->u64();
    if (std::string(f->name) == "size" && choice == 1) {
        v = w.size;
    }
    if (f->type == PROTOBUF_C_TYPE_FIXED64) {
        varint(out, f->id << 3 | 1);
        out->append(reinterpret_cast<const char *>(&v), sizeof(v));
        return;
    }
    varint(out, f->id << 3);
    varint(out, v);
}

bool is_about_compression(const std::string &name)
{
    return name == "packed" || name == "threading" || name == "raw_bytes";
}

bool is_about_outcomes(const ProtobufCMessageDescriptor *d, const std::string &name)
{
    const std::string of = d->short_name;
    return (of == "Recipient" && (name == "outcome" || name == "has_outcome" || name == "pending_ids")) ||
           ((of == "OpDeliver" || of == "OpSend") && (name == "outcomes" || name == "pending"));
}

std::string build(const ProtobufCMessageDescriptor *d, Input *in, const Words &w, unsigned depth)
{
    std::string out;
    for (unsigned i = 0; i < d->n_fields && !in->done(); i++) {
        const ProtobufCFieldDescriptor *f = &d->fields[i];
        uint8_t choice = is_about_compression(f->name) || is_about_outcomes(d, f->name) ? 0 : in->u8();
        if (choice != 0 && f->label != PROTOBUF_C_LABEL_REPEATED) {
            field_put(f, choice, in, w, depth, &out);
        }
        for (unsigned k = 0; f->label == PROTOBUF_C_LABEL_REPEATED && k < choice % 6u && !in->done(); k++) {
            field_put(f, static_cast<uint8_t>(in->u8() | 1), in, w, depth, &out);
        }
    }
    return out;
}

} // namespace proto_build
