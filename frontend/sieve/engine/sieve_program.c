#include "frontend/sieve/engine/sieve_program.h"

#include "frontend/sieve/engine/sieve_variables.h"

#define STEPS_OF_A_STRING 8

enum argument_form { FORM_ABSENT, FORM_BARE, FORM_NUMBER, FORM_STRINGS };

/* What `ihave` has made of a script depends on the extensions that the compiler knew. */
static const uint8_t program_magic[] = {'S', 'v', SIEVE_PROGRAM_VERSION, SIEVE_EXT_COUNT};

bool sieve_program_is_current(struct slice program)
{
    return program.n >= SIEVE_PROGRAM_HEAD_BYTES && memcmp(program.p, program_magic, sizeof(program_magic)) == 0;
}

uint64_t sieve_program_required(struct slice program)
{
    return get_le64(program.p + sizeof(program_magic));
}

/* --- writing --- */

enum err sieve_program_write_head(struct buf *out, uint64_t required)
{
    uint8_t head[SIEVE_PROGRAM_HEAD_BYTES];
    memcpy(head, program_magic, sizeof(program_magic));
    put_le64(head + sizeof(program_magic), required);
    return buf_append(out, head, sizeof(head));
}

static enum err emit_varint(struct buf *out, uint64_t number)
{
    uint8_t bytes[VARINT_BYTES_MAX];
    return buf_append(out, bytes, varint_put(bytes, number));
}

static enum err emit_name(struct buf *out, struct slice name)
{
    TRY(buf_append_u8(out, (uint8_t)name.n));
    return buf_append_slice(out, name);
}

static enum err emit_strings(struct buf *out, const struct sieve_argument *argument)
{
    TRY(buf_append_u8(out, FORM_STRINGS));
    TRY(emit_varint(out, argument->n_strings));
    for (uint32_t i = 0; i < argument->n_strings; i++) {
        TRY(emit_varint(out, 2 * argument->strings[i].n + !sieve_is_constant(argument, i)));
        TRY(buf_append_slice(out, argument->strings[i]));
    }
    return OK;
}

static enum err emit_argument(struct buf *out, const struct sieve_argument *argument)
{
    if (!argument->given) {
        return buf_append_u8(out, FORM_ABSENT);
    }
    if (argument->n_strings > 0) {
        return emit_strings(out, argument);
    }
    if (argument->number == 0) {
        return buf_append_u8(out, FORM_BARE);
    }
    TRY(buf_append_u8(out, FORM_NUMBER));
    return emit_varint(out, argument->number);
}

static enum err emit_positions(struct buf *out, const struct sieve_call *call)
{
    uint8_t n = SIEVE_POSITIONS_MAX;
    while (n > 0 && !call->positions[n - 1].given) {
        n--;
    }
    TRY(buf_append_u8(out, n));
    for (uint8_t i = 0; i < n; i++) {
        TRY(emit_argument(out, &call->positions[i]));
    }
    return OK;
}

enum err sieve_program_write_call(struct buf *out, enum sieve_operation operation, const struct sieve_call *call,
                                  uint64_t needs)
{
    TRY(buf_append_u8(out, (uint8_t)operation));
    TRY(emit_name(out, slice_str(call->command->name)));
    TRY(emit_varint(out, call->line));
    TRY(emit_varint(out, call->column));
    TRY(emit_varint(out, needs));
    TRY(buf_append_u8(out, (uint8_t)call->n_tags));
    for (uint32_t i = 0; i < call->n_tags; i++) {
        TRY(emit_name(out, call->tags[i].name));
        TRY(emit_argument(out, &call->tags[i].value));
    }
    return emit_positions(out, call);
}

/* --- reading --- */

static struct slice *room_for_strings(struct sieve_read_call *io, size_t n)
{
    io->n_strings += n;
    if (io->n_strings <= SIEVE_FEW_STRINGS) {
        return io->few + io->n_strings - n;
    }
    return arena_alloc(io->call.scratch, n * sizeof(struct slice));
}

static enum err load_strings(struct reader *code, struct sieve_read_call *io, struct sieve_argument *out)
{
    uint64_t n = reader_varint(code);
    if (n == 0 || n > reader_left(code) || n > UINT32_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(sieve_charge(&io->call, n * STEPS_OF_A_STRING));
    struct slice *strings = room_for_strings(io, n);
    TRY_ALLOC(strings);
    for (size_t i = 0; i < n; i++) {
        uint64_t head = reader_varint(code);
        strings[i] = reader_bytes(code, head / 2);
        if (i == 0) {
            out->written = strings[0];
        }
        if (head % 2 != 0) {
            TRY(sieve_variables_expand(&io->call, strings[i], &strings[i]));
        }
    }
    out->strings = strings;
    out->n_strings = (uint32_t)n;
    out->text = strings[0];
    return OK;
}

static enum err load_argument(struct reader *code, struct sieve_read_call *io, struct sieve_argument *out)
{
    uint8_t form = reader_u8(code);
    *out = (struct sieve_argument){.given = form != FORM_ABSENT, .text = slice_str("")};
    if (form == FORM_STRINGS) {
        return load_strings(code, io, out);
    }
    if (form == FORM_NUMBER) {
        out->number = reader_varint(code);
    }
    code->failed |= form > FORM_STRINGS;
    return OK;
}

static enum err load_tags(struct reader *code, struct sieve_read_call *io)
{
    uint8_t n = reader_u8(code);
    if (n > SIEVE_TAGS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint8_t i = 0; i < n; i++) {
        io->tags[i].name = reader_bytes(code, reader_u8(code));
        TRY(load_argument(code, io, &io->tags[i].value));
    }
    io->call.tags = io->tags;
    io->call.n_tags = n;
    return OK;
}

enum err sieve_program_read_call(struct reader *code, struct sieve_read_call *io)
{
    io->n_strings = 0;
    io->name = reader_bytes(code, reader_u8(code));
    io->call.line = (uint32_t)reader_varint(code);
    io->call.column = (uint32_t)reader_varint(code);
    io->needs = reader_varint(code);
    TRY(load_tags(code, io));
    uint8_t n = reader_u8(code);
    for (uint8_t i = 0; i < SIEVE_POSITIONS_MAX; i++) {
        io->call.positions[i].text = slice_str("");
        if (i < n) {
            TRY(load_argument(code, io, &io->call.positions[i]));
        }
    }
    if (code->failed || n > SIEVE_POSITIONS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static void skip_argument(struct reader *code, struct sieve_skipped_call *io)
{
    uint8_t form = reader_u8(code);
    uint64_t n = form == FORM_NUMBER || form == FORM_STRINGS ? reader_varint(code) : 0;
    for (; form == FORM_STRINGS && n > 0 && !code->failed; n--) {
        uint64_t head = reader_varint(code);
        io->text = reader_bytes(code, head / 2);
        io->has_variables = head % 2 != 0;
    }
}

struct sieve_skipped_call sieve_program_skip_call(struct reader *code, const char *tag)
{
    struct sieve_skipped_call call = {.name = reader_bytes(code, reader_u8(code)), .text = slice_str("")};
    struct sieve_skipped_call of_tags = call;
    for (int i = 0; i < 3; i++) { /* line, column and needs */
        (void)reader_varint(code);
    }
    for (uint8_t n = reader_u8(code); n > 0; n--) {
        call.tagged = slice_ieq_str(reader_bytes(code, reader_u8(code)), tag) || call.tagged;
        skip_argument(code, &of_tags);
    }
    for (uint8_t n = reader_u8(code); n > 0; n--) {
        skip_argument(code, &call);
    }
    return call;
}
