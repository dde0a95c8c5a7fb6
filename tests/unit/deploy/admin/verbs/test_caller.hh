/* A caller of verbs that has no terminal, as an API would be: it keeps all that a verb gives. */
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <mutex>
#include <string>
#include <vector>

extern "C" {
#include "deploy/admin/verbs/verb.h"
}

using Args = std::vector<struct verb_arg>;
using Row = std::map<std::string, std::string>;

struct Note {
    enum verb_note_kind kind;
    enum err err;
    std::string param, text;
};

struct Result {
    enum verb_outcome outcome = VERB_DONE;
    Row fields;
    std::map<std::string, std::vector<Row>> lists; /* "": the result is a list */
    int unended = 0;
    std::vector<Note> notes;
    std::string document;
    int secrets_asked = 0;
};

inline std::vector<const struct verb_def *> all_verbs()
{
    std::vector<const struct verb_def *> all;
    for (const struct verb_def *const *p = verbs_table; *p != nullptr; p++) {
        all.push_back(*p);
    }
    return all;
}

inline std::vector<const struct verb_param *> params_of(const struct verb_def *def)
{
    std::vector<const struct verb_param *> all;
    for (const struct verb_param *p = def->params; p != nullptr && p->name != nullptr; p++) {
        all.push_back(p);
    }
    return all;
}

class TestCaller
{
  public:
    std::string url;
    std::string secret = "a password";
    std::map<std::string, std::string> inputs;

    Result run(const struct verb_def *def, const Args &args)
    {
        static const struct verb_sink sink = make_sink();
        struct verb_caller caller = {&sink, FORM_DATA, this, "test", "localhost"};
        struct verb v = {};
        caller.secret = give_secret;
        caller.read = read;
        caller.config = no_config;
        result = Result();
        v.url = url.c_str();
        EXPECT_EQ(OK, verb_open(&v, &caller, def->name));
        result.outcome = verb_run(&v, def, args.data(), args.size());
        verb_close(&v);
        return result;
    }

    Result run(const std::string &name, const Args &args = {})
    {
        for (const struct verb_def *def : all_verbs()) {
            if (def->name == name) {
                return run(def, args);
            }
        }
        ADD_FAILURE() << "there is no verb " << name;
        return {};
    }

  private:
    Result result;
    std::string list;
    std::mutex mutex; /* of the notes */

    static TestCaller &of(struct verb *v)
    {
        return *static_cast<TestCaller *>(v->caller->user);
    }

    static std::string text_of(const struct verb_value &x)
    {
        std::string texts;
        for (size_t i = 0; x.cell->type == CELL_TEXTS && i < x.n; i++) {
            texts += std::string(i == 0 ? "" : ",") + x.texts[i];
        }
        if (x.none || x.cell->type == CELL_TEXTS) {
            return x.none ? "null" : texts;
        }
        if (x.cell->type == CELL_BOOL) {
            return x.flag ? "true" : "false";
        }
        return x.cell->type == CELL_TEXT ? x.text : std::to_string(x.number + (uint64_t)x.seconds);
    }

    static void put(Row &row, const struct verb_value *values, size_t n)
    {
        for (size_t i = 0; i < n; i++) {
            row[values[i].cell->name] = text_of(values[i]);
        }
    }

    static struct verb_sink make_sink()
    {
        struct verb_sink s = {};
        s.begin = [](struct verb *v, enum verb_shape shape, const char *name) {
            of(v).result.unended++;
            if (shape == SHAPE_LIST) {
                of(v).list = name != nullptr ? name : "";
                of(v).result.lists[of(v).list] = {};
            }
        };
        s.row = [](struct verb *v, const struct verb_value *values, size_t n) {
            put(of(v).result.lists[of(v).list].emplace_back(), values, n);
        };
        s.fields = [](struct verb *v, const struct verb_value *values, size_t n) {
            put(of(v).result.fields, values, n);
        };
        s.end = [](struct verb *v) { of(v).result.unended--; };
        s.note = [](struct verb *v, const struct verb_note *n) {
            std::lock_guard<std::mutex> lock(of(v).mutex);
            of(v).result.notes.push_back({n->kind, n->err, n->param != nullptr ? n->param : "",
                                          std::string((const char *)n->text.p, n->text.n)});
        };
        s.progress = [](const struct verb_progress *) {};
        s.flush = [](struct verb *) { return OK; };
        s.output_open = [](struct verb *, const char *, bool) { return OK; };
        s.write = [](struct verb *v, struct slice bytes) {
            of(v).result.document.append(bytes.p, bytes.p + bytes.n);
            return OK;
        };
        s.output_close = [](struct verb *) { return OK; };
        return s;
    }

    static enum err give_secret(struct verb *v, const struct verb_param *, struct slice *out)
    {
        of(v).result.secrets_asked++;
        *out = slice_str(of(v).secret.c_str());
        return OK;
    }

    static enum err read(struct verb *v, const char *name, struct buf *out, struct buf *)
    {
        auto input = of(v).inputs.find(name);
        return input == of(v).inputs.end() ? ERR_IO : buf_append_str(out, input->second.c_str());
    }

    static enum err no_config(struct verb *, struct config *, struct buf *)
    {
        return ERR_UNAVAILABLE;
    }
};
