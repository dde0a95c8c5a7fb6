/* Frame pointers are not enough here: libc and the other libraries have none, and each failed assertion ends in libc.
 * libgcc's unwinder reads the unwind tables, which stripping keeps. Since glibc 2.35 it finds them without a lock. */
#include "proto/base/backtrace.h"

#include <dlfcn.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <unwind.h>

#include "proto/base/hex.h"

#define CODE_SEGMENTS_MAX 128
#define BUILD_ID_BYTES_MAX 32
#define UNWIND_STEPS_MAX 64
#define ADDRESS_TEXT_BYTES (sizeof(" +0x") + 2 * sizeof(uintptr_t))

struct code_segment {
    const char *library; /* "" for the program */
    uintptr_t load_bias;
    uintptr_t begin;
    size_t bytes;
};

static struct {
    struct code_segment segments[CODE_SEGMENTS_MAX];
    size_t n_segments;
    char build_id[2 * BUILD_ID_BYTES_MAX + 1];
} loaded_code;

/* --- the loaded files --- */

static size_t note_padded(size_t bytes)
{
    return (bytes + 3) / 4 * 4;
}

static void build_id_find(const uint8_t *notes, size_t bytes)
{
    ElfW(Nhdr) note;
    for (size_t at = 0; at + sizeof(note) <= bytes; at += note_padded(note.n_descsz)) {
        memcpy(&note, notes + at, sizeof(note));
        at += sizeof(note) + note_padded(note.n_namesz);
        if (note.n_type != NT_GNU_BUILD_ID || note.n_namesz != sizeof("GNU") || note.n_descsz > BUILD_ID_BYTES_MAX) {
            continue;
        }
        for (size_t i = 0; i < note.n_descsz; i++) {
            loaded_code.build_id[2 * i] = hex_lower(notes[at + i] >> 4);
            loaded_code.build_id[2 * i + 1] = hex_lower(notes[at + i]);
        }
    }
}

static int loaded_file_add(struct dl_phdr_info *file, size_t size, void *unused)
{
    const bool is_program = loaded_code.n_segments == 0; /* the loader lists the program first */
    (void)size;
    (void)unused;
    for (size_t i = 0; i < file->dlpi_phnum && loaded_code.n_segments < CODE_SEGMENTS_MAX; i++) {
        const ElfW(Phdr) *header = &file->dlpi_phdr[i];
        const uintptr_t begin = file->dlpi_addr + header->p_vaddr;
        if (header->p_type == PT_LOAD && (header->p_flags & PF_X) != 0) {
            loaded_code.segments[loaded_code.n_segments++] =
                (struct code_segment){basename(file->dlpi_name), file->dlpi_addr, begin, header->p_memsz};
        } else if (header->p_type == PT_NOTE && is_program) {
            build_id_find((const uint8_t *)begin, header->p_memsz);
        }
    }
    return 0;
}

static _Unwind_Reason_Code unwind_stop(struct _Unwind_Context *frame, void *unused)
{
    (void)frame;
    (void)unused;
    return _URC_END_OF_STACK;
}

void backtrace_prepare(void)
{
    (void)dl_iterate_phdr(loaded_file_add, NULL);
    /* The unwinder initializes itself on its first call, which is not safe in a signal handler. */
    (void)_Unwind_Backtrace(unwind_stop, NULL);
}

const char *backtrace_build_id(void)
{
    return loaded_code.build_id;
}

static const struct code_segment *code_segment_find(uintptr_t address)
{
    for (size_t i = 0; i < loaded_code.n_segments; i++) {
        if (address - loaded_code.segments[i].begin < loaded_code.segments[i].bytes) {
            return &loaded_code.segments[i];
        }
    }
    return NULL;
}

/* --- the text --- */

static void trace_append(struct backtrace *t, const char *text)
{
    const size_t n = strlen(text);
    memcpy(t->text + t->n, text, n);
    t->n += n;
}

static void trace_append_hex(struct backtrace *t, uintptr_t value)
{
    trace_append(t, "0x");
    for (int shift = (int)sizeof(value) * 8 - 4; shift >= 0; shift -= 4) {
        if (value >> shift != 0 || shift == 0) {
            t->text[t->n++] = hex_lower((uint8_t)(value >> shift));
        }
    }
}

/* Returns false if the text is full. */
static bool trace_append_frame(struct backtrace *t, uintptr_t address)
{
    const struct code_segment *segment = code_segment_find(address);
    const char *name = segment != NULL ? segment->library : "?";
    if (strlen(name) + ADDRESS_TEXT_BYTES > sizeof(t->text) - t->n) {
        return false;
    }
    if (t->n > 0) {
        trace_append(t, " ");
    }
    trace_append(t, name);
    if (segment != NULL) {
        trace_append(t, name[0] != '\0' ? "+" : "");
        trace_append_hex(t, address - segment->load_bias);
    }
    return true;
}

/* --- unwinding --- */

struct unwinding {
    struct backtrace *trace;
    unsigned steps;
    bool left_handler;
};

static _Unwind_Reason_Code unwind_step(struct _Unwind_Context *frame, void *arg)
{
    struct unwinding *u = arg;
    int interrupted = 0;
    const uintptr_t address = _Unwind_GetIPInfo(frame, &interrupted);
    if (address == 0 || ++u->steps > UNWIND_STEPS_MAX) {
        return _URC_END_OF_STACK;
    }
    u->left_handler |= interrupted != 0;
    if (u->left_handler && !trace_append_frame(u->trace, address - (interrupted == 0))) {
        return _URC_END_OF_STACK;
    }
    return _URC_NO_REASON;
}

/* After a call through a bad pointer, no unwind table covers the interrupted address. This function then moves the
 * context, which the unwinder reads, back into the call. */
static void bad_call_undo(mcontext_t *registers, struct backtrace *t)
{
#if defined(__x86_64__)
    struct dl_find_object file;
    if (_dl_find_object((void *)registers->gregs[REG_RIP], &file) != 0) {
        trace_append(t, "?");
        registers->gregs[REG_RIP] = (greg_t)(*(const uintptr_t *)registers->gregs[REG_RSP] - 1);
        registers->gregs[REG_RSP] += (greg_t)sizeof(uintptr_t);
    }
#elif defined(__aarch64__)
    struct dl_find_object file;
    if (_dl_find_object((void *)registers->pc, &file) != 0) {
        trace_append(t, "?");
        registers->pc = registers->regs[30] - 4;
    }
#else
    (void)registers;
    (void)t;
#endif
}

void backtrace_collect(ucontext_t *context, struct backtrace *out)
{
    struct unwinding u = {.trace = out};
    bad_call_undo(&context->uc_mcontext, out);
    (void)_Unwind_Backtrace(unwind_step, &u);
}
