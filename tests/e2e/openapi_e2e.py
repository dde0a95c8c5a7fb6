#!/usr/bin/env python3
"""The OpenAPI document before public tools: a validator, and a generator whose client is type-checked and run. The packages are those
that tests/run.sh installed into the build folder (PB_NPM); without node or them it is a skip."""
# Covers: deploy/admin/api deploy/admin/verbs/json

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import api
import case
import pillarbox

HERE = pathlib.Path(__file__).resolve().parent
ROOT = pathlib.Path(pillarbox.ROOT)
MODULES = pathlib.Path(os.environ.get("PB_NPM", ""), "node_modules").resolve()
VALIDATE = "require('@readme/openapi-parser').validate('openapi.json').then(r => { console.log(r); process.exit(r.valid ? 0 : 1); })"


class Tools(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="pb-openapi-"))
        self.addCleanup(shutil.rmtree, self.folder)
        (self.folder / "node_modules").symlink_to(MODULES)
        self.document = api.document_of(pillarbox.binary())
        (self.folder / "openapi.json").write_text(json.dumps(self.document))

    def node(self, *words, status=0):
        r = subprocess.run(["node", *words], cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=200)
        self.assertEqual(r.returncode, status, r.stdout)
        return r.stdout


class Document(Tools):
    def test_a_validator_accepts_it_and_would_find_a_fault(self):
        self.node("-e", VALIDATE)
        (self.folder / "openapi.json").write_text(json.dumps(self.document).replace('"in": "path"', '"in": "road"', 1))
        self.node("-e", VALIDATE, status=1)

    def test_operations_have_names_of_their_own_and_paths_one_spelling(self):
        names = [operation["operationId"] for methods in self.document["paths"].values() for operation in methods.values()]
        self.assertEqual([name for name in names if names.count(name) > 1], [])
        shapes = [re.sub(r"\{.*?\}", "{}", path) for path in self.document["paths"]]
        self.assertEqual([shape for shape in shapes if shapes.count(shape) > 1], [])

    def test_the_manual_has_every_code(self):
        codes = set(re.findall(r"`(\w+)`", self.document["components"]["schemas"]["Problem"]["properties"]["code"]["description"]))
        for path in (ROOT / "deploy/admin").rglob("*.c"):
            codes.update(re.findall(r'verb_code\(\w+, "(\w+)"\)', path.read_text()))
        page = (ROOT / "deploy/docs/operating/api.md").read_text()
        self.assertEqual(sorted(code for code in codes if f"`{code}`" not in page), [])


class Generated(Tools, api.ApiCase):
    def test_a_generated_client_orders_suspends_and_ends_a_tenant(self):
        shutil.copy(HERE / "openapi_client.mts", self.folder)
        self.node("node_modules/openapi-typescript/bin/cli.js", "openapi.json", "-o", "pillarbox.d.mts")
        options = {"strict": True, "skipLibCheck": True, "module": "nodenext", "target": "es2022", "types": []}
        (self.folder / "tsconfig.json").write_text(json.dumps({"compilerOptions": options, "files": ["openapi_client.mts"]}))
        self.node("node_modules/typescript/bin/tsc")
        self.assertIn("all done", self.node("openapi_client.mjs", self.api.url, self.provider.token))
        self.server.await_log('"subject":"ann@acme.test"')
        self.assertEqual(self.provider.items("/tenants"), [])


if __name__ == "__main__":
    if shutil.which("node") is None or not (MODULES / "openapi-fetch").is_dir():
        print("skipped: node or the tools for OpenAPI are not installed (tests/run.sh rest installs them)")
        sys.exit(pillarbox.SKIP)
    case.main()
