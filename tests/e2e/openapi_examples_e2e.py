#!/usr/bin/env python3
"""The words and the examples of the OpenAPI document.

deploy/admin/api/examples.json has an entry for an operationId, with `parameters`, `request` and `answer`. The entries are sent to one
server in their order, but for those with "sent": false. To add one, leave its answer out, run `PB_RECORD=1 openapi_examples_e2e.py Sent`,
and build again."""
# Covers: deploy/admin/api deploy/admin/verbs/cmd

import json
import os
import pathlib
import re
import socket
import unittest
import urllib.parse

import api
import case
import pillarbox
from dns_lab import DnsLab
from queue_case import QueueCase

FILE = pathlib.Path(pillarbox.ROOT, "deploy/admin/api/examples.json")
EXAMPLES = json.loads(FILE.read_text(), object_pairs_hook=api.unique_members)
COMMAND_LINE = re.compile(r"--[a-z]|\bstd(in|out|err)\b|standard (input|output)|\bexits?\b|\bprint(s|ed)?\b|\bprompt|pillarbox ctl")
DOCUMENT = api.document_of(pillarbox.binary())
OPERATIONS = {o["operationId"]: (method.upper(), path, o) for path, methods in DOCUMENT["paths"].items() for method, o in methods.items()}


def objects(node):
    if isinstance(node, dict):
        yield node
        node = [member for name, member in node.items() if name != "example"]
    for member in node if isinstance(node, list) else ():
        yield from objects(member)


class Document(unittest.TestCase):
    maxDiff = None

    def test_no_text_speaks_of_the_command_line(self):
        texts = {o[name] for o in objects(DOCUMENT) for name in ("summary", "description") if isinstance(o.get(name), str)}
        self.assertEqual(sorted(filter(COMMAND_LINE.search, texts)), [], "give the verb or the parameter a .summary")
        self.assertIn("unless `no_alias`", "".join(texts))

    def test_each_example_fits_its_schema(self):
        description = api.Description(DOCUMENT)
        holders = [o for o in objects(DOCUMENT) if "example" in o]
        self.assertGreater(len(holders), len(EXAMPLES))
        self.assertEqual([fault for o in holders for fault in description.faults(o["schema"], o["example"], str(o["example"])[:60])], [])

    def test_the_document_has_all_of_the_file(self):
        for name, example in EXAMPLES.items():
            shown = [o["example"] for o in objects(OPERATIONS[name][2]) if "example" in o]
            for value in *example.get("parameters", {}).values(), *(example[part] for part in ("request", "answer") if part in example):
                self.assertIn(value, shown, name)


class Sent(api.ApiCase, QueueCase):
    settings = {"storage.undelete_retention": "7d", "hostname": "mail.example.net", "api.url": "https://mail.example.net"}

    @classmethod
    def setUpClass(cls):
        cls.settings = {**cls.enterClassContext(DnsLab("mail.example.net A 192.0.2.25")).settings(), **cls.settings}
        super().setUpClass()

    def for_readers(self, value, name=""):
        """Short, and without this run's secrets, host and folder."""
        if isinstance(value, dict):
            return {key: self.for_readers(member, key) for key, member in value.items() if key != "notes"}
        if isinstance(value, list):
            return [self.for_readers(item) for item in value[:2]]
        if isinstance(value, str):
            value = "..." if name in ("token", "password", "link", "secret") and len(value) > 12 else value
            value = re.sub(r"(?<==)[\w+/=.-]{32,}", "...", value.replace(self.server.folder, "/var/lib/pillarbox"))
            value = value.split("+")[0] if name == "version" else value
            return re.sub(rf"\b{re.escape(socket.gethostname())}\b", "mail1", value)
        return value

    def send(self, name, example):
        method, path, _ = OPERATIONS[name]
        values = {key: json.dumps(value).strip('"') for key, value in example.get("parameters", {}).items()}
        path = re.sub(r"\{(\w+)\}", lambda m: values.pop(m[1]), path.removeprefix("/v1"))
        return self.operator.expect(method, path + "?" * bool(values) + urllib.parse.urlencode(values), example.get("request"), (200, 201, 204), None)

    def mail_comes_and_goes(self):
        user, password = "ann@acme.example", EXAMPLES["userSet"]["request"]["password"]
        self.server.passwords[user] = password
        self.deliver(user, b"From: orders@shop.example\r\nMessage-ID: <4711@shop.example>\r\nSubject: Your order\r\n\r\nThanks.\r\n", "bounce@mailer.example")
        self.submission(user).sendmail(user, ["eve@example.org"], f"From: {user}\r\n\r\nHello.\r\n", ["HOLDFOR=86400"])
        client = self.imap(user, "INBOX")
        client.store("1", "+FLAGS", "\\Deleted")
        client.expunge()

    def test_each_request_works_and_its_answer_has_the_examples_members(self):
        for name, example in EXAMPLES.items():
            if name == "trace":
                self.mail_comes_and_goes()
            with self.subTest(name):
                answer = self.send(name, example) if example.get("sent", True) else None
                if answer is not None and os.environ.get("PB_RECORD") == "1":
                    example.setdefault("answer", self.for_readers(answer))
                if isinstance(answer, dict):
                    self.assertLessEqual(set(example["answer"]) - {"warnings"}, set(answer))
        if os.environ.get("PB_RECORD") == "1":
            entries = (f"{json.dumps(name)}: {{" + ",".join(f"\n  {json.dumps(part)}: {json.dumps(value, ensure_ascii=False)}" for part, value in example.items())
                       for name, example in EXAMPLES.items())
            FILE.write_text("{\n" + "},\n".join(entries) + "}\n}\n")


if __name__ == "__main__":
    case.main()
