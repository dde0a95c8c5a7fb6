/* The way of lines from log.c, which makes them, to stderr. */
#pragma once

#include "proto/base/log.h"

/* PIPE_BUF, so that lines of several threads and processes do not mix in a pipe. */
#define LOG_LINE_BYTES_MAX 4096

/* Makes a line, with its line end. Returns its length. Without a LOG_ERR field it is safe in a signal handler. */
size_t log_line_make(char out[LOG_LINE_BYTES_MAX], enum log_level level, const char *event, const char *text,
                     const struct log_field *fields, size_t n);
/* Writes a line to stderr, or hands it to the thread that does. */
void log_out(enum log_level level, const char *line, size_t n);
/* Writes the waiting lines and then this one, as far as stderr accepts them within two seconds. It is safe in the
 * handler of a fatal signal. */
void log_out_last(const char *line, size_t n);
/* The bytes that lines below LOG_LEVEL_ERROR may take now before one is dropped. For those who can wait instead. */
size_t log_out_room(void);
